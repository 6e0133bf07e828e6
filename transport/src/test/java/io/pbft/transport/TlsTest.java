package io.pbft.transport;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.Signer;
import java.security.cert.X509Certificate;
import java.util.Set;
import org.junit.jupiter.api.Test;

class TlsTest {
    private final Signer signer = new Ed25519().signer(TransportFixture.seed(TransportFixture.R0));

    @Test
    void theCertificateIsTheSameAtEveryStart() throws Exception {
        assertThat(Tls.selfSignedCertificate(TransportFixture.R0, signer, Bytes.EMPTY)
                        .getEncoded())
                .isEqualTo(Tls.selfSignedCertificate(TransportFixture.R0, signer, Bytes.EMPTY)
                        .getEncoded());
    }

    @Test
    void theCertificateNamesItsNodeCarriesItsKeyAndIsSignedByIt() throws Exception {
        X509Certificate certificate = Tls.selfSignedCertificate(TransportFixture.R0, signer, Bytes.EMPTY);
        assertThat(certificate.getSubjectX500Principal().getName()).isEqualTo("CN=replica-0");
        assertThat(certificate.getPublicKey().getEncoded())
                .isEqualTo(KeyFiles.publicKeyDer(signer.publicKey()).toByteArray());
        certificate.checkValidity();
        certificate.verify(certificate.getPublicKey());
        assertThat(certificate.getSigAlgOID()).isEqualTo("1.3.101.112");
    }

    @Test
    void theGreaterNodeDialsTheLesser() {
        Tls tls = new Tls(
                TransportFixture.R1,
                TransportFixture.seed(TransportFixture.R1),
                new TransportFixture().keys,
                Bytes.EMPTY,
                Set.of(TransportFixture.R0));
        assertThat(tls.mayDialUs(TransportFixture.R0)).isFalse();
        assertThat(tls.mayDialUs(TransportFixture.R1)).isFalse();
        assertThat(tls.mayDialUs(TransportFixture.R2)).isTrue();
        assertThat(tls.mayDialUs(TransportFixture.C0)).isTrue();
    }
}

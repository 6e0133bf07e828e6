package io.pbft.transport;

import static java.security.CryptoPrimitive.KEY_AGREEMENT;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.Set;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import org.junit.jupiter.api.Test;

class TlsEnginesTest {
    // Consecutive IDs in the supported_groups extension.
    private static final String X25519_AND_P256 = "001d0017";
    private static final String FINITE_FIELD_GROUPS = "010001010102";

    @Test
    void engineOffersTheCurvesOfTheJdkButNoFiniteFieldGroups() throws Exception {
        SSLEngine engine = TlsEngines.newEngine(SSLContext.getDefault());
        assertThat(clientHello(engine)).contains(X25519_AND_P256).doesNotContain(FINITE_FIELD_GROUPS);
        // Some installations disable these groups in java.security, which would hide a missing constraint.
        assertThat(engine.getSSLParameters()
                        .getAlgorithmConstraints()
                        .permits(Set.of(KEY_AGREEMENT), "DiffieHellman", null))
                .isFalse();
    }

    private static String clientHello(SSLEngine engine) throws Exception {
        ByteBuffer hello = ByteBuffer.allocate(engine.getSession().getPacketBufferSize());
        engine.setUseClientMode(true);
        engine.wrap(ByteBuffer.allocate(0), hello);
        return HexFormat.of().formatHex(hello.array(), 0, hello.position());
    }
}

package io.pbft.etcd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.pbft.crypto.Passphrase;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ServerTlsTest {
    @Test
    void encryptedKeyNeedsTheDefaultPassphrase(@TempDir Path directory) throws Exception {
        String create = "openssl req -x509 -newkey rsa:2048 -subj /CN=test -passout pass:horse -keyout key -out crt";
        int exit = new ProcessBuilder("sh", "-c", create)
                .directory(directory.toFile())
                .start()
                .waitFor();
        assumeTrue(exit != 127, "openssl is not installed");
        Path certificate = directory.resolve("crt");
        Path key = directory.resolve("key");

        assertThatThrownBy(() -> ServerTls.loadContext(certificate, key)).hasMessageContaining("is encrypted");
        Passphrase.setDefault(Passphrase.of("horse".toCharArray()));
        try {
            assertThat(ServerTls.loadContext(certificate, key).getProtocol()).isEqualTo("TLS");
        } finally {
            Passphrase.setDefault(null);
        }
    }
}

package io.pbft.protocol.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import java.util.Arrays;
import org.junit.jupiter.api.Test;

class ServiceNameTest {
    @Test
    void removesAPrefixOnlyIfItsNameMatchesTheDocumentedPattern() {
        Bytes rest = Bytes.utf8("key");
        for (int length : new int[] {0, 1, 2, 32, 33, 255}) {
            for (int last = 0; last < 256; last++) {
                byte[] name = new byte[length];
                Arrays.fill(name, (byte) last);
                Arrays.fill(name, 0, Math.max(0, length - 1), (byte) 'a');
                Bytes key = Bytes.wrap(new byte[] {Service.NAMED, (byte) length})
                        .concat(Bytes.wrap(name))
                        .concat(rest);
                boolean valid = Bytes.wrap(name).toUtf8().matches("[a-z0-9-]{1,32}");
                assertThat(Service.withoutPrefix(key)).isEqualTo(valid ? rest : key);
            }
        }
    }
}

package io.pbft.protocol.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Digest;
import java.io.IOException;
import java.io.InputStream;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/**
 * Pins the table of {@link JsonDeserializers}, which decides replicated error texts. Bit {@code c % 8} of byte {@code c / 8}
 * is the value of {@code Character.isDefined(c) && !Character.isISOControl(c)} on Java 17.
 */
class PrintableCharsTest {
    @Test
    void tableIsThatOfJava17() throws IOException {
        try (InputStream in = JsonDeserializers.class.getResourceAsStream("printable-chars.bin")) {
            assertThat(Digest.of(Objects.requireNonNull(in).readAllBytes()).toHex())
                    .isEqualTo("661da035877fc549a466fcb0efece2e3e31afcff22e4941c7840a7880b7d38a8");
        }
    }
}

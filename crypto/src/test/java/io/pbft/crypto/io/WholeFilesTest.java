package io.pbft.crypto.io;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import org.junit.jupiter.api.Test;

class WholeFilesTest {
    @Test
    void streamIsReadUpToItsLimitAndNoFurther() throws IOException {
        assertThat(WholeFiles.read(new ByteArrayInputStream(new byte[10]), 10)).hasSize(10);
        InputStream longer = new ByteArrayInputStream(new byte[100]);
        assertThatIOException().isThrownBy(() -> WholeFiles.read(longer, 10)).withMessageContaining("than 10 bytes");
        assertThat(longer.available()).isEqualTo(89);
    }

    @Test
    void sizeWithinItsLimitMustAlsoFitTheHeap() {
        assertThatIOException()
                .isThrownBy(() -> WholeFiles.requireFits(Runtime.getRuntime().maxMemory() / 2, Long.MAX_VALUE))
                .withMessageContaining("-Xmx");
    }
}

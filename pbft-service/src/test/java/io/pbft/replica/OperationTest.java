package io.pbft.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import org.junit.jupiter.api.Test;

class OperationTest {
    private static final Bytes BATCH = Bytes.wrap(new byte[1000]);

    @Test
    void payloadIsCopiedOutOfItsBatch() {
        Bytes part = BATCH.view(100, 200);
        Operation operation = Operation.of(part);
        assertThat(operation.payload()).isEqualTo(part).isNotSameAs(part);
        assertThat(operation.payloadView()).isSameAs(part);
    }

    @Test
    void standalonePayloadIsNotCopied() {
        assertThat(Operation.of(BATCH).payload()).isSameAs(BATCH);
    }
}

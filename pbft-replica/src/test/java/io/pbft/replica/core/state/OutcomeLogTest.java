package io.pbft.replica.core.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.message.OutcomeRecord;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class OutcomeLogTest {
    @Test
    void extraCheckpointKeepsTheCountOfItsInterval() {
        OutcomeLog source = new OutcomeLog(new LogSize());
        source.append(OutcomeRecord.of(1, Digest.ZERO, Digest.ZERO, out -> out.raw(new byte[20 << 20])));
        Map<Bytes, Optional<Bytes>> system = new TreeMap<>();
        source.storeHead(system);
        LogSize size = new LogSize();
        OutcomeLog loaded = new OutcomeLog(size);
        system.forEach((key, value) -> loaded.load(List.of(new StateView.Entry(key, value.orElseThrow()))));
        assertThat(loaded.remainingBytes()).isEqualTo(-72);
        assertThat(size.isFull(0)).isTrue();
        assertThat(size.mayBeFullOnPrimary()).isTrue();
        loaded.onRegularCheckpoint();
        assertThat(size.isFull(0)).isFalse();
    }
}

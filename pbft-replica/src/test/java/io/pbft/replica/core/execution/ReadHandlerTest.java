package io.pbft.replica.core.execution;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.replica.core.CoreHarness;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.admin.Registry;
import io.pbft.replica.core.state.ReplicaState;
import org.junit.jupiter.api.Test;

class ReadHandlerTest {
    private final ReplicaState state = CoreHarness.newState(new CoreHarness(4).config(0), Recovered.nothing());
    private final ReadHandler handler = new ReadHandler(
            state, (Registry) state.registry, new Execution(state, (Registry) state.registry, new Replies(state)));
    private final Effects out = new Effects();

    @Test
    void readAfterRollbackWaitsForThePreviousState() {
        state.resumeFromCheckpoint(8, 0);
        state.resumeFromCheckpoint(4, 0);

        handler.onRead(NodeId.client(0), new ReadRequest(1, false, true, Bytes.utf8("q")), out);
        handler.serveReadyReads(out);
        assertThat(out.drain()).isEmpty();

        state.resumeFromCheckpoint(8, 0);
        handler.serveReadyReads(out);
        assertThat(out.drain()).map(effect -> ((Effect.RunQuery) effect).seq()).containsExactly(8L);
    }
}

package io.pbft.replica.core.execution;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.replica.core.CoreHarness;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.admin.Registry;
import io.pbft.replica.core.state.ReplicaState;
import java.util.List;
import org.junit.jupiter.api.Test;

class ReadHandlerTest {
    private static final long NOW = 1_700_000_000_000L;

    private final ReplicaState state = CoreHarness.newState(new CoreHarness(4).config(0), Recovered.nothing());
    private final ReadHandler handler = new ReadHandler(
            state, (Registry) state.registry, new Execution(state, (Registry) state.registry, new Replies(state)));
    private final Effects out = new Effects();

    private List<Effect> certifiedRead(long timeMillis, int repeats) {
        handler.onRead(
                NodeId.client(0),
                ReadRequest.certified(1, new ReadRequest.Certification(2, timeMillis, repeats), Bytes.utf8("q")),
                out);
        return out.drain();
    }

    @Test
    void certifiedReadIsRefusedBeyondTheSkewInBothDirections() {
        long skew = state.parameters.clockSkewMillis();
        state.setWallClock(NOW);
        Effect refusal = new Effect.Send(NodeId.client(0), Refusal.ofCertifiedRead(1));

        assertThat(certifiedRead(NOW + skew + 1, 0)).containsExactly(refusal);
        assertThat(certifiedRead(NOW - skew - 1, 0)).containsExactly(refusal);
        assertThat(certifiedRead(NOW + skew, 0)).singleElement().isInstanceOf(Effect.RunQuery.class);
        assertThat(certifiedRead(NOW - skew, 0)).singleElement().isInstanceOf(Effect.RunQuery.class);
    }

    private List<Effect> advanceTo(long seq) {
        state.resumeFromCheckpoint(seq, 0);
        handler.serveReadyReads(out);
        return out.drain();
    }

    @Test
    void certifiedReadIsAnsweredAgainAsOftenAsRequestedWhileItsTimeIsValid() {
        state.setWallClock(NOW);
        assertThat(certifiedRead(NOW, 2)).hasSize(1);
        assertThat(advanceTo(1)).hasSize(1);
        assertThat(advanceTo(2)).hasSize(1);
        assertThat(advanceTo(3)).isEmpty();

        assertThat(certifiedRead(NOW, 2)).hasSize(1);
        state.setWallClock(NOW + state.parameters.clockSkewMillis() + 1);
        assertThat(advanceTo(4)).isEmpty();
    }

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

package io.pbft.replica.core.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.Status;
import io.pbft.replica.core.Core;
import io.pbft.replica.core.CoreHarness;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.Recovered;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;

/**
 * Tests which peers a lagging replica queries, and PRE-PREPAREs that arrive before the first tick.
 */
class CatchUpTest {
    private final CoreHarness world = new CoreHarness(4);

    /** Returns the recipients of replica 3's matching messages, in order. */
    private List<Integer> asked(Predicate<CoreHarness.Envelope> question) {
        List<Integer> asked = new ArrayList<>();
        for (CoreHarness.Envelope letter : world.sent) {
            if (letter.from().index() == 3 && question.test(letter)) {
                asked.add(letter.to());
            }
        }
        return asked;
    }

    /**
     * If decision requests and batch requests shared a round-robin counter, they could always skip the only peer that
     * responds.
     */
    @Test
    void decisionAndBatchRequestsRotateIndependently() {
        Batch batch = world.batch("a");
        world.link = letter -> letter.to() != 3 || letter.message().type() == MessageType.STATUS;
        for (int replica = 0; replica < 3; replica++) {
            world.receive(3, replica, new Status(0, false, 1, 0, true));
            world.receive(3, replica, world.commit(replica, 0, 1, batch));
        }
        world.link = letter -> false;
        world.tick(20 * world.ticks(world.parameters.statusIntervalMillis()));
        List<Integer> forDecisions = asked(letter -> letter.message() instanceof Status status && !status.isResponse());
        assertThat(forDecisions).hasSizeGreaterThanOrEqualTo(18);
        for (int i = 0; i + 3 <= forDecisions.size(); i++) {
            assertThat(forDecisions.subList(i, i + 3)).containsExactlyInAnyOrder(0, 1, 2);
        }
        List<Integer> forBatches = asked(letter -> letter.message() instanceof BatchFetch);
        assertThat(forBatches).hasSizeGreaterThanOrEqualTo(36);
        for (int i = 0; i + 6 <= forBatches.size(); i += 2) {
            assertThat(forBatches.subList(i, i + 6)).contains(0, 1, 2);
        }
    }

    @Test
    void prePrepareBeforeFirstTickGetsNoPrepare() {
        Core core = Replica.withInvariantChecks(world.config(3), Recovered.nothing());
        Batch batch = world.batch("a");
        Input proposed = new Input.Received(world.verified(NodeId.replica(0), world.proposedBatch(0, 1, batch)));
        Effects out = new Effects();
        core.step(proposed, out);
        assertThat(out.drain()).noneMatch(Effect.JournalAndSend.class::isInstance);
        core.step(new Input.Tick(world.wallMillis()), out);
        out.drain();
        core.step(proposed, out);
        assertThat(out.drain())
                .anyMatch(effect ->
                        effect instanceof Effect.JournalAndSend bind && bind.promise() instanceof Promise.SendPrepare);
    }

    @Test
    void prePrepareBeforeFirstTickExecutesWithoutFetch() {
        Core core = Replica.withInvariantChecks(world.config(3), Recovered.nothing());
        Batch batch = world.batch("a");
        Effects out = new Effects();
        core.step(new Input.Received(world.verified(NodeId.replica(0), world.proposedBatch(0, 1, batch))), out);
        for (int replica = 0; replica < 3; replica++) {
            core.step(
                    new Input.Received(world.verified(NodeId.replica(replica), world.commit(replica, 0, 1, batch))),
                    out);
        }
        assertThat(out.drain())
                .anyMatch(effect -> effect instanceof Effect.Execute execute
                        && execute.calls().get(0).operation().equals(Bytes.utf8("a")));
    }
}

package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Status;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that the defenses against a dripping peer cost little if no replica is faulty, and replica 3 only has a slow link
 * or executes slowly (rule: slow progress).
 */
class TrailingReplicaTest {
    private static final int SLOW = 3;
    private static final int BATCHES = 190;

    private final CoreHarness world = new CoreHarness(4, ProtocolParameters.DEFAULT);

    /** The messages in transit to the slow replica, by sender. */
    private final List<Deque<Message>> connections =
            List.of(new ArrayDeque<>(), new ArrayDeque<>(), new ArrayDeque<>());

    private void order(int operationBytes) {
        for (int number = 1; number <= BATCHES; number++) {
            world.submit(0, number, "x".repeat(operationBytes), 0);
            world.deliver();
        }
        assertThat(world.node(0).report().lastExecuted()).isEqualTo(BATCHES);
    }

    private long executed() {
        return world.node(SLOW).report().lastExecuted();
    }

    private void queueMessagesToSlowReplica() {
        world.link = letter -> {
            if (letter.to() == SLOW) {
                connections.get(letter.from().index()).add(letter.message());
            }
            return letter.to() != SLOW;
        };
    }

    /** Runs until the slow replica has caught up. The connections share its link fairly, and only batches take time. */
    private void runSlowLink(int ticksPerBatch) {
        int turn = 0;
        for (int tick = 1; executed() < BATCHES && tick < 20_000; tick++) {
            world.tick(1);
            for (int peer = 0; peer < SLOW; peer++) {
                Deque<Message> connection = connections.get(peer);
                while (!connection.isEmpty()
                        && !(connection.peek() instanceof ProposedBatch || connection.peek() instanceof Decision)) {
                    world.receive(SLOW, peer, connection.remove());
                }
            }
            for (int i = 0; i < SLOW && tick % ticksPerBatch == 0; i++) {
                turn = (turn + 1) % SLOW;
                if (!connections.get(turn).isEmpty()) {
                    world.receive(SLOW, turn, connections.get(turn).remove());
                    break;
                }
            }
        }
    }

    private long decisionsSent() {
        return world.sent.stream()
                .filter(letter -> letter.message() instanceof Decision)
                .count();
    }

    private void assertCaughtUpWithoutStateTransfer() {
        assertThat(executed()).isEqualTo(BATCHES);
        assertThat(world.node(SLOW).effects(Effect.InstallState.class)).isEmpty();
    }

    /** Decisions would duplicate the queued PRE-PREPAREs, and halve the useful capacity of a link that is already full. */
    @ParameterizedTest
    @ValueSource(ints = {2, 5, 15})
    void replicaWaitsForPrePreparesThatAreQueuedOnItsLink(int ticksPerBatch) {
        queueMessagesToSlowReplica();
        order(20_000);
        runSlowLink(ticksPerBatch);

        assertThat(decisionsSent()).isZero();
        assertCaughtUpWithoutStateTransfer();
    }

    /** No link is too slow for these PRE-PREPAREs, so the primary must be dripping them. */
    @Test
    void replicaDoesNotWaitForSmallPrePrepares() {
        queueMessagesToSlowReplica();
        order(1);
        Deque<Message> fromPrimary = connections.get(0);
        fromPrimary.removeIf(message -> !(message instanceof ProposedBatch));
        for (int peer = 1; peer < SLOW; peer++) {
            for (Message vote : connections.get(peer)) {
                world.receive(SLOW, peer, vote);
            }
        }
        world.link = letter -> letter.to() != SLOW || letter.from().index() != 0;
        for (int drips = 0; drips < 8; drips++) {
            world.receive(SLOW, 0, fromPrimary.remove());
            world.tick(15);
        }

        assertCaughtUpWithoutStateTransfer();
    }

    @ParameterizedTest
    @ValueSource(ints = {2, 5, 15})
    void catchUpOnSlowLinkFetchesEachDecisionAtMostTwice(int ticksPerBatch) {
        world.link = letter -> letter.to() != SLOW;
        order(1);
        queueMessagesToSlowReplica();
        runSlowLink(ticksPerBatch);

        assertThat(decisionsSent()).isLessThanOrEqualTo(2 * BATCHES);
        assertCaughtUpWithoutStateTransfer();
    }

    /** The replica queries every peer during the outage, and none of the responses arrives. */
    @Test
    void catchUpAfterOutageUsesOnePeer() {
        world.link = letter -> letter.to() != SLOW || letter.message() instanceof Status;
        order(1);
        world.tick(100);
        world.sent.clear();
        world.link = letter -> true;
        world.tick(40);

        assertThat(decisionsSent()).isEqualTo(BATCHES);
        assertCaughtUpWithoutStateTransfer();
    }

    /** If a different replica is down, the checkpoints ahead have only f + 1 signatures. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void replicaThatExecutesSlowlyFetchesNoState(boolean peerIsDown) {
        Core core = world.node(SLOW).core;
        Deque<Input> results = new ArrayDeque<>();
        world.node(SLOW).core = new WrappedCore() {
            @Override
            public void step(Input input, Effects out) {
                if (input instanceof Input.Executed) {
                    results.add(input);
                    return;
                }
                if (input instanceof Input.Tick && world.wallMillis % 50 == 0 && !results.isEmpty()) {
                    core.step(results.remove(), out);
                }
                core.step(input, out);
            }

            @Override
            public Core delegate() {
                return core;
            }
        };
        if (peerIsDown) {
            world.crash(2);
        }
        order(1);
        world.tick(5 * BATCHES + 5);

        assertCaughtUpWithoutStateTransfer();
    }
}

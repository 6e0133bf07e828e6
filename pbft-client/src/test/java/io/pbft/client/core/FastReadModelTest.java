package io.pbft.client.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs fast reads against models of replicas that lag, restart, roll back or misbehave. The result of a read is a revision
 * that advances with every second sequence number. It must lie between the highest revisions that a correct replica had
 * executed at the start and at the end of the read, which also orders it after all earlier reads. Two of three reads
 * need an exact sequence number, which must then name a state with that revision.
 */
class FastReadModelTest {
    private static final int SEEDS = 200;
    private static final int STEPS = 3_000;

    private int completedReads;
    private int completedByImmediateQuery;

    @ParameterizedTest
    @ValueSource(ints = {4, 7})
    void readsAreLinearizable(int replicas) {
        for (int seed = 0; seed < SEEDS; seed++) {
            Run run = new Run(new Quorum(replicas), seed);
            for (int step = 0; step < STEPS; step++) {
                run.step();
            }
        }
        assertThat(completedByImmediateQuery).isGreaterThan(25).isLessThan(completedReads);
    }

    private static final class Replica {
        final ArrayDeque<ReadRequest> requests = new ArrayDeque<>();
        final Map<ReadRequest, Long> waitingForSeq = new LinkedHashMap<>();
        final ArrayDeque<Runnable> toClient = new ArrayDeque<>();
        boolean byzantine;

        /** The percentage of the opportunities to commit or execute that this replica uses. */
        int speed;

        long commitSent;
        long executed;
        long executedByProcess;
    }

    private final class Run {
        private final Quorum quorum;
        private final int seed;
        private final Random random;
        private final UnorderedReads reads;
        private final Effects effects = new Effects();
        private final List<Replica> replicas = new ArrayList<>();
        private final Map<Long, Long> executedAtStart = new HashMap<>();
        private final Set<Long> immediateNonces = new HashSet<>();
        private long highestExecuted;
        private long lastTicket;

        Run(Quorum quorum, int seed) {
            this.quorum = quorum;
            this.seed = seed;
            this.random = new Random(seed);
            ClientCoreConfig config = ClientCoreConfig.of(0, quorum, ProtocolParameters.DEFAULT);
            ReplicaTracker tracker = new ReplicaTracker(config, 0);
            ResultBufferBudget buffers = new ResultBufferBudget(quorum.replicas(), config::bufferedBytesMax);
            this.reads = new UnorderedReads(() -> config, 0, tracker, buffers, (ticket, operation) -> {});
            for (int id = 0; id < quorum.replicas(); id++) {
                Replica replica = new Replica();
                replica.byzantine = id < quorum.faulty();
                replica.speed = id == quorum.faulty() ? 100 : 5 + random.nextInt(60);
                replicas.add(replica);
                tracker.recordRoundTrip(id, 80);
            }
        }

        void step() {
            int id = random.nextInt(replicas.size());
            Replica replica = replicas.get(id);
            int choice = random.nextInt(1_000);
            if (choice < 160 / replicas.size()) {
                startRead();
            } else if (choice >= 40 && choice < 40 + seed % 5) {
                restart(replica);
            } else if (choice >= 44 && choice < 44 + seed % 7) {
                replica.executed = Math.max(0, replica.executed - random.nextInt(8));
            } else if (choice < 300) {
                // A slow agreement makes fast reads wait, which gives the immediate queries a chance.
                if (random.nextInt(1 + seed % 3 * 4) == 0) {
                    advance(replica);
                }
            } else if (choice < 650 && !replica.requests.isEmpty()) {
                ReadRequest request = replica.requests.remove();
                long required = Math.max(replica.executedByProcess, request.upToDate() ? replica.commitSent : 0);
                replica.waitingForSeq.put(request, replica.byzantine ? 0 : required);
            } else if (choice >= 650 && !replica.toClient.isEmpty()) {
                replica.toClient.remove().run();
            }
            replica.waitingForSeq.entrySet().removeIf(read -> {
                boolean ready = read.getValue() <= replica.executed;
                if (ready) {
                    ReadReply reply = reply(replica, read.getKey());
                    replica.toClient.add(() -> deliver(id, reply));
                }
                return ready;
            });
        }

        private void restart(Replica replica) {
            replica.executed = Math.max(0, replica.executed - random.nextInt(8));
            replica.executedByProcess = replica.executed;
            replica.waitingForSeq.clear();
            replica.toClient.add(reads::onHandshake);
        }

        /** Byzantine replicas vote for everything. A replica may execute a batch without having voted for it. */
        private void advance(Replica replica) {
            if (replica.byzantine || random.nextInt(100) >= replica.speed) {
                return;
            }
            long votes = replicas.stream()
                    .filter(voter -> voter.byzantine || voter.commitSent > replica.executed)
                    .count();
            if (votes >= quorum.quorum() && random.nextBoolean()) {
                replica.executedByProcess = Math.max(replica.executedByProcess, ++replica.executed);
                highestExecuted = Math.max(highestExecuted, replica.executed);
            } else {
                replica.commitSent = Math.min(highestExecuted + 3, replica.commitSent + 2);
            }
        }

        /** Byzantine replicas mostly copy the result of a correct one, and claim a sequence number near it. */
        private ReadReply reply(Replica replica, ReadRequest request) {
            long state = replica.executed;
            long claimed = state;
            if (replica.byzantine) {
                int correct = replicas.size() - quorum.faulty();
                state = random.nextInt(8) == 0
                        ? highestExecuted + 4
                        : replicas.get(replicas.size() - 1 - random.nextInt(correct)).executed;
                claimed = Math.max(0, state + List.of(0, 0, -9, 9, -1, -2).get(random.nextInt(6)));
            }
            Bytes result = Bytes.utf8(Long.toString(state / 2));
            return new ReadReply(request.nonce(), claimed, 0, Outcome.EXECUTED, Digest.of(result), Optional.of(result));
        }

        private void startRead() {
            executedAtStart.put(++lastTicket, highestExecuted);
            reads.submit(lastTicket, Bytes.EMPTY, true, lastTicket % 3 != 0);
            reads.sendQueued(0, true, effects);
            for (Effect effect : effects.drain()) {
                Effect.SendUnsigned send = (Effect.SendUnsigned) effect;
                ReadRequest request = (ReadRequest) send.message();
                replicas.get(send.to()).requests.add(request);
                if (!request.upToDate()) {
                    immediateNonces.add(request.nonce());
                }
            }
        }

        private void deliver(int from, ReadReply reply) {
            reads.onReply(from, reply, 0, effects);
            for (Effect effect : effects.drain()) {
                Effect.CompleteRead read = (Effect.CompleteRead) effect;
                assertThat(Long.parseLong(read.reply().result().toUtf8()))
                        .as("seed %d, read %d", seed, read.ticket())
                        .isBetween(executedAtStart.remove(read.ticket()) / 2, highestExecuted / 2);
                if (read.ticket() % 3 != 0) {
                    assertThat(read.reply().result().toUtf8())
                            .as("seed %d, state of read %d", seed, read.ticket())
                            .isEqualTo(Long.toString(read.reply().seq() / 2));
                }
                completedReads++;
                completedByImmediateQuery += immediateNonces.contains(reply.nonce()) ? 1 : 0;
            }
        }
    }
}

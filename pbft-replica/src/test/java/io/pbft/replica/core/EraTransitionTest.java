package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.Era;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.Vote;
import io.pbft.replica.core.monitor.PrimaryMonitor;
import java.util.List;
import java.util.Random;
import java.util.TreeSet;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests online reconfiguration, in which one era ends at a boundary and the next era starts there. */
class EraTransitionTest extends ReconfigurableCluster {
    @Test
    void parametersChangeWithoutDowntime() {
        ask();
        world.deliver();
        ProtocolParameters other = with(3, 9);
        assertThat(adopt(plan(1, other, 2, 0, 1, 2, 3))).isEqualTo(Verdict.DONE);
        // The boundary is one window after the plan, rounded up to a checkpoint. Null requests reach it immediately.
        tickUntil(20, () -> inEra(1, 0, 1, 2, 3));
        assertThat(world.node(0).era.base().seq()).isEqualTo(16);
        for (int i = 0; i < 20; i++) {
            ask();
            world.deliver();
        }
        allExecutedEverything(0, 1, 2, 3);
        assertThat(world.nodes).allSatisfy(node -> {
            assertThat(node.report().view()).isEqualTo(node.era.firstView());
            assertThat((node.report().stableCheckpoint() - 16) % 3).isZero();
            assertThat(node.report().stableCheckpoint()).isGreaterThan(16);
        });
        assertThat(world.node(2).report().primary()).isTrue();
    }

    @Test
    void replicaThatExecutedThePlanKeepsItsApprovalsWhenALinkOmitsThem() {
        world.link = letter -> letter.to() != 3
                || !(CoreHarness.carries(letter, Checkpoint.class)
                        || letter.message() instanceof StableProof
                        || letter.message() instanceof Link);
        assertThat(adopt(plan(1, world.parameters, 0, 0, 1, 2, 3))).isEqualTo(Verdict.DONE);
        tickUntil(20, () -> inEra(1, 0, 1, 2));
        assertThat(inEra(0, 3)).isTrue();
        Link genuine = world.node(0).links.get(0);

        world.receive(3, 1, new Link(new Plan.Approved(genuine.plan().plan(), List.of()), genuine.border()));

        assertThat(world.node(3).links).containsExactly(genuine);
    }

    @Test
    void replicaThatRestartsAtBoundaryWithOldStableCheckpointHelpsToEndEra() {
        long boundary = 16;
        long lastInterval = boundary - world.parameters.checkpointInterval();
        world.link = letter -> CoreHarness.provenCheckpoint(letter) < (letter.to() == 3 ? lastInterval : boundary);
        assertThat(adopt(plan(1, world.parameters, 0, 0, 1, 2, 3))).isEqualTo(Verdict.DONE);
        tickUntil(20, () -> world.node(3).snapshots.containsKey(boundary));
        world.crash(3);
        world.restart(3);
        assertThat(world.node(3).report().stableCheckpoint()).isLessThan(lastInterval);

        // After this crash, the boundary certificate needs the restarted replica.
        world.crash(2);
        world.link = letter -> true;
        tickUntil(2_000, () -> inEra(1, 0, 1, 3));
        assertThat(world.node(3).era.base().seq()).isEqualTo(boundary);
        ask();
        world.tick(5);
        allExecutedEverything(0, 1, 3);
    }

    @Test
    void newReplicaReplacesMember() {
        ask();
        world.deliver();
        assertThat(adopt(plan(1, world.parameters, 0, 0, 1, 2, 4))).isEqualTo(Verdict.DONE);
        tickUntil(20, () -> inEra(1, 0, 1, 2));
        assertThat(world.node(3).notes(CoreEvent.REMOVED)).hasSize(1);
        ask();
        world.deliver();
        world.join(4, 0);
        tickUntil(
                100,
                () -> world.node(4).report().status() == ReplicaReport.Status.NORMAL
                        && world.node(4).executed.equals(world.node(0).executed));
        // After this crash, the quorum needs the new replica.
        world.crash(1);
        ask();
        world.deliver();
        world.tick(5);
        allExecutedEverything(0, 2, 4);
    }

    /** Connections stay open across eras, and a replica may cross the boundary a request timeout before its peers. */
    @Test
    void firstReplicaInNewEraWaitsForItsPeers() {
        assertThat(adopt(plan(1, world.parameters, 0, 0, 1, 2, 3))).isEqualTo(Verdict.DONE);
        tickUntil(20, () -> inEra(1, 0, 1, 2, 3));
        long view = world.node(3).report().view();
        world.crash(3);
        world.restart(3);
        for (int other = 0; other < 3; other++) {
            world.step(3, new Input.PeerNotConnected(other));
            world.step(3, new Input.ConnectionChanged(other, true));
        }
        world.link = letter -> letter.to() != 3 || !letter.from().isReplica();
        ask();
        world.deliver();
        int request = world.parameters.requestTimeoutMillis() / world.parameters.tickMillis();
        world.tick(PrimaryMonitor.UNCONNECTED_TIMEOUT_FACTOR * request - 2);
        assertThat(world.node(3).report().view()).isEqualTo(view);
        world.link = letter -> true;
        world.tick(request / 2);
        allExecutedEverything(0, 1, 2, 3);
        assertThat(world.node(3).report().view()).isEqualTo(view);
    }

    @Test
    void offlineReplicaCatchesUpWithTransitionProof() {
        ask();
        world.deliver();
        world.crash(3);
        assertThat(adopt(plan(1, world.parameters, 1, 0, 1, 2, 3))).isEqualTo(Verdict.DONE);
        tickUntil(20, () -> inEra(1, 0, 1, 2));
        for (int i = 0; i < 30; i++) {
            ask();
            world.deliver();
        }
        world.restart(3);
        tickUntil(400, () -> inEra(1, 3));
        tickUntil(
                400,
                () -> world.node(3).report().lastExecuted()
                        == world.node(0).report().lastExecuted());
        assertThat(world.node(3).report().status()).isEqualTo(ReplicaReport.Status.NORMAL);
        allExecutedEverything(0, 1, 2, 3);
    }

    @Test
    void ledgerCannotBeDisabled() {
        ProtocolParameters without = world.parameters;
        assertThat(adopt(plan(1, without.toBuilder().ledger(1).build(), 0, 0, 1, 2, 3)))
                .isEqualTo(Verdict.DONE);
        tickUntil(20, () -> inEra(1, 0, 1, 2, 3));
        assertThat(adopt(plan(2, without, 0, 0, 1, 2, 3))).isEqualTo(Verdict.NOT_POSSIBLE);
    }

    @Test
    void invalidPlansAreRejected() {
        assertThat(adopt(plan(2, world.parameters, 0, 0, 1, 2, 3))).isEqualTo(Verdict.OUTDATED);
        // Two retained replicas out of four are not a quorum, so the cluster could stall until the new replicas start.
        assertThat(adopt(plan(1, world.parameters, 0, 0, 1, 4, 5))).isEqualTo(Verdict.TOO_FEW_STAY);
        // Both plans are executed before the boundary is reached.
        send(plan(1, world.parameters, 0, 0, 1, 2, 4));
        assertThat(adopt(plan(1, world.parameters, 0, 0, 1, 2, 5))).isEqualTo(Verdict.BOUNDARY_PENDING);
        tickUntil(20, () -> inEra(1, 0, 1, 2));
        assertThat(adopt(plan(1, world.parameters, 0, 0, 1, 2, 4))).isEqualTo(Verdict.OUTDATED);
    }

    /** This includes queued reads, because a quorum of the old members may have missed the new era's writes. */
    @Test
    void replicaAtEraBoundaryAnswersNoReads() {
        EraTransitionTest same = new EraTransitionTest();
        same.adopt(same.plan(1, world.parameters, 0, 0, 1, 2, 3));
        same.tickUntil(20, () -> same.inEra(1, 0));
        long boundary = same.world.node(0).era.base().seq();
        assertThat(world.node(0).core.mayRead(0)).isPresent();
        world.link = letter -> !(letter.message() instanceof Signed<?> signed
                && signed.statement() instanceof Checkpoint checkpoint
                && checkpoint.seq() >= boundary);
        assertThat(adopt(plan(1, world.parameters, 0, 0, 1, 2, 3))).isEqualTo(Verdict.DONE);
        world.tick(20);
        assertThat(inEra(0, 0)).isTrue();
        assertThat(world.node(0).core.mayRead(0)).isEmpty();
        world.link = letter -> true;
        tickUntil(400, () -> inEra(1, 0, 1, 2, 3));
        assertThat(world.node(0).core.mayRead(0)).isPresent();
    }

    /** This must be true regardless of how the primary fills its window. */
    @Test
    void noReplicaVotesAboveEraBoundary() {
        assertThat(adopt(plan(1, world.parameters, 0, 0, 1, 2, 3))).isEqualTo(Verdict.DONE);
        for (int i = 0; i < 40; i++) {
            ask();
            world.deliver();
        }
        tickUntil(20, () -> inEra(1, 0, 1, 2, 3));
        long boundary = world.node(0).era.base().seq();
        assertThat(world.sent)
                .filteredOn(letter -> Era.of(letter.message()) == 0)
                .allSatisfy(letter -> assertThat(votedFor(letter.message())).isLessThanOrEqualTo(boundary));
    }

    private static long votedFor(Message message) {
        if (message instanceof ProposedBatch proposed) {
            return proposed.prePrepare().statement().seq();
        }
        return message instanceof Signed<?> signed && signed.statement() instanceof Vote vote ? vote.seq() : 0;
    }

    /** Combines crashes, message loss and slow disks with repeated reconfigurations. */
    @Test
    @Tag("slow")
    void operationsExecuteExactlyOnceAcrossEras() {
        for (int seed = 0; seed < 60; seed++) {
            new Walk(seed).run();
        }
    }

    private static final class Walk {
        /** Less than the session window. */
        private static final int OUTSTANDING_MAX = 8;

        private final EraTransitionTest test = new EraTransitionTest();
        private final CoreHarness world = test.world;
        private final Random random;
        private final String name;

        Walk(int seed) {
            this.random = new Random(seed);
            this.name = "seed " + seed;
        }

        private CoreHarness.Node newest() {
            return world.nodes.stream()
                    .max((a, b) -> Long.compare(a.era.number(), b.era.number()))
                    .orElseThrow();
        }

        void run() {
            double loss = random.nextInt(3) * 0.05;
            world.link = letter -> random.nextDouble() >= loss;
            world.delay = letter -> random.nextInt(10) == 0 ? random.nextInt(8) : 0;
            for (int step = 0; step < 250; step++) {
                act();
                world.tick(1);
            }
            heal();
        }

        private void act() {
            int what = random.nextInt(100);
            CoreHarness.Node node = world.nodes.get(random.nextInt(world.nodes.size()));
            joinThoseWhoAreMissing();
            if (what < 35 && test.number < newest().executed.size() + OUTSTANDING_MAX) {
                test.number++;
                test.askAgain(newest().executed);
            } else if (what < 39) {
                change();
            } else if (what < 42 && world.nodes.stream().allMatch(each -> each.up)) {
                world.crash(node.id);
            } else if (what < 60 && !node.up) {
                world.restart(node.id);
            } else if (what < 63) {
                node.store = !node.store;
                if (node.store && node.up) {
                    world.persistSnapshots(node);
                }
            }
        }

        /** Submits a plan that changes the parameters and may replace one member. */
        private void change() {
            CoreHarness.Node newest = newest();
            TreeSet<Integer> members = new TreeSet<>(newest.era.members().ids());
            int next = world.nodes.size();
            boolean joins = random.nextBoolean() && next < 8 && members.last() < next;
            if (joins) {
                members.remove(members.stream()
                        .skip(random.nextInt(members.size()))
                        .findFirst()
                        .orElseThrow());
                members.add(next);
            }
            int[] ids = members.stream().mapToInt(Integer::intValue).toArray();
            ProtocolParameters parameters = with(2 + random.nextInt(4), 10 + random.nextInt(6));
            int leader = ids[random.nextInt(joins ? ids.length - 1 : ids.length)];
            test.send(test.plan(newest.era.number() + 1, parameters, leader, ids));
        }

        private void heal() {
            world.link = letter -> true;
            world.delay = letter -> 0;
            for (CoreHarness.Node node : List.copyOf(world.nodes)) {
                node.store = true;
                if (!node.up) {
                    world.restart(node.id);
                }
                world.persistSnapshots(node);
            }
            for (int round = 0; round < 40 && !isSettled(); round++) {
                test.askAgain(newest().executed);
                world.tick(100);
                joinThoseWhoAreMissing();
            }
            assertThat(isSettled()).as(() -> name + ": " + describe()).isTrue();
            List<String> expected = newest().executed;
            assertThat(expected).as(name).doesNotHaveDuplicates().hasSize((int) test.number);
        }

        /** Starts the new members, which in this test happens only after the boundary. */
        private void joinThoseWhoAreMissing() {
            CoreHarness.Node newest = newest();
            for (int id : newest.era.members().ids()) {
                if (id == world.nodes.size()) {
                    world.join(id, newest.id);
                }
            }
        }

        private boolean isSettled() {
            CoreHarness.Node newest = newest();
            return newest.executed.size() == test.number
                    && newest.era.members().ids().stream()
                            .allMatch(id -> id < world.nodes.size()
                                    && world.node(id).era.equals(newest.era)
                                    && world.node(id).executed.equals(newest.executed)
                                    && world.node(id).report().status() == ReplicaReport.Status.NORMAL);
        }

        private String describe() {
            StringBuilder text = new StringBuilder("asked " + test.number);
            for (CoreHarness.Node node : world.nodes) {
                text.append("; ").append(node.id).append(" era ").append(node.era.number());
                text.append(" of ").append(node.era.members().ids()).append(' ');
                text.append(node.report().status())
                        .append(" view ")
                        .append(Era.text(node.report().view()));
                text.append(" executed ").append(node.report().lastExecuted());
                text.append(" stable ").append(node.report().stableCheckpoint());
                text.append(" operations ").append(node.executed.size());
            }
            return text.toString();
        }
    }

    /** Two of four replicas temporarily run a different application version between the plan and the boundary. */
    @Test
    void clusterRecoversFromDivergenceBeforeEraBoundary() {
        ask();
        world.deliver();
        // Drop the primary's null requests, so that the next primary can order an operation in their place.
        world.link = letter -> !(letter.from().equals(NodeId.replica(0))
                && letter.message() instanceof ProposedBatch proposed
                && proposed.prePrepare().statement().seq() > 9);
        assertThat(adopt(plan(1, world.parameters, 0, 0, 1, 2, 3))).isEqualTo(Verdict.DONE);
        world.tick(3);
        assertThat(world.node(0).report().stableCheckpoint()).isEqualTo(8);
        world.node(2).version = " of another version";
        world.node(3).version = " of another version";
        ask();
        world.deliver();
        world.tick(world.ticks(4 * world.parameters.requestTimeoutMillis()));
        world.link = letter -> true;
        world.tick(100);
        assertThat(world.node(3).executed).endsWith("operation 2 of another version");
        assertThat(world.nodes)
                .allSatisfy(node -> assertThat(node.report().lastExecuted()).isEqualTo(12));
        for (int id : new int[] {2, 3}) {
            world.crash(id);
            world.node(id).version = "";
            world.restart(id);
            world.tick(100);
        }
        tickUntil(5_000, () -> inEra(1, 0, 1, 2, 3));
        allExecutedEverything(0, 1, 2, 3);
    }
}

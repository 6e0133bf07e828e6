package io.pbft.simulator;

import static io.pbft.simulator.OutcomeCheck.require;
import static io.pbft.simulator.RepairCluster.CORRECT;
import static io.pbft.simulator.RepairCluster.SERVICE;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.AdminResult.ChangeResult;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.OutcomeConfirmation;
import io.pbft.protocol.membership.TimerCancellation;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.simulator.CharterCluster.Violation;
import io.pbft.simulator.model.ModelCheck;
import io.pbft.simulator.world.SplitMix64;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/**
 * Replaces a jar without confirmation while replicas restart. In odd seeds, that jar has diverged unnoticed. No correct
 * replica may then run the new jar, and each must sign a state with all acknowledged writes, which a repair can keep.
 * Half of the seeds turn on the confirmation of all batches instead, for which the same must hold. Every seed first raises
 * the feature level, and checks that level's rules for administrative changes.
 */
public final class JarChangeScenario {
    private static final int LAST_LEVEL_WITH_OPT_OUT = 6;

    private final Random random;
    private final RepairCluster cluster;
    private final int featureLevel;
    private final boolean confirmsAll;
    private boolean hasMigrated;
    private long writtenSeq;

    JarChangeScenario(long seed, int featureLevel) {
        random = new Random(SplitMix64.mix(seed, 2));
        this.featureLevel = featureLevel;
        confirmsAll = seed % 4 >= 2;
        int first = Math.min(featureLevel, LAST_LEVEL_WITH_OPT_OUT);
        cluster = new RepairCluster("--disk-latency 1ms..20ms --seed " + seed, first, Provider::new);
    }

    /** Returns the first violation as {@code CHECK: TEXT}, or an empty string if the run passed. */
    public static String firstViolation(long seed) {
        try {
            new JarChangeScenario(seed, FeatureLevel.NEWEST).run(seed % 2 == 1);
            return "";
        } catch (Violation violation) {
            return violation.getMessage();
        }
    }

    private void run(boolean withDivergence) {
        long session = proposeAfterWrites(withDivergence);
        for (int left = random.nextInt(4); left > 0; left--) {
            cluster.sleep(random.nextInt(100));
            switch (random.nextInt(4)) {
                case 0 -> cluster.stop(0);
                case 1 -> IntStream.range(0, 4).forEach(cluster::restart);
                default -> cluster.restart(random.nextInt(4));
            }
        }
        if (withDivergence) {
            cluster.runUntil(
                    "the checkpoints", () -> hasMigrated || CORRECT.stream().allMatch(this::hasSignedWrites));
            cluster.sleep(2_000);
            require(!hasMigrated, "a replica changes a jar in a state that no quorum shares");
        } else {
            long seq = cluster.await(session).seq();
            require((hasMigrated || confirmsAll) && isStableUpTo(seq - 1), "a jar changes without a stable checkpoint");
            for (int left = cluster.genesis.parameters().window(); left > 0; left--) {
                write("");
            }
            long diverging = submit("differ");
            cluster.sleep(2_000);
            require(!cluster.replies.containsKey(diverging), "a replica reveals a result that no quorum shares");
        }
        ModelCheck model = new ModelCheck(cluster.genesis.quorum(), cluster.genesis.parameters(), Set.of(0));
        cluster.modelSteps.forEach(step -> model.apply(step).ifPresent(problem -> require(false, problem)));
    }

    /** Returns whether the change of a correct jar waits for a checkpoint of the earlier writes. */
    boolean waitsForCheckpoint() {
        cluster.await(proposeAfterWrites(false));
        return isStableUpTo(writtenSeq);
    }

    private long proposeAfterWrites(boolean withDivergence) {
        cluster.start(0);
        cluster.enact(upgradeTo(2).withoutConfirmation());
        if (featureLevel > LAST_LEVEL_WITH_OPT_OUT) {
            raiseLevelAndActivateInOneBatch();
            resubmitOutdatedChange();
            revokeAndCancelInOneBatch();
        }
        for (int left = random.nextInt(12); left > 0; left--) {
            write("");
        }
        write(withDivergence ? "differ" : "");
        return cluster.propose(confirmsAll ? OutcomeConfirmation.ACTIVATION : upgradeTo(3));
    }

    private void raiseLevelAndActivateInOneBatch() {
        Action raise = new Action.ActivateService(FeatureLevel.SERVICE, LAST_LEVEL_WITH_OPT_OUT, featureLevel);
        ReplyLeaf activation = cluster.await(
                cluster.administer(cluster.proposal(raise), cluster.proposal(OutcomeConfirmation.ACTIVATION)));
        require(
                activation.outcome() != Outcome.EXECUTED || isStableUpTo(activation.seq() - 1),
                "the confirmation starts without a stable checkpoint");
    }

    /** An operator may cancel the timers of a revoked client, so the revocation makes the cancellation valid too late to run. */
    private void revokeAndCancelInOneBatch() {
        ClientRecord client = new ClientRecord(cluster.signer("revoked").publicKey(), "", "b", Rights.ALL);
        cluster.enact(new Action.AddClient(client, 0));
        AdminOperation cancel = new TimerCancellation(1, "", Long.MAX_VALUE)
                .approve(cluster.genesis.clusterId(), List.of(cluster.signer("b operator")));
        long session = cluster.administer(cluster.proposal(new Action.RevokeClient(1, "b")), cancel);
        cluster.await(session);
        ChangeResult result = (ChangeResult) AdminResult.decode(cluster.results.get(session));
        require(
                result.verdict() != AdminResult.Verdict.DONE || result.number() == 0,
                "a change that did not run is done, and has cancelled timers that never existed");
    }

    private void resubmitOutdatedChange() {
        long before = cluster.await(cluster.propose(upgradeTo(2))).seq() - 1;
        require(
                before % cluster.genesis.parameters().checkpointInterval() == 0
                        || CORRECT.stream()
                                .allMatch(id -> cluster.signed(id, before).isEmpty()),
                "an outdated change of a jar forces a checkpoint");
    }

    private boolean isStableUpTo(long seq) {
        return CORRECT.stream().anyMatch(id -> cluster.stableSeq(id) >= seq);
    }

    private boolean hasSignedWrites(int id) {
        return LongStream.range(0, cluster.genesis.parameters().window())
                .anyMatch(offset -> cluster.signed(id, writtenSeq + offset).isPresent());
    }

    private void write(String payload) {
        writtenSeq = cluster.await(submit(payload)).seq();
    }

    private long submit(String payload) {
        return cluster.submit(0, "client", Service.prefix(SERVICE).concat(Bytes.utf8(payload)));
    }

    private Action.ChangeJar upgradeTo(int version) {
        return new Action.ChangeJar(
                cluster.jar(version, "").version(),
                cluster.jar(version - 1, "").version().digest());
    }

    private final class Provider implements ServiceProvider, StateMachine {
        private final int version;
        private final String node;

        Provider(int version, String node) {
            this.version = version;
            this.node = node;
        }

        @Override
        public String name() {
            return SERVICE;
        }

        @Override
        public StateMachine create() {
            return this;
        }

        @Override
        public void migrate(State state) {
            hasMigrated |= version == 3;
        }

        @Override
        public Bytes apply(Operation operation, State state) {
            state.put(Bytes.utf8("key"), Bytes.utf8(operation.payload().isEmpty() ? "same" : node));
            return Bytes.EMPTY;
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return Bytes.EMPTY;
        }
    }
}

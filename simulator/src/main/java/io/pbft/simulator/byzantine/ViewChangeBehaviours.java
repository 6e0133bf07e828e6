package io.pbft.simulator.byzantine;

import static io.pbft.simulator.byzantine.PrimaryBehaviours.messageHash;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.simulator.world.SplitMix64;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/** Byzantine behaviours that affect view changes. */
final class ViewChangeBehaviours {
    private ViewChangeBehaviours() {}

    /**
     * Sends each receiver a different subset of its prepared certificates. Occasionally it includes forged certificates
     * that have too few signatures, or signatures for a different statement.
     */
    static final class ConflictingViewChange extends Behaviour {
        @Override
        void onSend(NodeId to, Message message, BehaviourContext context) {
            if (message instanceof Signed<?> signed
                    && signed.statement() instanceof ViewChange change
                    && change.replica() == context.self()
                    && context.shouldMisbehave(0.7, to, messageHash(message))) {
                List<PreparedCertificate> subset = new ArrayList<>();
                for (PreparedCertificate certificate : change.prepared()) {
                    if ((context.randomBits(SplitMix64.mix(to.index(), certificate.seq()), change.view()) & 1) == 0) {
                        subset.add(certificate);
                    }
                }
                long chance = context.randomBits(change.view(), to.index());
                CheckpointCertificate stable = (chance & 3) == 0 ? CheckpointCertificate.GENESIS : change.stable();
                if ((chance & 12) == 0 && !subset.isEmpty()) {
                    subset.set(
                            0,
                            (chance & 16) == 0 ? forgeCertificate(subset.get(0)) : withTooFewPrepares(subset.get(0)));
                } else if ((chance & 12) == 4) {
                    stable = forgeCertificate(stable);
                }
                context.sendForged(to, context.sign(new ViewChange(change.view(), stable, subset, context.self())));
            } else {
                context.forward(to, message);
            }
        }
    }

    /** Replaces the prepared batch with the null request but keeps the original signatures. */
    private static PreparedCertificate forgeCertificate(PreparedCertificate honest) {
        PrePrepare header = honest.prePrepare().statement();
        Digest digest = Batch.NULL.digest();
        List<Signed<Prepare>> prepares = new ArrayList<>();
        for (Signed<Prepare> vote : honest.prepares()) {
            Prepare prepare = vote.statement();
            prepares.add(new Signed<>(
                    new Prepare(prepare.view(), prepare.seq(), digest, prepare.replica()), vote.signature()));
        }
        PrePrepare other = new PrePrepare(header.view(), header.seq(), digest, header.replica());
        return new PreparedCertificate(new Signed<>(other, honest.prePrepare().signature()), prepares);
    }

    /** Removes one PREPARE, or all of them, from the certificate. */
    private static PreparedCertificate withTooFewPrepares(PreparedCertificate honest) {
        List<Signed<Prepare>> prepares = honest.prepares();
        boolean none = (honest.seq() & 1) == 0;
        return new PreparedCertificate(
                honest.prePrepare(), prepares.subList(0, none ? 0 : Math.max(0, prepares.size() - 1)));
    }

    /** Replaces the state with a nonexistent state but keeps the original signatures. */
    private static CheckpointCertificate forgeCertificate(CheckpointCertificate honest) {
        if (honest.seq() == 0) {
            return honest;
        }
        Digest state = Digest.of(Bytes.utf8("no such state"));
        List<Signed<Checkpoint>> proof = new ArrayList<>();
        for (Signed<Checkpoint> vote : honest.proof()) {
            Checkpoint checkpoint =
                    new Checkpoint(honest.seq(), state, vote.statement().replica());
            proof.add(new Signed<>(checkpoint, vote.signature()));
        }
        return new CheckpointCertificate(honest.seq(), state, proof);
    }

    /** Continually requests view changes. */
    static final class ViewChangeSpam extends Behaviour {
        private static final int INTERVAL_TICKS = 5;

        private long ticks;

        @Override
        void tick(BehaviourContext context) {
            if (ticks++ % INTERVAL_TICKS != 0) {
                return;
            }
            long ahead = 1 + (context.randomBits(ticks, 0) & 3);
            long view = (context.randomBits(ticks, 1) & 15) == 0
                    ? Long.MAX_VALUE - ahead
                    : context.highestSentView() + ahead;
            Signed<ViewChange> spam =
                    context.sign(new ViewChange(view, CheckpointCertificate.GENESIS, List.of(), context.self()));
            for (int i = 0; i < context.replicaCount(); i++) {
                NodeId to = NodeId.replica(i);
                if (i != context.self() && context.shouldMisbehave(0.8, to, ticks)) {
                    context.sendForged(to, spam);
                }
            }
        }
    }

    /** Sends a NEW-VIEW that has too few VIEW-CHANGEs, or PRE-PREPAREs that do not follow from them. */
    static final class BadNewView extends Behaviour {
        @Override
        void onSend(NodeId to, Message message, BehaviourContext context) {
            if (message instanceof Signed<?> signed
                    && signed.statement() instanceof NewView newView
                    && newView.replica() == context.self()
                    && context.shouldMisbehave(0.8, to, messageHash(message))) {
                context.sendForged(to, context.sign(withBadPrePrepares(newView, context, to)));
            } else {
                context.forward(to, message);
            }
        }

        private static NewView withBadPrePrepares(NewView honest, BehaviourContext context, NodeId to) {
            List<Signed<PrePrepare>> prePrepares = new ArrayList<>(honest.prePrepares());
            long chance = context.randomBits(honest.view(), to.index());
            if ((chance & 0x70) == 0) {
                return withoutQuorum(honest, (chance & 0x80) == 0, context);
            } else if ((chance & 0x70) == 0x10 && !prePrepares.isEmpty()) {
                // Use a PRE-PREPARE from a later view in which this replica is also primary.
                PrePrepare first = prePrepares.get(0).statement();
                prePrepares.set(
                        0,
                        context.sign(new PrePrepare(
                                honest.view() + context.replicaCount(), first.seq(), first.digest(), context.self())));
                return new NewView(honest.view(), honest.viewChanges(), prePrepares, context.self());
            }
            if (prePrepares.isEmpty()) {
                long seq = 1 + (chance >>> 8 & 31);
                prePrepares.add(context.sign(new PrePrepare(honest.view(), seq, Batch.NULL.digest(), context.self())));
            } else if ((chance & 3) == 0) {
                prePrepares.remove(prePrepares.size() - 1);
            } else {
                int victim = (int) Long.remainderUnsigned(chance >>> 8, prePrepares.size());
                PrePrepare old = prePrepares.get(victim).statement();
                Digest digest = old.digest().equals(Batch.NULL.digest()) || (chance & 3) == 1
                        ? Digest.of(Bytes.utf8("no such batch"))
                        : Batch.NULL.digest();
                prePrepares.set(victim, context.sign(new PrePrepare(old.view(), old.seq(), digest, context.self())));
            }
            return new NewView(honest.view(), honest.viewChanges(), prePrepares, context.self());
        }

        /**
         * Returns an empty NEW-VIEW backed only by this replica's VIEW-CHANGE, included once or repeated to fill a
         * quorum.
         */
        private static NewView withoutQuorum(NewView honest, boolean once, BehaviourContext context) {
            Signed<ViewChange> ownViewChange = context.sign(
                    new ViewChange(honest.view(), CheckpointCertificate.GENESIS, List.of(), context.self()));
            int copies = once ? 1 : honest.viewChanges().size();
            return new NewView(honest.view(), Collections.nCopies(copies, ownViewChange), List.of(), context.self());
        }
    }
}

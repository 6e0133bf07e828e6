package io.pbft.simulator.byzantine;

import static io.pbft.simulator.byzantine.PrimaryBehaviours.keyOf;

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
import io.pbft.simulator.world.Mix;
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
        void onSend(NodeId to, Message message, BehaviourContext way) {
            if (message instanceof Signed<?> signed
                    && signed.statement() instanceof ViewChange change
                    && change.replica() == way.self()
                    && way.shouldMisbehave(0.7, to, keyOf(message))) {
                List<PreparedCertificate> some = new ArrayList<>();
                for (PreparedCertificate certificate : change.prepared()) {
                    if ((way.randomBits(Mix.mix(to.index(), certificate.seq()), change.view()) & 1) == 0) {
                        some.add(certificate);
                    }
                }
                long chance = way.randomBits(change.view(), to.index());
                CheckpointCertificate stable = (chance & 3) == 0 ? CheckpointCertificate.GENESIS : change.stable();
                if ((chance & 12) == 0 && !some.isEmpty()) {
                    some.set(0, (chance & 16) == 0 ? forgeCertificate(some.get(0)) : withTooFewPrepares(some.get(0)));
                } else if ((chance & 12) == 4) {
                    stable = forgeCertificate(stable);
                }
                way.sendForged(to, way.sign(new ViewChange(change.view(), stable, some, way.self())));
            } else {
                way.forward(to, message);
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
        private static final int EVERY_TICKS = 5;

        private long ticks;

        @Override
        void tick(BehaviourContext way) {
            if (ticks++ % EVERY_TICKS != 0) {
                return;
            }
            long ahead = 1 + (way.randomBits(ticks, 0) & 3);
            long view = (way.randomBits(ticks, 1) & 15) == 0 ? Long.MAX_VALUE - ahead : way.view() + ahead;
            Signed<ViewChange> spam =
                    way.sign(new ViewChange(view, CheckpointCertificate.GENESIS, List.of(), way.self()));
            for (int i = 0; i < way.replicas(); i++) {
                NodeId to = NodeId.replica(i);
                if (i != way.self() && way.shouldMisbehave(0.8, to, ticks)) {
                    way.sendForged(to, spam);
                }
            }
        }
    }

    /** Sends a NEW-VIEW that has too few VIEW-CHANGEs, or proposals that do not follow from them. */
    static final class BadNewView extends Behaviour {
        @Override
        void onSend(NodeId to, Message message, BehaviourContext way) {
            if (message instanceof Signed<?> signed
                    && signed.statement() instanceof NewView newView
                    && newView.replica() == way.self()
                    && way.shouldMisbehave(0.8, to, keyOf(message))) {
                way.sendForged(to, way.sign(withBadProposals(newView, way, to)));
            } else {
                way.forward(to, message);
            }
        }

        private static NewView withBadProposals(NewView honest, BehaviourContext way, NodeId to) {
            List<Signed<PrePrepare>> proposals = new ArrayList<>(honest.proposals());
            long chance = way.randomBits(honest.view(), to.index());
            if ((chance & 0x70) == 0) {
                return withoutQuorum(honest, (chance & 0x80) == 0, way);
            } else if ((chance & 0x70) == 0x10 && !proposals.isEmpty()) {
                // Use a proposal from a later view in which this replica is also primary.
                PrePrepare first = proposals.get(0).statement();
                proposals.set(
                        0,
                        way.sign(new PrePrepare(
                                honest.view() + way.replicas(), first.seq(), first.digest(), way.self())));
                return new NewView(honest.view(), honest.viewChanges(), proposals, way.self());
            }
            if (proposals.isEmpty()) {
                long seq = 1 + (chance >>> 8 & 31);
                proposals.add(way.sign(new PrePrepare(honest.view(), seq, Batch.NULL.digest(), way.self())));
            } else if ((chance & 3) == 0) {
                proposals.remove(proposals.size() - 1);
            } else {
                int victim = (int) Long.remainderUnsigned(chance >>> 8, proposals.size());
                PrePrepare old = proposals.get(victim).statement();
                Digest digest = old.digest().equals(Batch.NULL.digest()) || (chance & 3) == 1
                        ? Digest.of(Bytes.utf8("no such batch"))
                        : Batch.NULL.digest();
                proposals.set(victim, way.sign(new PrePrepare(old.view(), old.seq(), digest, way.self())));
            }
            return new NewView(honest.view(), honest.viewChanges(), proposals, way.self());
        }

        /**
         * Returns an empty NEW-VIEW backed only by this replica's VIEW-CHANGE, included once or repeated to fill a
         * quorum.
         */
        private static NewView withoutQuorum(NewView honest, boolean once, BehaviourContext way) {
            Signed<ViewChange> own =
                    way.sign(new ViewChange(honest.view(), CheckpointCertificate.GENESIS, List.of(), way.self()));
            int copies = once ? 1 : honest.viewChanges().size();
            return new NewView(honest.view(), Collections.nCopies(copies, own), List.of(), way.self());
        }
    }
}

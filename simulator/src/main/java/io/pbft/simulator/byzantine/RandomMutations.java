package io.pbft.simulator.byzantine;

import static io.pbft.simulator.byzantine.PrimaryBehaviours.keyOf;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.ViewChange;
import io.pbft.simulator.world.Mix;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Mutates random fields of random messages. Most mutations change one field slightly and affect one receiver or
 * sequence number, because small-scope mutations find the most bugs (Winter et al., "Randomized testing of Byzantine
 * fault tolerant algorithms", OOPSLA'23). It signs only as itself.
 */
final class RandomMutations extends Behaviour {
    private static final double MUTATION_RATE = 0.15;

    /** The last message of each type, kept for replay. */
    private final Map<Integer, Message> lastByType = new TreeMap<>();

    @Override
    void onSend(NodeId to, Message message, BehaviourContext way) {
        long about = keyOf(message);
        if (!to.isReplica() || !way.shouldMisbehave(MUTATION_RATE, to, about)) {
            lastByType.put((int) message.type().code(), message);
            way.forward(to, message);
            return;
        }
        long chance = way.randomBits(about, to.index());
        switch ((int) (chance & 7)) {
            case 0 -> way.withhold(to, message);
            case 1 -> way.delay(to, message, 1_000 + (chance >>> 8) % 200_000);
            case 2 -> {
                way.forward(to, message);
                way.sendForged(to, lastByType.getOrDefault((int) message.type().code(), message));
            }
            default -> way.sendForged(to, mutate(message, way, chance >>> 3));
        }
    }

    private static Message mutate(Message message, BehaviourContext way, long chance) {
        if (message instanceof Signed<?> signed) {
            return mutate(signed, way, chance);
        } else if (message instanceof Proposal m) {
            PrePrepare header = m.prePrepare().statement();
            if (header.replica() != way.self()) {
                return m;
            }
            return switch ((int) (chance & 3)) {
                case 0 -> PrimaryBehaviours.propose(perturb(header.view(), chance), header.seq(), m.batch(), way);
                case 1 -> PrimaryBehaviours.propose(header.view(), perturb(header.seq(), chance), m.batch(), way);
                case 2 ->
                    PrimaryBehaviours.propose(
                            header.view(), header.seq(), PrimaryBehaviours.alterBatch(m.batch(), chance >>> 2), way);
                default -> m.prePrepare();
            };
        } else if (message instanceof Status m) {
            return new Status(
                    perturb(m.view(), chance),
                    (chance & 64) == 0 ? m.changingView() : !m.changingView(),
                    perturb(m.lastExecuted(), chance >>> 8),
                    perturb(m.stableSeq(), chance >>> 16),
                    m.isResponse(),
                    perturb(m.awaitedSeq(), chance >>> 24));
        } else if (message instanceof Decision m) {
            CommitCertificate c = m.certificate();
            List<Signed<Commit>> commits = new ArrayList<>(c.commits());
            commits.remove(commits.size() - 1);
            return switch ((int) (chance & 3)) {
                case 0 ->
                    new Decision(
                            new CommitCertificate(c.view(), perturb(c.seq(), chance), c.digest(), c.commits()),
                            m.batch());
                case 1 -> new Decision(new CommitCertificate(c.view(), c.seq(), c.digest(), commits), m.batch());
                default -> new Decision(c, PrimaryBehaviours.alterBatch(m.batch(), chance >>> 2));
            };
        } else if (message instanceof StableProof m) {
            var c = m.certificate();
            return new StableProof(
                    new io.pbft.protocol.message.CheckpointCertificate(perturb(c.seq(), chance), c.state(), c.proof()));
        }
        return message;
    }

    private static Message mutate(Signed<?> signed, BehaviourContext way, long chance) {
        if (!signed.statement().signer().equals(NodeId.replica(way.self()))) {
            return signed;
        }
        int self = way.self();
        if (signed.statement() instanceof Prepare s) {
            return switch ((int) (chance & 3)) {
                case 0 -> way.sign(new Prepare(perturb(s.view(), chance), s.seq(), s.digest(), self));
                case 1 -> way.sign(new Prepare(s.view(), perturb(s.seq(), chance), s.digest(), self));
                case 2 -> way.sign(new Commit(s.view(), s.seq(), s.digest(), self));
                default -> way.sign(new Prepare(s.view(), s.seq(), bogusDigest(s.digest()), self));
            };
        } else if (signed.statement() instanceof Commit s) {
            return switch ((int) (chance & 3)) {
                case 0 -> way.sign(new Commit(perturb(s.view(), chance), s.seq(), s.digest(), self));
                case 1 -> way.sign(new Commit(s.view(), perturb(s.seq(), chance), s.digest(), self));
                case 2 -> way.sign(new Prepare(s.view(), s.seq(), s.digest(), self));
                default -> way.sign(new Commit(s.view(), s.seq(), bogusDigest(s.digest()), self));
            };
        } else if (signed.statement() instanceof Checkpoint s) {
            return (chance & 1) == 0
                    ? way.sign(new Checkpoint(perturb(s.seq(), chance), s.state(), self))
                    : way.sign(new Checkpoint(s.seq(), bogusDigest(s.state()), self));
        } else if (signed.statement() instanceof ViewChange s) {
            return mutate(s, way, chance);
        } else if (signed.statement() instanceof NewView s) {
            List<Signed<ViewChange>> changes = new ArrayList<>(s.viewChanges());
            if ((chance & 1) == 0 && !changes.isEmpty()) {
                changes.remove((int) Long.remainderUnsigned(chance >>> 1, changes.size()));
            }
            return way.sign(new NewView(
                    (chance & 1) == 0 ? s.view() : perturb(s.view(), chance), changes, s.proposals(), self));
        }
        return signed;
    }

    private static Message mutate(ViewChange s, BehaviourContext way, long chance) {
        List<PreparedCertificate> prepared = new ArrayList<>(s.prepared());
        if (!prepared.isEmpty()) {
            int victim = (int) Long.remainderUnsigned(chance >>> 8, prepared.size());
            switch ((int) (chance >>> 4 & 3)) {
                case 0 -> prepared.remove(victim);
                case 1 -> {
                    PreparedCertificate c = prepared.get(victim);
                    List<Signed<Prepare>> fewer = new ArrayList<>(c.prepares());
                    fewer.remove(fewer.size() - 1);
                    prepared.set(victim, new PreparedCertificate(c.prePrepare(), fewer));
                }
                case 2 -> prepared.add(prepared.get(victim));
                default -> {}
            }
        }
        long view = (chance & 3) == 0 ? perturb(s.view(), chance) : s.view();
        return way.sign(new ViewChange(view, s.stable(), prepared, way.self()));
    }

    /** Returns a nearby number, or occasionally a distant number. */
    private static long perturb(long value, long chance) {
        long bits = Mix.mix(chance, value);
        long step = (bits & 15) == 0 ? 1_000_000 : 1 + (bits >>> 4 & 3);
        return Math.max(0, (bits & 256) == 0 ? value + step : value - step);
    }

    private static Digest bogusDigest(Digest digest) {
        return Digest.of(Bytes.utf8("noise " + digest));
    }
}

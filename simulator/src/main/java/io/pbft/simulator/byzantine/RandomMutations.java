package io.pbft.simulator.byzantine;

import static io.pbft.simulator.byzantine.PrimaryBehaviours.messageHash;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Held;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.OutcomeVote;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.RequestNotice;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.StateFetch;
import io.pbft.protocol.message.StateNodes;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.FollowRequest;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.ReplyFetch;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.message.client.SpreadRequest;
import io.pbft.simulator.world.SplitMix64;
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
    private final Map<Integer, Message> lastMessageByType = new TreeMap<>();

    @Override
    void onSend(NodeId to, Message message, BehaviourContext context) {
        long about = messageHash(message);
        if (!to.isReplica() || !context.shouldMisbehave(MUTATION_RATE, to, about)) {
            lastMessageByType.put((int) message.type().code(), message);
            context.forward(to, message);
            return;
        }
        long chance = context.randomBits(about, to.index());
        switch ((int) (chance & 7)) {
            case 0 -> context.withhold(to, message);
            case 1 -> context.delay(to, message, 1_000 + (chance >>> 8) % 200_000);
            case 2 -> {
                context.forward(to, message);
                context.sendForged(
                        to, lastMessageByType.getOrDefault((int) message.type().code(), message));
            }
            default -> context.sendForged(to, mutate(message, context, chance >>> 3));
        }
    }

    private static Message mutate(Message message, BehaviourContext context, long chance) {
        return switch (message) {
            case Signed<?> signed -> mutate(signed, context, chance);
            case ProposedBatch m -> mutate(m, context, chance);
            case Status m ->
                new Status(
                        perturb(m.view(), chance),
                        (chance & 64) == 0 ? m.changingView() : !m.changingView(),
                        perturb(m.lastExecuted(), chance >>> 8),
                        perturb(m.stableSeq(), chance >>> 16),
                        m.isResponse(),
                        perturb(m.awaitedSeq(), chance >>> 24));
            case Decision(CommitCertificate c, Batch batch) -> {
                List<Signed<Commit>> commits = new ArrayList<>(c.commits());
                commits.remove(commits.size() - 1);
                yield switch ((int) (chance & 3)) {
                    case 0 ->
                        new Decision(
                                new CommitCertificate(c.view(), perturb(c.seq(), chance), c.digest(), c.commits()),
                                batch);
                    case 1 -> new Decision(new CommitCertificate(c.view(), c.seq(), c.digest(), commits), batch);
                    default -> new Decision(c, PrimaryBehaviours.alterBatch(batch, chance >>> 2));
                };
            }
            case StableProof(CheckpointCertificate c) ->
                new StableProof(new CheckpointCertificate(perturb(c.seq(), chance), c.state(), c.proof()));
            case SpreadRequest _, Held _, Outline _, RequestNotice _, BatchFetch _, BatchBody _ -> message;
            case StateFetch _, StateNodes _, Link _ -> message;
            case Reply _, ReplyFetch _, Refusal _, ReadRequest _, ReadReply _, FollowRequest _, Events _ -> message;
        };
    }

    private static Message mutate(ProposedBatch m, BehaviourContext context, long chance) {
        PrePrepare header = m.prePrepare().statement();
        if (header.replica() != context.self()) {
            return m;
        }
        return switch ((int) (chance & 3)) {
            case 0 ->
                PrimaryBehaviours.signedPrePrepare(perturb(header.view(), chance), header.seq(), m.batch(), context);
            case 1 ->
                PrimaryBehaviours.signedPrePrepare(header.view(), perturb(header.seq(), chance), m.batch(), context);
            case 2 ->
                PrimaryBehaviours.signedPrePrepare(
                        header.view(), header.seq(), PrimaryBehaviours.alterBatch(m.batch(), chance >>> 2), context);
            default -> m.prePrepare();
        };
    }

    private static Message mutate(Signed<?> signed, BehaviourContext context, long chance) {
        if (!signed.statement().signer().equals(NodeId.replica(context.self()))) {
            return signed;
        }
        int self = context.self();
        return switch (signed.statement()) {
            case Prepare s ->
                switch ((int) (chance & 3)) {
                    case 0 -> context.sign(new Prepare(perturb(s.view(), chance), s.seq(), s.digest(), self));
                    case 1 -> context.sign(new Prepare(s.view(), perturb(s.seq(), chance), s.digest(), self));
                    case 2 -> context.sign(new Commit(s.view(), s.seq(), s.digest(), self));
                    default -> context.sign(new Prepare(s.view(), s.seq(), bogusDigest(s.digest()), self));
                };
            case Commit s ->
                switch ((int) (chance & 3)) {
                    case 0 -> context.sign(new Commit(perturb(s.view(), chance), s.seq(), s.digest(), self));
                    case 1 -> context.sign(new Commit(s.view(), perturb(s.seq(), chance), s.digest(), self));
                    case 2 -> context.sign(new Prepare(s.view(), s.seq(), s.digest(), self));
                    default -> context.sign(new Commit(s.view(), s.seq(), bogusDigest(s.digest()), self));
                };
            case Checkpoint s ->
                (chance & 1) == 0
                        ? context.sign(new Checkpoint(perturb(s.seq(), chance), s.state(), self))
                        : context.sign(new Checkpoint(s.seq(), bogusDigest(s.state()), self));
            case ViewChange s -> mutate(s, context, chance);
            case NewView s -> {
                List<Signed<ViewChange>> changes = new ArrayList<>(s.viewChanges());
                if ((chance & 1) == 0 && !changes.isEmpty()) {
                    changes.remove((int) Long.remainderUnsigned(chance >>> 1, changes.size()));
                }
                yield context.sign(new NewView(
                        (chance & 1) == 0 ? s.view() : perturb(s.view(), chance), changes, s.prePrepares(), self));
            }
            case PrePrepare _, OutcomeVote _, Request _, ReplyRoot _ -> signed;
        };
    }

    private static Message mutate(ViewChange s, BehaviourContext context, long chance) {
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
        return context.sign(new ViewChange(view, s.stable(), prepared, context.self()));
    }

    /** Returns a nearby number, or occasionally a distant number. */
    private static long perturb(long value, long chance) {
        long bits = SplitMix64.mix(chance, value);
        long step = (bits & 15) == 0 ? 1_000_000 : 1 + (bits >>> 4 & 3);
        return Math.max(0, (bits & 256) == 0 ? value + step : value - step);
    }

    private static Digest bogusDigest(Digest digest) {
        return Digest.of(Bytes.utf8("noise " + digest));
    }
}

package io.pbft.replica.core.replicated;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.message.Checkpoint.Border;
import io.pbft.replica.core.Concern;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.InvariantViolation;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Where the era ends that this replica is in, and what follows: a part of the replicated state, which execution alone
 * changes.
 *
 * <p><b>The border.</b> A plan that is adopted at s takes effect behind the first checkpoint that lies a whole window
 * after s. Nobody votes for a number that is more than a window above a stable checkpoint. So whoever could vote for
 * one above the border knows a stable checkpoint above s, and every CHECKPOINT above s names the border ({@link
 * #borderAt}). That is why nothing above it is ever prepared, and nothing has to be undone there.
 *
 * <pre>
 *   s                        B = first checkpoint from s + L on
 *   |--- the era goes on ----|--- the next one
 *   ^ from here on each CHECKPOINT says: the era ends at B, with this plan
 *
 *   'P' | 0        ->  the keys of the replicas that the cluster began with, once there is a plan
 *   'P' | era (8)  ->  s (8) | B (8) | the plan that made the era, with its signatures
 *   'W'            ->  who is ready (8), bit I for replica I | the plan that waits, with its signatures
 * </pre>
 *
 * <p><b>Who is new.</b> A replica without the state has no vote to give, and may never come. So a plan with new replicas waits
 * until each of them has said that it has the state. Until then they are learners: served, and counted nowhere.
 *
 * <p>NOT thread-safe.
 */
public final class ReconfigurationState {
    static final byte PLAN = 'P';

    private static final byte AWAITED = 'W';

    private record Adopted(long at, long border, Plan.Approved approved) {
        List<ReplicaInfo> replicas() {
            return approved.plan().replicas();
        }
    }

    /** A plan that waits for new replicas, and those of them that have the state. */
    private record Awaited(Plan.Approved approved, TreeSet<Integer> ready) {
        Optional<PublicKey> key(int replica) {
            return keyOf(approved, replica);
        }
    }

    private final Config config;
    private final TreeMap<Long, Adopted> byEra = new TreeMap<>();

    private @Nullable Awaited awaited;

    /** Whether it has changed since the last checkpoint, and whether that has one. */
    private boolean awaitedChanged;

    private boolean awaitedKept;

    /** Where it was last said who is to join. What is ordered there beside it was admitted before. */
    private long awaitedAt;

    /** The keys of the replicas that the cluster began with: whoever came later learns them from the state. */
    private List<PublicKey> first;

    /** Since the last checkpoint. */
    private final TreeSet<Long> made = new TreeSet<>();

    /** The number of the first era that had the members of this one, by the same keys. */
    private long sameSince;

    public ReconfigurationState(Config config) {
        this.config = config;
        this.first = config.founders().replicas();
        findSame();
    }

    private long era() {
        return config.era().number();
    }

    private @Nullable Adopted next() {
        return byEra.get(era() + 1);
    }

    /** What follows after this era, or null. */
    public Plan.@Nullable Approved following() {
        Adopted next = next();
        return next == null ? null : next.approved();
    }

    /** The last number of this era; {@link Long#MAX_VALUE} while nothing is to follow. */
    public long border() {
        Adopted next = next();
        return next == null ? Long.MAX_VALUE : next.border();
    }

    /** What the state after {@code seq}, a number of this era, says of its end. */
    public Optional<Border> borderAt(long seq) {
        Adopted next = next();
        return next == null || seq < next.at()
                ? Optional.empty()
                : Optional.of(new Border(next.border(), next.approved().plan().digest()));
    }

    /**
     * Whether {@code plan} can follow. What it is compared to is the state, and the era in force, so that all replicas
     * find the same.
     */
    AdminResult.Verdict judge(Plan plan) {
        if (next() != null) {
            return AdminResult.Verdict.BORDER_AHEAD;
        }
        if (plan.era() != era() + 1) {
            return AdminResult.Verdict.OUTDATED;
        }
        // Whoever is new has no state, and may never start: those who stay must be able to go on without it.
        Map<Integer, PublicKey> members = members(era());
        long staying = plan.replicas().stream()
                .filter(replica -> replica.publicKey().equals(members.get(replica.id())))
                .count();
        return staying < plan.members().quorum().quorum() ? AdminResult.Verdict.TOO_FEW_STAY : AdminResult.Verdict.DONE;
    }

    /** The keys of an era's members. Those of the first stand in no plan. */
    private Map<Integer, PublicKey> members(long era) {
        TreeMap<Integer, PublicKey> keys = new TreeMap<>();
        Adopted adopted = byEra.get(era);
        if (adopted != null) {
            adopted.replicas().forEach(replica -> keys.put(replica.id(), replica.publicKey()));
        } else {
            for (int replica = 0; replica < first.size(); replica++) {
                keys.put(replica, first.get(replica));
            }
        }
        return keys;
    }

    private static Optional<PublicKey> keyOf(Plan.Approved approved, int replica) {
        return approved.plan().replicas().stream()
                .filter(one -> one.id() == replica)
                .map(ReplicaInfo::publicKey)
                .findFirst();
    }

    /** Replicas of a plan whose numbers nobody has now. */
    private List<ReplicaInfo> newIn(Plan.Approved approved) {
        return approved.plan().replicas().stream()
                .filter(replica -> !config.era().members().has(replica.id()))
                .toList();
    }

    /** Those who are to join, and may copy the state until then. */
    List<ReplicaInfo> learners() {
        Awaited waiting = awaited;
        Plan.Approved following = waiting == null ? following() : waiting.approved();
        return following == null ? List.of() : newIn(following);
    }

    /**
     * Takes a plan that {@link #judge} found possible, as soon as all who are new in it are ready. One without anybody new ends
     * the waiting, and nothing else.
     */
    public void await(long seq, Plan.Approved approved) {
        Awaited before = awaited;
        TreeSet<Integer> ready = new TreeSet<>();
        for (ReplicaInfo replica : newIn(approved)) {
            boolean isReady = before != null
                    && before.ready().contains(replica.id())
                    && before.key(replica.id()).equals(Optional.of(replica.publicKey()));
            if (isReady) {
                ready.add(replica.id());
            }
        }
        awaitedAt = seq;
        awaitedChanged = true;
        awaited = newIn(approved).isEmpty() ? null : new Awaited(approved, ready);
        goOnWhenAllAreReady(seq);
    }

    /** A learner has the state. In the batch that says who is to join it may be one that is not any more: it says so again. */
    public AdminResult.Verdict ready(long seq, int replica) {
        Awaited waiting = awaited;
        if (seq == awaitedAt) {
            return AdminResult.Verdict.NOT_POSSIBLE;
        }
        if (waiting == null) {
            return learners().stream().anyMatch(one -> one.id() == replica)
                    ? AdminResult.Verdict.DONE
                    : AdminResult.Verdict.NOT_POSSIBLE;
        }
        awaitedChanged |= waiting.ready().add(replica);
        goOnWhenAllAreReady(seq);
        return AdminResult.Verdict.DONE;
    }

    private void goOnWhenAllAreReady(long seq) {
        Awaited waiting = awaited;
        if (waiting != null
                && waiting.ready().size() == newIn(waiting.approved()).size()) {
            adopt(seq, waiting.approved());
        }
    }

    /** Whom the cluster waits for. */
    public List<Concern> concerns() {
        Awaited waiting = awaited;
        return waiting == null
                ? List.of()
                : newIn(waiting.approved()).stream()
                        .filter(replica -> !waiting.ready().contains(replica.id()))
                        .map(replica -> new Concern(Concern.Kind.AWAITED, replica.id(), 0))
                        .toList();
    }

    /** The checkpoint that learners copy, where a plan waits for them: one that tells of it; 0: none. */
    public long awaitedCheckpoint(long lastExecuted, long stable) {
        long base = config.era().base().seq();
        return awaited != null && stable <= base ? config.checkpointFrom(Math.max(lastExecuted, base + 1)) : 0;
    }

    /** Takes a plan that {@link #judge} found possible. */
    void adopt(long seq, Plan.Approved approved) {
        awaitedChanged |= awaited != null;
        awaited = null;
        long border = config.checkpointFrom(seq + config.parameters().window());
        byEra.put(approved.plan().era(), new Adopted(seq, border, approved));
        made.add(approved.plan().era());
    }

    /** Whether a replica has this key, or had it: nobody else may. */
    boolean hasReplica(PublicKey key) {
        return first.contains(key)
                || byEra.values().stream()
                        .flatMap(adopted -> adopted.replicas().stream())
                        .anyMatch(replica -> replica.publicKey().equals(key))
                || learners().stream().anyMatch(replica -> replica.publicKey().equals(key));
    }

    /**
     * Whether a client that counts the members of {@code era} may have an answer outside of the order. It takes a
     * quorum of them for one that knows all that was written before: which holds while they are the members of this era
     * too.
     */
    public boolean mayRead(long era) {
        return era >= sameSince && era <= era();
    }

    private void findSame() {
        sameSince = era();
        while (byEra.containsKey(sameSince) && members(sameSince).equals(members(sameSince - 1))) {
            sameSince--;
        }
    }

    public AdminResult.Standing standing() {
        Adopted adopted = byEra.get(era());
        Awaited waiting = awaited;
        long border = border();
        return new AdminResult.Standing(
                era(),
                config.era().id(),
                config.era().base().seq(),
                config.era().base().state(),
                config.era().leader(),
                Optional.ofNullable(adopted).map(Adopted::approved),
                border == Long.MAX_VALUE ? 0 : border,
                Optional.ofNullable(waiting).map(Awaited::approved),
                waiting == null ? List.of() : List.copyOf(waiting.ready()));
    }

    // The state

    /** A checkpoint is taken: what changed since the last one. */
    void drain(Map<Bytes, Optional<Bytes>> changes) {
        if (made.contains(1L)) {
            Bytes keys = first.stream().map(PublicKey::encoded).reduce(Bytes.EMPTY, Bytes::concat);
            changes.put(key(0), Optional.of(keys));
        }
        for (long era : made) {
            Adopted adopted = InvariantViolation.present(byEra.get(era), "a plan that was made is there");
            Bytes plan = adopted.approved().encode();
            ByteBuffer value = ByteBuffer.allocate(2 * Long.BYTES + plan.size())
                    .putLong(adopted.at())
                    .putLong(adopted.border())
                    .put(plan.asReadOnlyBuffer());
            changes.put(key(era), Optional.of(Bytes.wrap(value.array())));
        }
        made.clear();
        drainAwaited(changes);
    }

    private void drainAwaited(Map<Bytes, Optional<Bytes>> changes) {
        Awaited waiting = awaited;
        if (awaitedChanged && waiting != null) {
            Bytes plan = waiting.approved().encode();
            long mask = waiting.ready().stream().mapToLong(id -> 1L << id).sum();
            ByteBuffer value =
                    ByteBuffer.allocate(Long.BYTES + plan.size()).putLong(mask).put(plan.asReadOnlyBuffer());
            changes.put(Bytes.wrap(new byte[] {AWAITED}), Optional.of(Bytes.wrap(value.array())));
        } else if (awaitedChanged && awaitedKept) {
            changes.put(Bytes.wrap(new byte[] {AWAITED}), Optional.empty());
        }
        awaitedKept = waiting != null;
        awaitedChanged = false;
    }

    private static Awaited awaited(Bytes value) {
        long mask = value.asReadOnlyBuffer().getLong();
        TreeSet<Integer> ready = new TreeSet<>();
        for (int id = 0; id < Long.SIZE; id++) {
            if ((mask & 1L << id) != 0) {
                ready.add(id);
            }
        }
        return new Awaited(Plan.Approved.decode(value.slice(Long.BYTES, value.size())), ready);
    }

    private static Bytes key(long era) {
        return Bytes.wrap(
                ByteBuffer.allocate(1 + Long.BYTES).put(PLAN).putLong(era).array());
    }

    /** Replaces everything by what a checkpoint holds. Entries of others are passed over. */
    void load(List<StateView.Entry> entries) {
        byEra.clear();
        made.clear();
        awaited = null;
        awaitedChanged = false;
        for (StateView.Entry entry : entries) {
            if (entry.key().equals(key(0))) {
                first = keys(entry.value());
            } else if (entry.key().get(0) == AWAITED) {
                awaited = awaited(entry.value());
            } else if (entry.key().get(0) == PLAN) {
                ByteBuffer value = entry.value().asReadOnlyBuffer();
                Adopted adopted = new Adopted(
                        value.getLong(),
                        value.getLong(),
                        Plan.Approved.decode(entry.value()
                                .slice(2 * Long.BYTES, entry.value().size())));
                byEra.put(adopted.approved().plan().era(), adopted);
            }
        }
        awaitedKept = awaited != null;
        findSame();
    }

    private static List<PublicKey> keys(Bytes encoded) {
        List<PublicKey> keys = new ArrayList<>();
        for (int at = 0; at < encoded.size(); at += PublicKey.SIZE) {
            keys.add(new PublicKey(encoded.slice(at, at + PublicKey.SIZE)));
        }
        return keys;
    }
}

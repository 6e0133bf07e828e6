package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.nodelog.NodeRef;
import io.pbft.checkpoint.tree.CheckpointId;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.LongPredicate;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The retained checkpoints in the order in which they became current. After a rollback, a sequence number can occur
 * more than once.
 *
 * <pre>
 * each version   seq (8) | root (32) | address (8) | oldest block (8) | entries (8) | live bytes (8)
 * </pre>
 */
record StoredCheckpoints(List<StoredCheckpoint> all) {
    private static final int CHECKPOINT_BYTES = CheckpointId.BYTES + 4 * Long.BYTES;

    StoredCheckpoints {
        all = List.copyOf(all);
    }

    static StoredCheckpoints of(StoredCheckpoint version) {
        return new StoredCheckpoints(List.of(version));
    }

    StoredCheckpoint current() {
        return all.get(all.size() - 1);
    }

    /** Makes {@code next} current. A previous version that only repeats an earlier one is dropped. */
    StoredCheckpoints withCurrent(StoredCheckpoint next) {
        List<StoredCheckpoint> more = new ArrayList<>(all);
        if (all.subList(0, all.size() - 1).stream()
                .map(StoredCheckpoint::id)
                .anyMatch(current().id()::equals)) {
            more.remove(more.size() - 1);
        }
        more.add(next);
        return new StoredCheckpoints(more);
    }

    /** Makes {@code fetched} current, and drops all other versions except {@code kept}. */
    StoredCheckpoints withFetched(StoredCheckpoint fetched, Map<Long, Digest> kept) {
        List<StoredCheckpoint> remaining = new ArrayList<>(all);
        remaining.removeIf(version -> !version.id().root().equals(kept.getOrDefault(version.seq(), Digest.ZERO))
                || version.id().equals(fetched.id()));
        remaining.add(fetched);
        return new StoredCheckpoints(remaining);
    }

    /** Drops the versions that precede the first one at or after {@code seq}. */
    StoredCheckpoints retainFrom(long seq) {
        for (int i = 0; i < all.size(); i++) {
            if (all.get(i).seq() >= seq) {
                return new StoredCheckpoints(all.subList(i, all.size()));
            }
        }
        return this;
    }

    /** Drops the versions with the selected sequence numbers, except for the current one. */
    StoredCheckpoints without(LongPredicate isDiscarded) {
        List<StoredCheckpoint> remaining = new ArrayList<>(all);
        remaining.subList(0, all.size() - 1).removeIf(version -> isDiscarded.test(version.seq()));
        return new StoredCheckpoints(remaining);
    }

    /** Returns the latest version of a checkpoint, or null. */
    @Nullable
    StoredCheckpoint find(CheckpointId id) {
        return all.stream()
                .filter(version -> version.id().equals(id))
                .reduce((earlier, later) -> later)
                .orElse(null);
    }

    /** Finds a checkpoint. If two have this number, prefers the certified one and then the first, already announced. */
    @Nullable
    StoredCheckpoint findBySeq(long seq, Digest certified) {
        StoredCheckpoint found = find(new CheckpointId(seq, certified));
        return found != null
                ? found
                : all.stream()
                        .filter(version -> version.seq() == seq)
                        .findFirst()
                        .orElse(null);
    }

    /** Returns the number of different states at {@code seq}. */
    long stateCount(long seq) {
        return all.stream()
                .filter(version -> version.seq() == seq)
                .map(StoredCheckpoint::id)
                .distinct()
                .count();
    }

    /** Returns the same checkpoints at new addresses. */
    StoredCheckpoints withMovedRoots(UnaryOperator<NodeRef> moved) {
        return new StoredCheckpoints(all.stream()
                .map(version -> new StoredCheckpoint(version.seq(), moved.apply(version.root()), version.liveBytes()))
                .toList());
    }

    /** Returns the live size of the largest checkpoint. Deleted data is not garbage until that checkpoint expires. */
    long maxLiveBytes() {
        return all.stream().mapToLong(StoredCheckpoint::liveBytes).max().orElseThrow();
    }

    /** Returns whether the current state, after this growth, is smaller than a retained one. */
    boolean isShrinking(long liveBytesAdded) {
        return current().liveBytes() + liveBytesAdded < maxLiveBytes();
    }

    long oldestBlock() {
        return all.stream()
                .mapToLong(version -> version.root().oldestBlock())
                .min()
                .orElseThrow();
    }

    /** Returns the address of the last record in use. A root is written after the rest of its tree. */
    long lastAddress() {
        return all.stream().mapToLong(version -> version.root().address()).max().orElseThrow();
    }

    Bytes encode() {
        ByteBuffer out = ByteBuffer.allocate(all.size() * CHECKPOINT_BYTES);
        for (StoredCheckpoint version : all) {
            NodeRef root = version.root();
            version.id().write(out);
            out.putLong(root.address()).putLong(root.oldestBlock()).putLong(root.entryCount());
            out.putLong(version.liveBytes());
        }
        return Bytes.wrap(out.array());
    }

    static StoredCheckpoints decode(Bytes content) {
        List<StoredCheckpoint> all = new ArrayList<>();
        for (int at = 0; at < content.size(); at += CHECKPOINT_BYTES) {
            CheckpointId id = CheckpointId.read(content, at);
            ByteBuffer in = content.asReadOnlyBuffer().position(at + CheckpointId.BYTES);
            all.add(new StoredCheckpoint(
                    id.seq(), new NodeRef(in.getLong(), in.getLong(), in.getLong(), id.root()), in.getLong()));
        }
        return new StoredCheckpoints(all);
    }
}

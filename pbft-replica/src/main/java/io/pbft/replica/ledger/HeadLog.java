package io.pbft.replica.ledger;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ledger.LedgerHead;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.ledger.files.LedgerFiles;
import java.util.HashSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Keeps the heads of each segment in ascending order, because two heads for one sequence number identify the replicas
 * that forked the history. A file that is unreadable or corrupt accepts no heads until the scrubber refetches it, because
 * rewriting it would delete heads unnoticed. Not thread-safe.
 */
final class HeadLog {
    /** The size at which a file accepts no more heads. It suffices for a head per entry in the largest cluster. */
    private static final int FULL_BYTES = 32 << 20;

    /** A file accepts only this many heads without new entries, so that null requests cannot fill it. */
    private static final int IDLE_HEADS_MAX = 512;

    static final int FILE_BYTES_MAX = FULL_BYTES + HeadFrames.BYTES_MAX;

    private final LedgerFiles files;

    /** The file that was written last, its size, its number of heads without new entries, and its last head. */
    private String lastFile = "";

    private long lastBytes;
    private int idleHeads;
    private CheckpointCertificate last = CheckpointCertificate.GENESIS;

    HeadLog(LedgerFiles files) {
        this.files = files;
    }

    /** Durably adds the head that is about to be published. A crash may leave a part of it; see {@link #recover}. */
    void append(CheckpointCertificate head) {
        boolean isIdle = head.ledger().equals(last.ledger());
        if (!fileOf(head).equals(lastFile) || head.seq() < last.seq()) {
            merge(List.of(head));
        } else if (head.seq() > last.seq() && lastBytes < FULL_BYTES && !(isIdle && idleHeads >= IDLE_HEADS_MAX)) {
            WireWriter out = new WireWriter();
            out.bytes(HeadFrames.encode(head));
            files.write(lastFile, lastBytes, out.toBytes());
            files.sync(lastFile);
            lastBytes += out.size();
            last = head;
            idleHeads += isIdle ? 1 : 0;
        }
    }

    /** Removes whatever a crash has left of a head that was not published. */
    void recover(CheckpointCertificate unpublished) {
        if (files.size(fileOf(unpublished)) > 0) {
            readIfIntact(fileOf(unpublished))
                    .ifPresent(stored -> rewrite(fileOf(unpublished), stored.headMap(unpublished.seq(), false)));
        }
    }

    /** Atomically adds heads whose last entries are in one segment. */
    void merge(List<CheckpointCertificate> heads) {
        if (!heads.isEmpty()) {
            readIfIntact(fileOf(heads.get(0))).ifPresent(stored -> add(stored, heads));
        }
    }

    /** Like {@link #merge}, but also drops {@code corrupt} and whatever cannot be read or decoded. */
    void replace(List<CheckpointCertificate> heads, Optional<CheckpointCertificate> corrupt) {
        if (!heads.isEmpty()) {
            NavigableMap<Long, CheckpointCertificate> stored =
                    bySeq(HeadFrames.decodeAll(files.readOrEmpty(fileOf(heads.get(0)), 0, FILE_BYTES_MAX)));
            corrupt.ifPresent(head -> stored.remove(head.seq(), head));
            add(stored, heads);
        }
    }

    private void add(NavigableMap<Long, CheckpointCertificate> stored, List<CheckpointCertificate> heads) {
        Set<LedgerHead> trees = treesOf(stored);
        for (CheckpointCertificate head : heads) {
            if (trees.add(HeadFrames.tree(head))
                    || stored.size() - trees.size() < IDLE_HEADS_MAX
                    || stored.containsKey(head.seq())) {
                stored.put(head.seq(), head);
            }
        }
        rewrite(fileOf(heads.get(0)), stored);
    }

    private static Set<LedgerHead> treesOf(NavigableMap<Long, CheckpointCertificate> heads) {
        return heads.values().stream().map(HeadFrames::tree).collect(Collectors.toCollection(HashSet::new));
    }

    private static String fileOf(CheckpointCertificate head) {
        return LedgerLayout.headsFile(Math.max(0, HeadFrames.tree(head).size() - 1));
    }

    /** Tolerates only a malformed end that an interrupted append may have left. */
    private Optional<NavigableMap<Long, CheckpointCertificate>> readIfIntact(String file) {
        Bytes content;
        try {
            content = files.read(file, 0, FILE_BYTES_MAX);
        } catch (StorageFailure e) {
            return Optional.empty();
        }
        List<HeadFrames.StoredHead> heads = HeadFrames.decodeAll(content);
        int end = heads.isEmpty() ? 0 : heads.get(heads.size() - 1).end();
        return content.size() - end <= HeadFrames.BYTES_MAX ? Optional.of(bySeq(heads)) : Optional.empty();
    }

    private static NavigableMap<Long, CheckpointCertificate> bySeq(List<HeadFrames.StoredHead> file) {
        NavigableMap<Long, CheckpointCertificate> heads = new TreeMap<>();
        file.forEach(stored -> heads.putIfAbsent(stored.certificate().seq(), stored.certificate()));
        return heads;
    }

    private void rewrite(String file, NavigableMap<Long, CheckpointCertificate> heads) {
        WireWriter out = new WireWriter();
        for (CheckpointCertificate head : heads.values()) {
            if (out.size() < FULL_BYTES) {
                out.bytes(HeadFrames.encode(head));
            }
        }
        files.replace(file, out.toBytes());
        lastFile = file;
        idleHeads = heads.size() - treesOf(heads).size();
        lastBytes = out.size();
        last = heads.isEmpty()
                ? CheckpointCertificate.GENESIS
                : heads.lastEntry().getValue();
    }
}

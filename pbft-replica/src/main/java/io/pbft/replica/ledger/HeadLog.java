package io.pbft.replica.ledger;

import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Keeps the heads of each segment in ascending order, because two heads for one sequence number identify the replicas
 * that forked the history. Not thread-safe.
 */
final class HeadLog {
    /** The size at which a file accepts no more heads. It suffices for a head per entry in the largest cluster. */
    private static final int FULL_BYTES = 32 << 20;

    static final int FILE_BYTES_MAX = FULL_BYTES + HeadFrames.BYTES_MAX;

    private final LedgerFiles files;

    /** The file that was written last, its size, and the sequence number of its last head. */
    private String lastFile = "";

    private long lastBytes;
    private long lastSeq;

    HeadLog(LedgerFiles files) {
        this.files = files;
    }

    /** Durably adds the head that is about to be published. A crash may leave a part of it; see {@link #recover}. */
    void append(CheckpointCertificate head) {
        if (!fileOf(head).equals(lastFile) || head.seq() < lastSeq) {
            merge(List.of(head), Optional.empty());
        } else if (head.seq() > lastSeq && lastBytes < FULL_BYTES) {
            WireWriter out = new WireWriter();
            out.bytes(HeadFrames.encode(head));
            files.write(lastFile, lastBytes, out.toBytes());
            files.sync(lastFile);
            lastBytes += out.size();
            lastSeq = head.seq();
        }
    }

    /** Removes whatever a crash has left of a head that was not published. */
    void recover(CheckpointCertificate unpublished) {
        if (files.size(fileOf(unpublished)) > 0) {
            rewrite(fileOf(unpublished), read(fileOf(unpublished)).headMap(unpublished.seq(), false));
        }
    }

    /** Atomically adds heads whose last entries are in one segment. */
    void merge(List<CheckpointCertificate> heads, Optional<CheckpointCertificate> corrupt) {
        if (!heads.isEmpty()) {
            NavigableMap<Long, CheckpointCertificate> merged = read(fileOf(heads.get(0)));
            corrupt.ifPresent(head -> merged.remove(head.seq(), head));
            heads.forEach(head -> merged.put(head.seq(), head));
            rewrite(fileOf(heads.get(0)), merged);
        }
    }

    private static String fileOf(CheckpointCertificate head) {
        return LedgerLayout.headsFile(Math.max(0, HeadFrames.tree(head).size() - 1));
    }

    private NavigableMap<Long, CheckpointCertificate> read(String file) {
        NavigableMap<Long, CheckpointCertificate> heads = new TreeMap<>();
        HeadFrames.decodeAll(files.readOrEmpty(file, 0, FILE_BYTES_MAX))
                .forEach(stored -> heads.putIfAbsent(stored.certificate().seq(), stored.certificate()));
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
        lastBytes = out.size();
        lastSeq = heads.isEmpty() ? 0 : heads.lastKey();
    }
}

package io.pbft.replica.ledger;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.ledger.files.LedgerFiles;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/**
 * Retains uncertified entries that execution is about to replace (rule: superseded tail). After a divergence, the
 * replicas may still certify a checkpoint that this replica signed before it rolled back, and the other correct signers
 * may have rolled back too. Bodies are never overwritten, so a copy of the index files preserves the entries.
 *
 * <p>Thread-safe.
 */
public final class SupersededTails {
    private static final String FILE = "superseded";
    private static final int FILE_BYTES_MAX = 256 << 20;

    /** The entries from {@code from} to {@code to}, exclusive, and the files that described them. */
    private record Tail(long from, long to, Map<String, Bytes> filesByName) {}

    private final LedgerFiles files;
    private volatile List<Tail> tails;

    public SupersededTails(LedgerFiles files) {
        this.files = files;
        this.tails = decode(files.read(FILE, 0, (int) Math.min(FILE_BYTES_MAX, files.size(FILE))));
    }

    /** Durably retains the entries above the newest head, if there are any. */
    synchronized void retain(Inventory inventory) {
        long to = inventory.stored().end();
        // A replica signs checkpoints only within its window, which is shorter than a segment.
        long from = Math.max(HeadFrames.tree(inventory.newestHead()).size(), to - LedgerLayout.SEGMENT_ENTRIES);
        if (from >= to) {
            return;
        }
        Map<String, Bytes> copies = new TreeMap<>(Map.of(LedgerLayout.RANGES, inventory.encode()));
        for (long entry : List.of(from, to - 1)) {
            copies.computeIfAbsent(
                    LedgerLayout.indexFile(entry), file -> files.read(file, 0, LedgerSource.READ_BYTES_MAX));
        }
        replace(Stream.concat(tails.stream(), Stream.of(new Tail(from, to, copies)))
                .distinct()
                .toList());
    }

    /** Discards the tails whose certified version this replica has. */
    synchronized void discardConfirmed(EntryRanges confirmed) {
        replace(tails.stream()
                .filter(tail -> confirmed
                        .containing(tail.from())
                        .filter(range -> range.to() >= tail.to())
                        .isEmpty())
                .toList());
    }

    /** Returns one source for each tail, which shows this copy as it was when the tail was retained. */
    public List<LedgerSource> sources() {
        return tails.stream().map(this::source).toList();
    }

    private LedgerSource source(Tail tail) {
        LedgerSource current = LedgerSource.of(files);
        return (file, offset, length) -> {
            Bytes copy = tail.filesByName().get(file);
            return copy == null
                    ? current.read(file, offset, length)
                    : CompletableFuture.completedFuture(copy.view(
                            (int) Math.min(offset, copy.size()), (int) Math.min(offset + length, copy.size())));
        };
    }

    private void replace(List<Tail> next) {
        if (next.equals(tails)) {
            return;
        }
        WireWriter out = new WireWriter();
        for (Tail tail : next) {
            out.i64(tail.from());
            out.i64(tail.to());
            out.u8(tail.filesByName().size());
            tail.filesByName().forEach((name, content) -> {
                out.bytes(Bytes.utf8(name));
                out.bytes(content);
            });
        }
        files.replace(FILE, out.toBytes());
        tails = next;
    }

    private static List<Tail> decode(Bytes encoding) {
        List<Tail> found = new ArrayList<>();
        try {
            for (WireReader in = new WireReader(encoding); in.remaining() > 0; ) {
                long from = in.i64("from");
                long to = in.i64("to");
                Map<String, Bytes> copies = new TreeMap<>();
                for (int left = in.u8("files", 3); left > 0; left--) {
                    copies.put(in.bytes("name", 128).toUtf8(), in.bytes("content", LedgerSource.READ_BYTES_MAX));
                }
                found.add(new Tail(from, to, copies));
            }
            return found;
        } catch (MalformedMessage e) {
            // A tail is only an untrusted source for the copier, so the intact ones remain useful.
            return found;
        }
    }
}

package io.pbft.replica.ledger;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.ledger.HeadFrames.StoredHead;
import java.util.AbstractList;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Reads the unverified heads of one segment in chunks, because a decoded file of the maximum size would fill a small
 * heap. It ends at the first malformed head. Not thread-safe.
 */
public final class StoredHeads implements Iterator<StoredHead> {
    private static final int CHUNK_BYTES = 512 << 10;

    private final LedgerReader reader;
    private final String file;
    private final Deque<StoredHead> decoded = new ArrayDeque<>();

    /** The chunk that starts at {@link #end}, or null after the last one. */
    private @Nullable CompletableFuture<Bytes> nextChunk;

    /** The offset after the last decoded head, and the bytes that follow it in its chunk. */
    private int end;

    private Bytes rest = Bytes.EMPTY;

    /** Starts reading the file of an entry's segment. */
    public StoredHeads(LedgerReader reader, long entry) {
        this.reader = reader;
        this.file = LedgerLayout.headsFile(entry);
        this.nextChunk = reader.range(file, 0, CHUNK_BYTES);
    }

    private void decode(Bytes chunk) {
        int start = end;
        for (StoredHead head : HeadFrames.decodeAll(chunk)) {
            end = start + head.end();
            decoded.add(new StoredHead(head.certificate(), start + head.offset(), end));
        }
        rest = chunk.view(end - start, chunk.size());
        boolean continues = chunk.size() == CHUNK_BYTES && end > start && end <= HeadLog.FILE_BYTES_MAX;
        nextChunk = continues ? reader.range(file, end, CHUNK_BYTES) : null;
    }

    /** Blocks until the next chunk has arrived. */
    @Override
    public boolean hasNext() {
        if (decoded.isEmpty() && nextChunk != null) {
            decode(LedgerReader.await(nextChunk));
        }
        return !decoded.isEmpty();
    }

    @Override
    public StoredHead next() {
        StoredHead head = peek();
        decoded.remove();
        return head;
    }

    public StoredHead peek() {
        boolean unused = hasNext();
        return decoded.element();
    }

    /** Describes the part of the file that has not been consumed, if there is one. */
    public Optional<LedgerException> remainder() {
        boolean misplaced = hasNext();
        if (!misplaced && rest.isEmpty()) {
            return Optional.empty();
        }
        int claimed = rest.size() < Integer.BYTES ? 0 : rest.asReadOnlyBuffer().getInt();
        boolean truncated =
                !misplaced && claimed >= 0 && claimed <= HeadFrames.BYTES_MAX && rest.size() < Integer.BYTES + claimed;
        String fault = truncated ? "the head is truncated" : "the head is malformed or in the wrong place";
        return Optional.of(new LedgerException(file, misplaced ? peek().offset() : end, -1, -1, fault)
                .because(truncated ? LedgerException.Cause.MISSING : LedgerException.Cause.ALTERED));
    }

    /** Reads the remaining heads without blocking. The list keeps them encoded, and decodes a head on each access. */
    CompletableFuture<List<CheckpointCertificate>> toList() {
        return collect(new ArrayList<>(), Long.MIN_VALUE)
                .thenApply(frames -> new AbstractList<CheckpointCertificate>() {
                    @Override
                    public CheckpointCertificate get(int index) {
                        return HeadFrames.decode(frames.get(index)).orElseThrow();
                    }

                    @Override
                    public int size() {
                        return frames.size();
                    }
                });
    }

    /** Drops the heads that are out of order, so that a file cannot make its reader keep one valid head many times. */
    private CompletableFuture<List<Bytes>> collect(List<Bytes> frames, long seqBefore) {
        if (nextChunk == null) {
            return CompletableFuture.completedFuture(frames);
        }
        return nextChunk.thenCompose(chunk -> {
            decode(chunk);
            long lastSeq = seqBefore;
            while (!decoded.isEmpty()) {
                CheckpointCertificate head = decoded.remove().certificate();
                if (head.seq() > lastSeq) {
                    lastSeq = head.seq();
                    frames.add(HeadFrames.encode(head));
                }
            }
            return collect(frames, lastSeq);
        });
    }
}

package io.pbft.replica.ledger;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signature;
import io.pbft.protocol.Limits;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.wire.EncodedSizes;
import io.pbft.replica.ledger.CompactBody.Extent;
import io.pbft.replica.ledger.CompactBody.Reference;
import io.pbft.replica.ledger.files.LedgerFiles;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Finds the operations that a file of bodies already contains, because a deferred request is in one batch for each of its
 * turns (rule: compact bodies). A request that it has forgotten is stored again. Not thread-safe.
 */
final class BodyCompactor {
    /** Shorter operations are not worth a separate read. */
    private static final int TARGET_BYTES_MIN = 128;

    private static final int REMEMBERED_MAX = 4 * Limits.BATCH_REQUESTS_MAX;
    private static final int BATCH_HEADER_BYTES = Long.BYTES + Integer.BYTES;
    private static final int REQUEST_HEADER_BYTES = EncodedSizes.SIGNED_REQUEST_BYTES_MIN - Signature.SIZE;

    private final LedgerFiles files;

    /** The offsets of the operations of recent requests, least recently used first. */
    private final Map<String, Long> offsets = new LinkedHashMap<>(16, 0.75f, true);

    BodyCompactor(LedgerFiles files) {
        this.files = files;
    }

    /** Compacts {@code body}, which starts with the encoding of {@code batch}, for a write at {@code offset}. */
    CompactBody compact(String file, long offset, Batch batch, Bytes body) {
        List<Reference> references = new ArrayList<>();
        int tailStart = 0;
        int removed = 0;
        int position = BATCH_HEADER_BYTES;
        for (Signed<Request> signed : batch.requests()) {
            Request request = signed.statement();
            int start = position + REQUEST_HEADER_BYTES;
            int length = Integer.BYTES * request.operations().size() + request.operationBytes();
            position = start + length + Signature.SIZE + (batch.keys().isEmpty() ? 0 : PublicKey.SIZE);
            if (length < TARGET_BYTES_MIN) {
                continue;
            }
            String key = file + " " + request.client() + " " + request.epoch() + " " + request.firstNumber();
            Long earlier = offsets.get(key);
            // The earlier bytes may be corrupt, or belong to a different request with the same number.
            if (earlier != null
                    && references.size() < CompactBody.REFERENCES_MAX
                    && files.readOrEmpty(file, earlier, length).equals(body.view(start, start + length))) {
                references.add(new Reference(body.view(tailStart, start), new Extent(earlier, length)));
                tailStart = start + length;
                removed += length;
            } else {
                offsets.put(key, offset + start - removed);
            }
            if (offsets.size() > REMEMBERED_MAX) {
                offsets.remove(offsets.keySet().iterator().next());
            }
        }
        return new CompactBody(references, body.view(tailStart, body.size()));
    }
}

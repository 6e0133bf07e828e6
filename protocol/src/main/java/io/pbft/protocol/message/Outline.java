package io.pbft.protocol.message;

import io.pbft.crypto.Digest;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.message.client.Request;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/**
 * A compact form of a {@link ProposedBatch} that omits the operations of requests that the receiver reported as {@link
 * Held}. Only the PRE-PREPARE is trusted until the receiver has reassembled and verified the batch.
 *
 * @param partialBatch the batch, with no operations in the omitted requests. These retain their signatures, because a client
 *     can create many signatures for one request and the batch digest covers the signature that the primary received
 * @param omittedDigests the digests of the omitted requests, in batch order
 */
public record Outline(Signed<PrePrepare> prePrepare, Batch partialBatch, List<Digest> omittedDigests)
        implements Message {
    public Outline {
        omittedDigests = List.copyOf(omittedDigests);
    }

    /** Creates the outline for a backup that has the requests with these digests. */
    public static Outline of(ProposedBatch proposed, Set<Digest> held) {
        Batch batch = proposed.batch();
        List<Signed<Request>> remaining = new ArrayList<>();
        List<Digest> leftOut = new ArrayList<>();
        for (Signed<Request> signed : batch.requests()) {
            Request r = signed.statement();
            if (held.contains(r.digest())) {
                leftOut.add(r.digest());
                Request stripped =
                        new Request(r.client(), r.epoch(), r.lowestUnacked(), r.firstNumber(), r.replier(), List.of());
                remaining.add(new Signed<>(stripped, signed.signature()));
            } else {
                remaining.add(signed);
            }
        }
        return new Outline(proposed.prePrepare(), new Batch(batch.timeMillis(), remaining, batch.keys()), leftOut);
    }

    /** Returns the number of requests without operations. The verifier requires one digest for each. */
    public long omittedCount() {
        return partialBatch.requests().stream().filter(Outline::isOmitted).count();
    }

    private static boolean isOmitted(Signed<Request> request) {
        return request.statement().operations().isEmpty();
    }

    /**
     * Reassembles the proposed batch, which the caller must still verify. Returns empty if {@code held} lacks a request or
     * the batch would be too large.
     */
    public Optional<ProposedBatch> reassemble(Function<Digest, Optional<Request>> held) {
        List<Signed<Request>> requests = new ArrayList<>();
        Iterator<Digest> digests = omittedDigests.iterator();
        long bytes = 0;
        for (Signed<Request> signed : partialBatch.requests()) {
            Optional<Request> whole = isOmitted(signed) ? held.apply(digests.next()) : Optional.of(signed.statement());
            bytes += whole.map(Request::operationBytes).orElse(0);
            if (whole.isEmpty() || bytes > Limits.BATCH_BYTES_MAX) {
                return Optional.empty();
            }
            requests.add(new Signed<>(whole.get(), signed.signature()));
        }
        return Optional.of(
                new ProposedBatch(prePrepare, new Batch(partialBatch.timeMillis(), requests, partialBatch.keys())));
    }

    @Override
    public MessageType type() {
        return MessageType.OUTLINE;
    }
}

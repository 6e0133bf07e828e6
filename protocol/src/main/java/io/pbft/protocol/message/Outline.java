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
 * A {@link Proposal} without the operations of those requests that its receiver has {@link Held}. It is a shorter way to write
 * that proposal and no more: nothing in it but the PRE-PREPARE is believed before the proposal is whole again, and verified.
 *
 * @param rest the batch, in which those requests have no operations. They keep their signatures: a client can make many for one
 *     request, and the batch's digest covers the one that the primary got
 * @param leftOut the digests of those requests, in their order
 */
public record Outline(Signed<PrePrepare> prePrepare, Batch rest, List<Digest> leftOut) implements Message {
    public Outline {
        leftOut = List.copyOf(leftOut);
    }

    /** For a backup that holds the requests with these digests. */
    public static Outline of(Proposal proposal, Set<Digest> held) {
        Batch batch = proposal.batch();
        List<Signed<Request>> rest = new ArrayList<>();
        List<Digest> leftOut = new ArrayList<>();
        for (Signed<Request> signed : batch.requests()) {
            Request r = signed.statement();
            if (held.contains(r.digest())) {
                leftOut.add(r.digest());
                Request hollow = new Request(r.client(), r.epoch(), r.lowest(), r.first(), r.replier(), List.of());
                rest.add(new Signed<>(hollow, signed.signature()));
            } else {
                rest.add(signed);
            }
        }
        return new Outline(proposal.prePrepare(), new Batch(batch.timeMillis(), rest, batch.keys()), leftOut);
    }

    /** How many requests have no operations: as many as are left out, or the verifier refuses it. */
    public long gaps() {
        return rest.requests().stream().filter(Outline::isGap).count();
    }

    private static boolean isGap(Signed<Request> request) {
        return request.statement().operations().isEmpty();
    }

    /** The proposal that this stands for, NOT verified; empty where {@code held} lacks a request, or no batch is so large. */
    public Optional<Proposal> complete(Function<Digest, Optional<Request>> held) {
        List<Signed<Request>> requests = new ArrayList<>();
        Iterator<Digest> digests = leftOut.iterator();
        long bytes = 0;
        for (Signed<Request> signed : rest.requests()) {
            Optional<Request> whole = isGap(signed) ? held.apply(digests.next()) : Optional.of(signed.statement());
            bytes += whole.map(Request::operationBytes).orElse(0);
            if (whole.isEmpty() || bytes > Limits.BATCH_BYTES_MAX) {
                return Optional.empty();
            }
            requests.add(new Signed<>(whole.get(), signed.signature()));
        }
        return Optional.of(new Proposal(prePrepare, new Batch(rest.timeMillis(), requests, rest.keys())));
    }

    @Override
    public MessageType type() {
        return MessageType.OUTLINE;
    }
}

package io.pbft.simulator.transcript;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Link;
import io.pbft.protocol.ReplyRoot;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Held;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.OutcomeVote;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.RequestNotice;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.StateFetch;
import io.pbft.protocol.message.StateNodes;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.Vote;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.FollowRequest;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.ReplyFetch;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.message.client.SpreadRequest;
import java.util.Map;
import java.util.TreeMap;

/**
 * Formats messages briefly. Digests are named in order of appearance, so encoding changes do not affect transcripts.
 */
final class MessageText {
    private final Map<Digest, String> names = new TreeMap<>();

    String name(Digest digest) {
        if (digest.equals(Digest.ZERO)) {
            return "zero";
        }
        return names.computeIfAbsent(digest, unknown -> "d" + (names.size() + 1));
    }

    String of(Message message) {
        return message.type() + fields(message);
    }

    private String fields(Message message) {
        return switch (message) {
            case Signed<?> signed -> statement(signed);
            case ProposedBatch m -> statement(m.prePrepare()) + " " + batch(m.batch());
            case Reply m -> {
                StringBuilder text = new StringBuilder();
                for (Reply.Item item : m.items()) {
                    text.append(" #")
                            .append(item.leaf().number())
                            .append(" at ")
                            .append(item.leaf().seq())
                            .append(" = ");
                    text.append(item.result().map(Bytes::toUtf8).orElse("(digest)"));
                }
                yield text.toString();
            }
            case Status m -> " view " + m.view() + " executed " + m.lastExecuted() + " stable " + m.stableSeq();
            case Decision m ->
                " view " + m.certificate().view() + " seq " + m.certificate().seq() + " "
                        + name(m.certificate().digest());
            case StableProof m ->
                " seq " + m.certificate().seq() + " state "
                        + name(m.certificate().state());
            case BatchBody m -> " " + batch(m.batch());
            case BatchFetch m -> " " + m.digests().stream().map(this::name).toList();
            case StateFetch m -> " seq " + m.seq() + " nodes " + m.paths().size();
            case StateNodes m -> " seq " + m.seq() + " nodes " + m.nodes().size();
            case Outline _,
                    SpreadRequest _,
                    ReplyFetch _,
                    Refusal _,
                    ReadRequest _,
                    ReadReply _,
                    Link _,
                    Held _,
                    RequestNotice _,
                    FollowRequest _,
                    Events _ -> "";
        };
    }

    private String statement(Signed<?> signed) {
        return switch (signed.statement()) {
            case Vote s -> " view " + s.view() + " seq " + s.seq() + " " + name(s.digest());
            case Request s -> " " + request(s);
            case Checkpoint s -> " seq " + s.seq() + " state " + name(s.state());
            case ViewChange s ->
                " to view " + s.view() + ", stable " + s.stable().seq() + ", prepared "
                        + s.prepared().stream()
                                .map(c -> "seq " + c.seq() + " in view " + c.view() + " " + name(c.digest()))
                                .toList();
            case NewView s ->
                " view " + s.view() + ", from "
                        + s.viewChanges().stream()
                                .map(change -> change.statement().replica())
                                .toList()
                        + ", proposes "
                        + s.prePrepares().stream()
                                .map(p -> "seq " + p.statement().seq() + " "
                                        + name(p.statement().digest()))
                                .toList();
            case OutcomeVote _, ReplyRoot _ -> "";
        };
    }

    private static String batch(Batch batch) {
        return batch.requests().stream()
                .map(r -> request(r.statement()))
                .toList()
                .toString();
    }

    private static String request(Request r) {
        return "c" + r.client() + "#" + r.firstNumber() + " "
                + String.join(" ", r.operations().stream().map(Bytes::toUtf8).toList());
    }
}

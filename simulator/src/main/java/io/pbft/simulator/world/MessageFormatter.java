package io.pbft.simulator.world;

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
import java.util.List;
import java.util.function.Function;
import java.util.stream.Collectors;

/** Formats messages as the fields of a trace line, with consistent field names across message types. */
final class MessageFormatter {
    private MessageFormatter() {}

    static void appendFields(Message message, StringBuilder out) {
        out.append("\"m\":\"").append(message.type()).append('"');
        switch (message) {
            case Signed<?> signed -> appendStatement(signed, out);
            case ProposedBatch m -> {
                appendStatement(m.prePrepare(), out);
                appendBatch(m.batch(), out);
            }
            case SpreadRequest m -> appendStatement(m.request(), out);
            case Held m -> appendText(out, "digest", m.request());
            case RequestNotice m -> {
                appendNumber(out, "client", m.client());
                appendNumber(out, "number", m.firstNumber());
                out.append(m.isFetch() ? ",\"wanted\":true" : "");
            }
            case Outline m -> {
                appendStatement(m.prePrepare(), out);
                appendNumber(out, "count", m.omittedDigests().size());
            }
            case Reply m -> {
                appendStatement(m.root(), out);
                appendList(
                        out,
                        "items",
                        m.items(),
                        item -> "#" + item.leaf().number() + "=" + item.leaf().result());
            }
            case ReplyFetch m -> {
                appendNumber(out, "epoch", m.epoch());
                appendNumber(out, "number", m.number());
            }
            case ReadRequest m -> appendNumber(out, "nonce", m.nonce());
            case ReadReply m -> {
                appendNumber(out, "nonce", m.nonce());
                appendNumber(out, "seq", m.seq());
                appendText(out, "digest", m.digest());
            }
            case Refusal m -> {
                appendNumber(out, "epoch", m.epoch());
                appendNumber(out, "number", m.number());
                appendText(out, "reason", m.reason());
            }
            case Status m -> {
                appendNumber(out, "view", m.view());
                appendNumber(out, "executed", m.lastExecuted());
                appendNumber(out, "stable", m.stableSeq());
                out.append(m.changingView() ? ",\"changing\":true" : "");
            }
            case Decision m -> {
                appendNumber(out, "view", m.certificate().view());
                appendNumber(out, "seq", m.certificate().seq());
                appendText(out, "digest", m.certificate().digest());
            }
            case StableProof m -> {
                appendNumber(out, "seq", m.certificate().seq());
                appendText(out, "digest", m.certificate().state());
            }
            case BatchBody m -> appendBatch(m.batch(), out);
            case BatchFetch m -> appendNumber(out, "count", m.digests().size());
            case StateFetch m -> {
                appendNumber(out, "seq", m.seq());
                appendNumber(out, "count", m.paths().size());
            }
            case StateNodes m -> {
                appendNumber(out, "seq", m.seq());
                appendNumber(out, "count", m.nodes().size());
            }
            case Link m -> {
                appendNumber(out, "era", m.plan().plan().era());
                appendNumber(out, "seq", m.border().seq());
            }
            case FollowRequest m -> {
                appendNumber(out, "nonce", m.nonce());
                appendText(out, "after", m.after());
            }
            case Events m -> {
                appendNumber(out, "nonce", m.nonce());
                appendNumber(out, "count", m.marks().size());
                appendText(out, "standing", m.availability());
                appendText(out, "upTo", m.upTo());
            }
        }
    }

    private static void appendStatement(Signed<?> signed, StringBuilder out) {
        switch (signed.statement()) {
            case Vote s -> {
                appendNumber(out, "view", s.view());
                appendNumber(out, "seq", s.seq());
                appendText(out, "digest", s.digest());
                appendNumber(out, "by", s.replica());
            }
            case Request s -> {
                appendNumber(out, "client", s.client());
                appendNumber(out, "first", s.firstNumber());
                appendNumber(out, "count", s.operations().size());
            }
            case Checkpoint s -> {
                appendNumber(out, "seq", s.seq());
                appendText(out, "digest", s.state());
                appendNumber(out, "by", s.replica());
            }
            case OutcomeVote s -> {
                appendNumber(out, "seq", s.seq());
                appendText(out, "digest", s.digest());
                appendNumber(out, "by", s.replica());
            }
            case ViewChange s -> {
                appendNumber(out, "view", s.view());
                appendNumber(out, "stable", s.stable().seq());
                appendList(out, "prepared", s.prepared(), c -> c.seq() + "@" + c.view() + ":" + c.digest());
                appendNumber(out, "by", s.replica());
            }
            case NewView s -> {
                appendNumber(out, "view", s.view());
                appendList(
                        out,
                        "changesOf",
                        s.viewChanges(),
                        change -> change.statement().replica());
                appendNumber(out, "count", s.prePrepares().size());
                appendNumber(out, "by", s.replica());
            }
            case ReplyRoot s -> {
                appendNumber(out, "view", s.view());
                appendNumber(out, "by", s.replica());
            }
        }
    }

    private static void appendBatch(Batch batch, StringBuilder out) {
        appendNumber(out, "time", batch.timeMillis());
        appendList(
                out,
                "requests",
                batch.requests(),
                r -> r.statement().client() + "#" + r.statement().firstNumber());
    }

    private static <T> void appendList(StringBuilder out, String name, List<T> elements, Function<T, Object> text) {
        appendText(out, name, elements.stream().map(text).map(Object::toString).collect(Collectors.joining(" ")));
    }

    private static void appendText(StringBuilder out, String name, Object value) {
        out.append(",\"").append(name).append("\":\"").append(value).append('"');
    }

    private static void appendNumber(StringBuilder out, String name, long value) {
        out.append(",\"").append(name).append("\":").append(value);
    }
}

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
    private final StringBuilder out;

    private MessageFormatter(StringBuilder out) {
        this.out = out;
    }

    static void appendFields(Message message, StringBuilder out) {
        new MessageFormatter(out.append("\"m\":\"").append(message.type()).append('"')).fields(message);
    }

    private void fields(Message message) {
        switch (message) {
            case Signed<?> signed -> statement(signed);
            case ProposedBatch m -> statement(m.prePrepare()).batch(m.batch());
            case SpreadRequest m -> statement(m.request());
            case Held m -> text("digest", m.request());
            case RequestNotice m ->
                number("client", m.client()).number("number", m.firstNumber()).flag("wanted", m.isFetch());
            case Outline m ->
                statement(m.prePrepare()).number("count", m.omittedDigests().size());
            case Reply m ->
                statement(m.root())
                        .list(
                                "items",
                                m.items(),
                                item -> "#" + item.leaf().number() + "="
                                        + item.leaf().result());
            case ReplyFetch m -> number("epoch", m.epoch()).number("number", m.number());
            case ReadRequest m -> number("nonce", m.nonce());
            case ReadReply m ->
                number("nonce", m.nonce()).number("seq", m.seq()).text("digest", m.digest());
            case Refusal m ->
                number("epoch", m.epoch()).number("number", m.number()).text("reason", m.reason());
            case Status m ->
                number("view", m.view())
                        .number("executed", m.lastExecuted())
                        .number("stable", m.stableSeq())
                        .flag("changing", m.changingView());
            case Decision m ->
                number("view", m.certificate().view())
                        .number("seq", m.certificate().seq())
                        .text("digest", m.certificate().digest());
            case StableProof m ->
                number("seq", m.certificate().seq())
                        .text("digest", m.certificate().state());
            case BatchBody m -> batch(m.batch());
            case BatchFetch m -> number("count", m.digests().size());
            case StateFetch m ->
                number("seq", m.seq()).number("count", m.paths().size());
            case StateNodes m ->
                number("seq", m.seq()).number("count", m.nodes().size());
            case Link m ->
                number("era", m.plan().plan().era()).number("seq", m.border().seq());
            case FollowRequest m -> number("nonce", m.nonce()).text("after", m.after());
            case Events m ->
                number("nonce", m.nonce())
                        .number("count", m.marks().size())
                        .text("standing", m.availability())
                        .text("upTo", m.upTo());
        }
    }

    private MessageFormatter statement(Signed<?> signed) {
        return switch (signed.statement()) {
            case Vote s ->
                number("view", s.view())
                        .number("seq", s.seq())
                        .text("digest", s.digest())
                        .number("by", s.replica());
            case Request s ->
                number("client", s.client())
                        .number("first", s.firstNumber())
                        .number("count", s.operations().size());
            case Checkpoint s ->
                number("seq", s.seq()).text("digest", s.state()).number("by", s.replica());
            case OutcomeVote s ->
                number("seq", s.seq()).text("digest", s.digest()).number("by", s.replica());
            case ViewChange s ->
                number("view", s.view())
                        .number("stable", s.stable().seq())
                        .list("prepared", s.prepared(), c -> c.seq() + "@" + c.view() + ":" + c.digest())
                        .number("by", s.replica());
            case NewView s ->
                number("view", s.view())
                        .list(
                                "changesOf",
                                s.viewChanges(),
                                change -> change.statement().replica())
                        .number("count", s.prePrepares().size())
                        .number("by", s.replica());
            case ReplyRoot s -> number("view", s.view()).number("by", s.replica());
        };
    }

    private MessageFormatter batch(Batch batch) {
        return number("time", batch.timeMillis())
                .list(
                        "requests",
                        batch.requests(),
                        r -> r.statement().client() + "#" + r.statement().firstNumber());
    }

    private <T> MessageFormatter list(String name, List<T> elements, Function<T, Object> format) {
        return text(name, elements.stream().map(format).map(Object::toString).collect(Collectors.joining(" ")));
    }

    private MessageFormatter text(String name, Object value) {
        return field(name, "\"" + value + '"');
    }

    private MessageFormatter number(String name, long value) {
        return field(name, value);
    }

    private MessageFormatter flag(String name, boolean isSet) {
        return isSet ? field(name, true) : this;
    }

    private MessageFormatter field(String name, Object json) {
        out.append(",\"").append(name).append("\":").append(json);
        return this;
    }
}

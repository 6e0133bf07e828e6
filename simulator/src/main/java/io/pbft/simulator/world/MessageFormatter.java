package io.pbft.simulator.world;

import io.pbft.crypto.Digest;
import io.pbft.protocol.Link;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.BroadcastAck;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.RequestNotice;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.StateFetch;
import io.pbft.protocol.message.StateNodes;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.Vote;
import io.pbft.protocol.message.client.BroadcastRequest;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.message.client.SubscribeRequest;

/** Formats messages as the fields of a trace line, with consistent field names across message types. */
final class MessageFormatter {
    private MessageFormatter() {}

    static void fields(Message message, StringBuilder out) {
        out.append("\"m\":\"").append(message.type()).append('"');
        if (message instanceof Signed<?> signed) {
            statement(signed, out);
        } else if (message instanceof Proposal m) {
            statement(m.prePrepare(), out);
            batch(m.batch(), out);
        } else if (message instanceof BroadcastRequest m) {
            statement(m.request(), out);
        } else if (message instanceof BroadcastAck m) {
            digest(out, m.request());
        } else if (message instanceof RequestNotice m) {
            number(out, "client", m.client());
            number(out, "number", m.firstNumber());
            out.append(m.isFetch() ? ",\"wanted\":true" : "");
        } else if (message instanceof Outline m) {
            statement(m.prePrepare(), out);
            number(out, "count", m.omittedDigests().size());
        } else if (message instanceof Reply m) {
            number(out, "view", m.root().statement().view());
            number(out, "by", m.root().statement().replica());
            reply(m, out);
        } else if (message instanceof ReadRequest m) {
            number(out, "nonce", m.nonce());
        } else if (message instanceof ReadReply m) {
            number(out, "nonce", m.nonce());
            number(out, "seq", m.seq());
            digest(out, m.digest());
        } else if (message instanceof Refusal m) {
            number(out, "epoch", m.epoch());
            number(out, "number", m.number());
            out.append(",\"reason\":\"").append(m.reason()).append('"');
        } else if (message instanceof Status m) {
            number(out, "view", m.view());
            number(out, "executed", m.lastExecuted());
            number(out, "stable", m.stableSeq());
            out.append(m.changingView() ? ",\"changing\":true" : "");
        } else if (message instanceof Decision m) {
            number(out, "view", m.certificate().view());
            number(out, "seq", m.certificate().seq());
            digest(out, m.certificate().digest());
        } else if (message instanceof StableProof m) {
            number(out, "seq", m.certificate().seq());
            digest(out, m.certificate().state());
        } else if (message instanceof BatchBody m) {
            batch(m.batch(), out);
        } else if (message instanceof BatchFetch m) {
            number(out, "count", m.digests().size());
        } else if (message instanceof StateFetch m) {
            number(out, "seq", m.seq());
            number(out, "count", m.paths().size());
        } else if (message instanceof StateNodes m) {
            number(out, "seq", m.seq());
            number(out, "count", m.nodes().size());
        } else if (message instanceof Link m) {
            number(out, "era", m.plan().plan().era());
            number(out, "seq", m.border().seq());
        } else if (message instanceof SubscribeRequest m) {
            number(out, "nonce", m.nonce());
            out.append(",\"after\":\"").append(m.after()).append('"');
        } else if (message instanceof Events m) {
            number(out, "nonce", m.nonce());
            number(out, "count", m.marks().size());
            out.append(",\"standing\":\"")
                    .append(m.availability())
                    .append("\",\"upTo\":\"")
                    .append(m.upTo())
                    .append('"');
        }
    }

    private static void statement(Signed<?> signed, StringBuilder out) {
        if (signed.statement() instanceof Vote s) {
            number(out, "view", s.view());
            number(out, "seq", s.seq());
            digest(out, s.digest());
            number(out, "by", s.replica());
        } else if (signed.statement() instanceof Request s) {
            number(out, "client", s.client());
            number(out, "first", s.firstNumber());
            number(out, "count", s.operations().size());
        } else if (signed.statement() instanceof Checkpoint s) {
            number(out, "seq", s.seq());
            digest(out, s.state());
            number(out, "by", s.replica());
        } else if (signed.statement() instanceof ViewChange s) {
            number(out, "view", s.view());
            number(out, "stable", s.stable().seq());
            out.append(",\"prepared\":\"");
            String separator = "";
            for (PreparedCertificate c : s.prepared()) {
                out.append(separator)
                        .append(c.seq())
                        .append('@')
                        .append(c.view())
                        .append(':')
                        .append(c.digest());
                separator = " ";
            }
            out.append('"');
            number(out, "by", s.replica());
        } else if (signed.statement() instanceof NewView s) {
            number(out, "view", s.view());
            out.append(",\"changesOf\":\"");
            String separator = "";
            for (Signed<ViewChange> viewChange : s.viewChanges()) {
                out.append(separator).append(viewChange.statement().replica());
                separator = " ";
            }
            out.append('"');
            number(out, "count", s.proposals().size());
            number(out, "by", s.replica());
        }
    }

    private static void batch(Batch batch, StringBuilder out) {
        number(out, "time", batch.timeMillis());
        out.append(",\"requests\":\"");
        String separator = "";
        for (Signed<Request> request : batch.requests()) {
            Request r = request.statement();
            out.append(separator).append(r.client()).append('#').append(r.firstNumber());
            separator = " ";
        }
        out.append('"');
    }

    private static void reply(Reply reply, StringBuilder out) {
        out.append(",\"items\":\"");
        String separator = "";
        for (Reply.Item item : reply.items()) {
            out.append(separator)
                    .append('#')
                    .append(item.leaf().number())
                    .append('=')
                    .append(item.leaf().result());
            separator = " ";
        }
        out.append('"');
    }

    private static void number(StringBuilder out, String name, long value) {
        out.append(",\"").append(name).append("\":").append(value);
    }

    private static void digest(StringBuilder out, Digest digest) {
        out.append(",\"digest\":\"").append(digest).append('"');
    }
}

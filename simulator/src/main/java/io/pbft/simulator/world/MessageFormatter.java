package io.pbft.simulator.world;

import io.pbft.crypto.Digest;
import io.pbft.protocol.Link;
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
import io.pbft.protocol.message.PreparedCertificate;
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
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.message.client.SpreadRequest;

/** Formats messages as the fields of a trace line, with consistent field names across message types. */
final class MessageFormatter {
    private MessageFormatter() {}

    static void appendFields(Message message, StringBuilder out) {
        out.append("\"m\":\"").append(message.type()).append('"');
        if (message instanceof Signed<?> signed) {
            appendStatement(signed, out);
        } else if (message instanceof ProposedBatch m) {
            appendStatement(m.prePrepare(), out);
            appendBatch(m.batch(), out);
        } else if (message instanceof SpreadRequest m) {
            appendStatement(m.request(), out);
        } else if (message instanceof Held m) {
            appendDigest(out, m.request());
        } else if (message instanceof RequestNotice m) {
            appendNumber(out, "client", m.client());
            appendNumber(out, "number", m.firstNumber());
            out.append(m.isFetch() ? ",\"wanted\":true" : "");
        } else if (message instanceof Outline m) {
            appendStatement(m.prePrepare(), out);
            appendNumber(out, "count", m.omittedDigests().size());
        } else if (message instanceof Reply m) {
            appendNumber(out, "view", m.root().statement().view());
            appendNumber(out, "by", m.root().statement().replica());
            appendReply(m, out);
        } else if (message instanceof ReadRequest m) {
            appendNumber(out, "nonce", m.nonce());
        } else if (message instanceof ReadReply m) {
            appendNumber(out, "nonce", m.nonce());
            appendNumber(out, "seq", m.seq());
            appendDigest(out, m.digest());
        } else if (message instanceof Refusal m) {
            appendNumber(out, "epoch", m.epoch());
            appendNumber(out, "number", m.number());
            out.append(",\"reason\":\"").append(m.reason()).append('"');
        } else if (message instanceof Status m) {
            appendNumber(out, "view", m.view());
            appendNumber(out, "executed", m.lastExecuted());
            appendNumber(out, "stable", m.stableSeq());
            out.append(m.changingView() ? ",\"changing\":true" : "");
        } else if (message instanceof Decision m) {
            appendNumber(out, "view", m.certificate().view());
            appendNumber(out, "seq", m.certificate().seq());
            appendDigest(out, m.certificate().digest());
        } else if (message instanceof StableProof m) {
            appendNumber(out, "seq", m.certificate().seq());
            appendDigest(out, m.certificate().state());
        } else if (message instanceof BatchBody m) {
            appendBatch(m.batch(), out);
        } else if (message instanceof BatchFetch m) {
            appendNumber(out, "count", m.digests().size());
        } else if (message instanceof StateFetch m) {
            appendNumber(out, "seq", m.seq());
            appendNumber(out, "count", m.paths().size());
        } else if (message instanceof StateNodes m) {
            appendNumber(out, "seq", m.seq());
            appendNumber(out, "count", m.nodes().size());
        } else if (message instanceof Link m) {
            appendNumber(out, "era", m.plan().plan().era());
            appendNumber(out, "seq", m.border().seq());
        } else if (message instanceof FollowRequest m) {
            appendNumber(out, "nonce", m.nonce());
            out.append(",\"after\":\"").append(m.after()).append('"');
        } else if (message instanceof Events m) {
            appendNumber(out, "nonce", m.nonce());
            appendNumber(out, "count", m.marks().size());
            out.append(",\"standing\":\"")
                    .append(m.availability())
                    .append("\",\"upTo\":\"")
                    .append(m.upTo())
                    .append('"');
        }
    }

    private static void appendStatement(Signed<?> signed, StringBuilder out) {
        if (signed.statement() instanceof Vote s) {
            appendNumber(out, "view", s.view());
            appendNumber(out, "seq", s.seq());
            appendDigest(out, s.digest());
            appendNumber(out, "by", s.replica());
        } else if (signed.statement() instanceof Request s) {
            appendNumber(out, "client", s.client());
            appendNumber(out, "first", s.firstNumber());
            appendNumber(out, "count", s.operations().size());
        } else if (signed.statement() instanceof Checkpoint s) {
            appendNumber(out, "seq", s.seq());
            appendDigest(out, s.state());
            appendNumber(out, "by", s.replica());
        } else if (signed.statement() instanceof OutcomeVote s) {
            appendNumber(out, "seq", s.seq());
            appendDigest(out, s.digest());
            appendNumber(out, "by", s.replica());
        } else if (signed.statement() instanceof ViewChange s) {
            appendNumber(out, "view", s.view());
            appendNumber(out, "stable", s.stable().seq());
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
            appendNumber(out, "by", s.replica());
        } else if (signed.statement() instanceof NewView s) {
            appendNumber(out, "view", s.view());
            out.append(",\"changesOf\":\"");
            String separator = "";
            for (Signed<ViewChange> viewChange : s.viewChanges()) {
                out.append(separator).append(viewChange.statement().replica());
                separator = " ";
            }
            out.append('"');
            appendNumber(out, "count", s.prePrepares().size());
            appendNumber(out, "by", s.replica());
        }
    }

    private static void appendBatch(Batch batch, StringBuilder out) {
        appendNumber(out, "time", batch.timeMillis());
        out.append(",\"requests\":\"");
        String separator = "";
        for (Signed<Request> request : batch.requests()) {
            Request r = request.statement();
            out.append(separator).append(r.client()).append('#').append(r.firstNumber());
            separator = " ";
        }
        out.append('"');
    }

    private static void appendReply(Reply reply, StringBuilder out) {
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

    private static void appendNumber(StringBuilder out, String name, long value) {
        out.append(",\"").append(name).append("\":").append(value);
    }

    private static void appendDigest(StringBuilder out, Digest digest) {
        out.append(",\"digest\":\"").append(digest).append('"');
    }
}

package io.pbft.simulator.world;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Message;
import java.util.Optional;

/**
 * The ordered record of a run. Its hash is always computed so that runs can be compared. Its text, one JSON object per
 * line, is retained only on request. Neither depends on the machine, for example on addresses, the wall clock or hash
 * table order. Not thread-safe.
 */
public final class Trace {
    private final EventQueue time;
    private final Optional<StringBuilder> text;
    private long hash;

    public Trace(EventQueue time, boolean keepText) {
        this.time = time;
        this.text = keepText ? Optional.of(new StringBuilder(1 << 16)) : Optional.empty();
    }

    /** Returns a hash of the history. Different histories collide with a probability of about one in 2^64. */
    public long hash() {
        return hash;
    }

    /** Returns the lines so far, or an empty string if the text is not retained. */
    public String text() {
        return text.map(StringBuilder::toString).orElse("");
    }

    public boolean keepsText() {
        return text.isPresent();
    }

    /** Records a message event such as send, deliver or drop. {@code id} links the event to its send. */
    public void message(String what, String from, String to, long key, long id, Message message) {
        count(what, key, Mix.mix(fold(from), fold(to)));
        if (text.isPresent()) {
            StringBuilder out = begin(what);
            out.append(",\"from\":\"")
                    .append(from)
                    .append("\",\"to\":\"")
                    .append(to)
                    .append("\",");
            Describe.fields(message, out);
            out.append(",\"key\":\"")
                    .append(Long.toHexString(key))
                    .append("\",\"id\":")
                    .append(id)
                    .append("}\n");
        }
    }

    /** Records a message that a Byzantine node is about to send, and the correct message that it replaces. */
    public void lie(String node, NodeId to, long key, String behaviour, Optional<Message> instead) {
        count("lie", Mix.mix(key, to.index(), fold(behaviour)), fold(node));
        if (text.isPresent()) {
            StringBuilder out = begin("lie");
            out.append(",\"at\":\"").append(node).append("\",\"a\":").append(key);
            out.append(",\"b\":").append(to.index()).append(",\"detail\":\"").append(behaviour);
            out.append("\",\"to\":\"").append(to.isReplica() ? 'r' : 'c').append(to.index());
            out.append("\",\"key\":\"").append(Long.toHexString(key)).append('"');
            instead.ifPresent(honest -> {
                out.append(",\"instead\":{");
                Describe.fields(honest, out);
                out.append('}');
            });
            out.append("}\n");
        }
    }

    /** Records an event at a node. */
    public void event(String what, String node, long first, long second, String detail) {
        count(what, Mix.mix(first, second, fold(detail)), fold(node));
        if (text.isPresent()) {
            write(what, node, first, second, detail);
        }
    }

    /**
     * Records derived information about a node's state for readers. Remarks appear only in the text, so they cost
     * campaigns nothing and do not affect the hash.
     */
    public void remark(String what, String node, long first, long second, String detail) {
        if (text.isPresent()) {
            write(what, node, first, second, detail);
        }
    }

    private void write(String what, String node, long first, long second, String detail) {
        StringBuilder out = begin(what);
        out.append(",\"at\":\"")
                .append(node)
                .append("\",\"a\":")
                .append(first)
                .append(",\"b\":")
                .append(second);
        out.append(",\"detail\":\"");
        escape(detail, out);
        out.append("\"}\n");
    }

    private void count(String what, long first, long second) {
        hash = Mix.mix(hash ^ time.now(), fold(what), first, second);
    }

    private StringBuilder begin(String what) {
        return text.orElseThrow()
                .append("{\"t\":")
                .append(time.now())
                .append(",\"e\":\"")
                .append(what)
                .append('"');
    }

    private static long fold(String string) {
        // The specification of String defines this hash, so it is the same on every JVM.
        return string.hashCode();
    }

    private static void escape(String detail, StringBuilder out) {
        for (int i = 0; i < detail.length(); i++) {
            char c = detail.charAt(i);
            if (c == '"' || c == '\\') {
                out.append('\\').append(c);
            } else if (c < ' ') {
                out.append(String.format("\\u%04x", (int) c));
            } else {
                out.append(c);
            }
        }
    }
}

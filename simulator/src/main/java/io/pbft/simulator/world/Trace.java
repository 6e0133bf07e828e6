package io.pbft.simulator.world;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Message;
import java.util.Locale;
import java.util.Optional;

/**
 * The ordered record of a run. Its hash is always computed so that runs can be compared. Its text, one JSON object per
 * line, is retained only on request. Neither depends on the machine, for example on addresses, the wall clock or hash
 * table order. Not thread-safe.
 */
public final class Trace {
    private final EventQueue clock;
    private final Optional<StringBuilder> text;
    private long hash;

    public Trace(EventQueue clock, boolean keepText) {
        this.clock = clock;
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
    public void recordMessage(String label, String from, String to, long key, long id, Message message) {
        addToHash(label, key, SplitMix64.mix(hashOf(from), hashOf(to)));
        if (text.isPresent()) {
            StringBuilder out = startLine(label);
            out.append(",\"from\":\"")
                    .append(from)
                    .append("\",\"to\":\"")
                    .append(to)
                    .append("\",");
            MessageFormatter.appendFields(message, out);
            out.append(",\"key\":\"")
                    .append(Long.toHexString(key))
                    .append("\",\"id\":")
                    .append(id)
                    .append("}\n");
        }
    }

    /** Records a message that a Byzantine node is about to send, and the correct message that it replaces. */
    public void recordForgery(String node, NodeId to, long key, String behaviour, Optional<Message> replacement) {
        addToHash("lie", SplitMix64.mix(key, to.index(), hashOf(behaviour)), hashOf(node));
        if (text.isPresent()) {
            StringBuilder out = startLine("lie");
            out.append(",\"at\":\"").append(node).append("\",\"a\":").append(key);
            out.append(",\"b\":").append(to.index()).append(",\"detail\":\"").append(behaviour);
            out.append("\",\"to\":\"").append(to.isReplica() ? 'r' : 'c').append(to.index());
            out.append("\",\"key\":\"").append(Long.toHexString(key)).append('"');
            replacement.ifPresent(honest -> {
                out.append(",\"instead\":{");
                MessageFormatter.appendFields(honest, out);
                out.append('}');
            });
            out.append("}\n");
        }
    }

    /** Records an event at a node. */
    public void recordEvent(String label, String node, long first, long second, String detail) {
        addToHash(label, SplitMix64.mix(first, second, hashOf(detail)), hashOf(node));
        if (text.isPresent()) {
            appendEventLine(label, node, first, second, detail);
        }
    }

    /**
     * Records derived information about a node's state for readers. Remarks appear only in the text, so they cost
     * campaigns nothing and do not affect the hash.
     */
    public void annotate(String label, String node, long first, long second, String detail) {
        if (text.isPresent()) {
            appendEventLine(label, node, first, second, detail);
        }
    }

    private void appendEventLine(String label, String node, long first, long second, String detail) {
        StringBuilder out = startLine(label);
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

    private void addToHash(String label, long first, long second) {
        hash = SplitMix64.mix(hash ^ clock.now(), hashOf(label), first, second);
    }

    private StringBuilder startLine(String label) {
        return text.orElseThrow()
                .append("{\"t\":")
                .append(clock.now())
                .append(",\"e\":\"")
                .append(label)
                .append('"');
    }

    private static long hashOf(String string) {
        // The specification of String defines this hash, so it is the same on every JVM.
        return string.hashCode();
    }

    private static void escape(String detail, StringBuilder out) {
        for (int i = 0; i < detail.length(); i++) {
            char c = detail.charAt(i);
            if (c == '"' || c == '\\') {
                out.append('\\').append(c);
            } else if (c < ' ') {
                out.append(String.format(Locale.ROOT, "\\u%04x", (int) c));
            } else {
                out.append(c);
            }
        }
    }
}

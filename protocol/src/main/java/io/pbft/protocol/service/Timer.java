package io.pbft.protocol.service;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage.Reason;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.time.Duration;

/**
 * What is asked of the layer {@code Timers}: operations that are executed later, by the agreed time. A timer belongs to the
 * client that set it and has a name there. To set it again puts it off, so that one that is put off again and again is a lease:
 * its operation says what happens when the client falls silent.
 *
 * <pre>{@code
 *   ServiceClient<Timer, Timer.Standing> timers = new ServiceClient<>(client, Timer.SERVICE);
 *   timers.call(new Timer.Set("rent", Duration.ofDays(30), BANK.encode(new Transfer("alice", "bob", 5))));
 * }</pre>
 */
public sealed interface Timer {
    /** For a client; the replicas have the layer. */
    Service<Timer, Standing> SERVICE =
            Service.of(new SteppedFormat<>("timer", Timer::encode, Timer::decode), Format.json(Standing.class));

    /** What operations for timers begin with: no text in UTF-8, no JSON and no message of Protocol Buffers does. */
    byte MARK = (byte) 0xF7;

    int NAME_BYTES_MAX = 256;

    String name();

    /** Executes an operation when the agreed time has moved on by this much. Replaces what the name stood for. */
    record Set(String name, Duration after, Bytes operation) implements Timer {
        public Set {
            requireName(name);
            if (after.isNegative()) {
                throw new IllegalArgumentException("a timer goes off in the future, not after " + after);
            }
        }
    }

    /** Forgets a timer, or how it failed. Answered with what it was. */
    record Cancel(String name) implements Timer {
        public Cancel {
            requireName(name);
        }
    }

    /** Asks for a timer; a query. */
    record Ask(String name) implements Timer {
        public Ask {
            requireName(name);
        }
    }

    /** How it stands with a name. */
    enum Phase {
        /** There is no timer, or its operation was executed. */
        NONE,
        WAITING,
        /** Its operation failed, and was undone. */
        FAILED
    }

    /**
     * How it stands with a timer.
     *
     * @param timeMillis when it goes off, or went off, in agreed time; 0 where there is none
     * @param failure what its operation failed with; empty otherwise
     */
    record Standing(Phase phase, long timeMillis, String failure) {
        public static final Standing NONE = new Standing(Phase.NONE, 0, "");
    }

    static boolean is(Bytes operation) {
        return !operation.isEmpty() && operation.get(0) == MARK;
    }

    private static void requireName(String name) {
        int bytes = Bytes.utf8(name).size();
        if (bytes == 0 || bytes > NAME_BYTES_MAX) {
            throw new IllegalArgumentException(
                    "a timer's name has 1 to " + NAME_BYTES_MAX + " bytes, this one has " + bytes);
        }
    }

    private static Bytes encode(Timer timer) {
        WireWriter out = new WireWriter();
        out.raw(MARK);
        if (timer instanceof Set set) {
            out.u8(0);
            out.bytes(Bytes.utf8(set.name()));
            out.i64(set.after().toMillis());
            out.bytes(set.operation());
        } else {
            out.u8(timer instanceof Cancel ? 1 : 2);
            out.bytes(Bytes.utf8(timer.name()));
        }
        return out.toBytes();
    }

    private static Timer decode(Bytes bytes) {
        WireReader in = new WireReader(bytes);
        if (in.raw("mark") != MARK) {
            throw in.malformed(Reason.UNKNOWN_CODE, "mark", "a timer", "something else");
        }
        int code = in.u8("code", 2);
        String name = in.bytes("name", NAME_BYTES_MAX).toUtf8();
        Timer timer = code == 0
                ? new Set(name, Duration.ofMillis(in.i64("after")), in.bytes("operation", Limits.OPERATION_BYTES_MAX))
                : code == 1 ? new Cancel(name) : new Ask(name);
        in.end();
        return timer;
    }
}

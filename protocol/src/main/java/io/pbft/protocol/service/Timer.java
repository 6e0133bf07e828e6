package io.pbft.protocol.service;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage.Reason;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.time.Duration;

/**
 * An operation for the {@code Timers} layer, which executes operations at a later agreed time. A timer belongs to the
 * client that set it, and its name is local to that client. Setting a timer again postpones it. A client can use this
 * as a lease, whose operation runs if the client stops renewing it.
 *
 * <pre>{@code
 * ServiceClient<Timer, Timer.Standing> timers = new ServiceClient<>(client, Timer.SERVICE.named("bank"));
 * timers.call(new Timer.Set("rent", Duration.ofDays(30), encodedTransfer));
 * timers.call(new Timer.Cancel("rent"));
 * }</pre>
 */
public sealed interface Timer {
    /**
     * Addresses a {@code Timers} layer around all services. To address the layer inside a named service, such as a pinned jar,
     * use {@code SERVICE.named(name)}.
     */
    @SuppressWarnings("deprecation") // These results are replicated, so their format cannot change.
    Service<Timer, Standing> SERVICE =
            Service.of(new FunctionFormat<>("timer", Timer::encode, Timer::decode), Format.json(Standing.class));

    /** The first byte of timer operations. No UTF-8 text, JSON or Protocol Buffers message starts with it. */
    byte MARK = (byte) 0xF7;

    int NAME_BYTES_MAX = 256;

    String name();

    /** Executes an operation once the agreed time has advanced by {@code after}. Replaces a timer of that name. */
    record Set(String name, Duration after, Bytes operation) implements Timer {
        public Set {
            requireName(name);
            if (after.isNegative()) {
                throw new IllegalArgumentException("a timer goes off in the future, not after " + after);
            }
        }
    }

    /** Deletes a timer or its failure record, and returns its previous status. */
    record Cancel(String name) implements Timer {
        public Cancel {
            requireName(name);
        }
    }

    /** Queries the status of a timer. */
    record Ask(String name) implements Timer {
        public Ask {
            requireName(name);
        }
    }

    /** The phase of a timer. */
    enum Phase {
        /** The timer does not exist, or its operation succeeded. */
        NONE,
        WAITING,
        /** The timer's operation failed and was rolled back. */
        FAILED
    }

    /**
     * The status of a timer.
     *
     * @param timeMillis the agreed time at which the timer fires or fired, or 0 if there is no timer
     * @param failure the error text if the operation failed, and otherwise empty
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
        int code = switch (timer) {
            case Set _ -> 0;
            case Cancel _ -> 1;
            case Ask _ -> 2;
        };
        out.u8(code);
        out.bytes(Bytes.utf8(timer.name()));
        if (timer instanceof Set set) {
            out.i64(set.after().toMillis());
            out.bytes(set.operation());
        }
        return out.toBytes();
    }

    private static Timer decode(Bytes bytes) {
        WireReader in = new WireReader(bytes);
        if (in.rawByte("mark") != MARK) {
            throw in.malformed(Reason.UNKNOWN_CODE, "mark", "a timer", "something else");
        }
        int code = in.u8("code", 2);
        String name = in.bytes("name", NAME_BYTES_MAX).toUtf8();
        Timer timer = code == 0
                ? new Set(name, Duration.ofMillis(in.i64("after")), in.bytes("operation", Limits.OPERATION_BYTES_MAX))
                : code == 1 ? new Cancel(name) : new Ask(name);
        in.requireEnd();
        return timer;
    }
}

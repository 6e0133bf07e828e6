package io.pbft.replica;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import io.pbft.protocol.ledger.FiredTimer;
import java.util.List;
import java.util.Objects;
import org.jetbrains.annotations.ApiStatus;
import org.jspecify.annotations.Nullable;

/**
 * Internal. A service call that has not returned for several seconds. It omits the payload, because the status is public.
 *
 * @param service the name of the service, which is empty for the unnamed service
 * @param kind "operation", "query", "timer" or "migration"
 * @param client the sender, the client that set the timer, or {@link FiredTimer#CLIENT} for a service's own timer
 * @param seq the sequence number of the batch; for a query, the last one executed
 * @param bytes the size of the payload
 * @param digest the SHA-256 digest of the payload, in hexadecimal
 * @param seconds how long the call has run, excluding pauses of the whole process
 * @param method the innermost method on the stack that belongs neither to the JDK nor to the replica, or an empty string
 * @param stack the innermost frames at the time of detection
 */
@JsonIgnoreProperties(ignoreUnknown = true)
@ApiStatus.Internal
@SuppressWarnings("exports")
public record StuckCall(
        String service,
        String kind,
        int client,
        long seq,
        int bytes,
        String digest,
        long seconds,
        String method,
        List<String> stack) {
    public static final int FRAMES_MAX = 64;
    private static final int TEXT_CHARS_MAX = 300;

    /** Limits the texts, because a faulty replica chooses them and commands print them. */
    public StuckCall {
        service = printable(service);
        kind = printable(kind);
        digest = printable(digest);
        method = printable(method);
        stack = Objects.requireNonNullElse(stack, List.<String>of()).stream()
                .limit(FRAMES_MAX)
                .map(StuckCall::printable)
                .toList();
    }

    private static String printable(@Nullable String text) {
        return text == null
                ? ""
                : text.substring(0, Math.min(text.length(), TEXT_CHARS_MAX)).replaceAll("[^ -~]", "?");
    }

    /** Describes the call in one clause, without the stack. */
    public String describe() {
        String call = client == FiredTimer.CLIENT ? "one of its timers" : "the " + kind + " of client " + client;
        return (service.isEmpty() ? "the unnamed service" : "the service " + service) + " has been running " + call
                + " at sequence number " + seq + " for " + seconds + " s"
                + (method.isEmpty() ? "" : " in " + method) + " (" + bytes + " bytes, SHA-256 " + digest + ")";
    }
}

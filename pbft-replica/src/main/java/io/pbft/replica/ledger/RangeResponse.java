package io.pbft.replica.ledger;

import io.pbft.crypto.Bytes;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Collects the start of an untrusted HTTP response, and closes the connection if the response is longer. The received
 * part stays available if the response breaks off. Thread-safe.
 */
final class RangeResponse implements HttpResponse.BodyHandler<Void>, HttpResponse.BodySubscriber<Void> {
    private static final int ERROR_BYTES_MAX = 4 << 10;
    private static final int REASON_CHARS_MAX = 300;
    private static final long RETRY_AFTER_SECONDS_MAX = 999_999_999;
    private static final Pattern MARKUP = Pattern.compile("<[a-zA-Z/!?][^<>]*>");
    private static final Pattern UNPRINTABLE = Pattern.compile("[\\p{C}\\p{Zl}\\p{Zp}]");

    private final CompletableFuture<Void> ended = new CompletableFuture<>();
    private final int length;
    private HttpResponse.@Nullable ResponseInfo info;
    private ByteBuffer received = ByteBuffer.allocate(0);
    private Flow.@Nullable Subscription subscription;

    RangeResponse(int length) {
        this.length = length;
    }

    @Override
    public synchronized HttpResponse.BodySubscriber<Void> apply(HttpResponse.ResponseInfo started) {
        info = started;
        received = ByteBuffer.allocate(started.statusCode() < 300 ? length : ERROR_BYTES_MAX);
        return this;
    }

    @Override
    public void onSubscribe(Flow.Subscription started) {
        subscription = started;
        started.request(Long.MAX_VALUE);
    }

    @Override
    public void onNext(List<ByteBuffer> parts) {
        if (!parts.stream().allMatch(this::add)) {
            onComplete();
            Objects.requireNonNull(subscription).cancel();
        }
    }

    /** Returns whether the whole part fits. */
    private synchronized boolean add(ByteBuffer part) {
        int fitting = Math.min(part.remaining(), received.remaining());
        received.put(part.slice(part.position(), fitting));
        return fitting == part.remaining();
    }

    @Override
    public void onError(Throwable failure) {
        ended.completeExceptionally(failure);
    }

    @Override
    public void onComplete() {
        ended.complete(null);
    }

    @Override
    public CompletionStage<Void> getBody() {
        return ended;
    }

    /** Returns 0 if the headers have not arrived. */
    synchronized int status() {
        return info == null ? 0 : info.statusCode();
    }

    synchronized Bytes body() {
        return Bytes.wrap(received.array()).view(0, received.position());
    }

    private synchronized String header(String name) {
        return info == null ? "" : info.headers().firstValue(name).orElse("");
    }

    boolean isWebPage() {
        return header("Content-Type").startsWith("text/html");
    }

    /** Returns the pause that the server requests, or zero. */
    Duration retryAfter() {
        String value = header("Retry-After");
        try {
            long seconds = value.matches("[0-9]{1,18}")
                    ? Long.parseLong(value)
                    : DateTimeFormatter.RFC_1123_DATE_TIME
                                    .parse(value, Instant::from)
                                    .getEpochSecond()
                            - Instant.now().getEpochSecond();
            return Duration.ofSeconds(Math.max(0, Math.min(RETRY_AFTER_SECONDS_MAX, seconds)));
        } catch (DateTimeParseException e) {
            return Duration.ZERO;
        }
    }

    /** Describes an error response to a request with this header {@code Authorization}. */
    String describe(Optional<String> authorization) {
        int status = status();
        if (status / 100 == 3) {
            // The query of a signed URL is a credential too.
            String target = header("Location").replaceFirst("[?#].*", "").replaceFirst("//[^/]*@", "//");
            return "HTTP status " + status + ", a redirect to \"" + printable(target, authorization)
                    + "\". Redirects are not followed, so pass the final URL of the ledger";
        }
        String reason = printable(new String(body().toByteArray(), StandardCharsets.UTF_8), authorization);
        String credentials = authorization.isPresent()
                ? ". Check the credentials for this URL"
                : ". If the server needs credentials, list this URL in PBFT_LEDGER_CREDENTIALS_FILE";
        return "HTTP status " + status
                + (reason.isEmpty() ? "" : ": \"" + reason + "\"")
                + (status == 401 || status == 403 ? credentials : "")
                + (status == 403 ? ". A bucket also sends this status for a missing file" : "");
    }

    /** Reduces a server's text to one short line without markup, control characters or the credentials that it repeats. */
    static String printable(String text, Optional<String> authorization) {
        String line = text;
        if (authorization.isPresent()) {
            String token = authorization.get().substring(authorization.get().indexOf(' ') + 1);
            line = line.replace(token, "***");
            if (authorization.get().startsWith("Basic ")) {
                String pair = new String(Base64.getDecoder().decode(token), StandardCharsets.UTF_8);
                String password = pair.substring(pair.indexOf(':') + 1);
                line = line.replace(password.isEmpty() ? pair.substring(0, pair.length() - 1) : password, "***");
            }
        }
        line = MARKUP.matcher(line).replaceAll(" ").replaceAll("\\s+", " ").strip();
        line = line.length() > REASON_CHARS_MAX ? line.substring(0, REASON_CHARS_MAX) + "..." : line;
        return UNPRINTABLE
                .matcher(line.replace('"', '\''))
                .replaceAll(found -> Matcher.quoteReplacement(
                        String.format(Locale.ROOT, "\\u%04x", found.group().codePointAt(0))));
    }
}

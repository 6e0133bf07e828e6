package io.pbft.replica.ledger.location;

import io.pbft.crypto.Bytes;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.Comparator;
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
 * Collects the requested range from an untrusted HTTP response, which may contain more or less than that range (RFC 9110,
 * sections 14 and 15.3.7). It closes the connection if the response continues after the range. The received part stays
 * available if the response breaks off. Thread-safe.
 */
final class RangeResponse implements HttpResponse.BodyHandler<Void>, HttpResponse.BodySubscriber<Void> {
    /** The limit for the bytes before the range. A server that ignores ranges sends them again for every read. */
    private static final int SKIPPED_BYTES_MAX = 16 << 20;

    private static final Pattern CONTENT_RANGE =
            Pattern.compile("(?i)bytes (?:0*(?<first>[0-9]{1,18})-[0-9]+|\\*)/(?:0*(?<size>[0-9]{1,18})|\\*)");
    private static final int ERROR_BYTES_MAX = 4 << 10;
    private static final int REASON_CHARS_MAX = 300;
    private static final long RETRY_AFTER_SECONDS_MAX = 999_999_999;
    private static final Pattern MARKUP = Pattern.compile("<[a-zA-Z/!?][^<>]*>");
    private static final Pattern UNPRINTABLE = Pattern.compile("[\\p{C}\\p{Zl}\\p{Zp}]");

    private final CompletableFuture<Void> ended = new CompletableFuture<>();
    private final long offset;
    private final int length;
    private final HttpCredential credential;
    private long bytesToSkip;
    private HttpResponse.@Nullable ResponseInfo info;
    private ByteBuffer received = ByteBuffer.allocate(0);
    private Flow.@Nullable Subscription subscription;

    RangeResponse(long offset, int length, HttpCredential credential) {
        this.offset = offset;
        this.length = length;
        this.credential = credential;
    }

    @Override
    public synchronized HttpResponse.BodySubscriber<Void> apply(HttpResponse.ResponseInfo started) {
        info = started;
        if (!hasContent()) {
            received = ByteBuffer.allocate(ERROR_BYTES_MAX);
        } else if (problem().isEmpty()) {
            received = ByteBuffer.allocate(length);
            bytesToSkip = offset - firstPosition();
        }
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
        int skipped = (int) Math.min(bytesToSkip, part.remaining());
        bytesToSkip -= skipped;
        part.position(part.position() + skipped);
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

    boolean hasContent() {
        return status() == 200 || status() == 206;
    }

    /** Returns why the content cannot be used as the requested range. */
    Optional<String> problem() {
        String type = header("Content-Type").toLowerCase(Locale.ROOT);
        if (status() == 200 && type.startsWith("text/html")) {
            return Optional.of("the server sent a web page, such as a login form, instead of the file");
        } else if (header("Content-Encoding").matches("(?i).*(gzip|deflate|compress|br|zstd).*")) {
            return Optional.of("the server sent the file compressed. Store and serve it without Content-Encoding");
        } else if (type.startsWith("multipart/") || firstPosition() < 0 || firstPosition() > offset) {
            return Optional.of(
                    "the server sent a different range than the requested one. Check its proxies and caches");
        } else if (offset - firstPosition() > SKIPPED_BYTES_MAX) {
            return Optional.of("the server does not support range requests, which files above 16 MiB need");
        }
        return Optional.empty();
    }

    /** Returns the position in the file at which the content starts, or -1 if the header is invalid. */
    private long firstPosition() {
        if (!header("Content-Range").isEmpty()) {
            return contentRange("first");
        }
        return status() == 206 ? offset : 0;
    }

    /** Returns the size of the file, or -1 if the response does not state it. */
    long fileSize() {
        return contentRange("size");
    }

    /** Returns whether the file may continue after the content of this complete response. */
    boolean isPartial() {
        return !header("Content-Range").isEmpty() && (fileSize() < 0 || fileSize() > offset + body().size());
    }

    private long contentRange(String field) {
        Matcher range = CONTENT_RANGE.matcher(header("Content-Range"));
        return range.matches() && range.group(field) != null ? Long.parseLong(range.group(field)) : -1;
    }

    String fileVersion() {
        return header("ETag") + header("Last-Modified");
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

    /** Describes an error response. */
    String describe() {
        int status = status();
        if (status / 100 == 3 && !header("Location").isEmpty()) {
            // The query of a signed URL is a credential too.
            String target = header("Location").replaceFirst("[?#].*", "").replaceFirst("//[^/]*@", "//");
            return "HTTP status " + status + ", a redirect to \"" + printable(target)
                    + "\". Redirects are not followed, so pass the final URL of the ledger";
        }
        String text = new String(body().toByteArray(), StandardCharsets.UTF_8);
        String reason = printable(text);
        // S3 names the host of a bucket in a different region after a message that can fill the reason.
        Matcher endpoint = Pattern.compile("<Endpoint>([\\w.:-]+)</Endpoint>").matcher(text);
        String credentials = !credential.equals(HttpCredential.NONE)
                ? ". Check the credentials for this URL"
                : ". If the server needs credentials, add a line such as 'URL bearer TOKEN' to"
                        + " PBFT_LEDGER_CREDENTIALS or the file in PBFT_LEDGER_CREDENTIALS_FILE";
        return "HTTP status " + status
                + (reason.isEmpty() ? "" : ": \"" + reason + "\"")
                + (endpoint.find() ? ". Use the bucket's endpoint " + printable(endpoint.group(1)) : "")
                + (status == 401 || status == 403 ? credentials : "")
                + (status == 403
                        ? ". Without the permission to list it, a bucket also sends this status for a missing file"
                        : "");
    }

    /** Reduces a server's text to one short line without markup, control characters or the credentials that it repeats. */
    String printable(String text) {
        // The longest secret comes first, because it may contain a shorter one.
        String line = credential.secrets().stream()
                .filter(secret -> !secret.isEmpty())
                .sorted(Comparator.comparingInt(String::length).reversed())
                .reduce(text, (rest, secret) -> rest.replace(secret, "***"));
        line = MARKUP.matcher(line).replaceAll(" ").replaceAll("\\s+", " ").strip();
        line = line.length() > REASON_CHARS_MAX ? line.substring(0, REASON_CHARS_MAX) + "..." : line;
        return UNPRINTABLE
                .matcher(line.replace('"', '\''))
                .replaceAll(found -> Matcher.quoteReplacement(
                        String.format(Locale.ROOT, "\\u%04x", found.group().codePointAt(0))));
    }
}

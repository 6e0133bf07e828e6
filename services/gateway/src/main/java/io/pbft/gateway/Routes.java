package io.pbft.gateway;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.netty.handler.codec.http.HttpMethod;
import io.pbft.client.Certificate;
import io.pbft.client.OverloadedException;
import io.pbft.client.PbftClient;
import io.pbft.client.ReadMode;
import io.pbft.client.Receipt;
import io.pbft.client.Reply;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Place;
import io.pbft.protocol.message.client.LogBinding;
import io.pbft.support.cluster.ServiceProbe;
import java.net.URI;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the gateway's routes, which {@code docs/reference/http-routes.md} specifies. Every step of a call runs on the
 * event loop, and no thread waits for its outcome.
 */
public final class Routes {
    private static final Logger LOG = LoggerFactory.getLogger(Routes.class);

    /**
     * Each stream can block one thread of the client's callback pool, which grows by up to 1,024 threads. Half of the
     * connections remain for other requests.
     */
    public static final int STREAMS_MAX = Math.min(1_000, Gateway.CONNECTIONS_MAX / 2);

    /** An unsent operation is rejected at its deadline, and that answer is more useful than "unknown". */
    private static final long DEADLINE_MARGIN_MILLIS = 500;

    private static final Pattern PATH =
            Pattern.compile("/v1(?:/services/([^/]+))?/(operations|queries|events(?!/))(?:/([^/]+))?");
    private static final String ERA = "[0-9]{1,9}";
    private static final String BINARY = "application/octet-stream";

    private static final Answer IN_PROGRESS = new Answer(
            Answer.Kind.TIMED_OUT, "the operation is still in progress. Retry with the same Idempotency-Key");

    private final Access access;
    private final PbftClient client;

    /** Exactly one of these two is present. Every route that can order an operation needs the first. */
    private final Optional<KeyedOperations> keyedOperations;

    private final Optional<PublicQueries> publicQueries;
    private final EraProofs eras;
    private final Monitoring monitoring;
    private final ThreadPoolExecutor workers;
    private final ResultMemory results;
    private final Duration timeout;
    private final Set<Exchange> active = ConcurrentHashMap.newKeySet();
    private final Set<Exchange> streams = ConcurrentHashMap.newKeySet();

    Routes(
            Access access,
            PbftClient client,
            Optional<KeyedOperations> keyedOperations,
            Optional<PublicQueries> publicQueries,
            EraProofs eras,
            Monitoring monitoring,
            ThreadPoolExecutor workers,
            ResultMemory results,
            Duration timeout) {
        this.access = access;
        this.client = client;
        this.keyedOperations = keyedOperations;
        this.publicQueries = publicQueries;
        this.eras = eras;
        this.monitoring = monitoring;
        this.workers = workers;
        this.results = results;
        this.timeout = timeout;
        monitoring.addGauge("streams", streams::size, "Open event streams");
    }

    /** Returns a future that completes when the current requests have finished. */
    CompletableFuture<Void> idle() {
        return CompletableFuture.allOf(
                active.stream().map(exchange -> exchange.finished).toArray(CompletableFuture<?>[]::new));
    }

    @SuppressWarnings("FutureReturnValueIgnored") // These actions cannot fail.
    void accept(Exchange exchange) {
        active.add(exchange);
        exchange.status.thenAccept(monitoring::countResponse);
        exchange.finished.thenRun(() -> {
            active.remove(exchange);
            streams.remove(exchange);
        });
        run(exchange, () -> route(exchange));
    }

    private static void run(Exchange exchange, Runnable step) {
        try {
            step.run();
        } catch (RequestException e) {
            exchange.refuse(e);
        } catch (RuntimeException e) {
            LOG.error("Cannot answer a request", e);
            exchange.send(
                    500,
                    new Answer(Answer.Kind.LOST, "internal error; see the gateway's log").toJson(Payloads.Style.JSON));
        }
    }

    /**
     * Continues a request on the event loop once the future is complete. A stored outcome is used immediately, because
     * the budget would not count it while it waited.
     */
    private static <T> void after(Exchange exchange, CompletableFuture<T> future, Consumer<T> step) {
        Executor executor = future.isDone() ? Runnable::run : exchange.eventLoop();
        var unused =
                future.whenCompleteAsync((value, failure) -> run(exchange, () -> step.accept(future.join())), executor);
    }

    private void route(Exchange exchange) {
        exchange.start();
        URI target = parse(400, () -> URI.create(exchange.request.uri()));
        String rawPath = Objects.toString(target.getRawPath(), "");
        boolean healthCheck = Monitoring.HEALTH_CHECKS.contains(rawPath);
        if (healthCheck) {
            // A load balancer has no token and chooses its own Host header. It learns only whether the gateway works.
            Access.refuseWebPages(exchange.request.headers());
        } else if (access.isPublic() && !rawPath.equals(Monitoring.METRICS)) {
            access.admitAnyOrigin(exchange);
            if (exchange.request.method().equals(HttpMethod.OPTIONS)) {
                exchange.sendPreflight();
                return;
            }
        } else {
            access.check(exchange.request.headers());
        }
        if (healthCheck || rawPath.equals(Monitoring.METRICS)) {
            requireMethod(exchange, "GET", "HEAD");
            exchange.whileConnected(workers).execute(() -> run(exchange, () -> monitoring.serve(exchange, rawPath)));
            return;
        }
        if (rawPath.equals("/v1/eras")) {
            requireMethod(exchange, "GET");
            serveEras(exchange, fromEra(parameters(target, Map.of("fromEra", ERA))));
            return;
        }
        Matcher path = PATH.matcher(rawPath);
        if (!path.matches()) {
            throw new RequestException(
                    404, "expected the path /v1/services/NAME/ followed by operations, queries or events");
        }
        String service = Objects.toString(path.group(1), "");
        parse(404, () -> Payloads.prefix(service));
        String type = URLDecoder.decode(Objects.toString(path.group(3), ""), StandardCharsets.UTF_8);
        boolean query = path.group(2).equals("queries");
        if (path.group(2).equals("events")) {
            requireMethod(exchange, "GET");
            stream(exchange, target, service);
        } else if (query && exchange.request.method().equals(HttpMethod.GET)) {
            queryFromUrl(exchange, target, service, type);
        } else {
            requireMethod(exchange, query ? new String[] {"POST", "GET"} : new String[] {"POST"});
            call(exchange, target, service, type, query);
        }
    }

    private KeyedOperations operations() {
        return keyedOperations.orElseThrow(() -> new RequestException(
                403, "a public gateway serves only certified queries. Use GET /queries, or POST with certified=true"));
    }

    private static void requireMethod(Exchange exchange, String... methods) {
        if (!List.of(methods).contains(exchange.request.method().name())) {
            exchange.responseHeaders().set("Allow", String.join(", ", methods));
            throw new RequestException(405, "this route requires " + methods[0]);
        }
    }

    private void queryFromUrl(Exchange exchange, URI target, String service, String type) {
        Map<String, String> parameters =
                parameters(target, Map.of("request", "(?s).*", "fromEra", ERA, "encoding", "hex", "numbers", "string"));
        String request = parameters.get("request");
        if (request == null) {
            throw new RequestException(400, "put the URL-encoded query into the parameter request, or use POST");
        }
        Bytes payload = Bytes.wrap(request.getBytes(StandardCharsets.ISO_8859_1));
        certify(exchange, service, addType(type, payload, Payloads.prefix(service)), parameters);
    }

    private void certify(Exchange exchange, String service, Bytes payload, Map<String, String> parameters) {
        publicQueries.ifPresent(allowed -> allowed.require(service, payload));
        CompletableFuture<Reply> call = client.read(Payloads.prefix(service).concat(payload), ReadMode.CERTIFIED);
        if (call.state() == Future.State.FAILED && call.exceptionNow() instanceof OverloadedException) {
            exchange.responseHeaders().set("Retry-After", "1");
            throw new RequestException(429, "too many queries are waiting for the cluster. Retry later");
        }
        after(
                exchange,
                Answer.outcomeOf(call).thenApply(answer -> results.hold(exchange, answer)),
                answer -> respond(exchange, answer, parameters));
    }

    private void call(Exchange exchange, URI target, String service, String type, boolean query) {
        Bytes prefix = Payloads.prefix(service);
        Map<String, String> parameters = parameters(
                target,
                Map.of(
                        "receipt",
                        "true|false",
                        "certified",
                        "true|false",
                        "fromEra",
                        ERA,
                        "encoding",
                        "hex",
                        "numbers",
                        "string"));
        boolean ordered = !query || "true".equals(parameters.get("receipt"));
        boolean certified = "true".equals(parameters.get("certified"));
        if (certified && ordered) {
            throw new RequestException(400, "certified=true applies only to /queries, and excludes receipt=true");
        } else if (!certified) {
            operations();
        }
        List<String> keyHeaders = exchange.request.headers().getAll("Idempotency-Key");
        List<String> key = ordered && !keyHeaders.isEmpty() ? IdempotencyKeys.spellings(keyHeaders) : List.of();
        boolean json = isJson(exchange);
        Consumer<Answer> respond = answer -> respond(exchange, answer, parameters);
        exchange.readBody(
                Payloads.bytesMax(prefix),
                body -> run(exchange, () -> {
                    Bytes payload =
                            addType(type, json ? parseJson(body, parameters.containsKey("numbers")) : body, prefix);
                    if (certified) {
                        certify(exchange, service, payload, parameters);
                    } else if (query && ordered) {
                        orderQuery(exchange, key, prefix.concat(payload), respond);
                    } else {
                        after(exchange, send(exchange, key, prefix.concat(payload), ordered), respond);
                    }
                }));
    }

    private void respond(Exchange exchange, Answer answer, Map<String, String> parameters) {
        ObjectNode document = answer.toJson(style(parameters));
        long fromEra = fromEra(parameters);
        CompletableFuture<ObjectNode> complete = CompletableFuture.completedFuture(document);
        if (answer.certificate().isPresent()) {
            Certificate certificate = answer.certificate().get();
            document.put("certificate", certificate.encode().toByteArray());
            complete = eras.addTo(document, fromEra, certificate.clusterId(), certificate.era());
        } else if (answer.receipt().isPresent() && "true".equals(parameters.get("receipt"))) {
            Receipt receipt = answer.receipt().get();
            document.put("receipt", receipt.encode().toByteArray());
            complete = eras.addTo(document, fromEra, receipt.clusterId(), receipt.era());
        }
        boolean isPublicUrl = access.isPublic() && parameters.containsKey("request");
        after(exchange, complete, all -> {
            if (isPublicUrl && PublicQueries.isCacheable(answer, fromEra) && !all.has("erasError")) {
                exchange.responseHeaders().set("Cache-Control", PublicQueries.CACHE_CONTROL);
            }
            exchange.send(answer.kind().status, all);
        });
    }

    private static long fromEra(Map<String, String> parameters) {
        return Long.parseLong(parameters.getOrDefault("fromEra", "0"));
    }

    private void serveEras(Exchange exchange, long fromEra) {
        after(
                exchange,
                eras.page(fromEra).handle((page, _) -> Optional.ofNullable(page)),
                page -> exchange.send(
                        200,
                        page.orElseThrow(() -> new RequestException(
                                503, "no replica supplied the transition proofs in time. Retry later"))));
    }

    private static Bytes addType(String type, Bytes body, Bytes prefix) {
        Bytes payload = type.isEmpty() ? body : parse(400, () -> Payloads.withType(type, body));
        if (payload.size() > Payloads.bytesMax(prefix)) {
            throw new RequestException(413, "the operation has more than " + Payloads.bytesMax(prefix) + " bytes");
        } else if (prefix.isEmpty() && payload.startsWith(LogBinding.QUERY)) {
            // The gateway would send it with its log's ID, and so could take over without --replace-log.
            throw new RequestException(
                    403,
                    "the name pbft.log is reserved for the gateway. To replace a log, start it with --replace-log");
        }
        return payload;
    }

    private void orderQuery(Exchange exchange, List<String> key, Bytes query, Consumer<Answer> respond) {
        Optional<CompletableFuture<Answer>> known =
                key.isEmpty() ? Optional.empty() : operations().find(key, query);
        if (known.isPresent()) {
            after(exchange, limitWait(exchange, known.get()), respond);
            return;
        }
        after(exchange, Answer.refuseCommand(operations().client(), query), refusal -> {
            if (refusal.isEmpty()) {
                after(exchange, send(exchange, key, query, true), respond);
            } else if (!key.isEmpty()
                    && refusal.get().kind() == Answer.Kind.REJECTED
                    && refusal.get().code().isEmpty()) {
                // A concurrent request with this key may pass the check.
                respond.accept(new Answer(Answer.Kind.TIMED_OUT, refusal.get().error()));
            } else {
                respond.accept(refusal.get());
            }
        });
    }

    private CompletableFuture<Answer> send(Exchange exchange, List<String> key, Bytes operation, boolean ordered) {
        return key.isEmpty()
                ? Answer.send(operations().client(), operation, ordered)
                        .thenApply(answer -> results.hold(exchange, answer))
                : limitWait(exchange, operations().submit(key, operation));
    }

    /** A key's outcome has no deadline. It retains nothing of a request that has timed out or disconnected. */
    private CompletableFuture<Answer> limitWait(Exchange exchange, CompletableFuture<Answer> outcome) {
        CompletableFuture<Answer> expired = exchange.finished.thenApply(done -> IN_PROGRESS);
        long millis = timeout.toMillis() + DEADLINE_MARGIN_MILLIS;
        Future<?> timer =
                exchange.eventLoop().schedule(() -> expired.complete(IN_PROGRESS), millis, TimeUnit.MILLISECONDS);
        var unused = exchange.finished.thenRun(() -> timer.cancel(false));
        return outcome.applyToEither(expired, first -> results.hold(exchange, first));
    }

    /** A web page cannot send either content type without the server's consent. */
    private static boolean isJson(Exchange exchange) {
        String type = exchange.header("Content-Type").split(";", 2)[0].strip().toLowerCase(Locale.ROOT);
        if (!type.equals(Exchange.JSON) && !type.equals(BINARY)) {
            throw new RequestException(
                    415, "set Content-Type to " + Exchange.JSON + ", or to " + BINARY + " for other formats");
        }
        return type.equals(Exchange.JSON);
    }

    private static Bytes parseJson(Bytes body, boolean wrappedNumbers) {
        Bytes json = parse(400, () -> Payloads.requireJson(body));
        return wrappedNumbers ? parse(400, () -> Payloads.unwrapNumbers(json)) : json;
    }

    private static Payloads.Style style(Map<String, String> parameters) {
        if (parameters.containsKey("encoding")) {
            return Payloads.Style.HEX;
        }
        return parameters.containsKey("numbers") ? Payloads.Style.QUOTED_NUMBERS : Payloads.Style.JSON;
    }

    private void stream(Exchange exchange, URI target, String service) {
        PbftClient reader = operations().client();
        Map<String, String> parameters =
                parameters(target, Map.of("after", ".*", "prefix", "(?s).*", "encoding", "hex", "numbers", "string"));
        String resumed = exchange.header("Last-Event-ID");
        Place after =
                parse(400, () -> Place.parse(resumed.isEmpty() ? parameters.getOrDefault("after", "now") : resumed));
        Bytes prefix = Bytes.wrap(parameters.getOrDefault("prefix", "").getBytes(StandardCharsets.ISO_8859_1));
        boolean reconnects = !resumed.isEmpty() && exchange.header("Accept").contains(Exchange.EVENTS);
        exchange.expectStream(reconnects ? after : null);
        if (streams.size() >= STREAMS_MAX) {
            throw new RequestException(
                    503, "the gateway already serves its limit of " + STREAMS_MAX + " event streams");
        }
        streams.add(exchange);
        BooleanSupplier missing = () -> !reconnects && isMissing(exchange, service);
        EventStream stream =
                parse(400, () -> new EventStream(exchange, style(parameters), missing, reader, service, prefix));
        stream.serve(parse(400, () -> stream.subscribe(after)), timeout);
    }

    /** Waits only while the stream has its slot, so that closed streams cannot occupy all callback threads. */
    private boolean isMissing(Exchange exchange, String service) {
        return ServiceProbe.isMissing(client, service, timeout)
                .applyToEither(exchange.finished.thenApply(done -> false), first -> first)
                .join();
    }

    /**
     * Decodes the query string, with one character for each byte.
     *
     * @param allowed a pattern for the value of each parameter that the route has
     */
    private static Map<String, String> parameters(URI target, Map<String, String> allowed) {
        Map<String, String> found = new HashMap<>();
        for (String pair : Objects.toString(target.getRawQuery(), "").split("&", -1)) {
            if (pair.isEmpty()) {
                continue;
            }
            String[] parts = pair.split("=", 2);
            String value = parts.length < 2 ? "" : URLDecoder.decode(parts[1], StandardCharsets.ISO_8859_1);
            String pattern = allowed.get(parts[0]);
            if (pattern == null || !value.matches(pattern) || found.put(parts[0], value) != null) {
                throw new RequestException(
                        400,
                        pattern == null
                                ? "this route has no parameter " + parts[0] + ", but only "
                                        + new TreeSet<>(allowed.keySet())
                                : "expected the parameter " + parts[0] + " once, with a value that matches " + pattern);
            }
        }
        return found;
    }

    private static <T> T parse(int status, Supplier<T> parser) {
        try {
            return parser.get();
        } catch (IllegalArgumentException e) {
            throw new RequestException(status, String.valueOf(e.getMessage()));
        }
    }
}

package io.pbft.cli.kv;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.support.ShutdownSignal;
import io.pbft.client.EventsEndedException;
import io.pbft.client.Follower;
import io.pbft.client.PbftClient;
import io.pbft.client.PbftException;
import io.pbft.client.WrongServiceException;
import io.pbft.client.service.ServiceClient;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.Place;
import io.pbft.protocol.kv.KvEvent;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Service;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.cluster.ServiceProbe;
import io.pbft.support.text.Json;
import io.pbft.support.text.TerminalText;
import java.io.PrintWriter;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft watch}. */
@Command(
        name = "watch",
        description = {
            "Stream changes to the keys that start with a prefix until interrupted.",
            "Each change is printed once, in order, after enough replicas confirm it. A line has the"
                    + " position, the action, the key and the value, separated by tabs.",
            "With --service, the lines are the events that the service emits. Their action is 'event', and their"
                    + " value is the event's body."
        },
        footer = {
            "Examples:",
            "  pbft watch --dir D",
            "  pbft watch --dir D user/ --after 17.0     resume after that change",
            "  pbft watch --dir D --after 0 --limit 10   the ten oldest retained changes",
            "  pbft watch --dir D --service bank         the events of a named service",
            "",
            "To resume without gaps or duplicates, pass the position of the last processed line to" + " --after.",
            "Exits with 1 if those changes are no longer retained, if it reaches a migration or conversion of the"
                    + " service's data, if the position predates a restore, or if the client may not watch them."
        })
public final class WatchCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Mixin
    private ClientOptions options;

    @Mixin
    private EncodingOptions data;

    @Parameters(
            index = "0",
            paramLabel = "PREFIX",
            arity = "0..1",
            defaultValue = "",
            description = "The key prefix (default: all keys).")
    private String prefix;

    @Option(
            names = "--after",
            paramLabel = "POSITION",
            defaultValue = "now",
            description = "Start after this position. Use 0 for all retained changes (${DEFAULT-VALUE}).")
    private String afterPosition;

    @Option(names = "--limit", paramLabel = "N", description = "Exit after N changes.")
    private Optional<Long> limit = Optional.empty();

    @Option(
            names = "--service",
            paramLabel = "NAME",
            description = "Watch the events of this service (default: the changes of the key-value service).")
    private String service = "";

    @Override
    public Integer call() throws Exception {
        if (options.requestsReceipt()) {
            throw CliException.usage(
                    "--receipt does not apply to watch, nor does --receipt-from-era. Request the receipt"
                            + " with the command that makes the change");
        }
        if (limit.orElse(1L) < 1) {
            throw CliException.usage("--limit: expected at least 1, found " + limit.get());
        }
        parseArgument("--service: ", this::rawService);
        Bytes watched = parseArgument("", () -> data.decodeArgument("PREFIX", prefix));
        KvCommand.requirePrefixFits(service, watched);
        Place from = parseArgument("--after: ", () -> Place.parse(afterPosition));
        CompletableFuture<Integer> end = new CompletableFuture<>();
        return ShutdownSignal.runWithStopHook(() -> watch(watched, from, end), () -> end.complete(Exit.OK));
    }

    private Service<Bytes, Bytes> rawService() {
        return Service.of(Format.bytes(), Format.bytes()).named(service);
    }

    private static <T> T parseArgument(String option, Supplier<T> reading) {
        try {
            return reading.get();
        } catch (IllegalArgumentException e) {
            throw CliException.usage(option + e.getMessage(), e);
        }
    }

    private int watch(Bytes watched, Place from, CompletableFuture<Integer> end) throws InterruptedException {
        try (PbftClient client = PbftClient.connect(options.config())) {
            Printer printer = new Printer(new ServiceClient<>(client, rawService()), watched, from, end);
            printer.subscribe(from);
            CompletableFuture<Place> started = printer.startPosition;
            CompletableFuture.anyOf(started, end).get(options.timeout().toMillis(), TimeUnit.MILLISECONDS);
            if (!end.isDone()
                    && ServiceProbe.isMissing(client, service, options.timeout())
                            .join()) {
                throw CliException.failed("cannot watch " + service + ", because " + ServiceProbe.MISSING);
            }
            if (!end.isDone()) {
                String keys = watched.isEmpty() ? "" : " keys that begin with " + data.formatForMessage(watched);
                spec.commandLine()
                        .getErr()
                        .println("pbft: watching" + keys + ", starting after " + started.join()
                                + ". Press Ctrl-C to stop");
            }
            return end.get();
        } catch (TimeoutException e) {
            throw CliException.unreachable(
                    "too few replicas sent matching replies within "
                            + options.timeout().toMillis() / 1000.0 + " s. See: pbft status --dir "
                            + options.directory(),
                    e);
        } catch (ExecutionException e) {
            throw toCommandError(e, from);
        }
    }

    private RuntimeException toCommandError(ExecutionException e, Place from) {
        if (e.getCause() instanceof EventsEndedException ended) {
            return switch (ended.reason()) {
                case GONE -> CliException.failed(eventsGoneMessage(ended, from));
                case NOT_KEPT -> CliException.usage(String.valueOf(ended.getMessage()));
                case NOT_ALLOWED -> CliException.failed(String.valueOf(ended.getMessage()));
            };
        }
        return e.getCause() instanceof RuntimeException cause
                ? cause
                : new IllegalStateException("the watch failed", e);
    }

    private String eventsGoneMessage(EventsEndedException ended, Place from) {
        boolean aheadOfCluster = !from.equals(Place.NOW) && ended.place().compareTo(from) < 0;
        if (aheadOfCluster) {
            return String.valueOf(ended.getMessage());
        }
        return "Cannot continue the watch: changes up to " + ended.place() + " are no longer retained, a migration"
                + " has changed the data, or the cluster was restored from a backup. Read the current "
                + (service.isEmpty() ? "keys with pbft scan" : "state with pbft call --query")
                + ", then continue with --after "
                + ended.place();
    }

    private final class Printer implements Follower<Emitted> {
        private final PrintWriter out = spec.commandLine().getOut();
        private final CompletableFuture<Integer> exitCode;
        private final ServiceClient<Bytes, Bytes> client;
        private final Bytes keyPrefix;

        /** Whether the watch starts at the oldest retained change, wherever that is. */
        private final boolean fromOldest;

        private final CompletableFuture<Place> startPosition = new CompletableFuture<>();
        private volatile Place requestedStart;
        private long printedCount;

        Printer(ServiceClient<Bytes, Bytes> client, Bytes keyPrefix, Place from, CompletableFuture<Integer> exitCode) {
            this.client = client;
            this.keyPrefix = keyPrefix;
            this.fromOldest = from.equals(Place.START);
            this.requestedStart = from;
            this.exitCode = exitCode;
        }

        void subscribe(Place from) {
            requestedStart = from;
            // If the subscription fails, onEnd reports the cause.
            var unused = client.follow(keyPrefix, from, this).sync().thenAccept(this::markStarted);
        }

        /** @param beforeFirstChange a position that the watch has reached without a change, which stands in for "now" */
        private void markStarted(Place beforeFirstChange) {
            startPosition.complete(requestedStart.equals(Place.NOW) ? beforeFirstChange : requestedStart);
        }

        @Override
        public void onEvents(List<Emitted> events) {
            // A long backlog or a slow reader delays the sync, which must not count as a timeout of the replicas.
            markStarted(Place.endOf(events.get(0).place().seq() - 1));
            for (Emitted event : events) {
                if (exitCode.isDone()) {
                    return;
                }
                print(event);
                printedCount++;
                if (limit.isPresent() && printedCount == limit.get()) {
                    out.flush();
                    exitCode.complete(Exit.OK);
                }
            }
            // This also flushes. Main turns the error into an exit code, unless the reader merely closed the pipe.
            if (out.checkError()) {
                exitCode.complete(Exit.OK);
            }
        }

        private void print(Emitted event) {
            Optional<Bytes> value = service.isEmpty() ? storedValue(event) : Optional.of(event.body());
            if (!options.json()) {
                String done = !service.isEmpty() ? "event" : value.isPresent() ? "put" : "delete";
                String last = value.map(bytes -> "\t" + escapeForLine(bytes)).orElse("");
                out.println(event.place() + "\t" + done + "\t" + escapeForLine(event.key()) + last);
                return;
            }
            ObjectNode document = Json.object();
            document.put("place", event.place().toString());
            document.put("timeMillis", event.timeMillis());
            document.put("client", event.client());
            if (event.isFromTimer()) {
                document.put("timer", true);
            }
            data.putEncoded(document, "key", event.key());
            if (service.isEmpty()) {
                document.put("deleted", value.isEmpty());
            }
            value.ifPresent(bytes -> data.putEncoded(document, service.isEmpty() ? "value" : "body", bytes));
            Json.print(out, document);
        }

        @Override
        public void onEnd(PbftException cause) {
            if (fromOldest
                    && !startPosition.isDone()
                    && cause instanceof EventsEndedException ended
                    && ended.reason() == EventsEndedException.Reason.GONE) {
                spec.commandLine()
                        .getErr()
                        .println("pbft: skipping the changes up to " + ended.place()
                                + ", because they are no longer retained, or precede a migration or restore");
                subscribe(ended.place());
            } else {
                exitCode.completeExceptionally(cause);
            }
        }
    }

    private static Optional<Bytes> storedValue(Emitted event) {
        try {
            return KvEvent.of(event).value();
        } catch (MalformedMessage e) {
            throw new WrongServiceException(
                    "the replicas do not run the key-value service: they sent an event in a different format", e);
        }
    }

    private String escapeForLine(Bytes bytes) {
        return TerminalText.escapeLine(data.encoding().encode(bytes));
    }
}

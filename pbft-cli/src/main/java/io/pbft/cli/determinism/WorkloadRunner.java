package io.pbft.cli.determinism;

import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.cli.determinism.Observation.Kind;
import io.pbft.cli.determinism.Workload.Keyword;
import io.pbft.cli.service.ServiceFiles;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.ActivationTrial;
import io.pbft.replica.StateWrite;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Services;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** The main class of the JVMs of a {@link JvmComparison}. It executes a {@link Workload} and writes its observations. */
final class WorkloadRunner {
    private final List<String> setup;

    private WorkloadRunner(List<String> setup) {
        this.setup = setup;
    }

    /** @param args the files of the setup, the steps and the observations, and the locale */
    @SuppressWarnings("FutureReturnValueIgnored") // Halting cannot fail.
    public static void main(String[] args) {
        // An endless loop in the jar must not outlive the command.
        ProcessHandle.current()
                .parent()
                .ifPresent(parent ->
                        parent.onExit().thenRun(() -> Runtime.getRuntime().halt(1)));
        int exit = 0;
        try (PrintWriter out = new PrintWriter(Files.newBufferedWriter(Path.of(args[2])), true)) {
            new WorkloadRunner(Files.readAllLines(Path.of(args[0])))
                    .run(Path.of(args[1]), Locale.forLanguageTag(args[3]), seen -> out.println(seen.encode()));
        } catch (IOException | RuntimeException | Error e) {
            System.err.println(e);
            exit = 1;
        }
        // The jar may have started threads or added shutdown hooks.
        Runtime.getRuntime().halt(exit);
    }

    private void run(Path steps, Locale locale, Consumer<Observation> out) throws IOException {
        try (StateStore store = openState()) {
            Locale.setDefault(locale);
            ServiceFiles jars = new ServiceFiles(
                    ServiceFiles.of(paths(Keyword.JARS)).store(), List.of(), paths(Keyword.RELEASES_JAR));
            ActivationTrial trial = new ActivationTrial(
                    Digest.fromHex(values(Keyword.CLUSTER).findFirst().orElseThrow()),
                    values(Keyword.GENESIS_JAR).map(WorkloadRunner::decodeJar).toList(),
                    values(Keyword.ORGANIZATION).toList(),
                    store,
                    jars.forReplay(Services.of(new KvStateMachine())));
            // The order of writes is not replicated, and neither is a write that changes nothing.
            trial.trackWrites(writes -> writes.stream()
                    .filter(write -> !write.before().equals(write.after()))
                    .sorted(Comparator.comparing(StateWrite::key))
                    .forEach(write -> out.accept(Observation.of(
                            write.after().isPresent() ? Kind.STORED : Kind.DELETED,
                            write.key(),
                            write.after().orElse(Bytes.EMPTY)))));
            for (String step : Files.readAllLines(steps)) {
                ActivationTrial.Call call = execute(trial, step);
                call.result()
                        .events()
                        .forEach(event -> out.accept(Observation.of(Kind.EMITTED, event.key(), event.body())));
                Kind kind = call.failure().isPresent() ? Kind.FAILED : Kind.RETURNED;
                out.accept(Observation.of(kind, Bytes.EMPTY, call.result().content()));
            }
        }
    }

    private StateStore openState() {
        List<Path> stored = paths(Keyword.STATE);
        return stored.isEmpty()
                ? new MemoryStateStore(new MemoryStateStore.Disk())
                : LmdbStateStore.open(stored.get(0), Runnable::run, failure -> {
                    throw failure;
                });
    }

    private static ActivationTrial.Call execute(ActivationTrial trial, String step) {
        String[] line = step.split(" ", 2);
        String[] words = line[1].split(" ", -1);
        return switch (Keyword.valueOf(line[0])) {
            case ACTIVATE_JAR ->
                trial.activate(
                        decodeJar(line[1]),
                        words.length > 3
                                ? Optional.of(new WorkLimits(Long.parseLong(words[3]), Integer.parseInt(words[4])))
                                : Optional.empty());
            case ACTIVATE_RELEASE -> trial.activate(words[0], Integer.parseInt(words[1]), Integer.parseInt(words[2]));
            case OPERATION -> trial.apply(Bytes.fromHex(line[1]));
            case QUERY -> trial.query(Bytes.fromHex(line[1]));
            default -> throw new IllegalArgumentException(line[0] + " is not a step");
        };
    }

    private static JarVersion decodeJar(String text) {
        String[] words = text.split(" ", -1);
        return new JarVersion(words[0], Integer.parseInt(words[1]), Digest.fromHex(words[2]));
    }

    private Stream<String> values(Keyword keyword) {
        return setup.stream().filter(line -> line.startsWith(keyword + " ")).map(line -> line.split(" ", 2)[1]);
    }

    private List<Path> paths(Keyword keyword) {
        return values(keyword).map(hex -> Path.of(Bytes.fromHex(hex).toUtf8())).toList();
    }
}

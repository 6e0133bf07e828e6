package io.pbft.replica.table;

import static io.pbft.replica.table.TracedRows.LOG;
import static io.pbft.replica.table.TracedRows.log;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.TypedOperations;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.protocol.service.rules.FormatMeter;
import io.pbft.replica.driver.OperationView;
import io.pbft.replica.host.limits.MeteredState;
import io.pbft.replica.host.limits.WorkMeter;
import io.pbft.replica.limits.CallWork;
import io.pbft.replica.limits.LimitExceededException;
import io.pbft.replica.table.TracedRows.Names;
import io.pbft.replica.table.TracedRows.Row;
import java.io.IOException;
import java.io.PrintWriter;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Runs seeded cases through formats, tables and LMDB, and records everything that a jar or a different replica could observe:
 * results, error texts, accesses to the state, calls of the service's code, and the steps before each of these.
 *
 * <p>{@link #main} can record the behavior of release 0.8.0, if you import that release's {@code limits.WorkMeter} here and
 * call its {@code dataSteps} in {@link TracedRows}:
 *
 * <pre>java -cp pbft-replica/target/test-classes:pbft-0.8.0.jar io.pbft.replica.table.ExecutionTrace DIRECTORY</pre>
 *
 * It creates the directory, and writes a digest of each group of cases to {@code digests.txt}. It also writes every case to
 * {@code cases.txt}, so that {@code diff} finds the case in which two builds differ.
 */
final class ExecutionTrace {
    private static final WorkLimits LIMITS = new WorkLimits(1_000_000, WorkLimits.DEFAULT.depth());

    /** Stands for code outside a pinned jar, which has no meter. */
    private static final int NO_LEVEL = 0;

    private static final List<Integer> LEVELS = List.of(NO_LEVEL, 4, 5, 6);
    private static final int OPERATION_KINDS = 8;
    private static final Format<Row> ROW = Format.exactJson(Row.class);
    private static final Format<Object> OPERATION = TypedOperations.format("the operation", List.of(Row.class));
    private static final Format<Instant> INSTANT = Format.exactJson(Instant.class);

    @SuppressWarnings("deprecation") // Jars can still use the older formats.
    private static final List<Format<Names>> NAMES =
            List.of(Format.tolerantExactJson(Names.class), Format.tolerantJson(Names.class));

    private static final List<Format<?>> NUMBERS = List.of(
            Format.exactJson(Byte.class),
            Format.exactJson(Integer.class),
            Format.exactJson(Long.class),
            Format.exactJson(BigInteger.class),
            Format.exactJson(BigDecimal.class),
            Format.exactJson(Double.class));

    private final Random random = new Random(124);
    private final TracedRows rows = new TracedRows(random);
    private final BlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
    private final List<String> lines = new ArrayList<>();
    private final Consumer<String> onCase;
    private Digest digest = Digest.ZERO;

    private ExecutionTrace(Consumer<String> onCase) {
        this.onCase = onCase;
    }

    public static void main(String[] args) throws IOException, InterruptedException {
        Path directory = Files.createDirectory(Path.of(args[0]));
        try (PrintWriter cases = new PrintWriter(Files.newOutputStream(directory.resolve("cases.txt")), false, UTF_8)) {
            Files.write(directory.resolve("digests.txt"), record(directory, cases::println));
        }
    }

    /** Returns a line for each group of cases. */
    static List<String> record(Path directory, Consumer<String> onCase) throws IOException, InterruptedException {
        ExecutionTrace trace = new ExecutionTrace(onCase);
        for (int level : LEVELS) {
            trace.recordFormats(level);
            Path state = Files.createDirectories(directory.resolve("level-" + level));
            try (LmdbStateStore store = LmdbStateStore.open(state, trace.callbacks::add, trace::fail)) {
                trace.recordTables(level, store);
            }
        }
        return trace.lines;
    }

    private void fail(RuntimeException failure) {
        callbacks.add(() -> {
            throw failure;
        });
    }

    private void recordFormats(int level) {
        for (int i = 0; i < 3_000; i++) {
            Bytes json = i % 8 == 0 ? rows.withSpaces(validJson(rows.key())) : validJson(rows.key());
            Bytes input = rows.mutate(random.nextInt(4) == 0 ? rows.mutate(json) : json);
            run(level, input, () -> ROW.encode(ROW.decode(input)));
            run(level, input, () -> OPERATION.encode(OPERATION.decode(withType(input))));
        }
        endGroup(level, "malformed rows");
        for (int i = 0; i < 3_000; i++) {
            Bytes time = Bytes.utf8(rows.timeJson());
            Bytes input = i % 4 == 0 ? rows.mutate(time) : time;
            run(level, input, () -> Bytes.utf8(INSTANT.decode(input).toString()));
            Instant instant = rows.instant();
            run(level, Bytes.EMPTY, () -> INSTANT.encode(instant));
        }
        endGroup(level, "times");
        for (int i = 0; i < 3_000; i++) {
            Bytes input = i % 2 == 0 ? rows.mutate(rows.token()) : rows.token();
            Format<?> format = rows.pick(NUMBERS);
            run(level, input, () -> roundTrip(format, input));
        }
        endGroup(level, "numbers");
        for (int i = 0; i < 3_000; i++) {
            Bytes input = i % 2 == 0 ? rows.mutate(rows.irregularJson()) : rows.irregularJson();
            NAMES.forEach(format -> run(level, input, () -> roundTrip(format, input)));
        }
        endGroup(level, "names and nesting");
    }

    private static <T> Bytes roundTrip(Format<T> format, Bytes input) {
        return format.encode(format.decode(input));
    }

    private static Bytes withType(Bytes json) {
        return json.isEmpty() ? json : Bytes.utf8("{\"type\":\"Row\",").concat(json.view(1, json.size()));
    }

    private Bytes validJson(long key) {
        while (true) {
            try {
                return ROW.encode(rows.row(key));
            } catch (IllegalArgumentException notEncodable) {
                // The operations on tables cover these rows.
            }
        }
    }

    private void recordTables(int level, LmdbStateStore store) throws InterruptedException {
        for (int seq = 1; seq <= 10; seq++) {
            for (int i = 0; i < 400; i++) {
                Function<State, Bytes> operation = operation(random.nextInt(OPERATION_KINDS));
                execute(level, store, random.nextInt(10) > 0, operation);
            }
            store.takeCheckpoint(seq, Map.of(), root -> add("root " + root.toHex()));
            callbacks.take().run();
            endGroup(level, "tables up to checkpoint " + seq);
        }
        if (level >= 5) {
            recordLimits(level, store);
        }
    }

    /** Repeats each kind of operation with one more step each time, until the limit no longer ends it. */
    private void recordLimits(int level, LmdbStateStore store) {
        Table<Long, Row> table = TracedRows.TABLES.get(level == 5 ? 1 : 2);
        Row first = regularRow(1_000, "alice");
        Row second = regularRow(1_001, "bob");
        Bytes malformed =
                Bytes.utf8(ROW.encode(regularRow(1_002, "carol")).toUtf8().replace("ACTIVE", "OPEN"));
        execute(level, store, true, state -> {
            state.put(rowKey(table, 1_002), malformed);
            state.put(table.layout.failure("", rowKey(table, 1_002)), Bytes.EMPTY);
            return ROW.encode(table.put(state, first));
        });
        Bytes command = withType(ROW.encode(regularRow(1_000, "dave")));
        List<Function<State, Bytes>> operations = List.of(
                state -> ROW.encode(table.update(state, 1_000L, old -> (Row) OPERATION.decode(command))),
                state -> ROW.encode(table.insert(state, second)),
                state -> encode(table.delete(state, 1_000L)),
                state -> encode(table.get(state, 1_002L)),
                state -> ROW.encode(table.put(state, regularRow(1_002, "erin"))));
        for (Function<State, Bytes> operation : operations) {
            int steps = 0;
            for (boolean exceeded = true; exceeded; steps++) {
                long used = LIMITS.steps() - steps;
                exceeded = execute(level, store, false, state -> {
                    FormatMeter.charge(used);
                    return operation.apply(state);
                });
            }
            endGroup(level, "every limit below " + steps + " steps");
        }
    }

    private static Row regularRow(long id, String owner) {
        return new Row(
                id,
                owner,
                100,
                TracedRows.Status.ACTIVE,
                Instant.ofEpochMilli(1_900_000_000_123L),
                List.of("retail"),
                new TracedRows.Address("Springfield", 12_345),
                Optional.empty(),
                null);
    }

    private Function<State, Bytes> operation(int kind) {
        Table<Long, Row> table = rows.pick(TracedRows.TABLES);
        long key = rows.key();
        Row row = rows.row(random.nextInt(20) == 0 ? rows.key() : key);
        Bytes stored = rows.mutate(validJson(key));
        String owner = rows.text();
        boolean isMarked = random.nextBoolean();
        return state -> switch (kind) {
            case 0 -> encode(table.get(state, key));
            case 1 -> ROW.encode(table.insert(state, row));
            case 2, 3 -> ROW.encode(table.put(state, row));
            case 4 -> ROW.encode(table.update(state, key, old -> row));
            case 5 -> encode(table.delete(state, key));
            case 6 -> {
                Range<Row> range = table.indexes.isEmpty() ? table.rows() : table.rowsBy(TracedRows.BY_OWNER, owner);
                yield range.page(state, Optional.empty(), 3).rows().stream()
                        .map(ROW::encode)
                        .reduce(Bytes.EMPTY, Bytes::concat);
            }
            default -> {
                // An earlier version of the service may have left such a row, and a build may have recorded its
                // failure.
                state.put(rowKey(table, key), stored);
                if (isMarked) {
                    state.put(table.layout.failure("", rowKey(table, key)), Bytes.EMPTY);
                }
                yield Bytes.EMPTY;
            }
        };
    }

    private static Bytes rowKey(Table<Long, Row> table, long key) {
        return table.rows(key).prefix();
    }

    private static Bytes encode(Optional<Row> row) {
        return row.map(ROW::encode).orElse(Bytes.EMPTY);
    }

    /** Returns whether the operation exceeded the limit. A kept operation keeps its writes even if it fails. */
    private boolean execute(int level, LmdbStateStore store, boolean keep, Function<State, Bytes> operation) {
        OperationView view = new OperationView(store, true, new OperationView.EventBudget());
        boolean exceeded = run(level, Bytes.EMPTY, () -> operation.apply(MeteredState.of(new LoggedState(view))));
        view.end(keep);
        return exceeded;
    }

    private boolean run(int level, Bytes input, Supplier<Bytes> code) {
        LOG.setLength(0);
        CallWork.ofThisThread().reset();
        String outcome;
        boolean exceeded = false;
        try {
            outcome = (level == NO_LEVEL ? code.get() : WorkMeter.run(JarRules.atLevel(level, LIMITS), code)).toUtf8();
        } catch (RuntimeException e) {
            // The syntax check's cause has a position, which a service could read.
            outcome = e
                    + (e.getCause() != null && e.getCause().getClass() == IOException.class ? " " + e.getCause() : "");
            exceeded = e instanceof LimitExceededException;
        }
        add(input.toUtf8() + " " + LOG + "steps " + CallWork.ofThisThread().meteredSteps() + " -> " + outcome);
        return exceeded;
    }

    private void add(String text) {
        onCase.accept(text);
        digest = Digest.ofBoth(digest.toBytes(), Bytes.utf8(text));
    }

    private void endGroup(int level, String name) {
        lines.add("level " + level + ", " + name + ": " + digest.toHex().substring(0, 16));
        digest = Digest.ZERO;
    }

    /** Sees the accesses as {@code Guard} does, so a table cannot skip a check of the client's permissions. */
    private record LoggedState(State state) implements State {
        @Override
        public Optional<Bytes> get(Bytes key) {
            Optional<Bytes> value = state.get(key);
            return log("get " + key.toUtf8() + "=" + value.map(Bytes::toUtf8).orElse("absent"), value);
        }

        @Override
        public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
            return log("scan " + prefix.toUtf8() + " " + from.toUtf8() + " " + limit, state.scan(prefix, from, limit));
        }

        @Override
        public void put(Bytes key, Bytes value) {
            log("put " + key.toUtf8() + "=" + value.toUtf8(), state).put(key, value);
        }

        @Override
        public boolean delete(Bytes key) {
            return log("delete " + key.toUtf8(), state).delete(key);
        }

        @Override
        public void emit(Bytes key, Bytes body) {
            throw new UnsupportedOperationException("Tables emit no events.");
        }
    }
}

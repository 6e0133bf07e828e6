package io.pbft.cli.service;

import io.pbft.checkpoint.ServiceTimers;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.service.Timers;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/** A service whose payload selects a bug or some heavy work. Every operation first stores its payload as a key. */
@SuppressWarnings({
    "DefaultLocale",
    "InfiniteRecursion",
    "Finally",
    "finally",
    "RedundantControlFlow",
    "UnusedVariable",
    "ModifiedButNotUsed"
})
public final class Runaway implements ServiceProvider, StateMachine {
    private static final Format<Row> ROWS = Format.strictJson(Row.class);
    private static final Map<Integer, Long> SUMS = new HashMap<>();

    private @Nullable Long memoized;

    public record Row(int rank) {
        public Row {
            sum(3);
        }
    }

    private record Link(@Nullable Link next, long first, long second) {}

    /** Refers to itself, as a parent and its child do. */
    private record Family(List<Family> members) {}

    private static final class SlowToInitialize {
        static final long VALUE = sum(5_000_000);
    }

    private static final class NeverInitialized {
        static final long VALUE = sum(Long.MAX_VALUE);
    }

    private static final class EndlessMessage extends RuntimeException {
        private static final long serialVersionUID = 1;

        @Override
        public String getMessage() {
            return Long.toString(sum(Long.MAX_VALUE));
        }
    }

    @Override
    public String name() {
        return "echo";
    }

    @Override
    public StateMachine create() {
        return new Wrapper(Timers.over(this));
    }

    /** Forwards the timers as a layer should, although release 0.5.0 lacks them. */
    private record Wrapper(StateMachine inner) implements StateMachine {
        @Override
        public Bytes apply(Operation operation, State state) {
            return inner.apply(operation, new Forwarding(state));
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return inner.query(operation, state);
        }
    }

    private record Forwarding(State state) implements State {
        @Override
        public Optional<Bytes> get(Bytes key) {
            return state.get(key);
        }

        @Override
        public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
            return state.scan(prefix, from, limit);
        }

        @Override
        public void put(Bytes key, Bytes value) {
            state.put(key, value);
        }

        @Override
        public boolean delete(Bytes key) {
            return state.delete(key);
        }

        @Override
        public ServiceTimers timers() {
            return state.timers();
        }
    }

    @Override
    public void migrate(State state) {
        state.put(Bytes.utf8("migrated"), Bytes.EMPTY);
        state.get(Bytes.utf8("loop in the migration")).ifPresent(found -> sum(Long.MAX_VALUE));
        if (state.get(Bytes.utf8("large migration")).isPresent()) {
            Bytes value = Bytes.wrap(new byte[100_000]);
            for (int i = 0; i < 800; i++) {
                state.put(Bytes.utf8("key" + i), value);
            }
        }
        sum(2 * WorkLimits.DEFAULT.steps());
    }

    @Override
    public Optional<Bytes> sampleOperation(long number, RandomGenerator random) {
        return Optional.of(Service.prefix(name()).concat(Bytes.utf8(number == 3 ? "recursion" : "nothing")));
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        state.put(operation.payload(), Bytes.EMPTY);
        String bug = operation.payload().toUtf8();
        while (bug.equals("timers")) {
            state.timers().set("t", 0, Bytes.EMPTY);
        }
        if (bug.equals("two looping timers")) {
            state.timers().set("a", 0, Bytes.utf8("loop"));
            state.timers().set("b", 0, Bytes.utf8("loop"));
        }
        if (bug.equals("failed timers")) {
            return Bytes.utf8(state.timers().status("a").phase() + " "
                    + state.timers().status("b").phase());
        }
        Bytes value = Bytes.wrap(new byte[bug.equals("largeWrites") ? 1 << 18 : 1]);
        for (int i = 0; bug.endsWith("Writes"); i++) {
            state.put(Bytes.utf8("key" + i), value);
        }
        return query(operation, state);
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        String bug = operation.payload().toUtf8();
        switch (bug) {
            case "loop" -> sum(Long.MAX_VALUE);
            case "recursion" -> recurse();
            case "streamRecursion" -> recurseThroughStream();
            case "fibonacci" -> fibonacci(90);
            case "stream" -> Stream.iterate(0, i -> i + 1).forEach(i -> {});
            case "swallow" -> swallow();
            case "finally" -> loopInFinally();
            case "message" -> throw new EndlessMessage();
            case "array" -> Bytes.wrap(new byte[Integer.MAX_VALUE - 8]);
            case "reads", "scans", "concat", "append", "format", "json", "retry", "poll" -> repeat(bug, state);
            case "matrix", "cube", "links", "addAll", "clone" -> allocate(bug);
            case "deep" -> descend(100);
            case "log enabled", "log disabled" -> logFamily(bug.equals("log enabled"));
            case "initializer" -> sum(NeverInitialized.VALUE);
            case "half" -> sum(5_000_000);
            case "heavy 1", "heavy 7" -> heavy(bug.charAt(6) - '0', state);
            case "keys" -> {
                return Bytes.utf8(state.scan(Bytes.EMPTY, Bytes.EMPTY, Integer.MAX_VALUE).stream()
                        .map(entry -> entry.key().toUtf8())
                        .toList()
                        .toString());
            }
            case "newMethod", "newReference", "newType", "testKit" -> {
                return Bytes.utf8(useNewApi(bug, operation));
            }
            default -> {}
        }
        return Bytes.utf8("ok");
    }

    private static long sum(long count) {
        long sum = 0;
        for (long i = 0; i < count; i++) {
            sum += i;
        }
        return sum;
    }

    private static int recurse() {
        return recurse() + 1;
    }

    private long descend(int levels) {
        return levels == 0 ? memoized() : descend(levels - 1);
    }

    private static void logFamily(boolean isEnabled) {
        Family family = new Family(new ArrayList<>());
        family.members().add(family);
        if (isEnabled) {
            LoggerFactory.getLogger(Runaway.class).error("{}", family);
        } else {
            LoggerFactory.getLogger(Runaway.class).trace("{}", family);
        }
    }

    /** Retains more than the 80 MB that the default limit allows, but little enough for the heap of a test. */
    private static Object allocate(String bug) {
        List<Object> all = new ArrayList<>();
        List<String> page = Collections.nCopies(10_000, bug);
        long[] row = new long[10_000];
        for (int i = 0; i < 2_100; i++) {
            switch (bug) {
                case "addAll" -> all.addAll(page);
                case "clone" -> all.add(row.clone());
                case "matrix" -> all.add(new long[50][100]);
                case "cube" -> all.add(new int[100][10][10]);
                default -> {
                    Link last = null;
                    for (int link = 0; link < 1_300; link++) {
                        last = new Link(last, i, link);
                    }
                    all.add(last);
                }
            }
        }
        return all;
    }

    private static Stream<Integer> recurseThroughStream() {
        return Stream.of(1).sorted().flatMap(i -> recurseThroughStream()).toList().stream();
    }

    private static long fibonacci(int n) {
        return n < 2 ? n : fibonacci(n - 1) + fibonacci(n - 2);
    }

    private static void swallow() {
        try {
            recurse();
        } catch (Throwable ignored) {
            return;
        }
    }

    private static void loopInFinally() {
        while (true) {
            try {
                synchronized (SUMS) {
                    sum(Long.MAX_VALUE);
                }
            } finally {
                continue;
            }
        }
    }

    private static void repeat(String bug, StateView state) {
        String line = "\u20ac".repeat(60);
        String text = "";
        StringBuilder builder = new StringBuilder();
        while (true) {
            switch (bug) {
                case "reads" -> state.get(Bytes.utf8(bug));
                case "scans" -> state.scan(Bytes.EMPTY, Bytes.EMPTY, 10);
                case "poll" -> LockSupport.parkNanos(1_000_000);
                case "concat" -> text += "x";
                case "append" -> builder.append(line);
                case "format" -> text = String.format("%s %5d", bug, 1);
                case "json" -> ROWS.decode(ROWS.encode(new Row(1)));
                default -> {
                    try {
                        Integer.parseInt(bug);
                    } catch (NumberFormatException again) {
                        text = bug;
                    }
                }
            }
        }
    }

    /** Uses every kind of work that differs between replicas. The stride changes the number of comparisons. */
    @SuppressWarnings("BoxingComparator") // The tests count the steps of this code.
    private void heavy(int stride, StateView state) {
        List<Row> rows = new ArrayList<>();
        for (int i = 0; i < 1_000; i++) {
            rows.add(ROWS.decode(ROWS.encode(new Row(i * stride % 1_000))));
            state.get(Bytes.utf8("absent"));
        }
        rows.sort(Comparator.comparing(Row::rank));
        SUMS.computeIfAbsent(1, key -> sum(10_000));
        sum(1_000_000 + (SlowToInitialize.VALUE + memoized() + cached()) % 2);
    }

    private long memoized() {
        if (memoized == null) {
            memoized = sum(10_000);
        }
        return memoized;
    }

    private static long cached() {
        Long value = SUMS.get(2);
        if (value == null) {
            value = sum(10_000);
            SUMS.put(2, value);
        }
        return value;
    }

    private static String useNewApi(String kind, Operation operation) {
        try {
            if (kind.equals("testKit")) {
                Class.forName("io.pbft.testing.InMemoryState", false, Runaway.class.getClassLoader());
                return "ok";
            }
            Supplier<?> use = kind.equals("newReference")
                    ? operation::newRandom
                    : () -> kind.equals("newType") ? WorkLimits.DEFAULT : operation.newRandom();
            return use.get() == null ? "null" : "ok";
        } catch (LinkageError | ClassNotFoundException e) {
            return e instanceof NoSuchMethodError ? e.toString() : e.getClass().getSimpleName();
        }
    }
}

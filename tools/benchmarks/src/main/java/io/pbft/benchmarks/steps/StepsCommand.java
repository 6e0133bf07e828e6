package io.pbft.benchmarks.steps;

import io.pbft.benchmarks.steps.Inputs.Shape;
import io.pbft.benchmarks.steps.Inputs.Value;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.driver.OperationView;
import io.pbft.replica.host.limits.MeteredState;
import io.pbft.replica.host.limits.WorkMeter;
import io.pbft.replica.limits.LimitExceededException;
import io.pbft.replica.table.Table;
import java.io.PrintWriter;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadMXBean;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** Searches the work that pbft does for a service for the most CPU time per step. */
@Command(
        name = "steps",
        description = "Find the inputs for which formats, tables and events take the most CPU time per step.",
        mixinStandardHelpOptions = true)
@SuppressWarnings("deprecation") // Jars can still use the older formats.
public final class StepsCommand implements Runnable {
    private static final Format<Value> EXACT = Format.exactJson(Value.class);
    private static final Format<Value> STRICT = Format.strictJson(Value.class);
    private static final Format<Value> CANONICAL = Format.canonicalJson(Value.class);
    private static final Table<String, Value> TABLE = Table.of("values", Value.class, String.class, value -> "key");
    private static final int FINALISTS = 60;

    @Spec
    private CommandSpec spec;

    private record Case(String name, Consumer<State> work) {}

    private record Cost(Case of, double nanosPerStep) {}

    @Override
    public void run() {
        List<Case> cases = new ArrayList<>();
        for (Shape shape : Inputs.SHAPES) {
            for (int size : List.of(100, 30_000)) {
                workOn(shape.json(size))
                        .forEach((name, work) ->
                                cases.add(new Case(name + ", " + size + " bytes of " + shape.name(), work)));
            }
        }
        // This pass also warms up the JIT compiler, so the finalists are measured again.
        List<Cost> all = rank(cases.stream(), 1);
        PrintWriter out = spec.commandLine().getOut();
        out.printf(
                Locale.ROOT,
                "%5.1f ns per step: the median of %d cases%n",
                all.get(all.size() / 2).nanosPerStep(),
                all.size());
        rank(all.stream().limit(FINALISTS).map(Cost::of), 3)
                .subList(0, 10)
                .forEach(cost -> out.printf(
                        Locale.ROOT,
                        "%5.1f ns per step: %s%n",
                        cost.nanosPerStep(),
                        cost.of().name()));
    }

    private static Map<String, Consumer<State>> workOn(Bytes json) {
        Value value = EXACT.decode(json);
        Map<String, Consumer<State>> work = new TreeMap<>();
        Map.of("exact", EXACT, "strict", STRICT, "canonical", CANONICAL).forEach((name, format) -> {
            work.put("decode " + name, state -> format.decode(json));
            work.put("encode " + name, state -> format.encode(value));
        });
        work.put("write a row", state -> TABLE.put(state, value));
        value.texts().ifPresent(keys -> {
            work.put("look up keys", state -> keys.forEach(key -> TABLE.get(state, key)));
            work.put("emit", state -> state.emit(Bytes.EMPTY, json));
        });
        if (value.decimals().isPresent()) {
            work.put("decode and add", state -> state.put(Bytes.utf8("sum"), sum(EXACT.decode(json))));
        }
        return work;
    }

    private static Bytes sum(Value value) {
        BigDecimal sum = value.decimals().orElseThrow().stream().reduce(BigDecimal.ZERO, BigDecimal::add);
        return Bytes.utf8(sum.stripTrailingZeros().toPlainString());
    }

    private static List<Cost> rank(Stream<Case> cases, int rounds) {
        return cases.map(each -> measure(each, rounds))
                .sorted(Comparator.comparingDouble(Cost::nanosPerStep).reversed())
                .toList();
    }

    /** Repeats the work in calls that each end at the limit. */
    private static Cost measure(Case each, int rounds) {
        WorkLimits limits = new WorkLimits(1_000_000, WorkLimits.DEFAULT.depth());
        ThreadMXBean threads = ManagementFactory.getThreadMXBean();
        long start = threads.getCurrentThreadCpuTime();
        for (int round = 0; round < rounds; round++) {
            MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
            State state = MeteredState.of(new OperationView(store, true, new OperationView.EventBudget()));
            try {
                WorkMeter.run(JarRules.newest(limits), () -> {
                    while (true) {
                        each.work().accept(state);
                    }
                });
            } catch (LimitExceededException expected) {
                // This ends every round.
            }
        }
        return new Cost(each, (double) (threads.getCurrentThreadCpuTime() - start) / rounds / limits.steps());
    }
}

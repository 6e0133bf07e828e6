package io.pbft.benchmarks.registry;

import com.sun.management.ThreadMXBean;
import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.TypedOperations;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.driver.OperationView;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.limits.CallWork;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.Services;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.lang.reflect.Method;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.Stream;
import java.util.zip.CRC32C;

/**
 * The child process of {@link SingleThread}, which executes a bank's pinned jar on LMDB. For each line of its input, it executes
 * one checkpoint's worth of seeded transfers and prints their cost. It must also link against release 0.8.0.
 */
public final class BankExecutor {
    static final String TURN = "turn";
    static final int TRANSFERS_PER_TURN = 20_000;

    private static final long START_MILLIS =
            Instant.parse("2030-01-01T00:00:00Z").toEpochMilli();

    private final ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    private final BlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
    private final LmdbStateStore store;
    private final StateMachine machine;
    private long seq;

    private BankExecutor(PinnedJar jar, Path directory) throws ReflectiveOperationException {
        store = LmdbStateStore.open(
                directory,
                callbacks::add,
                failure -> callbacks.add(() -> {
                    throw failure;
                }));
        machine = Services.of(new KvStateMachine()).withJars(JarStore.of().add(jar));
        // The host's types have different names in releases 0.8.0 and 0.9.0.
        Method accessor = Stream.of(Services.class.getMethods())
                .filter(method -> method.getName().matches("activeJars|pinnedServices"))
                .findFirst()
                .orElseThrow();
        Object jars = ((Optional<?>) accessor.invoke(machine)).orElseThrow();
        jars.getClass()
                .getMethod("use", List.class, Map.class)
                .invoke(jars, List.of(jar.version()), Map.of(Bank.SERVICE, JarRules.newest(WorkLimits.DEFAULT)));
    }

    /** Takes the bank's jar and a directory for the state. */
    public static void main(String[] args) throws IOException, InterruptedException, ReflectiveOperationException {
        BankExecutor executor = new BankExecutor(PinnedJar.read(Path.of(args[0])), Path.of(args[1]));
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        System.out.println(TURN + " " + executor.execute(Bank.openings().stream()));
        Random random = new Random(1);
        while (in.readLine() != null) {
            Stream<?> transfers = Stream.generate(() -> Bank.randomTransfer(random));
            System.out.println(TURN + " " + executor.execute(transfers.limit(TRANSFERS_PER_TURN)));
        }
        executor.store.close();
    }

    /** Returns the CPU time, the allocated bytes, the jar's level, a checksum of the results, the steps and the state's root. */
    private String execute(Stream<?> commands) throws InterruptedException {
        List<Operation> operations = new ArrayList<>();
        commands.forEach(command -> {
            Bytes payload = Service.prefix(Bank.SERVICE).concat(TypedOperations.encode(command));
            operations.add(new Operation(payload, 0, ++seq, START_MILLIS + seq, Digest.ZERO));
        });
        CRC32C results = new CRC32C();
        CallWork.ofThisThread().reset();
        long bytes = -threads.getCurrentThreadAllocatedBytes();
        long nanos = -threads.getCurrentThreadCpuTime();
        for (Operation operation : operations) {
            OperationView view = new OperationView(store, true, new OperationView.EventBudget());
            machine.apply(operation, view).addTo(results);
            view.end(true);
        }
        nanos += threads.getCurrentThreadCpuTime();
        bytes += threads.getCurrentThreadAllocatedBytes();
        store.takeCheckpoint(seq, Map.of(), root -> store.markStable(seq, Set.of()));
        callbacks.take().run();
        return nanos + " " + bytes + " " + JarRules.newest(WorkLimits.DEFAULT).level() + " " + results.getValue() + " "
                + CallWork.ofThisThread().meteredSteps() + " "
                + store.durableRoot().toHex();
    }
}

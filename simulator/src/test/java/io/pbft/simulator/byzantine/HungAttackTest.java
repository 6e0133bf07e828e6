package io.pbft.simulator.byzantine;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.Simulation;
import io.pbft.simulator.junit.SimulatedCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests attacks that block inside the JDK, which has no step counter. */
@Tag("slow")
class HungAttackTest {
    private static final String BLOCK = "new Semaphore(0).acquire();";

    @TempDir
    Path dir;

    /** The cases run concurrently, because each of them waits for the limit on real time. */
    @Test
    void hungAttackEndsWithItsLine() throws Exception {
        List<Callable<Object>> cases = List.of(
                () -> simulate("Stuck", "new Semaphore(0).acquireUninterruptibly();"),
                () -> simulate("Slow", "new CountDownLatch(1).await(4, TimeUnit.SECONDS);"),
                () -> simulate("Late", "if (r.elapsed().toSeconds() > 20) " + BLOCK),
                this::minimize);
        ExecutorService threads = Executors.newCachedThreadPool();
        try {
            for (Future<Object> result : threads.invokeAll(cases)) {
                result.get();
            }
        } finally {
            threads.shutdownNow();
        }
    }

    private Object simulate(String name, String onTick) throws IOException {
        Path file = attack(name, onTick);
        SimOptions options = SimOptions.parse(List.of("--think", "10000", "--byzantine", "0=" + file));
        return assertThatThrownBy(() -> Simulation.run(options))
                .isInstanceOf(AttackException.class)
                .hasMessageStartingWith(file + ":4: the attack has blocked");
    }

    /** The smallest run must not depend on the machine's speed, and the original failure must not be lost. */
    private Object minimize() throws IOException {
        Path file = attack("Picky", "if (r.quorum().replicas() < 5) " + BLOCK);
        SimulatedCluster cluster = SimulatedCluster.of(KvStateMachine::new)
                .operations((number, random) -> new KvOperation.Put(Bytes.utf8("key"), Bytes.utf8("value")).encode())
                .sameSurroundings()
                .operationsPerSeed(8)
                .replicas(5)
                .byzantine(0, file.toString())
                .byzantine(1, file.toString());
        return assertThatThrownBy(() -> cluster.check(1, 5))
                .hasMessageContainingAll("safety", "Cannot minimize", file + ":4: the attack has blocked");
    }

    /** Writes an attack that falsifies every result, and that runs {@code onTick} in line 4. */
    private Path attack(String name, String onTick) throws IOException {
        return Files.writeString(dir.resolve(name + ".java"), """
            import io.pbft.simulator.adversary.*; import java.util.concurrent.*;
            class Mine implements Attack {
                public void onTick(FaultyReplica r) {
                    try { ON_TICK } catch (InterruptedException e) {}
                }
                public void onSend(io.pbft.protocol.NodeId to, Message m, FaultyReplica r) {
                    r.send(to, m.type() == Message.Type.REPLY ? m.withResult(io.pbft.crypto.Bytes.utf8("x")) : m);
                }
                void mayThrow() throws InterruptedException {}
            }
            """.replace("ON_TICK", "mayThrow(); " + onTick));
    }
}

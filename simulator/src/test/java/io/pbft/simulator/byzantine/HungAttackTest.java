package io.pbft.simulator.byzantine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.mockito.Mockito.mock;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.replica.Outbox;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Core;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.Input;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.Corruption;
import io.pbft.simulator.BehaviourSpec;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.Simulation;
import io.pbft.simulator.junit.SimulatedCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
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

    /** The cases run concurrently, because each of them waits for the watchdog. */
    @Test
    void hungAttackEndsWithItsLine() throws Exception {
        List<Callable<Object>> cases = List.of(
                () -> simulate("Stuck", "new Semaphore(0).acquireUninterruptibly();"),
                () -> simulate("Slow", "new CountDownLatch(1).await(4, TimeUnit.SECONDS);"),
                HungAttackTest::blockAfterManyCalls,
                this::minimize,
                this::runInARealReplica);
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
        return assertThatThrownBy(() -> Simulation.run(SimOptions.parse(List.of("--byzantine", "0=" + file))))
                .isInstanceOf(AttackException.class)
                .hasMessageStartingWith(file + ":4: the attack has blocked");
    }

    private static Object blockAfterManyCalls() {
        AttackWatchdog watchdog = new AttackWatchdog();
        CompletableFuture<Boolean> expired = new CompletableFuture<>();
        for (int i = 0; i < 5_000; i++) {
            watchdog.exit();
            watchdog.enter(() -> expired.complete(true));
        }
        return assertThat(expired.join()).isTrue();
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

    private Object runInARealReplica() throws IOException {
        CompletableFuture<Boolean> crashed = new CompletableFuture<>();
        List<BehaviourSpec> specs =
                BehaviourSpec.parseReplicaBehaviours("", attack("Live", BLOCK).toString());
        new LiveByzantineReplica(specs, 0, () -> crashed.complete(true))
                .corrupt(
                        new Config(0, new Quorum(4), 1, SimOptions.DEFAULT_PARAMETERS),
                        mock(Sealer.class),
                        new Corruption.Parts(mock(Core.class), mock(Outbox.class)))
                .core()
                .step(new Input.Tick(0), mock(Effects.class));
        return assertThat(crashed.join()).isTrue();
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

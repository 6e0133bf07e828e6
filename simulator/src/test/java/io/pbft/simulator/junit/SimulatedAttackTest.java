package io.pbft.simulator.junit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.simulator.adversary.Attack;
import io.pbft.simulator.adversary.FaultyReplica;
import io.pbft.simulator.adversary.Message;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class SimulatedAttackTest {
    private final SimulatedCluster cluster = SimulatedCluster.of(KvStateMachine::new)
            .operations((number, random) -> new KvOperation.Put(Bytes.utf8("key"), Bytes.utf8("v" + number)).encode())
            .operationsPerSeed(8);

    static final class FalseResults implements Attack {
        private static int replies;

        @Override
        public void onSend(NodeId to, Message message, FaultyReplica replica) {
            boolean isAltered = message.type() == Message.Type.REPLY && replies++ < 20;
            replica.send(to, isAltered ? message.withResult(Bytes.utf8("false")) : message);
        }
    }

    static final class Leader implements Attack {
        static boolean hasStarted;

        @Override
        public void onTick(FaultyReplica replica) {
            hasStarted = true;
            replica.broadcast(replica.create(Message.Type.COMMIT, 0, 1));
        }
    }

    static final class Follower implements Attack {
        @Override
        public boolean onReceive(NodeId from, Message message, FaultyReplica replica) {
            return !Leader.hasStarted;
        }
    }

    @Test
    void attackClassesOfOnePackageShareStaticFields() {
        cluster.replicas(7).byzantine(1, Leader.class).byzantine(2, Follower.class);
        assertThat(cluster.check(1, 1).seeds()).isEqualTo(1);
    }

    static final class Idle implements Attack {}

    static final class Broken implements Attack {
        @Override
        public void onTick(FaultyReplica replica) {
            throw new IllegalStateException("broken");
        }
    }

    @Test
    void attackClassRunsReproduciblyDespiteStaticFields() {
        cluster.byzantine(1, FalseResults.class);
        assertThat(cluster.check(1, 1)).isEqualTo(cluster.check(1, 1));
    }

    @Test
    void failureNamesOptionsThatReplayIt() {
        cluster.byzantine(0, FalseResults.class).byzantine(1, FalseResults.class);
        assertThatThrownBy(() -> cluster.check(1, 5))
                .hasMessageContainingAll("safety", "More than f = 1")
                .satisfies(failure -> {
                    String options = failure.getMessage().replaceAll("(?s).*replay\\(\"(.*)\"\\)$", "$1");
                    assertThatThrownBy(() -> cluster.replay(options)).hasMessageStartingWith("safety");
                });
    }

    @Test
    void stallFailsOnlyAClusterWithByzantineReplicas() {
        String options = "--ops 4 --byzantine 0=mute --byzantine 1=mute";
        cluster.replay(options);
        cluster.byzantine(0, "mute").byzantine(1, "mute");
        assertThatThrownBy(() -> cluster.check(1, 1)).hasMessageContainingAll("seed 1: stalled", "More than f = 1");
        assertThatThrownBy(() -> cluster.replay(options)).hasMessageStartingWith("stalled");
    }

    @Test
    void attackThatNeverActsFailsTheCheck() {
        assertThatThrownBy(() -> cluster.byzantine(0, Idle.class).check(1, 2))
                .isInstanceOf(AssertionError.class)
                .hasMessageContaining("Idle.class never acted");
    }

    @Test
    void replayFailsIfAnAttackNeverActsButToleratesOtherIdleFaults() {
        cluster.replay("--ops 4 --byzantine 1=equivocate");
        assertThatThrownBy(() -> cluster.replay("--ops 4 --byzantine 0=" + Idle.class.getName() + ".class"))
                .hasMessageContainingAll("inconclusive", "Idle.class never acted");
    }

    @Test
    void exceptionNamesTheLineOfTheClass() {
        assertThatThrownBy(() -> cluster.byzantine(0, Broken.class).check(1, 2))
                .hasMessageMatching("(?s)seed 1: SimulatedAttackTest.java:\\d+: the attack threw .*broken.*");
    }
}

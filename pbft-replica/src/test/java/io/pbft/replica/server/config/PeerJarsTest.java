package io.pbft.replica.server.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.MessageType;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PeerJarsTest {
    private static final String SAME = "a".repeat(64);
    private static final List<ServiceBuild> OWN = List.of(new ServiceBuild("bank", SAME, List.of(1, 2)));
    private static final List<ServiceBuild> WITHOUT_FIRST = List.of(new ServiceBuild("bank", SAME, List.of(2)));

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "jars=bank SAME 1 2              | false | false",
                "pinned=shop,bank                | false | false",
                "pinned=shop                     | true  | true",
                "jars=bank OTHER 1               | false | false",
                "jars=bank OTHER 2 3             | false | true",
                "jars=bank OTHER 1 2             | true  | true",
                "jars=bank OTHER 3               | true  | true",
                "jars=shop SAME 1 2              | true  | true",
                "jars=bank SAME 1 2,shop SAME 1  | true  | true",
                "jars=bank SAME 99999999999      | true  | true",
                "jars=bank                       | true  | true",
                "era=1                           | true  | true"
            })
    void peerIsIgnoredUnlessItsJarsAreCompatible(String greeting, boolean withState, boolean onEmptyState) {
        assertThat(ignores(greeting, false)).isEqualTo(withState);
        assertThat(ignores(greeting, true)).isEqualTo(onEmptyState);
    }

    @Test
    void replicaHaltsOnlyWhileMoreThanFPeersAreIncompatible() {
        PeerJars peers = new PeerJars(0, 1, 0, OWN, Set.of(), () -> false, false);
        assertThat(peers.onGreeting(1, Bytes.EMPTY)).isEmpty();
        assertThat(peers.onGreeting(1, Bytes.EMPTY)).isEmpty();
        assertThat(peers.onGreeting(1, greeting("jars=bank SAME 1 2"))).isEmpty();
        assertThat(peers.shouldDrop(1, frame(MessageType.COMMIT))).isFalse();
        assertThat(peers.onGreeting(2, Bytes.EMPTY)).isEmpty();
        assertThat(peers.onGreeting(3, Bytes.EMPTY).orElseThrow())
                .contains("replica 2 has no service jar", "replica 3");
    }

    @Test
    void replicaWithACheckpointExecutesOnlyAfterMoreThanFPeersStartAnEmptyServiceAtItsVersion() {
        PeerJars peers = new PeerJars(0, 1, 1, WITHOUT_FIRST, Set.of(), () -> false, false);
        assertThat(peers.onStateChanged(WITHOUT_FIRST, true)).isEmpty();
        assertThat(peers.onGreeting(1, greeting("jars=bank SAME 2"))).isEmpty();
        assertThat(peers.onGreeting(2, greeting("jars=bank OTHER 1 2"))).isEmpty();
        assertThat(peers.shouldDrop(1, frame(MessageType.DECISION))).isTrue();
        assertThat(peers.onGreeting(3, greeting("jars=bank SAME 2"))).isEmpty();
        assertThat(peers.shouldDrop(1, frame(MessageType.DECISION))).isFalse();
        assertThat(peers.onGreeting(3, greeting("jars=bank OTHER 1 2")).orElseThrow())
                .contains("has not activated");
    }

    @Test
    void laggingReplicaWaitsForTheActivationIfItsPeersHaveDroppedItsVersion() {
        PeerJars peers = new PeerJars(0, 1, 0, OWN, Set.of(), () -> false, false);
        assertThat(peers.onStateChanged(OWN, true)).isEmpty();
        for (int peer = 1; peer <= 3; peer++) {
            assertThat(peers.onGreeting(peer, greeting("jars=bank OTHER 2"))).isEmpty();
        }
        assertThat(peers.shouldDrop(1, frame(MessageType.COMMIT))).isTrue();
        assertThat(peers.onStateChanged(List.of(), true)).isEmpty();
        assertThat(peers.shouldDrop(1, frame(MessageType.COMMIT))).isFalse();
    }

    @Test
    void replicaWithoutJarsAcceptsAPeerOfAnEarlierRelease() {
        PeerJars peers = new PeerJars(0, 1, 0, List.of(), Set.of(), () -> true, false);
        assertThat(peers.onGreeting(1, Bytes.EMPTY)).isEmpty();
        assertThat(peers.shouldDrop(1, frame(MessageType.COMMIT))).isFalse();
    }

    @Test
    void peerWithoutTheFirstVersionIsAcceptedAfterTheFirstCheckpoint() {
        AtomicBoolean emptyState = new AtomicBoolean(true);
        PeerJars peers = new PeerJars(0, 1, 0, OWN, Set.of(), emptyState::get, false);
        assertThat(peers.onGreeting(1, greeting("jars=bank OTHER 2"))).isEmpty();
        assertThat(peers.shouldDrop(1, frame(MessageType.COMMIT))).isTrue();
        emptyState.set(false);
        assertThat(peers.shouldDrop(1, frame(MessageType.COMMIT))).isFalse();
    }

    @Test
    void recoveredReplicaAcceptsPeersThatHaveDroppedTheFirstVersion() {
        PeerJars peers = new PeerJars(0, 1, 2, OWN, Set.of(), () -> true, false);
        assertThat(peers.onGreeting(1, greeting("jars=bank OTHER 2 3"))).isEmpty();
        assertThat(peers.onGreeting(2, greeting("jars=bank OTHER 2 3"))).isEmpty();
        assertThat(peers.shouldDrop(1, frame(MessageType.COMMIT))).isFalse();
    }

    @Test
    void replicaThatLostItsStateFetchesOneButExecutesNothingBefore() {
        AtomicBoolean emptyState = new AtomicBoolean(true);
        PeerJars peers = new PeerJars(0, 1, 0, OWN, Set.of(), emptyState::get, true);
        assertThat(peers.onGreeting(1, greeting("jars=bank OTHER 2 3"))).isEmpty();
        assertThat(peers.onGreeting(2, greeting("jars=bank OTHER 2 3"))).isEmpty();

        assertThat(MessageType.values())
                .filteredOn(type -> peers.shouldDrop(1, frame(type)))
                .containsExactly(MessageType.COMMIT, MessageType.DECISION);
        emptyState.set(false);
        assertThat(MessageType.values()).noneMatch(type -> peers.shouldDrop(1, frame(type)));
    }

    @Test
    void faultyPeerCannotRelayDecisionsToAReplicaThatStartsAtADifferentVersion() {
        AtomicBoolean emptyState = new AtomicBoolean(true);
        PeerJars peers = new PeerJars(0, 1, 0, OWN, Set.of(), emptyState::get, true);
        assertThat(peers.onGreeting(3, greeting("jars=bank SAME 1 2"))).isEmpty();
        assertThat(peers.shouldDrop(3, frame(MessageType.DECISION))).isTrue();
        assertThat(peers.onGreeting(1, greeting("jars=bank OTHER 2 3"))).isEmpty();
        assertThat(peers.onGreeting(2, greeting("jars=bank OTHER 2 3"))).isEmpty();

        assertThat(MessageType.values())
                .filteredOn(type -> peers.shouldDrop(3, frame(type)))
                .containsExactly(MessageType.COMMIT, MessageType.DECISION);
        emptyState.set(false);
        assertThat(peers.shouldDrop(3, frame(MessageType.DECISION))).isFalse();
    }

    /** Even matching jars with version 1 prove nothing, because the service may have been added later. */
    @Test
    void replicaThatLostItsStateDoesNotReplayTheLog() {
        AtomicBoolean emptyState = new AtomicBoolean(true);
        PeerJars peers = new PeerJars(0, 1, 0, OWN, Set.of(), emptyState::get, true);
        for (int peer = 1; peer <= 3; peer++) {
            assertThat(peers.onGreeting(peer, greeting("jars=bank SAME 1 2"))).isEmpty();
        }

        assertThat(MessageType.values())
                .filteredOn(type -> peers.shouldDrop(3, frame(type)))
                .containsExactly(MessageType.COMMIT, MessageType.DECISION);
        emptyState.set(false);
        assertThat(peers.shouldDrop(3, frame(MessageType.DECISION))).isFalse();
    }

    @Test
    void replicaWithoutJarsReplaysTheLogAfterItLostItsState() {
        PeerJars peers = new PeerJars(0, 1, 0, List.of(), Set.of(), () -> true, true);
        assertThat(MessageType.values()).noneMatch(type -> peers.shouldDrop(3, frame(type)));
    }

    @Test
    void newReplicaExecutesOnlyAfterMoreThanFPeersStartAtItsVersion() {
        PeerJars peers = new PeerJars(0, 1, 0, WITHOUT_FIRST, Set.of(), () -> true, false);
        assertThat(peers.onGreeting(3, greeting("jars=bank SAME 2"))).isEmpty();
        assertThat(peers.shouldDrop(3, frame(MessageType.DECISION))).isTrue();
        assertThat(peers.onGreeting(1, greeting("jars=bank SAME 2"))).isEmpty();
        assertThat(peers.shouldDrop(3, frame(MessageType.DECISION))).isFalse();
    }

    @Test
    void faultyPeerCannotBlockANewReplicaThatStartsAtTheSameVersion() {
        PeerJars peers = new PeerJars(0, 1, 0, OWN, Set.of(), () -> true, false);
        assertThat(peers.onGreeting(3, greeting("jars=bank OTHER 2 3"))).isEmpty();
        assertThat(peers.onGreeting(1, greeting("jars=bank SAME 1 2"))).isEmpty();
        assertThat(peers.onGreeting(2, greeting("jars=bank SAME 1 2"))).isEmpty();
        assertThat(peers.shouldDrop(1, frame(MessageType.DECISION))).isFalse();
    }

    @Test
    void replicaWhoseServiceHasMovedToAPinnedJarAcceptsPeersWithAnyOldJar() {
        PeerJars peers = new PeerJars(0, 1, 0, List.of(), Set.of("bank"), () -> false, false);
        assertThat(peers.onGreeting(1, greeting("jars=bank OTHER 1 2"))).isEmpty();
        assertThat(peers.onGreeting(2, greeting("jars=shop OTHER 1 2"))).isEmpty();
        assertThat(peers.shouldDrop(1, frame(MessageType.COMMIT))).isFalse();
        assertThat(peers.shouldDrop(2, frame(MessageType.COMMIT))).isTrue();
    }

    @Test
    void everyFrameOfAPeerWithIncompatibleJarsIsDropped() {
        PeerJars peers = new PeerJars(0, 1, 0, OWN, Set.of(), () -> true, true);
        assertThat(peers.onGreeting(1, greeting("jars=bank OTHER 1 2"))).isEmpty();
        assertThat(MessageType.values()).allMatch(type -> peers.shouldDrop(1, frame(type)));
    }

    private static Bytes frame(MessageType type) {
        return Bytes.wrap(new byte[] {type.code()});
    }

    private static boolean ignores(String greeting, boolean emptyState) {
        PeerJars peers = new PeerJars(0, 1, 0, OWN, Set.of(), () -> emptyState, false);
        assertThat(peers.onGreeting(2, greeting("jars=bank SAME 1 2"))).isEmpty();
        assertThat(peers.onGreeting(3, greeting("jars=bank SAME 1 2"))).isEmpty();
        assertThat(peers.onGreeting(1, greeting(greeting))).isEmpty();
        return peers.shouldDrop(1, frame(MessageType.COMMIT));
    }

    private static Bytes greeting(String text) {
        return Bytes.utf8(text.replace("SAME", SAME).replace("OTHER", "b".repeat(64)));
    }
}

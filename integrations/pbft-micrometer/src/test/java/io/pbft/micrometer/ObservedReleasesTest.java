package io.pbft.micrometer;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.observation.ObservationRegistry;
import io.pbft.crypto.Bytes;
import io.pbft.replica.Releases;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.testing.InMemoryState;
import org.junit.jupiter.api.Test;

class ObservedReleasesTest {
    @Test
    void versionCanBeActivatedThroughTheObservationLayer() {
        Bytes migrated = Bytes.utf8("migrated");
        Releases releases = Releases.of("kv", 1, new KvStateMachine())
                .with(2, new KvStateMachine(), state -> state.put(migrated, migrated));
        InMemoryState state = new InMemoryState();
        state.activate(ReplicaObservations.over(releases, 0, ObservationRegistry.NOOP), "kv", 2);
        assertThat(state.get(migrated)).contains(migrated);
    }
}

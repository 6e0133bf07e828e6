package io.pbft.replica.server.disk;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.replica.server.disk.CommitHorizon.Bound;
import java.util.List;
import org.junit.jupiter.api.Test;

class CommitHorizonTest {
    private static CommitHorizon of(Bound... bounds) {
        return new CommitHorizon(0, 0, 3, List.of(bounds));
    }

    @Test
    void laggingReplicaAndLyingPeerCannotLowerTheHorizon() {
        assertThat(of(new Bound(5, 64), new Bound(5, 0), new Bound(5, 70)).since(5))
                .hasValue(70);
    }

    @Test
    void lyingPeerCannotRaiseTheHorizonOnceAllHaveResponded() {
        assertThat(of(new Bound(5, 70), new Bound(5, Long.MAX_VALUE), new Bound(5, 70), new Bound(5, 70))
                        .since(5))
                .hasValue(70);
    }

    @Test
    void responsesToEarlierRequestsDoNotCount() {
        assertThat(of(new Bound(5, 64), new Bound(5, 64), new Bound(4, 64)).since(5))
                .isEmpty();
    }
}

package io.pbft.replica.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signature;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StateNodes;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Replicas 0 and 1 sign a state and replace it. The faulty replica 3 then certifies it, but does not serve it. */
class OldSignaturesTest extends StateSyncFixture {
    private static final Signature UNCHECKED = Signature.copyOf(new byte[Signature.SIZE], 0, Signature.SIZE);

    private static CheckpointCertificate certificate(long seq, Digest state, int... signers) {
        return new CheckpointCertificate(
                seq,
                state,
                IntStream.of(signers)
                        .mapToObj(id -> new Signed<>(new Checkpoint(seq, state, id), UNCHECKED))
                        .toList());
    }

    private Digest execute(long seq, String version, int... replicas) {
        for (int id : replicas) {
            stores.get(id).state().put(Bytes.utf8("key-" + seq), Bytes.utf8(version));
            stores.get(id).takeCheckpoint(seq, Map.of(), digest -> {});
        }
        return stores.get(replicas[0]).durableRoot();
    }

    private void assertInstalls(CheckpointCertificate target, int... replicas) {
        lies.set(3, message -> new StateNodes(target.seq(), false, List.of()));
        for (int id : replicas) {
            installed.clear();
            syncs.get(id).startOrRetarget(target);
            run(2_000);
            assertThat(stores.get(id).durableRoot())
                    .as("the root of replica %d after fetching checkpoint %d", id, target.seq())
                    .isEqualTo(target.state());
        }
    }

    @Test
    void signedStateSurvivesARollbackThatFetchesTheStableCheckpoint() {
        Digest stable = execute(2 * SEQ, "a", 2);
        Digest signed = execute(3 * SEQ, "b", 0, 1);
        syncs.forEach(sync -> sync.keep(Map.of(3 * SEQ, signed)));
        assertInstalls(certificate(2 * SEQ, stable, 1, 2, 3), 0, 1);
        assertThat(stores.get(0).hasCheckpoint(SEQ)).isFalse();
        execute(3 * SEQ, "a", 0, 1, 2);

        assertInstalls(certificate(3 * SEQ, signed, 0, 1, 3), 2, 1, 0);
    }

    @Test
    void unsignedStateIsNotServedInPlaceOfTheFetchedOne() {
        execute(2 * SEQ, "b", 0);
        CheckpointCertificate target = certificate(2 * SEQ, execute(2 * SEQ, "a", 2), 2, 3);
        assertInstalls(target, 0);
        lies.set(2, lies.get(3));

        assertInstalls(target, 1);
    }

    @ParameterizedTest
    @ValueSource(longs = {2 * SEQ, 3 * SEQ})
    void signedStateSurvivesTheTransferOfAnUnstableCheckpoint(long seq) {
        Digest signed = execute(2 * SEQ, "b", 0, 1);
        syncs.forEach(sync -> sync.keep(Map.of(2 * SEQ, signed)));
        assertInstalls(certificate(seq, execute(seq, "a", 2), 2, 3), 0, 1);

        assertInstalls(certificate(2 * SEQ, signed, 0, 1, 3), 2, 1, 0);
    }
}

package io.pbft.simulator.world;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signature;
import io.pbft.protocol.Place;
import io.pbft.protocol.ledger.LedgerHead;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.RequestNotice;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.client.FollowRequest;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Request;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class MessageHashTest {
    private static final Signature SIGNATURE = Signature.copyOf(new byte[Signature.SIZE], 0, Signature.SIZE);
    private static final Bytes KEY = Bytes.utf8("key");

    @Test
    void statusHashCoversTheAwaitedField() {
        Status plain = new Status(1, false, 2, 0, false);
        assertDistinctHashes(
                plain,
                plain.asSlowPrimaryReport(),
                new Status(1, false, 2, 0, false, 8),
                new Status(1, false, 2, 0, false, 16));
    }

    @Test
    void detailsDoNotChangeRandomDecisions() {
        assertThat(MessageHash.decisionKey(new Status(1, false, 2, 0, false, 8)))
                .isEqualTo(MessageHash.decisionKey(new Status(1, false, 2, 0, false)))
                .isNotEqualTo(MessageHash.decisionKey(new Status(1, false, 3, 0, false)));
    }

    @Test
    void readRequestHashCoversTheEra() {
        assertDistinctHashes(
                new ReadRequest(1, true, true, KEY, 0),
                new ReadRequest(1, true, true, KEY, 1),
                new ReadRequest(1, true, true, KEY, 2));
    }

    @Test
    void followRequestHashCoversTheKeyLimitAndTheEra() {
        assertDistinctHashes(follow(Bytes.EMPTY, 0), follow(KEY, 0), follow(Bytes.EMPTY, 1), follow(KEY, 1));
    }

    @Test
    void requestNoticeHashCoversTheOperationCount() {
        assertDistinctHashes(new RequestNotice(0, 1, 1, 1, false), new RequestNotice(0, 1, 1, 2, false));
    }

    @Test
    void checkpointHashCoversTheEraTheBoundaryAndTheLedger() {
        Digest other = Digest.of(KEY);
        assertDistinctHashes(
                checkpoint(0, Optional.empty(), Optional.empty()),
                checkpoint(1, Optional.empty(), Optional.empty()),
                checkpoint(0, Optional.of(new Checkpoint.Boundary(8, Digest.ZERO)), Optional.empty()),
                checkpoint(0, Optional.of(new Checkpoint.Boundary(16, Digest.ZERO)), Optional.empty()),
                checkpoint(0, Optional.of(new Checkpoint.Boundary(8, other)), Optional.empty()),
                checkpoint(0, Optional.empty(), Optional.of(new LedgerHead(8, Digest.ZERO))),
                checkpoint(0, Optional.empty(), Optional.of(new LedgerHead(16, Digest.ZERO))),
                checkpoint(0, Optional.empty(), Optional.of(new LedgerHead(8, other))));
    }

    @Test
    void batchBodyHashCoversTheClientKeys() {
        List<Signed<Request>> requests = List.of(new Signed<>(new Request(0, 1, 1, 1, -1, List.of(KEY)), SIGNATURE));
        PublicKey key = new PublicKey(Digest.ZERO.toBytes());
        assertDistinctHashes(
                new BatchBody(new Batch(1, requests)), new BatchBody(new Batch(1, requests, List.of(key))));
    }

    private static Message follow(Bytes keyLimit, long era) {
        return new FollowRequest(1, 2, Bytes.EMPTY, keyLimit, Place.NOW, 3, true, true, era);
    }

    private static Message checkpoint(long era, Optional<Checkpoint.Boundary> boundary, Optional<LedgerHead> ledger) {
        return new Signed<>(new Checkpoint(8, Digest.ZERO, 0, era, boundary, ledger), SIGNATURE);
    }

    private static void assertDistinctHashes(Message... messages) {
        assertThat(Stream.of(messages).map(MessageHash::of)).doesNotHaveDuplicates();
    }
}

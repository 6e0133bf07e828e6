package io.pbft.replica.driver;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Rights;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Descriptor;
import io.pbft.protocol.governance.Genesis;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.kv.KvStateMachine;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ReplayDriverTest {
    private static final long NOW = 1_700_000_000_000L;

    private final ClusterConfig genesis = Genesis.build(
            IntStream.range(0, 4).mapToObj(ReplayDriverTest::founder).toList(),
            3,
            ProtocolParameters.builder().ledger(1).build());
    private final ReplayDriver driver =
            new ReplayDriver(genesis, genesis, new MemoryStateStore(new MemoryStateStore.Disk()), new KvStateMachine());

    static Signer signer(String name) {
        return new Ed25519().signer(Digest.of(Bytes.utf8(name)).toBytes());
    }

    static Descriptor founder(int id) {
        Descriptor.Replica replica = new Descriptor.Replica(
                "127.0.0.1", 7000 + id, signer("replica " + id).publicKey());
        return new Descriptor(
                "org" + id,
                signer("approver " + id).publicKey(),
                signer("operator " + id).publicKey(),
                List.of(replica));
    }

    private void execute(Signer sender, Request... requests) {
        Sealer sealer = new Sealer(genesis.clusterId(), NodeId.client(requests[0].client()), sender);
        Batch batch = new Batch(
                NOW,
                Stream.of(requests)
                        .map(request -> sealer.seal(request).message())
                        .toList(),
                Collections.nCopies(requests.length, sender.publicKey()));
        driver.execute(batch.digest(), batch);
    }

    private static Bytes put(String key) {
        return new KvOperation.Put(Bytes.utf8(key), Bytes.EMPTY).encode();
    }

    /** The batch starts with a call that has no outcome, and contains an outcome that has no call. */
    @Test
    void writesBelongToTheirOperationAfterAQuotaCallAndARejection() {
        driver.trackDetails();
        ClientRecord shop = new ClientRecord(signer("shop").publicKey(), "shop", "org1", Rights.ALL);
        Proposal proposal = new Proposal(
                genesis.clusterId(),
                genesis.charter().id(),
                1,
                NOW + 1_000,
                List.of(new Action.AddClient(shop, 1 << 20)));
        Proposal.Approved approved = new Proposal.Approved(
                proposal,
                Stream.of(0, 1, 2)
                        .map(id -> proposal.approve(signer("approver " + id)))
                        .toList());
        Bytes submit = new AdminOperation.SubmitProposal(approved).encode();
        execute(signer("operator 0"), new Request(Administrators.FIRST_ID, 1, 1, 1, 0, List.of(submit)));

        execute(
                signer("shop"),
                new Request(0, 1, 1, 1, 0, List.of(put("a"))),
                new Request(0, 1, 1, 1L << 40, 0, List.of(put("outside the window"))),
                new Request(0, 1, 1, 2, 0, List.of(Bytes.utf8("malformed"), put("b"))));

        assertThat(driver.details())
                .allMatch(details -> details.caller().orElseThrow().owner().equals("org1"))
                .map(details -> details.writes().stream()
                        .map(write -> write.key().toUtf8())
                        .toList())
                .containsExactly(List.of("a"), List.of(), List.of(), List.of("b"));
    }
}

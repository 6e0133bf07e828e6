package io.pbft.replica.ledger;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.MerkleTree;
import io.pbft.crypto.Signature;
import io.pbft.protocol.ledger.LedgerEntry;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.repair.ApprovedRepair;
import io.pbft.protocol.repair.Repair;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.ledger.files.MemoryLedgerFiles;
import io.pbft.replica.ledger.testing.SignedHistory;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests copies in which several entries have the same request, as they do after a deferral. */
class CompactBodyTest {
    private static final String BODIES = "bodies/0/0";
    private static final String OPERATION = "x".repeat(100_000);

    private final SignedHistory history = new SignedHistory();
    private final MemoryLedgerFiles files = new MemoryLedgerFiles();
    private final LedgerReader reader = new LedgerReader(LedgerSource.of(files));

    private LedgerDirectory append() {
        LedgerDirectory directory = history.open(files);
        directory.compactIf(() -> true);
        history.append(directory, 0, history.entries.size());
        directory.sync();
        return directory;
    }

    private LedgerDirectory write(int turns) {
        history.execute(turns, OPERATION).checkpoint();
        LedgerDirectory directory = append();
        directory.certify(history.head());
        return directory;
    }

    private static long copies(MemoryLedgerFiles disk, String file) {
        return disk.size(file) / OPERATION.length();
    }

    @Test
    void observerCompactsOnlyIfItsSourceDoes() {
        MemoryLedgerFiles compact = new MemoryLedgerFiles();
        MemoryLedgerFiles plain = new MemoryLedgerFiles();
        new TestFollower(history.open(compact)).follow(write(100).source());
        new TestFollower(history.open(plain))
                .follow(history.write(new MemoryLedgerFiles()).source());

        assertThat(copies(compact, BODIES)).isOne();
        assertThat(copies(plain, BODIES)).isEqualTo(100);
        assertThat(history.read(LedgerSource.of(compact))).isEqualTo(history.bodies);
        assertThat(reader.records(0, 100).thenCompose(reader::bodies).join().size())
                .as("the expanded size limits a group")
                .isLessThan((8 << 20) / OPERATION.length());
    }

    @Test
    void segmentIsReadableAfterThePreviousOneIsPruned() {
        int boundary = LedgerLayout.SEGMENT_ENTRIES;
        history.execute(boundary - 3, "small");
        write(6);
        files.replace(BODIES, Bytes.EMPTY);

        assertThat(reader.records(boundary, boundary + 3)
                        .thenCompose(reader::bodies)
                        .join())
                .isEqualTo(history.bodies.subList(boundary, boundary + 3));
        assertThat(copies(files, "bodies/0/1")).isOne();
    }

    @Test
    void executingAgainAfterACrashKeepsTheSyncedRecords() {
        history.execute(5, OPERATION).checkpoint();
        append();
        List<IndexRecord> synced = reader.records(0, 5).join();
        files.crash(new Random(1));

        append();

        assertThat(reader.records(0, 5).join()).isEqualTo(synced);
        assertThat(copies(files, BODIES)).isOne();
    }

    @Test
    void refetchedBodiesDoNotReferToCorruptOperations() {
        LedgerDirectory directory = write(5);
        files.write(BODIES, 1_000, Bytes.utf8("corrupt"));
        LedgerCopier copier = new LedgerCopier(directory, SignedHistory.SCHEME, Runnable::run);

        new LedgerScrubber(directory, copier, corruption -> {}).step();
        copier.fillGap(List.of(history.write(new MemoryLedgerFiles()).source())).join();

        assertThat(history.read(directory.source())).isEqualTo(history.bodies);
        assertThat(copies(files, BODIES)).isEqualTo(2);
    }

    @Test
    void everyChangedByteOfACompactBodyIsReportedForItsEntry() {
        write(2);
        IndexRecord record = reader.records(1, 2).join().get(0);
        assertThat(record.isCompact()).isTrue();
        for (long at = record.offset(); at < files.size(BODIES); at++) {
            Bytes intact = files.read(BODIES, at, 1);
            for (int mask : List.of(1, 0x40, 0x80)) {
                files.write(BODIES, at, Bytes.wrap(new byte[] {(byte) (intact.get(0) ^ mask)}));
                assertThatThrownBy(() -> LedgerReader.await(reader.bodies(List.of(record))))
                        .isInstanceOf(LedgerException.class)
                        .hasMessageStartingWith("entry 1,");
            }
            files.write(BODIES, at, intact);
        }
    }

    @Test
    void refetchReplacesARecordThatIsLongerThanItsBody() {
        LedgerDirectory directory = write(1);
        WireWriter altered = new WireWriter();
        new IndexRecord(0, history.entries.get(0), 0, (int) files.size(BODIES) + 1, 1).put(altered);
        files.write(LedgerLayout.indexFile(0), 0, altered.toBytes());
        LedgerCopier copier = new LedgerCopier(directory, SignedHistory.SCHEME, Runnable::run);

        new LedgerScrubber(directory, copier, corruption -> {}).step();
        copier.fillGap(List.of(history.write(new MemoryLedgerFiles()).source())).join();

        assertThat(history.read(directory.source())).isEqualTo(history.bodies);
    }

    @Test
    void observerFollowsARequestAcrossAnEraChange() {
        Signed<Request> request = history.request(OPERATION);
        history.execute(3, request).reconfigure().execute(3, request).checkpoint();
        LedgerDirectory source = append();
        source.putEra(1, history.eras.get(0));
        source.certify(history.head());
        MemoryLedgerFiles copy = new MemoryLedgerFiles();

        new TestFollower(history.open(copy)).follow(source.source());

        assertThat(history.read(LedgerSource.of(copy))).isEqualTo(history.bodies);
        assertThat(copies(copy, BODIES)).isOne();
    }

    @Test
    void bodyAfterARepairRefersToADroppedEntryAndIsCopied() {
        history.execute(2, OPERATION);
        LedgerDirectory directory = append();
        ApprovedRepair repair = new ApprovedRepair(
                new Repair(Digest.ZERO, 0, 0, 1, 2, "", List.of(Digest.ZERO), Optional.empty()), List.of());
        List<Bytes> parts = LedgerBody.encode(Batch.NULL, repair.encode());
        List<LedgerBody> bodies =
                List.of(new LedgerBody(Batch.NULL, List.of(), Optional.of(repair)), history.bodies.get(1));
        directory.resume(history.frontier(0));
        directory.append(
                new LedgerEntry(1, 1, Digest.ofBoth(parts.get(0), parts.get(1)), MerkleTree.EMPTY_ROOT, 0),
                bodies.get(0));
        directory.append(history.entries.get(1), bodies.get(1));

        List<IndexRecord> records = reader.records(0, 2).join();
        LedgerDirectory copy = history.open(new MemoryLedgerFiles());
        copy.store(history.frontier(0), records, reader.storedBodies(records).join());

        LedgerReader copied = new LedgerReader(copy.source());
        assertThat(copied.records(0, 2).thenCompose(copied::bodies).join()).isEqualTo(bodies);
        assertThat(copies(files, BODIES)).isOne();
    }

    /** Appends batches that each repeat 150 requests of the previous one. */
    private List<LedgerBody> appendManyClients(LedgerDirectory directory, int batches) {
        Signature signature = history.request("").signature();
        List<LedgerBody> bodies = new ArrayList<>();
        for (int seq = 1; seq <= batches; seq++) {
            List<Signed<Request>> requests = IntStream.range(100 * seq, 100 * seq + 250)
                    .mapToObj(client -> new Request(
                            client, 1, 1, 1, 0, List.of(Bytes.EMPTY, Bytes.utf8((client + " ").repeat(50)))))
                    .map(request -> new Signed<>(request, signature))
                    .toList();
            Batch batch = new Batch(seq, requests);
            bodies.add(new LedgerBody(batch, List.of(), Optional.empty()));
            directory.append(new LedgerEntry(seq, seq, batch.digest(), MerkleTree.EMPTY_ROOT, 0), bodies.get(seq - 1));
        }
        return bodies;
    }

    private LedgerReader countingReader(AtomicLong bytes, int bytesPerRead) {
        return new LedgerReader((file, offset, length) -> {
            bytes.addAndGet(bytesPerRead + length);
            return LedgerSource.of(files).read(file, offset, length);
        });
    }

    @Test
    void deferredRequestsOfManyClientsAreCheapToServe() {
        List<LedgerBody> bodies = appendManyClients(append(), 60);
        List<IndexRecord> records = reader.records(0, 60).join();
        AtomicLong cost = new AtomicLong();

        assertThat(countingReader(cost, LedgerServer.READ_COST_BYTES)
                        .bodies(records)
                        .join())
                .isEqualTo(bodies);

        assertThat(cost.get()).isLessThan(3 * files.size(BODIES));
        assertThat(reader.leadingBodies(records).join().size()).isEqualTo(60);
        IndexRecord last = records.get(59);
        assertThat(CompactBody.decode(last, files.read(BODIES, last.offset(), last.length()))
                        .references())
                .hasSize(CompactBody.REFERENCES_MAX);
    }

    @Test
    void distantReferencesLimitAStepButDoNotMultiplyTheBytesRead() {
        LedgerDirectory directory = append();
        List<LedgerBody> bodies = appendManyClients(directory, 60);
        for (int i = 0; i < 17; i++) {
            history.execute(1, "x".repeat(1_000_000));
            directory.append(history.entries.get(i), history.bodies.get(i));
        }
        long start = files.size(BODIES);
        // In this order, no batch can refer to a request that the previous one has stored again.
        Collections.reverse(bodies);
        bodies.forEach(
                body -> directory.append(new LedgerEntry(1, 1, body.batch().digest(), MerkleTree.EMPTY_ROOT, 0), body));
        List<IndexRecord> records = reader.records(77, 137).join();
        AtomicLong bytes = new AtomicLong();

        assertThat(countingReader(bytes, 0).bodies(records).join()).isEqualTo(bodies);

        assertThat(bytes.get()).isLessThan(3 * (files.size(BODIES) - start));
        assertThat(reader.leadingBodies(records).join().size()).isOne();
    }
}

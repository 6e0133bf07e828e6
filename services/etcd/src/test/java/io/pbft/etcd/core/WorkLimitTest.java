package io.pbft.etcd.core;

import static io.pbft.crypto.Bytes.utf8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.testing.AccessCounter;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.Kv.Compare;
import io.pbft.etcd.api.Kv.CompareResult;
import io.pbft.etcd.api.Kv.CompareTarget;
import io.pbft.etcd.api.Kv.DeleteRangeRequest;
import io.pbft.etcd.api.Kv.DeleteRangeResponse;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.PutResponse;
import io.pbft.etcd.api.Kv.RequestOp;
import io.pbft.etcd.api.Kv.TxnRequest;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.CallCodec;
import io.pbft.etcd.codec.Command;
import io.pbft.etcd.codec.HistoryPosition;
import io.pbft.etcd.codec.KeyRange;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.replica.Operation;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Counts the state that commands access. The reference is a scan of the key-value service. */
class WorkLimitTest {
    private static final int SCAN_ENTRIES = 1_000;
    private static final int SCAN_BYTES = 4 << 20;
    private static final Bytes FIRST = utf8("k");
    private static final Bytes END = utf8("l");
    private static final DeleteRangeRequest DELETE_ALL = new DeleteRangeRequest(FIRST, END, false);

    private final LocalCluster cluster = new LocalCluster();

    private static Call txn(List<Compare> compares, List<RequestOp> ops) {
        return new Call.Txn(new TxnRequest(compares, ops, List.of()), false);
    }

    private static Compare allValues(CompareResult result, Bytes value) {
        return new Compare(result, CompareTarget.VALUE, FIRST, 0, value, END);
    }

    private static Compare allExist() {
        return new Compare(CompareResult.GREATER, CompareTarget.VERSION, FIRST, 0, Bytes.EMPTY, END);
    }

    private static RequestOp nested(List<RequestOp> ops) {
        return new TxnRequest(List.of(), ops, List.of());
    }

    private static Bytes command(int copies, Call call) {
        return Command.encodeBatch(Collections.nCopies(copies, CallCodec.encode(call)));
    }

    /** Runs commands in one batch, and checks that they cost little more than one scan each, plus their size. */
    private void assertCheap(Bytes... commands) {
        for (Bytes command : commands) {
            AccessCounter counter = new AccessCounter();
            new EtcdMachine().apply(Operation.of(command).withSeq(1_000_000), counter.wrap(cluster.state));
            assertThat(counter.entriesAccessed).as("entries").isLessThan(SCAN_ENTRIES * 3 / 2 + command.size());
            assertThat(counter.bytesAccessed).as("bytes").isLessThan(SCAN_BYTES + 64L * command.size());
        }
    }

    @Test
    void smallCommandCannotCompareManyLargeValues() {
        for (int i = 0; i < 20; i++) {
            cluster.put("k" + i, Bytes.wrap(new byte[500_000]), 0);
        }
        Compare compare = allValues(CompareResult.GREATER, Bytes.EMPTY);
        assertCheap(command(1, txn(Collections.nCopies(20, compare), List.of())));
        assertThatThrownBy(() -> cluster.txn(new TxnRequest(List.of(compare), List.of(), List.of())))
                .hasMessage(EtcdError.TOO_MANY_KEYS.text());
        Compare differs = allValues(CompareResult.NOT_EQUAL, utf8("short"));
        assertThat(cluster.txn(new TxnRequest(List.of(differs), List.of(), List.of()))
                        .succeeded())
                .isTrue();
    }

    @Test
    void smallCommandCannotVisitManyKeys() {
        cluster.state.apply(new EtcdMachine(), Operation.of(command(1, new Call.GrantLease(7, 60))));
        cluster.fill(5_000, 0, 7);
        long revision = cluster.status().header().revision();
        assertCheap(
                command(10, txn(List.of(allExist()), List.of())),
                command(10, new Call.Scan(KeyRange.ALL, HistoryPosition.afterRevision(revision), 0, 0, false)),
                command(10, new Call.ReadChanges(KeyRange.of(END, Bytes.EMPTY), 0, revision, false)),
                command(10, new Call.TimeToLive(7, true, Bytes.EMPTY)),
                command(1, new Call.RevokeLease(7)),
                command(1, txn(List.of(), List.of(DELETE_ALL))));
    }

    @Test
    void deletedKeysCountAsWork() {
        cluster.fill(5_000, 0, 0);
        cluster.txn(List.of(DELETE_ALL));
        assertCheap(command(1, txn(List.of(), Collections.nCopies(100, DELETE_ALL))));
    }

    /** The manual states this key size. */
    @ParameterizedTest
    @CsvSource({"218, false", "219, true"})
    void keyOfMoreThan218BytesCostsTwoUnits(int keyBytes, boolean keysRemain) {
        for (int i = 100; i < 200; i++) {
            cluster.put("k" + i + "x".repeat(keyBytes - 4), "");
        }
        // A command without padding can pay for about 128 units.
        cluster.state.apply(new EtcdMachine(), Operation.of(command(1, txn(List.of(), List.of(DELETE_ALL)))));
        assertThat(cluster.txn(new TxnRequest(List.of(allExist()), List.of(), List.of()))
                        .succeeded())
                .isEqualTo(keysRemain);
    }

    @Test
    void readAheadCountsAsWork() {
        for (int i = 0; i < 5; i++) {
            cluster.put("k" + i, Bytes.wrap(new byte[90_000]), 0);
        }
        assertCheap(command(50, new Call.ReadChanges(KeyRange.ALL, 0, 0, false)));
    }

    @Test
    void transactionCannotMultiplyItsOwnWrites() {
        List<RequestOp> ops = new ArrayList<>();
        for (int i = 0; i < 1_000; i += 50) {
            ops.add(nested(IntStream.range(i, i + 50)
                    .<RequestOp>mapToObj(key -> PutRequest.of(utf8("k" + key), Bytes.EMPTY, 0))
                    .toList()));
        }
        ops.addAll(Collections.nCopies(20, nested(Collections.nCopies(50, DELETE_ALL))));
        assertCheap(command(1, txn(List.of(), ops)));
    }

    @Test
    void transactionCannotCopyItsOwnValue() {
        cluster.put("k", "");
        List<RequestOp> copies = Collections.nCopies(60, new PutRequest(FIRST, Bytes.EMPTY, 0, false, true, false));
        List<RequestOp> ops = new ArrayList<>(List.of(PutRequest.of(FIRST, Bytes.wrap(new byte[90_000]), 0)));
        ops.addAll(Collections.nCopies(5, nested(copies)));
        assertCheap(command(1, txn(List.of(), ops)));
    }

    @Test
    void onlyOneSingleHeartbeatInABatchRemovesHistory() {
        for (int i = 0; i < 3; i++) {
            cluster.fill(5_000, 0, 0);
        }
        cluster.compact(cluster.status().header().revision());
        long full = cluster.status().dbSize();
        while (cluster.status().dbSize() == full) {
            cluster.advance(100);
        }
        assertCheap(command(2, new Call.Heartbeat(9, 0)));
        long before = cluster.status().dbSize();
        Bytes beat = command(1, new Call.Heartbeat(9, 0));
        cluster.state.apply(new EtcdMachine(), Operation.of(beat).withSeq(1_000_000));
        assertThat(cluster.status().dbSize()).isLessThan(before).isGreaterThan(full / 2);
        assertCheap(beat);
    }

    @Test
    void heartbeatScansOnlyWhenSomethingIsDue() {
        AccessCounter counter = new AccessCounter();
        new EtcdMachine()
                .apply(
                        Operation.of(command(1, new Call.Heartbeat(9, 0))).withSeq(1_000_000),
                        counter.wrap(cluster.state));
        assertThat(counter.scanCount).isZero();
        // Without a lease, the front end would stop its heartbeats, and with them the clock.
        cluster.state.apply(new EtcdMachine(), Operation.of(command(1, new Call.GrantLease(1, 1_000))));
        cluster.advance(59_000);
        assertThat(cluster.state.scan(utf8("s"), Bytes.EMPTY, 10)).hasSize(2);
        cluster.advance(2_000);
        assertThat(cluster.state.scan(utf8("s"), Bytes.EMPTY, 10)).hasSize(1);
    }

    @Test
    void expiryDoesNotScanTheDeadlinesThatItHasDeleted() {
        for (int id = 1; id <= 2_000; id++) {
            cluster.state.apply(new EtcdMachine(), Operation.of(command(1, new Call.GrantLease(id, 5 + id % 10))));
        }
        AccessCounter counter = new AccessCounter();
        for (long millis = 0; millis < 20_000; millis += 100) {
            Operation beat = Operation.of(command(1, new Call.Heartbeat(9, millis)));
            new EtcdMachine()
                    .apply(
                            beat.withSeq(1_000_000 + millis).withTimeMillis(1_000_000 + millis),
                            counter.wrap(cluster.state));
        }
        assertThat(cluster.state.scan(utf8("d"), Bytes.EMPTY, 1)).isEmpty();
        assertThat(counter.deletedEntriesScanned).isLessThan(2_000);
    }

    @Test
    void writesShareOneCommandWhileTheFirstIsInFlight() {
        cluster.held = command -> true;
        for (int i = 0; i < 10; i++) {
            cluster.<PutResponse>start(done -> cluster.core.put(PutRequest.of(FIRST, Bytes.EMPTY, 0), done));
            cluster.settle();
        }
        int before = cluster.commands;
        cluster.held = command -> false;
        cluster.settle();
        assertThat(cluster.commands - before).isEqualTo(2);
        assertThat(cluster.get("k").kvs().get(0).version()).isEqualTo(10);
    }

    @Test
    void frontEndPaysForAnExpensiveRequestAndRunsItOnce() {
        cluster.fill(5_000, 0, 0);
        long revision = cluster.status().header().revision();
        List<Object> delete = cluster.<DeleteRangeResponse>start(done -> cluster.core.deleteRange(DELETE_ALL, done));
        List<Object> put =
                cluster.<PutResponse>start(done -> cluster.core.put(PutRequest.of(END, Bytes.EMPTY, 0), done));
        cluster.settle();
        assertThat(((DeleteRangeResponse) delete.get(0)).deleted()).isEqualTo(5_000);
        assertThat(put).singleElement().isInstanceOf(PutResponse.class);
        assertThat(cluster.status().header().revision()).isEqualTo(revision + 2);
    }
}

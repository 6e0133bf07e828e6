package io.pbft.etcd.core;

import static io.pbft.crypto.Bytes.utf8;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.etcd.api.Kv.DeleteRangeRequest;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.RangeRequest;
import io.pbft.etcd.api.Kv.RequestOp;
import io.pbft.etcd.api.Kv.TxnRequest;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.CallCodec;
import io.pbft.etcd.codec.Command;
import io.pbft.etcd.codec.HistoryPosition;
import io.pbft.etcd.codec.KeyRange;
import io.pbft.etcd.codec.Result;
import io.pbft.etcd.codec.ResultCodec;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.replica.Operation;
import io.pbft.testing.InMemoryState;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * Checks that version 2 has the results and the state of release 0.3.0. Many commands reach their work limit, so a change
 * in the accounting of work fails this test too.
 */
class Version2Test {
    /** Computed with the state machine in the jar of release 0.3.0. */
    private static final String RELEASED = "302f8ee29ed924811a6df1bcfdd1a0dbf2e47aa1c77ff3c66468c0a2bc0210da";

    private static final int KEYS = 3_000;

    private final Random random = new Random(1);
    private long revision = 1;

    @Test
    void resultsAndStateEqualThoseOfRelease030() {
        assertThat(digest(EtcdMachine.version2())).isEqualTo(RELEASED);
    }

    private String digest(EtcdMachine machine) {
        InMemoryState state = new InMemoryState();
        Digest digest = Digest.ZERO;
        for (int seq = 1; seq <= 3_000; seq++) {
            Bytes call = CallCodec.encode(call(seq * 100L));
            Bytes padded = random.nextBoolean() ? CallCodec.pad(call, call.size() + random.nextInt(20_000)) : call;
            if (random.nextInt(4) == 0) {
                // Version 3 reads this padding as the skip of a scan.
                padded = Bytes.wrap(new byte[] {12, 0, 0, 0, 4, 0, 0, 0, 9}).concat(padded);
            }
            Operation operation = Operation.of(Command.encodeBatch(List.of(padded)));
            Bytes result = state.apply(machine, operation.withSeq(seq).withTimeMillis(seq * 100L));
            if (ResultCodec.decode(result).get(0) instanceof Result.TxnResult executed) {
                revision = executed.baseRevision();
            }
            digest = Digest.of(digest.toBytes().concat(result));
        }
        for (StateView.Entry entry : state.scan(Bytes.EMPTY, Bytes.EMPTY, Integer.MAX_VALUE)) {
            digest = Digest.of(digest.toBytes().concat(entry.key()).concat(entry.value()));
        }
        return digest.toHex();
    }

    private Call call(long millis) {
        int first = random.nextInt(KEYS);
        KeyRange range = new KeyRange(key(first), key(first + random.nextInt(KEYS) - 10));
        long past = Math.max(1, revision - random.nextInt(50));
        long lease = 1L + random.nextInt(3);
        return switch (random.nextInt(16)) {
            case 0 -> new Call.GrantLease(lease, 5);
            case 1 ->
                random.nextInt(4) == 0 ? new Call.RevokeLease(lease) : new Call.TimeToLive(lease, true, range.from());
            case 2 -> new Call.Compact(random.nextInt(4) == 0 ? past : 0);
            case 3, 4 -> new Call.Heartbeat(1, millis);
            case 5, 6 -> new Call.Scan(range, HistoryPosition.afterRevision(past), 0, random.nextInt(3) * 20, true);
            case 7 -> new Call.ReadChanges(range, HistoryPosition.of(past, 0), revision, true);
            case 8 -> txn(List.of(RangeRequest.of(range.from(), range.to(), random.nextInt(3), past)));
            case 9 -> txn(List.of(new DeleteRangeRequest(range.from(), range.to(), random.nextBoolean())));
            case 10 -> txn(List.of(new DeleteRangeRequest(range.from(), Bytes.EMPTY, true)));
            default ->
                txn(IntStream.range(first, first + random.nextInt(100))
                        .<RequestOp>mapToObj(
                                i -> PutRequest.of(key(i), Bytes.wrap(new byte[i % 400]), first % 4 == 0 ? lease : 0))
                        .toList());
        };
    }

    private static Bytes key(int number) {
        return utf8("k" + (10_000 + number));
    }

    private static Call txn(List<RequestOp> ops) {
        return new Call.Txn(new TxnRequest(List.of(), ops, List.of()), false);
    }
}

package io.pbft.etcd.core;

import static io.pbft.crypto.Bytes.utf8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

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
import io.pbft.etcd.codec.EtcdLimits;
import io.pbft.etcd.codec.HistoryPosition;
import io.pbft.etcd.codec.KeyRange;
import io.pbft.etcd.codec.ResultCodec;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.Rights;
import io.pbft.replica.Operation;
import io.pbft.simulator.junit.SimulatedCluster;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Sends the state machine commands that no correct front end would send. */
class HostileClientTest {
    private final LocalCluster cluster = new LocalCluster();
    private final EtcdMachine machine = new EtcdMachine();

    private static Bytes command(Call call) {
        return Command.encodeBatch(List.of(CallCodec.encode(call)));
    }

    private static Call txn(List<RequestOp> ops) {
        return new Call.Txn(new TxnRequest(List.of(), ops, List.of()), false);
    }

    private Bytes apply(Bytes command) {
        return cluster.state.apply(machine, Operation.of(command));
    }

    private static Bytes randomCommand(Random random) {
        long small = random.nextInt(4);
        long view = HistoryPosition.of(random.nextInt(60), random.nextInt(3));
        Call call = switch (random.nextInt(16)) {
            case 0 -> new Call.GrantLease(small, small);
            case 1 -> new Call.RevokeLease(small);
            case 2 -> new Call.KeepAlive(small);
            case 3 -> new Call.Compact(random.nextInt(60));
            case 4 -> new Call.Heartbeat(random.nextInt(2), random.nextLong());
            case 5 -> new Call.Scan(KeyRange.ALL, view, view + small, (int) small, true);
            case 6 -> new Call.ReadChanges(KeyRange.ALL, view, random.nextInt(60), true);
            case 7 -> new Call.ReadValue(view, view, (int) small);
            case 8 -> new Call.TimeToLive(small, true, Bytes.EMPTY);
            case 9 -> new Call.ListLeases(random.nextLong());
            default -> new Call.Txn(new RandomRequests(random, 10, 3).txn(random.nextInt(60)), random.nextBoolean());
        };
        return command(call);
    }

    private static Bytes corrupt(Bytes command, Random random) {
        byte[] bytes = command.toByteArray();
        for (int i = random.nextInt(3); i > 0; i--) {
            bytes[random.nextInt(bytes.length)] = (byte) (random.nextBoolean() ? random.nextInt(4) : random.nextInt());
        }
        return Bytes.copyOf(bytes, 0, random.nextInt(10) == 0 ? random.nextInt(bytes.length) : bytes.length);
    }

    @Test
    void corruptCommandsAreRejectedCleanlyAndLeaveTheStoreConsistent() {
        Random random = new Random(1);
        int rejected = 0;
        for (int i = 0; i < 20_000; i++) {
            Operation operation = Operation.of(corrupt(randomCommand(random), random))
                    .withTimeMillis(i * 100L)
                    .withSeq(i);
            try {
                ResultCodec.decode(cluster.state.apply(machine, operation));
            } catch (MalformedMessage e) {
                rejected++;
            } catch (IllegalArgumentException e) {
                assertThat(e).hasMessageContaining("has no value part");
            } catch (IllegalStateException e) {
                assertThat(e).hasMessageContaining("heartbeat");
            }
        }
        assertThat(rejected).isBetween(2_000, 15_000);
        Bytes zero = Bytes.wrap(new byte[1]);
        assertThat(cluster.range(RangeRequest.of(zero, zero, 0, 0)).kvs()).isNotEmpty();
        assertThat(cluster.put("k", "v")).isGreaterThan(1_000);
    }

    @Test
    @Tag("slow")
    void stateMachineIsDeterministicUnderRandomFaults() {
        SimulatedCluster.of(() -> new EtcdMachine())
                .operations((number, generator) -> {
                    Random random = new Random(generator.nextLong());
                    return number % 4 == 3 ? corrupt(randomCommand(random), random) : randomCommand(random);
                })
                .sameSurroundings()
                .check(1, 5);
    }

    @Test
    void deepOrWideTransactionsAreMalformed() {
        TxnRequest deep = new TxnRequest(List.of(), List.of(), List.of());
        for (int i = 0; i < 200; i++) {
            deep = new TxnRequest(List.of(), List.of(deep), List.of());
        }
        Call tooDeep = new Call.Txn(deep, false);
        assertThatThrownBy(() -> apply(command(tooDeep))).isInstanceOf(MalformedMessage.class);
        TxnRequest empty = new TxnRequest(List.of(), List.of(), List.of());
        TxnRequest wide = new TxnRequest(List.of(), Collections.nCopies(64, empty), Collections.nCopies(64, empty));
        assertThatThrownBy(() -> apply(command(txn(Collections.nCopies(64, wide)))))
                .isInstanceOf(MalformedMessage.class);
    }

    @Test
    void writeCannotRunAsAQueryOrWithRestrictedPermissions() {
        Operation put = Operation.of(command(txn(List.of(PutRequest.of(utf8("k"), utf8("v"), 0)))));
        assertThatThrownBy(() -> cluster.state.query(machine, put)).hasMessageContaining("must be ordered");
        assertThatThrownBy(() -> cluster.state.apply(machine, put.withRights(new Rights(false, List.of(utf8("k"))))))
                .hasMessageContaining("restricted permissions");
        assertThat(cluster.get("k").count()).isZero();
    }

    @Test
    void uploadBelongsToOneClientAndOneCall() {
        Bytes call = CallCodec.encode(txn(List.of(PutRequest.of(utf8("k"), Bytes.wrap(new byte[300_000]), 0))));
        Bytes start = call.slice(0, EtcdLimits.COMMAND_BYTES_MAX);
        Operation part = Operation.of(Command.encodeUploadPart(1, 0, call.slice(start.size(), call.size())));
        assertThatThrownBy(() -> cluster.state.apply(machine, part.withClient(5)))
                .hasMessageContaining("heartbeat");
        cluster.state.apply(machine, part);
        assertThatThrownBy(() -> apply(Command.encodeFinishUpload(1, start, 1, Digest.ZERO)))
                .hasMessageContaining("different request");
        assertThatThrownBy(() -> apply(Command.encodeFinishUpload(1, start, 2, Digest.of(call))))
                .hasMessageContaining("part");
        apply(Command.encodeFinishUpload(1, start, 1, Digest.of(call)));
        assertThatThrownBy(() -> apply(Command.encodeFinishUpload(1, start, 1, Digest.of(call))))
                .hasMessageContaining("part");
        assertThat(cluster.get("k").kvs().get(0).version()).isOne();
    }

    @Test
    void smallCommandsCannotWriteUnboundedBytesInOneCheckpointInterval() {
        cluster.put("k", "v".repeat(1_000_000));
        PutRequest copy = new PutRequest(utf8("k"), Bytes.EMPTY, 0, false, true, false);
        Bytes padded = CallCodec.pad(CallCodec.encode(txn(List.of(copy))), 32_000);
        Operation operation = Operation.of(Command.encodeBatch(List.of(padded)));
        for (int i = 0; i < 640; i++) {
            cluster.state.apply(machine, operation.withSeq(100 + i / 10));
        }
        assertThat(cluster.status().dbSize()).isBetween(30L << 20, 40L << 20);
        assertThat(cluster.put("other", "v")).isPositive();
    }

    @Test
    void longKeysCountSeveralTimesAgainstTheLimits() {
        apply(command(new Call.GrantLease(7, 60)));
        String prefix = "k".repeat(3_990);
        for (int i = 0; i < 1_250; i++) {
            cluster.put(prefix + i, Bytes.EMPTY, 7);
        }
        assertThatThrownBy(() -> cluster.put(prefix, Bytes.EMPTY, 7)).hasMessageContaining("a lease may have");
        cluster.put(prefix, "");
        // A later read prevents the delete from continuing in the background.
        List<RequestOp> ops = List.of(new DeleteRangeRequest(utf8("k"), utf8("l"), false), RangeRequest.of(utf8("k")));
        assertThatThrownBy(() -> cluster.txn(ops)).hasMessageContaining("too many keys");
    }

    @Test
    void inventedFrontEndsCannotLockOutARealOne() {
        for (int speaker = 100; speaker < 500; speaker++) {
            apply(command(new Call.Heartbeat(speaker, 0)));
        }
        cluster.advance(3_000);
        assertThat(cluster.core.hasLeader()).isTrue();
        assertThat(cluster.state.scan(utf8("s"), Bytes.EMPTY, 1_000)).hasSize(256);
    }
}

package io.pbft.audit.history;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.Kv;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.CallCodec;
import io.pbft.etcd.codec.Command;
import io.pbft.etcd.codec.KeyRange;
import io.pbft.etcd.codec.ResultCodec;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.Write;
import io.pbft.zookeeper.tree.internal.TreeResult;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Decodes the operations of etcd's and ZooKeeper's front ends. Their effect is still opaque, because both services
 * return errors as regular results, and because leases, sessions and sequential nodes change keys that no request names.
 */
final class FrontEndOperations {
    private FrontEndOperations() {}

    static DecodedOperation etcd(Bytes bytes) {
        Command command = Command.decode(bytes);
        List<Call> calls = command instanceof Command.Batch batch ? batch.calls() : List.of();
        return new DecodedOperation(
                () -> calls.isEmpty() ? RecordText.SPARSE.of(command) : etcdText(calls, bytes),
                result -> RecordText.SPARSE.of(ResultCodec.decode(result)),
                calls.stream()
                        .flatMap(call -> call instanceof Call.Txn txn ? keys(txn.request()) : Stream.empty())
                        .toList(),
                List.of(EtcdMachine.SERVICE),
                !calls.isEmpty() && calls.stream().allMatch(FrontEndOperations::isHousekeeping));
    }

    private static String etcdText(List<Call> calls, Bytes bytes) {
        Bytes encodedAgain =
                Command.encodeBatch(calls.stream().map(CallCodec::encode).toList());
        return calls.stream()
                        .map(call -> RecordText.SPARSE.of(unwrap(call)))
                        .collect(Collectors.joining(", ", "[", "]"))
                + DecodedOperation.suffixIfInexact(bytes, encodedAgain);
    }

    /** Returns the request that etcd's client sent, if the front end has only wrapped it in a transaction. */
    private static Object unwrap(Call call) {
        return call instanceof Call.Txn txn
                        && txn.implicit()
                        && txn.request().compare().isEmpty()
                        && txn.request().failure().isEmpty()
                        && txn.request().success().size() == 1
                ? txn.request().success().get(0)
                : call;
    }

    private static boolean isHousekeeping(Call call) {
        return call instanceof Call.Heartbeat
                || call instanceof Call.KeepAlive
                || (call.isReadOnly() && !(call instanceof Call.Txn));
    }

    private static Stream<KeyRange> keys(Kv.RequestOp request) {
        return switch (request) {
            case Kv.PutRequest put -> Stream.of(DecodedOperation.only(put.key()));
            case Kv.RangeRequest range -> Stream.of(KeyRange.of(range.key(), range.rangeEnd()));
            case Kv.DeleteRangeRequest delete -> Stream.of(KeyRange.of(delete.key(), delete.rangeEnd()));
            case Kv.TxnRequest(var compares, var success, var failure) ->
                Stream.concat(
                        compares.stream().map(compare -> KeyRange.of(compare.key(), compare.rangeEnd())),
                        Stream.concat(success.stream(), failure.stream()).flatMap(FrontEndOperations::keys));
        };
    }

    static DecodedOperation zookeeper(Bytes bytes) {
        TreeRequest request = TreeRequest.decode(bytes);
        List<TreeRequest.SessionWrite> writes = request instanceof TreeRequest.Writes all ? all.writes() : List.of();
        boolean isQuery = request instanceof TreeRequest.Entries || request instanceof TreeRequest.Log;
        return new DecodedOperation(
                () -> RecordText.COMPLETE.of(request) + DecodedOperation.suffixIfInexact(bytes, request.encode()),
                result -> RecordText.COMPLETE.of(isQuery ? result : TreeResult.WriteResult.decode(result)),
                writes.stream()
                        .flatMap(write -> paths(write.write()))
                        .map(path -> DecodedOperation.only(Bytes.utf8(path)))
                        .toList(),
                List.of(TreeRequest.SERVICE),
                isQuery || request instanceof TreeRequest.Beat);
    }

    private static Stream<String> paths(Write write) {
        return switch (write) {
            case Write.Create create -> Stream.of(create.path());
            case Write.Delete delete -> Stream.of(delete.path());
            case Write.SetData set -> Stream.of(set.path());
            case Write.SetAcl set -> Stream.of(set.path());
            case Write.Check check -> Stream.of(check.path());
            case Write.Multi multi -> multi.parts().stream().flatMap(FrontEndOperations::paths);
            case Write.OpenSession _, Write.MoveSession _, Write.CloseSession _ -> Stream.empty();
        };
    }
}

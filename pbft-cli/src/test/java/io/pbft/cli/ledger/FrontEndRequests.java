package io.pbft.cli.ledger;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.Kv;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.CallCodec;
import io.pbft.etcd.codec.Command;
import io.pbft.protocol.service.Service;
import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.Write;
import io.pbft.zookeeper.tree.internal.TreeResult;
import java.util.List;
import java.util.Optional;

/** Sends the operations of an etcd and a ZooKeeper front end to a cluster or a state machine. */
final class FrontEndRequests {
    private static final long FRONT_END = 7;

    interface Target {
        Bytes execute(Bytes operation);
    }

    private final Target target;
    private long session;
    private long writes;

    /** A larger etcd command may do more work. */
    int paddedBytes;

    FrontEndRequests(Target target) {
        this.target = target;
    }

    void etcd(Call call) {
        Bytes padded = CallCodec.pad(CallCodec.encode(call), paddedBytes);
        target.execute(Service.prefix("etcd").concat(Command.encodeBatch(List.of(padded))));
    }

    void etcd(Kv.RequestOp request) {
        etcd(new Call.Txn(new Kv.TxnRequest(List.of(), List.of(request), List.of()), true));
    }

    void put(String key, String value, long lease) {
        etcd(Kv.PutRequest.of(Bytes.utf8(key), Bytes.utf8(value), lease));
    }

    void delete(String key, String rangeEnd) {
        etcd(new Kv.DeleteRangeRequest(Bytes.utf8(key), Bytes.utf8(rangeEnd), false));
    }

    void openSession() {
        zookeeper(new TreeRequest.Beat(FRONT_END, 0));
        session = write(new Write.OpenSession(60_000, Bytes.wrap(new byte[32])))
                .events()
                .get(0)
                .session();
    }

    void create(String path, String data, int flags) {
        write(new Write.Create(Write.CREATE, path, Optional.of(Bytes.utf8(data)), Acl.OPEN, flags, -1));
    }

    TreeResult.WriteResult write(Write write) {
        return zookeeper(new TreeRequest.Writes(
                FRONT_END, List.of(new TreeRequest.SessionWrite(++writes, session, 1, List.of(), write))));
    }

    private TreeResult.WriteResult zookeeper(TreeRequest request) {
        return TreeResult.WriteResult.decode(
                target.execute(Service.prefix("zookeeper").concat(request.encode())));
    }
}

package io.pbft.benchmarks.rival;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.kv.KvOperation;
import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.grpc.GrpcConfigKeys;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.statemachine.impl.BaseStateMachine;

/**
 * An Apache Ratis server with default settings that replicates a key-value map. It uses the same operation encoding as
 * pbft's key-value service, and fsyncs its log before it acknowledges an entry.
 */
public final class RatisServer {
    private RatisServer() {}

    /** Starts server {@code id} of the group whose members use {@code ports} on the loopback address. */
    public static RaftServer start(int id, List<Integer> ports, Path folder) throws IOException {
        RaftProperties properties = new RaftProperties();
        RaftServerConfigKeys.setStorageDir(properties, List.<File>of(folder.toFile()));
        GrpcConfigKeys.Server.setPort(properties, ports.get(id));
        RaftServer server = RaftServer.newBuilder()
                .setGroup(RatisGroupConfig.group(ports))
                .setProperties(properties)
                .setServerId(RaftPeerId.valueOf(RatisGroupConfig.peerId(id)))
                .setStateMachine(new MapStateMachine())
                .build();
        server.start();
        return server;
    }

    /** Stores the map only in memory, because Ratis replays its log after a restart. */
    private static final class MapStateMachine extends BaseStateMachine {
        private static final Message DONE = Message.valueOf("done");
        private final Map<Bytes, Bytes> map = new ConcurrentSkipListMap<>();

        @Override
        public CompletableFuture<Message> applyTransaction(TransactionContext transaction) {
            byte[] operation =
                    transaction.getStateMachineLogEntry().getLogData().toByteArray();
            if (KvOperation.decode(Bytes.wrap(operation)) instanceof KvOperation.Put put) {
                map.put(put.key(), put.value());
            }
            var entry = transaction.getLogEntry();
            updateLastAppliedTermIndex(entry.getTerm(), entry.getIndex());
            return CompletableFuture.completedFuture(DONE);
        }
    }
}

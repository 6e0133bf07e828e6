package io.pbft.benchmarks.rival;

import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;

/** The group configuration shared by the Apache Ratis servers and clients. */
final class RatisGroupConfig {
    private static final UUID GROUP_ID = new UUID(0x7062_6674, 1);

    private RatisGroupConfig() {}

    static String peerId(int id) {
        return "n" + id;
    }

    static RaftGroup group(List<Integer> ports) {
        List<RaftPeer> peers = new ArrayList<>();
        for (int i = 0; i < ports.size(); i++) {
            peers.add(RaftPeer.newBuilder()
                    .setId(peerId(i))
                    .setAddress("127.0.0.1:" + ports.get(i))
                    .build());
        }
        return RaftGroup.valueOf(RaftGroupId.valueOf(GROUP_ID), peers);
    }
}

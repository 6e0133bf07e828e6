package io.pbft.simulator.node;

import io.pbft.protocol.NodeId;
import io.pbft.simulator.world.Topology;
import java.util.TreeMap;
import java.util.function.IntConsumer;

/** Reports arriving data and round trips as the transport does. Only the distance between regions is measured. */
final class LinkMeter {
    private static final long REPORT_MICROS = 50_000;

    private final World world;
    private final NodeId self;
    private final TreeMap<Integer, Long> reportedMicros = new TreeMap<>();

    LinkMeter(World world, NodeId self) {
        this.world = world;
        this.self = self;
    }

    /** @param report receives the round trip in milliseconds if a report is due */
    void onMessage(NodeId from, IntConsumer report) {
        if (world.options().net().topology() == Topology.LAN || !from.isReplica()) {
            return;
        }
        Long last = reportedMicros.get(from.index());
        if (last == null || world.now() - last >= REPORT_MICROS) {
            reportedMicros.put(from.index(), world.now());
            report.accept((int) (Topology.oneWayMicros(from, self) / 500));
        }
    }
}

package io.pbft.simulator.world;

import io.pbft.protocol.NodeId;

/**
 * The placement of nodes. In {@link #LAN}, every link has the latency from the options. In {@link #WAN5}, replica i and
 * client i are in region i mod 5, and a link adds half the round-trip time between its regions.
 *
 * <p>The round-trip times are rounded measurements in milliseconds between the AWS regions us-east-1 (Virginia),
 * us-west-2 (Oregon), eu-west-1 (Ireland), ap-northeast-1 (Tokyo) and ap-southeast-2 (Sydney). They come from the table
 * "Latency Between AWS Global Regions" at acomputerscientistlearnsaws.blogspot.com/2017/04/aws-regions.html. Within a
 * region, 1 ms is assumed.
 */
public enum Topology {
    LAN,
    WAN5;

    static final int REGIONS = 5;

    private static final int[][] ROUND_TRIP_MILLIS = {
        {1, 87, 81, 145, 230},
        {87, 1, 137, 89, 162},
        {81, 137, 1, 212, 310},
        {145, 89, 212, 1, 104},
        {230, 162, 310, 104, 1},
    };

    /** Returns the one-way latency in microseconds, excluding jitter. */
    public static long oneWayMicros(int fromRegion, int toRegion) {
        return ROUND_TRIP_MILLIS[fromRegion][toRegion] * 500L;
    }

    /** Returns the one-way latency between the regions of two nodes in {@link #WAN5}. */
    public static long oneWayMicros(NodeId from, NodeId to) {
        return oneWayMicros(from.index() % REGIONS, to.index() % REGIONS);
    }

    /** Returns the largest one-way latency between two regions, in microseconds. */
    public static long oneWayMicrosMax() {
        long max = 0;
        for (int[] row : ROUND_TRIP_MILLIS) {
            for (int millis : row) {
                max = Math.max(max, millis * 500L);
            }
        }
        return max;
    }
}

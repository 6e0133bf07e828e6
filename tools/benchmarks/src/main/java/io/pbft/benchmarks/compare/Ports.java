package io.pbft.benchmarks.compare;

import io.pbft.replica.server.net.FreePorts;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.IntStream;

/** Allocates ports for local servers. */
public final class Ports {
    private Ports() {}

    /** Returns consecutive free ports below the ephemeral port range. */
    public static List<Integer> reserveConsecutive(int count) {
        for (int i = 0; i < 1_000; i++) {
            int base = ThreadLocalRandom.current().nextInt(10_000, 32_000 - count);
            if (IntStream.range(base, base + count).allMatch(Ports::reserve)) {
                return IntStream.range(base, base + count).boxed().toList();
            }
        }
        throw new IllegalStateException("Cannot find " + count + " consecutive free ports from 10000 to 32000");
    }

    private static boolean reserve(int port) {
        return FreePorts.reserve(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
    }
}

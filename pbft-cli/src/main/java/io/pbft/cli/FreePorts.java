package io.pbft.cli;

import java.util.List;

/** Finds free TCP ports. */
final class FreePorts {
    private FreePorts() {}

    static List<Integer> on(String host, int count) {
        return io.pbft.replica.server.net.FreePorts.on(host, count);
    }
}

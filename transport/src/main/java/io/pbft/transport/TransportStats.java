package io.pbft.transport;

import java.util.Map;

/**
 * A transport's statistics since its creation. Each value is exact, but the snapshot is not atomic.
 *
 * @param connections the number of open authenticated connections
 * @param handshakes the number of slots held by pending or recently failed handshakes
 * @param framesIn the frames passed to the handler. The frame and byte counts exclude keep-alives
 * @param bytesIn the size of those frames, without the length fields
 * @param framesOut the frames passed to the network
 * @param bytesOut the size of those frames, without the length fields
 * @param incidents the number of drops, rejections and closures for each reason that has occurred
 */
public record TransportStats(
        int connections,
        int handshakes,
        long framesIn,
        long bytesIn,
        long framesOut,
        long bytesOut,
        Map<Incident, Long> incidents) {
    public TransportStats {
        incidents = Map.copyOf(incidents);
    }

    /** Returns how often {@code incident} has occurred. */
    public long count(Incident incident) {
        return incidents.getOrDefault(incident, 0L);
    }
}

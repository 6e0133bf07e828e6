package io.pbft.client.runtime;

import io.pbft.crypto.Bytes;

/**
 * Limits the frames from one replica in a client's inbox by pausing reads from its connection. The network thread adds
 * frames and the client's thread removes them. Thread-safe.
 */
public final class FrameBacklog {
    /** The frame limit. It amounts to tens of milliseconds of work if every frame needs a signature verification. */
    public static final int FRAMES_MAX = 256;

    private final Network network;
    private final int replica;
    private int bytesMax;
    private int frameCount;
    private long bytes;
    private boolean paused;

    public FrameBacklog(Network network, int replica) {
        this.network = network;
        this.replica = replica;
    }

    /** Sets the byte limit, which one frame may exceed. */
    public synchronized void setBytesMax(int limit) {
        bytesMax = limit;
    }

    /** Counts a frame, and pauses the connection if a limit is reached. */
    public synchronized void add(Bytes frame) {
        frameCount++;
        bytes += frame.size();
        if (frameCount >= FRAMES_MAX || bytes >= bytesMax) {
            paused = true;
            network.pauseReading(replica);
        }
    }

    /** Releases a frame, and resumes reading once the backlog has shrunk to half of both limits. */
    public synchronized void release(Bytes frame) {
        frameCount--;
        bytes -= frame.size();
        if (paused && frameCount <= FRAMES_MAX / 2 && bytes <= bytesMax / 2) {
            paused = false;
            network.resumeReading(replica);
        }
    }
}

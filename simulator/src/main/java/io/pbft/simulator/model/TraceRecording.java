package io.pbft.simulator.model;

import io.pbft.protocol.Sealer;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.server.Corruption;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;

/** Records the trace of a replica in a real process, without changing the replica's behaviour. */
public final class TraceRecording implements Corruption {
    private final Path file;

    /** @param file the trace file, which is appended to if an earlier process of the replica created it */
    public TraceRecording(Path file) {
        this.file = file;
    }

    @Override
    public Parts corrupt(Config config, Sealer sealer, Parts honest) {
        throw new IllegalStateException("recording a trace requires the recovered state");
    }

    @Override
    public Parts corrupt(Config config, Sealer sealer, Recovered found, Parts honest) {
        try {
            StepRecorder tap = new StepRecorder(config, found, new TraceFile(file, config));
            return new Parts(tap.wrapCore(honest.core()), tap.wrapOutbox(honest.outbox()));
        } catch (IOException e) {
            throw new UncheckedIOException("the trace " + file + " cannot be written: " + e, e);
        }
    }

    @Override
    public boolean lies() {
        return false;
    }
}

package io.pbft.simulator.node;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.world.DiskHealth;
import java.util.function.Consumer;

/**
 * Provides a replica's in-memory state store, on a virtual disk that has latency and survives restarts. Writes become
 * durable in order, and a crash discards all pending writes. Not thread-safe.
 */
public final class SimStateDisk {
    private final World world;
    private final long randomKey;
    private final MemoryStateStore.Disk disk = new MemoryStateStore.Disk();
    private long openGeneration;
    private long writeCount;
    private long lastWriteEndMicros;

    /** @param randomKey identifies the disk in keyed random decisions */
    public SimStateDisk(World world, long randomKey) {
        this.world = world;
        this.randomKey = randomKey;
    }

    /**
     * Opens a store on the durable state.
     *
     * @param failed notified if the disk or the store fails a write; the store is inactive afterwards
     */
    public StateStore open(DiskHealth health, Consumer<Throwable> failed) {
        long self = ++openGeneration;
        return new MemoryStateStore(disk, write -> scheduleWrite(self, health, write, failed));
    }

    StateStore openCopy() {
        return new MemoryStateStore(disk.copy());
    }

    private void scheduleWrite(long by, DiskHealth health, Runnable write, Consumer<Throwable> failed) {
        SimOptions.Disk latency = world.options().disk();
        long micros = health.writeLatencyMicros(
                world.keyedRandom(), ~randomKey, writeCount++, latency.latencyMinMicros(), latency.latencyMaxMicros());
        lastWriteEndMicros = Math.max(lastWriteEndMicros, health.stateWriteStartMicros(world.now()) + micros);
        world.eventQueue().scheduleAt(lastWriteEndMicros, () -> {
            if (by != openGeneration) {
                return;
            }
            if (health.failsWrite()) {
                openGeneration++;
                failed.accept(new StorageFailure("the disk refuses to write the state"));
            } else {
                applyWrite(write, failed);
            }
        });
    }

    private void applyWrite(Runnable write, Consumer<Throwable> failed) {
        try {
            write.run();
        } catch (RuntimeException e) {
            openGeneration++;
            failed.accept(e);
        }
    }

    /** Simulates a process crash, which discards all data that is not durable. */
    public void crash() {
        openGeneration++;
    }

    /** Replaces the disk with an empty disk. */
    public void loseDisk() {
        openGeneration++;
        disk.wipe();
    }
}

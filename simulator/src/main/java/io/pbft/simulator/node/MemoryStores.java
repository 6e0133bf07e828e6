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
public final class MemoryStores {
    private final World world;
    private final long key;
    private final MemoryStateStore.Disk disk = new MemoryStateStore.Disk();
    private long generation;
    private long writeCount;
    private long lastWriteEndMicros;

    /** @param key identifies the disk in keyed random decisions */
    public MemoryStores(World world, long key) {
        this.world = world;
        this.key = key;
    }

    /**
     * Opens a store on the durable state.
     *
     * @param failed notified if the disk or the store fails a write; the store is inactive afterwards
     */
    public StateStore open(DiskHealth health, Consumer<Throwable> failed) {
        long self = ++generation;
        return new MemoryStateStore(disk, write -> schedule(self, health, write, failed));
    }

    private void schedule(long by, DiskHealth health, Runnable write, Consumer<Throwable> failed) {
        SimOptions.Disk latency = world.options().disk();
        long micros = health.writeMicros(
                world.keyedRandom(), ~key, writeCount++, latency.latencyMinMicros(), latency.latencyMaxMicros());
        lastWriteEndMicros =
                Math.max(lastWriteEndMicros, Math.max(world.now(), health.stateStalledUntilMicros()) + micros);
        world.events().at(lastWriteEndMicros, () -> {
            if (by != generation) {
                return;
            }
            if (health.isFailing()) {
                generation++;
                failed.accept(new StorageFailure("the disk refuses to write the state"));
            } else {
                run(write, failed);
            }
        });
    }

    private void run(Runnable write, Consumer<Throwable> failed) {
        try {
            write.run();
        } catch (RuntimeException e) {
            generation++;
            failed.accept(e);
        }
    }

    /** Simulates a process crash, which discards all data that is not durable. */
    public void crash() {
        generation++;
    }

    /** Replaces the disk with an empty disk. */
    public void loseDisk() {
        generation++;
        disk.wipe();
    }
}

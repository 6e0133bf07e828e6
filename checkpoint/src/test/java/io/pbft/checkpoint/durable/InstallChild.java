package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.ChildProcess;
import io.pbft.checkpoint.lmdb.LmdbEnvironment.TransactionLimit;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.checkpoint.tree.StateInstall;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Consumer;

/** Installs states in a loop until it is killed, and reports each completed install. */
final class InstallChild {
    private static final int KEYS = 2_000;

    private InstallChild() {}

    /** Takes the data directory as its argument, and continues after the state installed there. */
    public static void main(String[] args) throws InterruptedException {
        PrintStream out = ChildProcess.reports();
        LinkedBlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
        MemoryStateStore source = source();
        LmdbStateStore target = LmdbStateStore.open(
                Path.of(args[0]),
                LmdbStateStore.INITIAL_MAP_BYTES,
                new TransactionLimit(1 << 20, () -> {}),
                callbacks::add,
                failure -> {
                    out.println(failure);
                    Runtime.getRuntime().halt(1);
                });
        for (long seq = target.durableSeq() + 1; ; seq++) {
            Digest[] root = new Digest[1];
            change(source, seq, digest -> root[0] = digest);
            StateInstall install = target.install(seq, root[0]);
            while (!install.isComplete()) {
                for (Bytes path : install.missingPaths(Set.of(), 64)) {
                    install.offerNode(source.node(seq, path).orElseThrow());
                }
            }
            install.commit(end -> {});
            callbacks.take().run();
            out.println(target.durableSeq());
        }
    }

    static MemoryStateStore source() {
        return new MemoryStateStore(new MemoryStateStore.Disk());
    }

    /** Produces the state at {@code seq}, which depends only on {@code seq} and differs each time. */
    static void change(MemoryStateStore store, long seq, Consumer<Digest> onDurable) {
        Random random = new Random(seq);
        for (int i = 0; i < KEYS; i++) {
            Bytes key = Bytes.utf8("k" + i);
            if (random.nextInt(4) == 0) {
                store.state().delete(key);
            } else {
                store.state().put(key, Bytes.wrap(new byte[random.nextInt(20) == 0 ? 1_000 : random.nextInt(200)]));
            }
        }
        store.takeCheckpoint(seq, Map.of(Bytes.utf8("t"), Optional.of(Bytes.utf8("" + seq))), onDurable);
    }
}

package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.ChildProcess;
import io.pbft.checkpoint.lmdb.LmdbEnvironment.TransactionLimit;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.crypto.Bytes;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.LinkedBlockingQueue;

/** Takes checkpoints until it is killed, and reports each one once it is durable. */
public final class StateChild {
    private static final int KEYS = 300;

    private StateChild() {}

    /** Takes the data directory as its argument, and continues after the last durable checkpoint. */
    public static void main(String[] args) throws InterruptedException {
        PrintStream out = ChildProcess.reports();
        LinkedBlockingQueue<Runnable> callbacks = new LinkedBlockingQueue<>();
        LmdbStateStore store = LmdbStateStore.open(
                Path.of(args[0]), 1 << 20, new TransactionLimit(1 << 20, () -> {}), callbacks::add, failure -> {
                    out.println(failure);
                    Runtime.getRuntime().halt(1);
                });
        int underWay = 0;
        for (long seq = store.durableSeq() + 1; ; seq++) {
            long reported = seq;
            change(store, seq, root -> out.println(reported));
            underWay++;
            while (underWay > 3) {
                callbacks.take().run();
                underWay--;
            }
            store.markStable(seq - 3, Set.of());
        }
    }

    /** Applies the deterministic changes for {@code seq} and takes that checkpoint. */
    static void change(StateStore store, long seq, java.util.function.Consumer<io.pbft.crypto.Digest> onDurable) {
        for (int i = 0; i < 20; i++) {
            Bytes key = Bytes.utf8("k" + (seq * 31 + i * 17L) % KEYS);
            if ((seq + i) % 5 == 0) {
                store.state().delete(key);
            } else {
                store.state().put(key, Bytes.utf8("v" + seq + "/" + i + ".".repeat((int) (seq * i % 400))));
            }
        }
        store.takeCheckpoint(seq, Map.of(Bytes.utf8("T"), Optional.of(Bytes.utf8("" + seq))), onDurable);
    }
}

package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.ChildProcess;
import io.pbft.checkpoint.lmdb.LmdbBufferProxy;
import io.pbft.checkpoint.lmdb.LmdbHistory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.locks.LockSupport;
import org.lmdbjava.Dbi;
import org.lmdbjava.Env;
import org.lmdbjava.EnvFlags;
import org.lmdbjava.Txn;

/** Reads a state twice in one transaction, like an LMDB tool, while another process writes to it. */
final class ReaderChild {
    static final String READING = "reading";
    static final String GO_ON = "go-on";

    private ReaderChild() {}

    /** Takes the state directory and a directory for the marker files that synchronize it with the test. */
    public static void main(String[] arguments) throws IOException {
        Path signs = Path.of(arguments[1]);
        try (Env<ByteBuffer> env = Env.create(new LmdbBufferProxy())
                .setMaxDbs(StateTables.TABLES_MAX)
                .open(Path.of(arguments[0]).toFile(), EnvFlags.MDB_RDONLY_ENV, EnvFlags.MDB_NOTLS)) {
            Dbi<ByteBuffer> blocks = env.openDbi(StateTables.BLOCKS_TABLE);
            read(env, blocks, signs);
        }
    }

    private static void read(Env<ByteBuffer> env, Dbi<ByteBuffer> blocks, Path signs) throws IOException {
        try (Txn<ByteBuffer> txn = env.txnRead()) {
            long before = sum(blocks, txn);
            Files.createFile(signs.resolve(READING));
            while (!Files.exists(signs.resolve(GO_ON))) {
                LockSupport.parkNanos(1_000_000);
            }
            ChildProcess.reports().println(sum(blocks, txn) == before ? "the same" : "something else");
        }
    }

    private static long sum(Dbi<ByteBuffer> blocks, Txn<ByteBuffer> txn) {
        LmdbHistory.Sum sum = new LmdbHistory.Sum();
        blocks.iterate(txn).forEach(record -> sum.check(StateTables.BLOCKS_TABLE, record.key(), record.val()));
        return sum.value();
    }
}

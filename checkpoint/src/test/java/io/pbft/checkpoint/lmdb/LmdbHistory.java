package io.pbft.checkpoint.lmdb;

import io.pbft.checkpoint.io.IntegrityCheckReader;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Random;
import java.util.zip.CRC32C;
import org.lmdbjava.CursorIterable;
import org.lmdbjava.Dbi;
import org.lmdbjava.DbiFlags;
import org.lmdbjava.Env;
import org.lmdbjava.EnvFlags;
import org.lmdbjava.Txn;

/**
 * Runs a random workload on an LMDB file. It includes bulk writes and deletions, values that grow and shrink within and
 * across transactions, emptied tables, aborted transactions, long-lived readers and reopening. It supports all page
 * sizes, because with small pages the free list quickly spans several of them.
 */
public final class LmdbHistory implements AutoCloseable {
    static final int[] PAGE_BYTES = {512, 1024, 2048, 4096, 8192, 16_384, 32_768};

    private static final List<String> TABLES = List.of("entries", "meta", "nodes");
    private static final int READERS_MAX = 3;

    private final Path folder;
    private final Random random;
    private final int pageBytes;
    private final int keys;
    private final ByteBuffer key = ByteBuffer.allocateDirect(LmdbEnvironment.KeyBuffer.KEY_BYTES_MAX);
    private final ByteBuffer value;
    private final Deque<Txn<ByteBuffer>> readers = new ArrayDeque<>();
    private final List<Dbi<ByteBuffer>> tables = new ArrayList<>();
    private Env<ByteBuffer> env;

    /** Creates a file whose tables each have at most {@code keys} keys. */
    LmdbHistory(Path folder, long seed, int pageBytes, int keys) throws IOException {
        this.folder = folder;
        this.random = new Random(seed);
        this.pageBytes = pageBytes;
        this.keys = keys;
        this.value = ByteBuffer.allocateDirect(12 * pageBytes);
        Files.createDirectories(folder);
        Files.write(data(), firstPages(pageBytes));
        this.env = open();
    }

    Path data() {
        return folder.resolve(LmdbEnvironment.DATA_FILE);
    }

    /** Builds the meta pages, because LMDB uses the machine's page size unless an existing file specifies one. */
    private static byte[] firstPages(int pageBytes) {
        ByteBuffer pages = ByteBuffer.allocate(2 * pageBytes).order(ByteOrder.nativeOrder());
        for (int page = 0; page < 2; page++) {
            int at = page * pageBytes;
            pages.putLong(at, page).putShort(at + 10, (short) 8);
            pages.putInt(at + 16, 0xbeefc0de).putInt(at + 20, 1);
            pages.putInt(at + 40, pageBytes).putShort(at + 44, (short) 8);
            pages.putLong(at + 80, -1).putLong(at + 128, -1).putLong(at + 136, 1);
        }
        return pages.array();
    }

    private Env<ByteBuffer> open() {
        Env<ByteBuffer> opened = Env.create(new LmdbBufferProxy())
                .setMapSize(1L << 30)
                .setMaxDbs(TABLES.size())
                .open(folder.toFile(), EnvFlags.MDB_NOTLS, EnvFlags.MDB_NOSYNC);
        tables.clear();
        TABLES.forEach(name -> tables.add(opened.openDbi(name, DbiFlags.MDB_CREATE)));
        return opened;
    }

    /** Runs one write transaction, possibly after reopening the file or changing the readers. */
    void step() {
        if (random.nextInt(12) == 0) {
            closeReaders(0);
            env.close();
            env = open();
        }
        if (random.nextInt(4) == 0) {
            readers.add(env.txnRead());
        }
        closeReaders(random.nextInt(READERS_MAX + 1));
        try (Txn<ByteBuffer> txn = env.txnWrite()) {
            for (int i = random.nextInt(4); i >= 0; i--) {
                change(txn, tables.get(random.nextInt(tables.size())));
            }
            if (random.nextInt(10) > 0) {
                txn.commit();
            }
        }
    }

    private void change(Txn<ByteBuffer> txn, Dbi<ByteBuffer> table) {
        int from = random.nextInt(keys);
        int to = Math.min(keys, from + (random.nextInt(5) == 0 ? keys : random.nextInt(1 + keys / 20)));
        int kind = random.nextInt(20);
        if (kind == 0) {
            table.drop(txn);
        } else if (kind < 8) {
            for (int i = from; i < to; i++) {
                table.delete(txn, key(i));
            }
        } else {
            // Overwrite values within a transaction, which can leave them with more pages than they need.
            for (int times = random.nextInt(3); times >= 0; times--) {
                int most = random.nextInt(6) == 0 ? value.capacity() : pageBytes / (1 + random.nextInt(20));
                for (int i = from; i < to; i++) {
                    table.put(txn, key(i), value(random.nextInt(most)));
                }
            }
        }
    }

    private ByteBuffer key(int number) {
        int bytes = 4 + number * 31 % Math.min(pageBytes / 6, 480);
        key.clear().putInt(number * 0x9e3779b1);
        while (key.position() < bytes) {
            key.put((byte) number);
        }
        return key.flip();
    }

    private ByteBuffer value(int bytes) {
        value.clear();
        for (int i = random.nextInt(64); i < bytes; i += 64) {
            value.put(i, (byte) random.nextInt());
        }
        return value.limit(bytes);
    }

    private void closeReaders(int left) {
        while (readers.size() > left) {
            readers.remove().close();
        }
    }

    /** Returns a checksum of all records as LMDB reads them. */
    long readByLmdb() {
        Sum sum = new Sum();
        try (Txn<ByteBuffer> txn = env.txnRead()) {
            for (int i = 0; i < TABLES.size(); i++) {
                try (CursorIterable<ByteBuffer> records = tables.get(i).iterate(txn)) {
                    for (CursorIterable.KeyVal<ByteBuffer> at : records) {
                        sum.check(TABLES.get(i), at.key(), at.val());
                    }
                }
            }
        }
        return sum.value();
    }

    /** Returns the same checksum as computed by LmdbPages. */
    static long readByFileCheck(Path data) throws IOException, LmdbFileCheck.CorruptionException {
        Sum sum = new Sum();
        LmdbFileCheck.check(data, sum);
        return sum.value();
    }

    /** Checks every table a few pages at a time, like the scrub. */
    void scrub() throws IOException, LmdbFileCheck.CorruptionException {
        for (String table : TABLES) {
            Bytes after = Bytes.EMPTY;
            do {
                try (Txn<ByteBuffer> txn = env.txnRead();
                        IntegrityCheckReader file = IntegrityCheckReader.openUncached(data())) {
                    after = LmdbFileCheck.checkPartially(file, txn.getId(), table, after, 7, new Sum())
                            .resumeKey()
                            .orElse(Bytes.EMPTY);
                }
            } while (!after.isEmpty());
        }
    }

    /** Has LMDB copy the file. A compacting copy fails if a page is neither used nor free. */
    Path copy(org.lmdbjava.CopyFlags... flags) throws IOException {
        Path copy = Files.createTempDirectory(folder, "copy");
        env.copy(copy.toFile(), flags);
        return copy.resolve(LmdbEnvironment.DATA_FILE);
    }

    @Override
    public void close() {
        closeReaders(0);
        env.close();
    }

    public static final class Sum implements LmdbFileCheck.RecordCheck {
        private final CRC32C sum = new CRC32C();

        @Override
        public void check(String tree, ByteBuffer key, ByteBuffer value) {
            sum.update(tree.charAt(0));
            sum.update(key.remaining());
            sum.update(key.duplicate());
            sum.update(value.duplicate());
        }

        @Override
        public void end() {
            // The caller compares the checksum.
        }

        public long value() {
            return sum.getValue();
        }
    }
}

package io.pbft.zookeeper.snapshot;

import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.Id;
import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.zip.Adler32;
import java.util.zip.CheckedInputStream;
import java.util.zip.GZIPInputStream;
import java.util.zip.ZipException;

/**
 * Reads a ZooKeeper snapshot, which may be compressed with gzip. The file contains a header, the sessions, a table of ACLs, the
 * nodes, and an Adler-32 checksum of all of these. Optional trailers after the checksum are ignored.
 */
final class SnapshotReader {
    private static final int MAGIC = 0x5a4b534e; // "ZKSN"
    private static final int SNAPPY_MAGIC = 0x82534e41;
    private static final int VERSION = 2;
    private static final long OPEN_ACL_ID = -1;

    /** A larger length indicates corruption. It is far above any practical {@code jute.maxbuffer}. */
    static final int FIELD_BYTES_MAX = 64 << 20;

    private final Path file;
    private final Adler32 checksum = new Adler32();
    private final DataInputStream in;

    private SnapshotReader(Path file, InputStream content) {
        this.file = file;
        this.in = new DataInputStream(new CheckedInputStream(content, checksum));
    }

    static SourceTree read(Path file) throws IOException, ImportException {
        try (InputStream raw = new BufferedInputStream(Files.newInputStream(file));
                InputStream content = isGzip(raw) ? new BufferedInputStream(new GZIPInputStream(raw)) : raw) {
            return new SnapshotReader(file, content).readTree();
        } catch (EOFException e) {
            throw new ImportException(file + " is truncated or corrupt.", e);
        } catch (ZipException e) {
            throw new ImportException(file + " contains corrupt gzip data.", e);
        }
    }

    private static boolean isGzip(InputStream raw) throws IOException {
        raw.mark(2);
        int magic = raw.read() | raw.read() << 8;
        raw.reset();
        return magic == GZIPInputStream.GZIP_MAGIC;
    }

    private SourceTree readTree() throws IOException, ImportException {
        readHeader();
        for (int sessions = in.readInt(); sessions > 0; sessions--) {
            in.skipNBytes(Long.BYTES + Integer.BYTES);
        }
        Map<Long, List<Acl>> acls = readAcls();
        SourceTree tree = new SourceTree();
        // The root has the empty path, and "/" marks the end of the nodes.
        for (String path = readString(); !path.equals("/"); path = readString()) {
            tree.put(path.isEmpty() ? "/" : path, readNode(acls));
        }
        long computed = checksum.getValue();
        if (in.readLong() != computed) {
            throw new ImportException(file + " is corrupt, because its checksum does not match.");
        }
        return tree;
    }

    private void readHeader() throws IOException, ImportException {
        int magic = in.readInt();
        if (magic == SNAPPY_MAGIC) {
            throw new ImportException(file + " is compressed with Snappy, which is not supported. Set"
                    + " zookeeper.snapshot.compression.method=gz and let ZooKeeper write a new snapshot.");
        }
        if (magic != MAGIC) {
            throw new ImportException(file + " is not a ZooKeeper snapshot.");
        }
        int version = in.readInt();
        if (version != VERSION) {
            throw new ImportException(file + " has format version " + version + ", but only version 2 is supported.");
        }
        in.skipNBytes(Long.BYTES);
    }

    private Map<Long, List<Acl>> readAcls() throws IOException, ImportException {
        Map<Long, List<Acl>> acls = new HashMap<>(Map.of(OPEN_ACL_ID, Acl.OPEN));
        for (int count = in.readInt(); count > 0; count--) {
            long id = in.readLong();
            List<Acl> acl = new ArrayList<>();
            for (int entries = in.readInt(); entries > 0; entries--) {
                acl.add(new Acl(in.readInt(), new Id(readString(), readString())));
            }
            acls.put(id, acl);
        }
        return acls;
    }

    private SourceNode readNode(Map<Long, List<Acl>> acls) throws IOException, ImportException {
        SourceNode node = new SourceNode();
        node.data = readBuffer();
        node.acl = acls.get(in.readLong());
        node.czxid = in.readLong();
        node.mzxid = in.readLong();
        node.ctime = in.readLong();
        node.mtime = in.readLong();
        node.version = in.readInt();
        node.childrenCreated = in.readInt();
        node.aversion = in.readInt();
        node.owner = in.readLong();
        node.pzxid = in.readLong();
        return node;
    }

    private String readString() throws IOException, ImportException {
        return readBuffer().map(Bytes::toUtf8).orElse("");
    }

    private Optional<Bytes> readBuffer() throws IOException, ImportException {
        int length = in.readInt();
        if (length < -1 || length > FIELD_BYTES_MAX) {
            throw new ImportException(file + " is corrupt, because it contains a field of " + length + " bytes.");
        }
        if (length == -1) {
            return Optional.empty();
        }
        byte[] content = new byte[length];
        in.readFully(content);
        return Optional.of(Bytes.wrap(content));
    }
}

package io.pbft.zookeeper.tree.internal;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.TreeMachine;
import java.util.List;
import java.util.Optional;
import java.util.function.BiConsumer;

/**
 * Encodes an existing tree as the initial state of a new cluster. The entries are the same as those that {@link TreeMachine}
 * writes, so replicas need no support for imports.
 */
public final class TreeBuilder {
    private static final int DATA_BYTES_MAX = 1 << 20;

    private static final StateView EMPTY_STATE = new StateView() {
        @Override
        public Optional<Bytes> get(Bytes key) {
            return Optional.empty();
        }

        @Override
        public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
            return List.of();
        }
    };

    private final BiConsumer<Bytes, Bytes> entries;

    /** @param entries receives keys and values, without the service prefix */
    public TreeBuilder(BiConsumer<Bytes, Bytes> entries) {
        this.entries = entries;
    }

    /** Returns the reason why a node cannot be stored, or empty if it can. */
    public static Optional<String> rejectionReason(String path, int dataBytes, List<Acl> acl) {
        if (Bytes.utf8(path).size() > Paths.BYTES_MAX) {
            return Optional.of("its path is longer than " + Paths.BYTES_MAX + " bytes");
        }
        if (!Paths.isValid(path)) {
            return Optional.of("its path is invalid");
        }
        if (dataBytes > DATA_BYTES_MAX) {
            return Optional.of("its data is larger than 1 MiB");
        }
        if (acl.stream().map(Acl::id).mapToLong(Acl::storedBytes).sum() > Acl.STORED_BYTES_MAX) {
            return Optional.of("its ACL is larger than " + Acl.STORED_BYTES_MAX + " bytes");
        }
        return Optional.empty();
    }

    /**
     * Adds a node that is not ephemeral. The caller must supply a complete tree with correct child counts.
     *
     * @param metadata the node's Stat and ACL; its data fields are ignored
     */
    public void add(String path, Node metadata, Optional<Bytes> data) {
        StateBuffer draft = new StateBuffer(EMPTY_STATE);
        Node node = metadata.withData(metadata.mzxid(), metadata.mtime(), metadata.version(), data);
        new Tree(draft).insert(path, node, data);
        draft.commit().forEach(change -> change.value().ifPresent(value -> entries.accept(change.key(), value)));
    }

    /** Completes the state. The first write of the new cluster gets the zxid {@code lastZxid + 1}. */
    public void finish(long lastZxid) {
        TreeCounters counters = new TreeCounters();
        counters.lastZxid = lastZxid;
        counters.oldestZxid = lastZxid + 1;
        entries.accept(Keys.COUNTERS, counters.encode());
    }
}

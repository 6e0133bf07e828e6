package io.pbft.zookeeper.snapshot;

import static io.pbft.zookeeper.snapshot.ImportException.printable;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Service;
import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.Id;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.internal.Node;
import io.pbft.zookeeper.tree.internal.TreeBuilder;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * A validated ZooKeeper tree that is ready to become the initial state of a cluster.
 *
 * <p>To clients, the import looks like a leader election during which all sessions expired. Ephemeral nodes are gone, and zxids
 * continue in the next epoch, so fencing tokens that are derived from zxids keep increasing.
 */
public final class ImportedTree {
    private static final String CONFIG_PATH = "/zookeeper/config";
    private static final Set<String> SUPPORTED_SCHEMES = Set.of(Id.WORLD, Id.DIGEST, Id.IP);

    private final SourceTree tree;
    private final Path snapshot;
    private final long transactionCount;
    private final long lastZxid;
    private final long nextEpochZxid;
    private final int droppedEphemerals;

    ImportedTree(SourceTree tree, Path snapshot, long transactionCount, long lastZxid, Consumer<String> warnings)
            throws ImportException {
        this.tree = tree;
        this.snapshot = snapshot;
        this.transactionCount = transactionCount;
        this.lastZxid = lastZxid;
        if (lastZxid >>> 32 >= Integer.MAX_VALUE) {
            throw new ImportException("The last zxid, " + ImportException.hex(lastZxid) + ", has no next epoch.");
        }
        nextEpochZxid = ((lastZxid >>> 32) + 1) << 32;
        int before = tree.nodes.size();
        tree.closeAllSessions(nextEpochZxid);
        droppedEphemerals = before - tree.nodes.size();
        resetBuiltInNodes();
        validateAndCountChildren();
        warnAboutUnsupportedSchemes(warnings);
    }

    private void resetBuiltInNodes() {
        for (String path : List.of("/", "/zookeeper", "/zookeeper/quota", CONFIG_PATH)) {
            SourceNode node = tree.nodes.computeIfAbsent(path, missing -> {
                SourceNode added = new SourceNode();
                added.data = Optional.of(Bytes.EMPTY);
                added.acl = missing.equals(CONFIG_PATH) ? Acl.READ_ONLY : Acl.OPEN;
                return added;
            });
            if (path.equals(CONFIG_PATH)) {
                // This node lists the old servers. Curator watches it, and would reconnect to them.
                node.data = Optional.of(Bytes.EMPTY);
            }
        }
    }

    private void validateAndCountChildren() throws ImportException {
        for (Map.Entry<String, SourceNode> entry : tree.nodes.entrySet()) {
            String path = entry.getKey();
            SourceNode node = entry.getValue();
            Optional<SourceNode> parent = tree.parentOf(path);
            if (node.acl == null || (parent.isEmpty() && !path.equals("/"))) {
                throw new ImportException("The " + (node.acl == null ? "ACL" : "parent") + " of " + printable(path)
                        + " is missing. The snapshot was taken during writes, so it needs all transaction logs.");
            }
            Optional<String> violation =
                    TreeBuilder.rejectionReason(path, node.data.map(Bytes::size).orElse(0), node.acl);
            if (violation.isPresent()) {
                throw new ImportException("The node " + printable(path) + " cannot be stored, because "
                        + violation.get() + ". Change or delete it in ZooKeeper and retry.");
            }
            parent.ifPresent(found -> found.childCount++);
        }
    }

    /** Such entries are kept and match no client. Dropping them could leave an empty ACL, which would grant all access. */
    private void warnAboutUnsupportedSchemes(Consumer<String> warnings) {
        Map<String, String> examples = new TreeMap<>();
        tree.nodes.forEach((path, node) -> Objects.requireNonNull(node.acl).stream()
                .map(entry -> entry.id().scheme())
                .filter(scheme -> !SUPPORTED_SCHEMES.contains(scheme))
                .forEach(scheme -> examples.putIfAbsent(scheme, path)));
        examples.forEach((scheme, path) -> warnings.accept("Some ACLs, for example that of " + printable(path)
                + ", use the unsupported scheme " + printable(scheme) + ". These entries grant no access. If clients"
                + " need them, change the ACLs in ZooKeeper and import again."));
    }

    /** Emits the entries of the replicated state, with the service prefix in their keys. */
    public void writeTo(BiConsumer<Bytes, Bytes> entries) {
        Bytes prefix = Service.prefix(TreeRequest.SERVICE);
        TreeBuilder builder = new TreeBuilder((key, value) -> entries.accept(prefix.concat(key), value));
        tree.nodes.forEach((path, node) -> builder.add(path, metadata(node), node.data));
        builder.finish(nextEpochZxid);
    }

    private static Node metadata(SourceNode node) {
        return new Node(
                node.czxid,
                node.mzxid,
                node.pzxid,
                node.ctime,
                node.mtime,
                node.version,
                node.childrenCreated,
                node.aversion,
                node.owner,
                node.childCount,
                0,
                Optional.empty(),
                Objects.requireNonNull(node.acl));
    }

    /** Returns the snapshot that was read. */
    public Path snapshot() {
        return snapshot;
    }

    /** Returns the number of transactions that were replayed. */
    public long transactionCount() {
        return transactionCount;
    }

    /** Returns the zxid of the last ZooKeeper transaction that the tree includes. */
    public long lastZxid() {
        return lastZxid;
    }

    public int nodeCount() {
        return tree.nodes.size();
    }

    public int droppedEphemerals() {
        return droppedEphemerals;
    }
}

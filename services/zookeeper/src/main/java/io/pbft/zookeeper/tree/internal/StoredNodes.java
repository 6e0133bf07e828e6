package io.pbft.zookeeper.tree.internal;

import io.pbft.crypto.Bytes;
import io.pbft.replica.driver.StateWrite;
import java.util.Optional;
import java.util.SortedMap;
import java.util.function.BiConsumer;
import java.util.function.Function;

/** Internal. Derives the nodes and their data from entries of the state, for proofs and for audits of a ledger. */
public final class StoredNodes {
    private StoredNodes() {}

    public static Bytes storedKey(Bytes path) {
        return Keys.NODES.concat(path);
    }

    /** Returns the data of a node if it exists. Null data counts as empty. It requests at least two entries. */
    public static Optional<Bytes> data(Bytes path, Function<Bytes, Optional<Bytes>> state) {
        Optional<Bytes> firstPart = state.apply(Keys.DATA.concat(path));
        return state.apply(storedKey(path)).map(TreeCodec::decodeNode).map(node -> {
            Bytes data = firstPart.or(node::data).orElse(Bytes.EMPTY);
            for (int part = 1; data.size() < node.dataBytes(); part++) {
                data = data.concat(
                        state.apply(Keys.dataContinuation(path.toUtf8(), part)).orElseThrow());
            }
            return data;
        });
    }

    /** Passes each node that one operation has created, set or deleted to {@code visitor}, with its final data. */
    @SuppressWarnings("exports")
    public static void forEachChange(SortedMap<Bytes, StateWrite> writes, BiConsumer<Bytes, Optional<Bytes>> visitor) {
        Function<Bytes, Optional<Bytes>> written =
                key -> Optional.ofNullable(writes.get(key)).flatMap(StateWrite::after);
        writes.forEach((key, write) -> {
            // A node is also written when its children or its ACL change, but it then keeps its mzxid.
            if (key.startsWith(Keys.NODES) && !mzxid(write.before()).equals(mzxid(write.after()))) {
                Bytes path = key.slice(Keys.NODES.size(), key.size());
                visitor.accept(path, data(path, written));
            }
        });
    }

    private static Optional<Long> mzxid(Optional<Bytes> node) {
        return node.map(stored -> TreeCodec.decodeNode(stored).mzxid());
    }
}

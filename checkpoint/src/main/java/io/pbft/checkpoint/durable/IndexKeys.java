package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.legacy.LongKeys;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.util.ArrayList;
import java.util.List;

/**
 * The LMDB keys of the {@link KeyIndex}. LMDB limits keys to 511 bytes, so state keys are split into parts of 480 bytes
 * that form a trie. A <i>group</i> contains the next part of all keys that share the preceding parts, in key order.
 *
 * <pre>
 * group | part        the last part of a key
 * group | part | 00   a link to the group of the keys that continue after this part
 * </pre>
 *
 * <p>The name of the top group is empty, so a short key is its own LMDB key. Any other name is the byte 02, which is not
 * a keyspace, 8 bytes of the hash of the top link, and 20 bytes of the hash of the group's own link. The first hash
 * places the records of one key close together.
 */
final class IndexKeys {
    static final Bytes ROOT_GROUP = Bytes.EMPTY;

    private static final int KEY_PART_BYTES = LongKeys.PREFIX_BYTES;
    private static final Bytes NESTED_GROUP_PREFIX = Bytes.wrap(new byte[] {2});
    private static final Bytes LINK_SUFFIX = Bytes.wrap(new byte[1]);
    private static final int TOP_LINK_HASH_BYTES = 8;
    private static final int HASH_BYTES = 20;
    private static final int GROUP_NAME_BYTES = 1 + TOP_LINK_HASH_BYTES + HASH_BYTES;

    private IndexKeys() {}

    /** Returns the links that lead to a key, followed by the LMDB key of its last part. */
    static List<Bytes> lmdbKeysOf(Bytes key) {
        if (!LongKeys.isLong(key)) {
            return List.of(key);
        }
        List<Bytes> path = new ArrayList<>();
        path.add(firstPartKey(ROOT_GROUP, key));
        for (Bytes rest = remainingParts(key); !rest.isEmpty(); rest = remainingParts(rest)) {
            path.add(firstPartKey(linkedGroup(path.get(path.size() - 1)), rest));
        }
        return path;
    }

    static Bytes lastPartKey(Bytes key) {
        List<Bytes> path = lmdbKeysOf(key);
        return path.get(path.size() - 1);
    }

    /** Returns the LMDB key for the first part of {@code parts} in a group. */
    static Bytes firstPartKey(Bytes group, Bytes parts) {
        return group.concat(
                LongKeys.isLong(parts) ? parts.view(0, KEY_PART_BYTES).concat(LINK_SUFFIX) : parts);
    }

    /** Returns the bytes after the first part. */
    static Bytes remainingParts(Bytes parts) {
        return LongKeys.isLong(parts) ? parts.view(KEY_PART_BYTES, parts.size()) : Bytes.EMPTY;
    }

    static Bytes groupOf(Bytes lmdbKey) {
        return lmdbKey.size() > GROUP_NAME_BYTES && lmdbKey.startsWith(NESTED_GROUP_PREFIX)
                ? lmdbKey.view(0, GROUP_NAME_BYTES)
                : ROOT_GROUP;
    }

    static boolean isLink(Bytes lmdbKey) {
        return lmdbKey.size() == groupOf(lmdbKey).size() + KEY_PART_BYTES + LINK_SUFFIX.size();
    }

    /** Returns the group that a link leads to. */
    static Bytes linkedGroup(Bytes link) {
        Bytes hash = Digest.of(link).toBytes();
        Bytes start = groupOf(link).isEmpty()
                ? NESTED_GROUP_PREFIX.concat(hash.view(0, TOP_LINK_HASH_BYTES))
                : link.view(0, 1 + TOP_LINK_HASH_BYTES);
        return start.concat(hash.view(TOP_LINK_HASH_BYTES, TOP_LINK_HASH_BYTES + HASH_BYTES));
    }

    /** Returns whether this is a long key as release 0.3.0 indexed it; see {@link LongKeys}. */
    static boolean isLegacyHashedKey(Bytes lmdbKey) {
        return LongKeys.isLong(lmdbKey) && groupOf(lmdbKey).isEmpty() && !isLink(lmdbKey);
    }
}

package io.pbft.trials.etcd;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Random;

/**
 * Generates requests for the JSON gateway over a few keys and leases, so that requests often interact. Some requests
 * are invalid on purpose.
 */
final class RandomRequests {
    /** etcd's sort is stable only up to 12 elements, so more keys would make the order of ties unspecified. */
    private static final List<String> KEYS = List.of("\0", "a", "a\0", "a/1", "a/2", "ab", "b", "b/1", "c", "\u00ff");

    private static final int LEASE_COUNT = 4;

    /** Two such values exceed the size of one reply from the replicas. */
    private static final int LARGE_VALUE_BYTES = 150_000;

    /** A request for the path {@code /v3/METHOD}. */
    record Request(String method, ObjectNode body) {}

    private final Random random;
    private long revision = 1;

    RandomRequests(long seed) {
        random = new Random(seed);
    }

    /** Sets the store's current revision, near which the revisions in requests are chosen. */
    void setRevision(long current) {
        revision = current;
    }

    Request next(boolean mayCompact) {
        int choice = random.nextInt(100);
        if (choice < 28) {
            return new Request("kv/put", put());
        } else if (choice < 52) {
            return new Request("kv/range", range());
        } else if (choice < 58) {
            return new Request("kv/deleterange", delete());
        } else if (choice < 83) {
            return new Request("kv/txn", txn(2));
        } else if (choice < 96 || !mayCompact) {
            return leaseRequest();
        }
        return new Request(
                "kv/compaction", object().put("revision", nearbyRevision()).put("physical", true));
    }

    /** Returns a watcher with at most one filter, whose range is empty or contains one of the keys. */
    ObjectNode watchCreateRequest() {
        ObjectNode create = keyRange(key()).put("prev_kv", random.nextBoolean());
        if (random.nextBoolean()) {
            create.put("start_revision", Math.max(1, revision - random.nextInt(40)));
        }
        if (chance(30)) {
            create.putArray("filters").add(pick(List.of("NOPUT", "NODELETE")));
        }
        return chance(20) ? create.put("watch_id", 1 + random.nextInt(9)) : create;
    }

    /** Returns requests that write all keys and then delete them, so that every watcher receives a last event. */
    static List<Request> touchAllKeys() {
        ObjectNode txn = object();
        ArrayNode puts = txn.putArray("success");
        KEYS.forEach(key -> puts.addObject().putObject("request_put").put("key", bytes(key)));
        ObjectNode everything = object().put("key", bytes("\0")).put("range_end", bytes("\0"));
        return List.of(new Request("kv/txn", txn), new Request("kv/deleterange", everything));
    }

    private Request leaseRequest() {
        ObjectNode lease = object().put("ID", leaseId());
        return switch (random.nextInt(8)) {
            case 0, 1, 2 -> new Request("lease/grant", lease.put("TTL", chance(5) ? 9_000_000_001L : 3_600));
            case 3 -> new Request("lease/revoke", lease);
            case 4 -> new Request("lease/keepalive", lease);
            case 5 -> new Request("lease/leases", object());
            default -> new Request("lease/timetolive", lease.put("keys", random.nextBoolean()));
        };
    }

    private ObjectNode put() {
        ObjectNode put = object().put("key", keyOrEmpty()).put("prev_kv", chance(40));
        boolean ignoreValue = chance(8);
        boolean ignoreLease = chance(8);
        if (!ignoreValue || chance(20)) {
            put.put("value", chance(3) ? bytes(pick(KEYS).repeat(LARGE_VALUE_BYTES)) : value());
        }
        if (chance(ignoreLease ? 10 : 25)) {
            put.put("lease", leaseId());
        }
        return put.put("ignore_value", ignoreValue).put("ignore_lease", ignoreLease);
    }

    private ObjectNode range() {
        ObjectNode range = keyRange(keyOrEmpty())
                .put("keys_only", chance(15))
                .put("count_only", chance(10))
                .put("serializable", chance(10));
        if (chance(35)) {
            range.put("limit", random.nextInt(6) - 1);
        }
        if (chance(30)) {
            range.put("revision", nearbyRevision());
        }
        if (chance(35)) {
            range.put("sort_order", random.nextInt(3)).put("sort_target", random.nextInt(5));
        }
        for (String bound :
                List.of("min_mod_revision", "max_mod_revision", "min_create_revision", "max_create_revision")) {
            if (chance(7)) {
                range.put(bound, nearbyRevision());
            }
        }
        return range;
    }

    private ObjectNode delete() {
        return (chance(60) ? object().put("key", keyOrEmpty()) : keyRange(keyOrEmpty())).put("prev_kv", chance(50));
    }

    private ObjectNode txn(int depth) {
        ObjectNode txn = object();
        ArrayNode compares = txn.putArray("compare");
        for (int i = random.nextInt(3); i > 0; i--) {
            compares.add(compare());
        }
        for (String branch : List.of("success", "failure")) {
            ArrayNode operations = txn.putArray(branch);
            for (int i = random.nextInt(4); i > 0; i--) {
                switch (random.nextInt(depth > 0 ? 8 : 7)) {
                    case 0, 1, 2 -> operations.addObject().set("request_put", put());
                    case 3, 4, 5 -> operations.addObject().set("request_range", range());
                    case 6 -> operations.addObject().set("request_delete_range", delete());
                    default -> operations.addObject().set("request_txn", txn(depth - 1));
                }
            }
        }
        return txn;
    }

    private ObjectNode compare() {
        int target = random.nextInt(5);
        ObjectNode compare = (chance(75) ? object().put("key", keyOrEmpty()) : keyRange(key()))
                .put("result", random.nextInt(4))
                .put("target", target);
        return switch (chance(5) ? random.nextInt(5) : target) {
            case 0 -> compare.put("version", random.nextInt(3));
            case 1 -> compare.put("create_revision", nearbyRevision());
            case 2 -> compare.put("mod_revision", nearbyRevision());
            case 3 -> compare.put("value", value());
            default -> compare.put("lease", random.nextInt(LEASE_COUNT + 1));
        };
    }

    private ObjectNode keyRange(byte[] key) {
        ObjectNode range = object().put("key", key);
        return chance(25) ? range : range.put("range_end", chance(50) ? bytes("\0") : key());
    }

    private long nearbyRevision() {
        return chance(10) ? random.nextInt(3) - 1 : revision + 1 - random.nextInt(15);
    }

    private long leaseId() {
        return 1L + random.nextInt(LEASE_COUNT);
    }

    private byte[] key() {
        return bytes(pick(KEYS));
    }

    private byte[] keyOrEmpty() {
        return chance(1) ? new byte[0] : key();
    }

    private byte[] value() {
        return bytes(pick(List.of("", "x", "y", "xy", "\u00fe")));
    }

    private String pick(List<String> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    private boolean chance(int percent) {
        return random.nextInt(100) < percent;
    }

    private static ObjectNode object() {
        return Http.JSON.createObjectNode();
    }

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.ISO_8859_1);
    }
}

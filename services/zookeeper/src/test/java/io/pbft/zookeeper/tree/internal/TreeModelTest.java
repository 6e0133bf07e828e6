package io.pbft.zookeeper.tree.internal;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.mirror.TreeMirror;
import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.Write;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Compares the results of random writes with those of a simple reference model. */
class TreeModelTest {
    private static final int RUNS = 30;
    private static final int WRITES = 400;

    /** A node of the model. Children are found by scanning the paths. */
    private record ModelNode(Optional<Bytes> data, int version, int created, long session) {}

    private static final class Model {
        private TreeMap<String, ModelNode> nodes = new TreeMap<>();

        Model() {
            for (String path : List.of("/", "/zookeeper", "/zookeeper/config", "/zookeeper/quota")) {
                nodes.put(path, new ModelNode(Optional.of(Bytes.EMPTY), 0, 0, 0));
            }
        }

        private List<String> children(String path) {
            String prefix = path.equals("/") ? "/" : path + "/";
            return nodes.keySet().stream()
                    .filter(other -> other.startsWith(prefix) && other.length() > prefix.length())
                    .filter(other -> other.indexOf('/', prefix.length()) < 0)
                    .toList();
        }

        /** Returns the new node's path or an error code. */
        Object create(String path, Optional<Bytes> data, int flags, long session) {
            String parent = path.lastIndexOf('/') == 0 ? "/" : path.substring(0, path.lastIndexOf('/'));
            ModelNode above = nodes.get(parent);
            if (above == null) {
                return Errors.NO_NODE;
            }
            String made = (flags & 2) == 0 ? path : path + String.format(Locale.ROOT, "%010d", above.created);
            if (nodes.containsKey(made)) {
                return Errors.NODE_EXISTS;
            }
            if (above.session != 0) {
                return Errors.NO_CHILDREN_FOR_EPHEMERALS;
            }
            nodes.put(parent, new ModelNode(above.data, above.version, above.created + 1, above.session));
            nodes.put(made, new ModelNode(data, 0, 0, (flags & 1) == 0 ? 0 : session));
            return made;
        }

        int delete(String path, int version) {
            ModelNode node = nodes.get(path);
            if (node == null) {
                return Errors.NO_NODE;
            }
            if (version != -1 && version != node.version) {
                return Errors.BAD_VERSION;
            }
            if (!children(path).isEmpty()) {
                return Errors.NOT_EMPTY;
            }
            nodes.remove(path);
            return Errors.OK;
        }

        int set(String path, Optional<Bytes> data, int version) {
            ModelNode node = nodes.get(path);
            if (node == null) {
                return Errors.NO_NODE;
            }
            if (version != -1 && version != node.version) {
                return Errors.BAD_VERSION;
            }
            nodes.put(path, new ModelNode(data, node.version + 1, node.created, node.session));
            return Errors.OK;
        }

        int run(Write write, long session) {
            if (write instanceof Write.Create create) {
                Object made = create(create.path(), create.data(), create.flags(), session);
                return made instanceof Integer error ? error : Errors.OK;
            }
            if (write instanceof Write.Delete delete) {
                return delete(delete.path(), delete.version());
            }
            Write.SetData set = (Write.SetData) write;
            return set(set.path(), set.data(), set.version());
        }

        /** Returns the error code of each part. */
        List<Integer> multi(List<Write> parts, long session) {
            TreeMap<String, ModelNode> before = new TreeMap<>(nodes);
            List<Integer> errors = new ArrayList<>();
            for (Write part : parts) {
                boolean failed = !errors.isEmpty() && errors.get(errors.size() - 1) != Errors.OK;
                errors.add(failed ? Errors.RUNTIME_INCONSISTENCY : run(part, session));
            }
            if (errors.get(errors.size() - 1) != Errors.OK) {
                nodes = before;
            }
            return errors;
        }

        void end(long session) {
            nodes.values().removeIf(node -> node.session == session);
        }
    }

    @Test
    void randomWritesMatchReferenceModel() {
        for (int seed = 0; seed < RUNS; seed++) {
            run(seed);
        }
    }

    /** Data of up to 1 MiB is uploaded in parts and stored in several entries. */
    @Test
    void largeDataIsStoredReplacedAndDeleted() {
        TreeDriver tree = new TreeDriver();
        tree.beat(TreeDriver.FRONT_END_ID, 0);
        TreeMirror mirror = tree.load();
        long session = tree.open(TreeDriver.FRONT_END_ID, 4_000);
        mirror.apply(tree.write(session, new Write.Create(Write.CREATE, "/a", Optional.empty(), Acl.OPEN, 0, -1)));
        for (int bytes : new int[] {1 << 20, 700_000, 3, 900_000, 0}) {
            Bytes data = Bytes.wrap(new byte[bytes]);
            mirror.apply(tree.writeLarge(session, new Write.SetData("/a", Optional.of(data), -1)));
            assertThat(mirror.data("/a")).contains(data);
            assertThat(tree.load().data("/a")).as("loaded").contains(data);
        }
        mirror.apply(tree.writeLarge(session, new Write.SetData("/a", Optional.of(Bytes.wrap(new byte[500_000])), -1)));
        mirror.apply(tree.write(session, new Write.Delete("/a", -1)));
        assertThat(tree.state.scan(Keys.DATA_CONTINUATION, Bytes.EMPTY, 1)).isEmpty();
        assertThat(tree.state.scan(Bytes.utf8("P"), Bytes.EMPTY, 1)).isEmpty();
    }

    private static void run(int seed) {
        Random random = new Random(seed);
        TreeDriver tree = new TreeDriver();
        Model model = new Model();
        tree.beat(TreeDriver.FRONT_END_ID, 0);
        TreeMirror mirror = tree.load();
        List<Long> sessions = new ArrayList<>(List.of(tree.open(TreeDriver.FRONT_END_ID, 4_000)));
        for (int i = 0; i < WRITES; i++) {
            String where = "seed " + seed + ", write " + i;
            int at = random.nextInt(sessions.size());
            long session = sessions.get(at);
            TreeEvent event;
            if (random.nextInt(40) == 0) {
                event = tree.write(session, new Write.CloseSession());
                model.end(session);
                sessions.set(at, tree.open(TreeDriver.FRONT_END_ID, 4_000));
            } else if (random.nextInt(6) == 0) {
                List<Write> parts = new ArrayList<>();
                for (int part = 0; part < 1 + random.nextInt(4); part++) {
                    parts.add(write(random));
                }
                event = tree.write(session, new Write.Multi(parts));
                assertThat(event.outcomes().stream().map(WriteOutcome::error).toList())
                        .as(where)
                        .isEqualTo(model.multi(parts, session));
            } else {
                Write write = write(random);
                event = tree.write(session, write);
                if (write instanceof Write.Create create) {
                    Object expected = model.create(create.path(), create.data(), create.flags(), session);
                    Object found =
                            event.error() == Errors.OK ? event.outcomes().get(0).path() : (Object) event.error();
                    assertThat(found).as(where).isEqualTo(expected);
                } else {
                    assertThat(event.error()).as(where).isEqualTo(model.run(write, session));
                }
            }
            mirror.apply(event);
        }
        equal(model, mirror, "followed, seed " + seed);
        equal(model, tree.load(), "loaded, seed " + seed);
    }

    private static Write write(Random random) {
        String path = "/" + "abc".charAt(random.nextInt(3)) + (random.nextBoolean() ? "" : "/" + random.nextInt(3));
        Optional<Bytes> data =
                random.nextInt(5) == 0 ? Optional.empty() : Optional.of(Bytes.utf8("d" + random.nextInt(100)));
        int version = random.nextInt(3) == 0 ? random.nextInt(2) : -1;
        return switch (random.nextInt(5)) {
            case 0, 1, 2 -> new Write.Create(Write.CREATE, path, data, Acl.OPEN, random.nextInt(4), -1);
            case 3 -> new Write.Delete(path, version);
            default -> new Write.SetData(path, data, version);
        };
    }

    private static void equal(Model model, TreeMirror mirror, String as) {
        assertThat(mirror.nodeCount()).as(as).isEqualTo(model.nodes.size());
        model.nodes.forEach((path, expected) -> {
            Node node = mirror.node(path);
            List<String> children = model.children(path);
            assertThat(node.version()).as("%s: %s", as, path).isEqualTo(expected.version);
            assertThat(node.ephemeralOwner()).as("%s: %s", as, path).isEqualTo(expected.session);
            assertThat(node.childCount()).as("%s: %s", as, path).isEqualTo(children.size());
            assertThat(mirror.data(path)).as("%s: %s", as, path).isEqualTo(expected.data);
            assertThat(node.dataBytes())
                    .as("%s: %s", as, path)
                    .isEqualTo(expected.data.map(Bytes::size).orElse(0));
            assertThat(mirror.children(path).stream()
                            .map(name -> path.equals("/") ? "/" + name : path + "/" + name)
                            .toList())
                    .as("%s: %s", as, path)
                    .isEqualTo(children);
        });
    }
}

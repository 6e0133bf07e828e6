package io.pbft.zookeeper.tree.internal;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.TreeMachine;
import io.pbft.zookeeper.tree.Write;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Tests when empty containers and expired TTL nodes are deleted. */
class NodeExpiryTest {
    private static final int PERSISTENT = 0;
    private static final int CONTAINER = 4;
    private static final int TTL = 5;

    private TreeDriver tree;
    private long session;
    private int second;

    private void start(TreeMachine machine) {
        tree = new TreeDriver(machine);
        tree.beat(TreeDriver.FRONT_END_ID, tree.timeMillis);
        session = tree.open(TreeDriver.FRONT_END_ID, 4_000);
    }

    private void write(Write write) {
        assertThat(tree.write(session, write).error()).isEqualTo(Errors.OK);
    }

    private void create(String path, int mode, long ttlMillis) {
        write(new Write.Create(Write.CREATE, path, Optional.empty(), Acl.OPEN, mode, ttlMillis));
    }

    private void createAndDeleteChild(String parent) {
        create(parent + "/child", PERSISTENT, -1);
        write(new Write.Delete(parent + "/child", -1));
    }

    /** Sends one heartbeat per second up to the given second, and returns the deletions with their times. */
    private List<String> beatUntil(int end) {
        List<String> deleted = new ArrayList<>();
        while (second < end) {
            second++;
            tree.timeMillis += 1_000;
            for (TreeEvent event :
                    tree.beat(TreeDriver.FRONT_END_ID, tree.timeMillis).events()) {
                deleted.add(event.outcomes().get(0).path() + " at " + second);
            }
        }
        return deleted;
    }

    @Test
    void emptyContainerCanBeReusedUntilTheNextMinute() {
        start(TreeMachine.version2());
        create("/unused", CONTAINER, -1);
        create("/outer", CONTAINER, -1);
        create("/outer/inner", CONTAINER, -1);
        createAndDeleteChild("/outer/inner");
        assertThat(beatUntil(59)).isEmpty();
        createAndDeleteChild("/outer/inner");
        assertThat(beatUntil(200)).containsExactly("/outer/inner at 60", "/outer at 120");
    }

    @Test
    void expiredTtlNodeRemainsUntilTheNextMinute() {
        start(TreeMachine.version2());
        create("/short", TTL, 100);
        create("/long", TTL, 61_000);
        assertThat(beatUntil(200)).containsExactly("/short at 60", "/long at 120");
    }

    @Test
    void passContinuesAtTheFollowingHeartbeatsAndThenReadsNothing() {
        start(TreeMachine.version2());
        for (int i = 100; i < 350; i++) {
            create("/" + i, TTL, i % 2 == 0 ? 1 : 1_000_000);
        }
        assertThat(beatUntil(62)).hasSize(125).contains("/100 at 60", "/200 at 61", "/348 at 62");
        tree.entriesScanned = 0;
        beatUntil(119);
        assertThat(tree.entriesScanned).as("only the front end").isEqualTo(119 - 62);
    }

    @Test
    void version1DeletesAtTheNextHeartbeat() {
        start(new TreeMachine());
        create("/container", CONTAINER, -1);
        createAndDeleteChild("/container");
        create("/ttl", TTL, 2_500);
        assertThat(beatUntil(70)).containsExactly("/container at 1", "/ttl at 3");
    }
}

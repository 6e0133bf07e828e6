package io.pbft.zookeeper.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.jute.JuteWriter;
import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.Id;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class WatchLimitTest {
    /** The front end of this test allows about 2,500 watches on short paths. */
    private static final int MANY = 2_000;

    private final FrontEndDriver driver = new FrontEndDriver(1_000_000);
    private final long client = driver.openSession();

    private static List<String> paths(int count) {
        return IntStream.range(0, count).mapToObj(i -> "/node-" + i).toList();
    }

    private JuteWriter watchRequest(int opcode, String path) {
        JuteWriter out = driver.request(opcode);
        return switch (opcode) {
            case Opcodes.ADD_WATCH -> out.string(path).i32(1);
            case Opcodes.SET_WATCHES -> restore(out, List.of(path));
            default -> out.string(path).bool(true);
        };
    }

    private static JuteWriter restore(JuteWriter out, List<String> absentPaths) {
        return out.i64(0).strings(List.of()).strings(absentPaths).strings(List.of());
    }

    private void watch(long connection, int opcode, List<String> paths) {
        paths.forEach(path -> driver.deliver(connection, watchRequest(opcode, path)));
    }

    private void create(long connection, String path) {
        JuteWriter out = driver.request(Opcodes.CREATE).string(path).buffer(Optional.of(Bytes.EMPTY));
        driver.deliver(
                connection,
                out.acl(List.of(new Acl(31, new Id(Id.WORLD, "anyone")))).i32(0));
    }

    private void assertWatchCount(int count) {
        assertThat(driver.word("mntr")).contains("zk_watch_count\t" + count + "\n");
    }

    @ParameterizedTest
    @ValueSource(ints = {Opcodes.EXISTS, Opcodes.ADD_WATCH, Opcodes.SET_WATCHES})
    void clientWithTooManyWatchesLosesItsConnectionButNotItsSession(int opcode) {
        long hoarder = driver.openSession();
        watch(client, Opcodes.EXISTS, paths(500));
        watch(hoarder, opcode, paths(2 * MANY));
        driver.settle();

        assertThat(driver.closed).containsExactly(hoarder);
        assertWatchCount(500);
        assertThat(driver.word("mntr")).contains("zk_global_sessions\t2\n");
    }

    @Test
    void longPathsCountByTheirLength() {
        watch(client, Opcodes.EXISTS, List.of("/" + "a".repeat(400_000), "/" + "b".repeat(400_000)));
        assertThat(driver.closed).containsExactly(client);
    }

    @Test
    void reconnectedClientDisplacesTheHoarderThatFilledTheLimit() {
        long hoarder = driver.openSession();
        watch(hoarder, Opcodes.EXISTS, paths(MANY));
        assertThat(driver.closed).isEmpty();

        JuteWriter request = restore(driver.request(Opcodes.SET_WATCHES), paths(1_000));
        assertThat(driver.call(client, request).error()).isZero();
        assertThat(driver.closed).containsExactly(hoarder);
        assertWatchCount(1_000);
    }

    /** Clients split their watches over several requests, and send the zxid of their last reply in each. */
    @ParameterizedTest
    @ValueSource(ints = {Opcodes.SET_WATCHES, Opcodes.SET_WATCHES_2})
    void clientThatIsDisconnectedWhileRestoringWatchesMissesNoChange(int opcode) {
        long lastZxid = driver.frontEnd.appliedZxid();
        create(driver.openSession(), "/changed");
        driver.settle();

        for (int count : List.of(MANY, 2 * MANY)) {
            JuteWriter out = driver.request(opcode).i64(lastZxid).strings(List.of());
            out.strings(paths(count)).strings(List.of());
            driver.deliver(
                    client, opcode == Opcodes.SET_WATCHES ? out : out.i32(0).i32(0));
        }
        lastZxid = driver.nextReply(client).zxid();
        assertThat(driver.closed).containsExactly(client);

        JuteWriter rest = driver.request(Opcodes.SET_WATCHES).i64(lastZxid).strings(List.of());
        FrontEndDriver.Reply event =
                driver.call(driver.openSession(), rest.strings(List.of()).strings(List.of("/")));
        assertThat(event.xid()).as("the xid of a watch event").isEqualTo(-1);
        assertThat(event.body().i32()).isEqualTo(WatchNotifier.CHILDREN_CHANGED);
    }

    @Test
    void hoarderGainsNothingFromManyConnections() {
        watch(client, Opcodes.EXISTS, paths(1_000));
        List<Long> hoarders =
                Stream.generate(() -> driver.openSession("127.0.0.2")).limit(40).toList();
        hoarders.forEach(hoarder -> watch(hoarder, Opcodes.EXISTS, paths(100)));

        assertThat(driver.closed).hasSizeBetween(20, 30).isSubsetOf(hoarders);
    }

    @Test
    void watchesThatWaitedBehindAWriteCountImmediately() {
        create(client, "/first");
        driver.deliver(client, restore(driver.request(Opcodes.SET_WATCHES), paths(2 * MANY)));
        driver.settle();

        assertThat(driver.closed).containsExactly(client);
        assertWatchCount(0);
    }

    @Test
    void oneRequestCannotExceedTheLimitByMoreThanOneWatch() {
        driver.deliver(client, restore(driver.request(Opcodes.SET_WATCHES), paths(10 * MANY)));

        assertThat(driver.log.getLast()).containsPattern("occupy 625\\d{3} bytes, .* only 625000");
        assertWatchCount(0);
    }

    @Test
    void cacheCanWatchEveryNodeOfAFullTree() {
        List<String> paths = paths(1_900);
        paths.forEach(path -> {
            create(client, path);
            driver.settle();
        });
        watch(client, Opcodes.GET_DATA, paths);
        watch(client, Opcodes.GET_CHILDREN_2, paths);

        assertThat(driver.closed).isEmpty();
        assertWatchCount(paths.size());
    }

    @Test
    void watchesThatFiredOrWereRemovedOrDisconnectedNoLongerCount() {
        long departed = driver.openSession();
        watch(departed, Opcodes.EXISTS, paths(MANY));
        driver.frontEnd.onDisconnected(departed, driver.now);
        watch(client, Opcodes.EXISTS, paths(MANY));
        for (String path : paths(1_000)) {
            create(client, path);
            driver.settle();
        }
        for (String path : paths(MANY).subList(1_000, MANY)) {
            driver.deliver(
                    client, driver.request(Opcodes.REMOVE_WATCHES).string(path).i32(3));
        }
        assertWatchCount(0);

        watch(client, Opcodes.EXISTS, paths(MANY));
        assertThat(driver.closed).isEmpty();
    }
}

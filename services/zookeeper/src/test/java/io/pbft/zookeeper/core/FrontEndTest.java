package io.pbft.zookeeper.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.core.FrontEndDriver.Reply;
import io.pbft.zookeeper.jute.JuteReader;
import io.pbft.zookeeper.jute.JuteWriter;
import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.Id;
import io.pbft.zookeeper.tree.internal.Errors;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class FrontEndTest {
    private static final Id ANYONE = new Id(Id.WORLD, "anyone");
    private static final List<Acl> OPEN = List.of(new Acl(31, ANYONE));

    private final FrontEndDriver driver = new FrontEndDriver();
    private final long client = driver.openSession();

    private static JuteWriter createBody(JuteWriter out, String path, List<Acl> acl) {
        return out.string(path).buffer(Optional.of(Bytes.utf8("old"))).acl(acl).i32(0);
    }

    private JuteWriter create(String path, List<Acl> acl) {
        return createBody(driver.request(Opcodes.CREATE), path, acl);
    }

    private JuteWriter setData(String path, Bytes data) {
        return driver.request(Opcodes.SET_DATA)
                .string(path)
                .buffer(Optional.of(data))
                .i32(-1);
    }

    private JuteWriter read(int opcode, String path, boolean watch) {
        return driver.request(opcode).string(path).bool(watch);
    }

    private int error(JuteWriter request) {
        return driver.call(client, request).error();
    }

    /** Returns an ACL that grants everything to everyone and has the given stored size. */
    private static List<Acl> aclOfSize(int bytes) {
        int padding = bytes - Acl.storedBytes(ANYONE) - Acl.storedBytes(new Id(Id.DIGEST, "u:"));
        return List.of(OPEN.get(0), new Acl(Acl.READ, new Id(Id.DIGEST, "u:" + "x".repeat(padding))));
    }

    @Test
    void existsRequiresReadPermissionAndSetsNoWatchIfDenied() {
        assertThat(error(create("/secret", List.of(new Acl(Acl.ADMIN | Acl.WRITE, ANYONE)))))
                .isZero();

        assertThat(error(read(Opcodes.EXISTS, "/secret", true))).isEqualTo(Errors.NO_AUTH);
        assertThat(driver.word("mntr")).contains("zk_watch_count\t0\n");

        assertThat(error(read(Opcodes.EXISTS, "/missing", true))).isEqualTo(Errors.NO_NODE);
        assertThat(driver.word("mntr")).contains("zk_watch_count\t1\n");
    }

    @Test
    void readBehindSyncDoesNotSeeLaterWrite() {
        assertThat(error(create("/a", OPEN))).isZero();
        driver.delayReads = true;
        driver.deliver(client, driver.request(Opcodes.SYNC).string("/a"));
        driver.deliver(client, read(Opcodes.GET_DATA, "/a", true));
        driver.deliver(client, setData("/a", Bytes.utf8("new")));
        driver.settle();
        driver.delayReads = false;
        driver.settle();

        assertThat(driver.nextReply(client).body().string()).isEqualTo("/a");
        assertThat(driver.nextReply(client).body().buffer()).contains(Bytes.utf8("old"));
        assertThat(driver.nextReply(client).xid()).as("the watch notification").isEqualTo(-1);
        assertThat(driver.nextReply(client).error()).isZero();
        assertThat(driver.hasReply(client)).isFalse();
    }

    @Test
    void readOnlyMultiFailsBeforeItsReplyExceedsTheLimit() {
        FrontEndDriver small = new FrontEndDriver(1_000_000);
        long reader = small.openSession();
        small.call(reader, create("/a", OPEN));
        small.call(reader, setData("/a", Bytes.wrap(new byte[50_000])));
        for (int parts : List.of(3, 4)) {
            JuteWriter multi = small.request(Opcodes.MULTI_READ);
            for (int i = 0; i < parts; i++) {
                multi.i32(Opcodes.GET_DATA).bool(false).i32(-1).string("/a").bool(false);
            }
            assertThat(small.call(reader, multi.i32(-1).bool(true).i32(-1)).error())
                    .isEqualTo(parts == 3 ? Errors.OK : Errors.MARSHALLING_ERROR);
        }
        assertThat(small.closed).isEmpty();
    }

    @Test
    void repliesThatWaitForTheLeaseAreLimited() {
        FrontEndDriver small = new FrontEndDriver(1_000_000);
        long reader = small.openSession();
        long idle = small.openSession();
        small.call(reader, create("/a", OPEN));
        small.call(reader, setData("/a", Bytes.wrap(new byte[50_000])));
        small.delayWrites = true;
        small.deliver(reader, create("/b", OPEN));
        small.settle();
        for (int i = 0; i < 100; i++) {
            small.deliver(reader, read(Opcodes.GET_DATA, "/a", false));
        }
        small.advance(5_000);
        small.executeSessionWrites();
        small.delayWrites = false;
        small.advance(1_000);
        assertThat(small.closed).containsExactly(reader).doesNotContain(idle);
    }

    @Test
    void identitiesAndAclEntriesCountWithTheirObjects() {
        FrontEndDriver small = new FrontEndDriver(1_000_000);
        long writer = small.openSession();
        Optional<Bytes> secret = Optional.of(Bytes.utf8("u".repeat(1_000) + ":password"));
        small.call(writer, small.request(Opcodes.AUTH).i32(0).string(Id.DIGEST).buffer(secret));
        assertThat(small.frontEnd.requestBytes(writer)).isGreaterThan(1_000);

        small.deliver(writer, create("/a", Collections.nCopies(2_500, OPEN.get(0))));
        small.deliver(writer, create("/b", OPEN));
        assertThat(small.closed).containsExactly(writer);
    }

    @Test
    void writesOfDepartedClientsFillTheQueueOnlyUntilTheyExecute() {
        FrontEndDriver small = new FrontEndDriver(1_000_000);
        List<Long> writers = Stream.generate(small::openSession).limit(5).toList();
        for (long writer : writers.subList(0, 4)) {
            small.deliver(writer, setData("/absent", Bytes.wrap(new byte[100_000])));
            small.frontEnd.onDisconnected(writer, small.now);
        }
        assertThat(small.closed).containsExactly(writers.get(3));

        small.settle();
        assertThat(small.call(writers.get(4), create("/a", OPEN)).error()).isZero();
    }

    @Test
    void pipeliningWritersPauseBeforeTheQueueDisconnectsAnyClient() {
        FrontEndDriver small = new FrontEndDriver(1_000_000);
        List<Long> writers = Stream.generate(small::openSession).limit(4).toList();
        long occasional = small.openSession();
        Bytes data = Bytes.wrap(new byte[10_000]);
        for (long writer : writers) {
            while (!small.frontEnd.decidePause(writer) && small.closed.isEmpty()) {
                small.deliver(writer, setData("/absent", data));
            }
        }
        small.deliver(occasional, setData("/absent", data.concat(data)));

        assertThat(small.closed).isEmpty();
        assertThat(small.frontEnd.decidePause(occasional)).isFalse();
        small.settle();
        assertThat(writers).allMatch(small::hasReply).noneMatch(small.frontEnd::decidePause);
    }

    @Test
    void writersThatPipelineDuringAnOutagePauseBeforeTheyFillTheQueue() {
        FrontEndDriver small = new FrontEndDriver(1_000_000);
        List<Long> writers = Stream.generate(small::openSession).limit(4).toList();
        small.delayWrites = true;
        small.advance(3_000);
        for (long writer : writers) {
            while (!small.frontEnd.decidePause(writer)) {
                small.deliver(writer, setData("/absent", Bytes.wrap(new byte[10_000])));
            }
        }

        small.delayWrites = false;
        small.advance(1_000);
        assertThat(small.closed).isEmpty();
        assertThat(writers).allMatch(small::hasReply).noneMatch(small.frontEnd::decidePause);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void manyWritersWithSmallSharesPauseBeforeTheyFillTheQueue(boolean outage) {
        FrontEndDriver large = new FrontEndDriver(40_000_000);
        List<Long> writers = Stream.generate(large::openSession).limit(100).toList();
        large.delayWrites = outage;
        large.advance(3_000);
        for (long writer : writers) {
            while (!large.frontEnd.decidePause(writer) && large.closed.isEmpty()) {
                large.deliver(writer, setData("/absent", Bytes.wrap(new byte[10_000])));
            }
        }

        large.delayWrites = false;
        large.advance(1_000);
        assertThat(large.closed).isEmpty();
        assertThat(writers).allMatch(large::hasReply).noneMatch(large.frontEnd::decidePause);

        long modest = writers.get(0);
        large.delayWrites = true;
        large.advance(3_000);
        large.deliver(modest, setData("/absent", Bytes.wrap(new byte[20_000])));
        large.deliver(modest, setData("/absent", Bytes.wrap(new byte[20_000])));
        assertThat(large.frontEnd.decidePause(modest))
                .as("a modest writer is paused in a later outage")
                .isFalse();
    }

    @Test
    void clientWithASmallShareOfTheQueueIsNotPaused() {
        FrontEndDriver large = new FrontEndDriver(40_000_000);
        long bulk = large.openSession();
        long modest = large.openSession();
        while (!large.frontEnd.decidePause(bulk)) {
            large.deliver(bulk, setData("/absent", Bytes.wrap(new byte[100_000])));
        }
        large.deliver(modest, setData("/absent", Bytes.wrap(new byte[20_000])));
        large.deliver(modest, setData("/absent", Bytes.wrap(new byte[20_000])));

        assertThat(large.frontEnd.decidePause(modest)).isFalse();
    }

    @Test
    void survivesDeletionOfTheLogBlockThatItIsReading() {
        assertThat(error(create("/a", OPEN))).isZero();
        Bytes data = Bytes.wrap(new byte[100_000]);
        driver.delayReads = true;
        for (int i = 0; i < 10; i++) {
            assertThat(error(setData("/a", data))).isZero();
        }
        // A new subscription starts a read of the log. Its first page ends in the middle of an event.
        driver.frontEnd.setSubscribed(true);
        driver.executeOneRead();
        for (int i = 0; i < 100; i++) {
            assertThat(error(setData("/a", data))).isZero();
        }

        driver.delayReads = false;
        driver.tree.beat(2, driver.now);
        driver.tree.open(2, 40_000);
        long zxid = driver.tree.notice.orElseThrow().zxid();
        driver.advance(2_000);
        assertThat(driver.frontEnd.appliedZxid()).isEqualTo(zxid);
        assertThat(driver.closed).isEmpty();
    }

    @Test
    void truncatedSyncFailsOnlyThatRequest() {
        assertThat(error(driver.request(Opcodes.SYNC))).isEqualTo(Errors.MARSHALLING_ERROR);
        assertThat(error(create("/a", OPEN))).isZero();
    }

    @Test
    void zxidOfRejectedRequestDoesNotGoBackwards() {
        driver.deliver(client, create("/a", OPEN));
        driver.deliver(client, driver.request(Opcodes.DELETE));
        driver.settle();

        Reply created = driver.nextReply(client);
        Reply rejected = driver.nextReply(client);
        assertThat(rejected.error()).isEqualTo(Errors.MARSHALLING_ERROR);
        assertThat(rejected.zxid()).isEqualTo(created.zxid());
    }

    @Test
    void largestAclWithLongestPathCanBeStoredAndLoaded() {
        String path = "/" + "p".repeat(3_999);
        List<Acl> acl = aclOfSize(Acl.STORED_BYTES_MAX);
        assertThat(error(create(path, acl))).isZero();
        assertThat(error(setData(path, Bytes.wrap(new byte[128])))).isZero();
        assertThat(driver.tree.load().node(path).acl()).isEqualTo(acl);
        assertThat(error(create(path + "p", OPEN))).isEqualTo(Errors.BAD_ARGUMENTS);
    }

    @Test
    void oversizedAclIsRejectedAsInvalid() {
        assertThat(error(create("/a", aclOfSize(Acl.STORED_BYTES_MAX + 1)))).isEqualTo(Errors.INVALID_ACL);
        assertThat(error(driver.request(Opcodes.SET_ACL)
                        .string("/")
                        .acl(aclOfSize(400_000))
                        .i32(-1)))
                .isEqualTo(Errors.INVALID_ACL);
        assertThat(driver.closed).isEmpty();
    }

    @Test
    void oversizedAclFailsItsPartOfAMulti() {
        JuteWriter multi = driver.request(Opcodes.MULTI);
        createBody(multi.i32(Opcodes.CREATE).bool(false).i32(-1), "/first", OPEN);
        createBody(multi.i32(Opcodes.CREATE).bool(false).i32(-1), "/second", aclOfSize(400_000));
        WriteRequests.writeEndOfMulti(multi);

        JuteReader results = driver.call(client, multi).body();
        for (int expected : new int[] {Errors.OK, Errors.INVALID_ACL}) {
            assertThat(results.i32()).isEqualTo(-1);
            assertThat(results.bool()).isFalse();
            assertThat(List.of(results.i32(), results.i32())).containsOnly(expected);
        }
        assertThat(error(read(Opcodes.EXISTS, "/first", false))).isEqualTo(Errors.NO_NODE);
    }

    @Test
    void aclThatGrowsTooLargeThroughAuthDoesNotFailOtherSessions() {
        long bystander = driver.openSession();
        Bytes credentials = Bytes.utf8("u".repeat(20_000) + ":password");
        assertThat(error(driver.request(Opcodes.AUTH).i32(0).string(Id.DIGEST).buffer(Optional.of(credentials))))
                .isZero();
        List<Acl> acl = new ArrayList<>();
        for (int perms = 1; perms <= 31; perms++) {
            acl.add(new Acl(perms, new Id(Id.AUTH, "")));
        }

        driver.deliver(bystander, create("/b", OPEN));
        assertThat(error(create("/a", acl))).isEqualTo(Errors.INVALID_ACL);
        assertThat(driver.nextReply(bystander).error()).isZero();
    }

    @Test
    void connectionWithoutConnectRequestTimesOut() {
        long idle = driver.connect("127.0.0.1");
        driver.advance(9_000);
        assertThat(driver.aborted).isEmpty();
        driver.advance(2_000);
        assertThat(driver.aborted).containsExactly(idle);
        assertThat(driver.word("srvr")).contains("Connections: 1\n");
    }

    @Test
    void connectionsWithoutSessionTimeOutDuringAnOutage() {
        driver.delayWrites = true;
        driver.advance(3_000);
        long idle = driver.connect("127.0.0.1");
        long waiting = driver.connect("127.0.0.1");
        driver.requestSession(waiting);
        driver.advance(39_000);
        assertThat(driver.aborted).containsExactly(idle);
        driver.advance(2_000);
        assertThat(driver.aborted).containsExactly(idle, waiting);
    }

    @Test
    void closingConnectionThatIsNeverDrainedTimesOut() {
        assertThat(error(driver.request(Opcodes.CLOSE_SESSION))).isZero();
        assertThat(driver.closed).containsExactly(client);
        driver.advance(11_000);
        assertThat(driver.aborted).containsExactly(client);
    }
}

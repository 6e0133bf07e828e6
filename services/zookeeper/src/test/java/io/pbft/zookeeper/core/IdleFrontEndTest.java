package io.pbft.zookeeper.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.replica.frontend.SessionClock;
import io.pbft.zookeeper.tree.Acl;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests a front end that has stopped its heartbeats, in virtual time. */
class IdleFrontEndTest {
    private static final long OTHER = 2;
    private static final int MODE_TTL = 5;

    private final FrontEndDriver driver = new FrontEndDriver();

    @BeforeEach
    void becomeIdle() {
        driver.frontEnd.setSubscribed(true);
        driver.advance(120_000);
        driver.orderedOperations = 0;
    }

    private void beatAtAnotherFrontEnd(long id) {
        driver.tree.timeMillis = driver.now;
        driver.tree.beat(id, driver.now);
    }

    @Test
    void dayAddsNoOperationAndStaysReady() {
        for (int second = 0; second < 86_400; second++) {
            driver.now += 1_000;
            driver.frontEnd.tick(driver.now);
            assertThat(driver.word("isro")).isEqualTo("rw");
            driver.settle();
        }
        assertThat(driver.orderedOperations).isZero();
    }

    @Test
    void outageIsReported() {
        driver.delayReads = true;
        driver.advance(2_000);
        assertThat(driver.word("isro")).isEqualTo("null");
    }

    @Test
    void sessionOfACrashedFrontEndExpiresOnTime() {
        beatAtAnotherFrontEnd(OTHER);
        long session = driver.tree.open(OTHER, 4_000);
        driver.frontEnd.onTreeChanged(driver.tree.notice.orElseThrow());
        driver.tree.timeMillis = driver.now;
        driver.advance(6_000);
        assertThat(driver.tree.load().session(session)).isPresent();
        driver.advance(2_000);
        assertThat(driver.tree.load().session(session)).isEmpty();
    }

    /** A front end of release 0.4.0 never pauses, so its heartbeats evict the idle ones. */
    @Test
    void evictedFrontEndOpensASessionAndKeepsItAlive() {
        for (int second = 0; second < 100; second++) {
            driver.advance(1_000);
            beatAtAnotherFrontEnd(OTHER);
        }
        assertThat(driver.orderedOperations).isZero();
        long client = driver.openSession();
        for (int second = 0; second < 100; second++) {
            driver.advance(1_000);
            beatAtAnotherFrontEnd(OTHER);
            assertThat(driver.call(client, driver.request(Opcodes.PING)).error())
                    .isZero();
        }
        assertThat(driver.tree.load().sessionCount()).isOne();
    }

    @Test
    void ttlNodeExpiresAfterTheLastSessionHasEnded() {
        long client = driver.openSession();
        List<Acl> acl = driver.tree.load().node("/").acl();
        assertThat(driver.call(
                                client,
                                driver.request(Opcodes.CREATE_TTL)
                                        .string("/ttl")
                                        .buffer(Optional.empty())
                                        .acl(acl)
                                        .i32(MODE_TTL)
                                        .i64(90_000))
                        .error())
                .isZero();
        driver.call(client, driver.request(Opcodes.CLOSE_SESSION));
        driver.frontEnd.onDisconnected(client, driver.now);
        driver.advance(151_000);
        assertThat(driver.tree.load().find("/ttl")).isEmpty();
        driver.orderedOperations = 0;
        driver.advance(60_000);
        assertThat(driver.orderedOperations).isZero();
    }

    @Test
    void restartsDoNotUseUpTheLimitOfFrontEnds() {
        FrontEndDriver restarted = new FrontEndDriver();
        for (int id = 2; id <= SessionClock.FRONT_ENDS_MAX; id++) {
            restarted.tree.beat(id, 0);
        }
        restarted.frontEnd.setSubscribed(true);
        restarted.advance(70_000);
        assertThat(restarted.tree.beat(OTHER, 0).frontEndCount()).isEqualTo(2);
    }
}

package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.RequestNotice;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.ordering.RequestForwarder;
import org.junit.jupiter.api.Test;

/** Tests that a large message is sent only once, unless its receiver requests it. */
class SlowLinksTest {
    private static final String LARGE = "x".repeat(CoreHarness.PARAMETERS.batchBytesMax() / 16 + 1);
    private static final int TIMEOUT =
            CoreHarness.PARAMETERS.requestTimeoutMillis() / CoreHarness.PARAMETERS.tickMillis();

    private CoreHarness world =
            new CoreHarness(4, CoreHarness.withResultBytesMax(1 << 30), ReconfigurableCluster.founders());

    private long sent(MessageType type) {
        return world.sent.stream()
                .filter(letter -> letter.message().type() == type)
                .count();
    }

    private static boolean isBulk(Message message) {
        return message instanceof ProposedBatch || message instanceof Outline;
    }

    private void allHaveExecuted(int operations) {
        world.nodes.forEach(node -> {
            assertThat(node.executed).hasSize(operations);
            assertThat(node.report().view()).isZero();
        });
    }

    @Test
    void prePrepareInTransitIsNotResent() {
        world.delay = letter -> isBulk(letter.message()) ? TIMEOUT / 2 : 0;
        world.submit(1, 1, LARGE, 0);
        world.tick(2 * TIMEOUT);
        allHaveExecuted(1);
        assertThat(sent(MessageType.PROPOSAL)).isEqualTo(3);
        assertThat(sent(MessageType.OUTLINE)).isPositive();
        assertThat(sent(MessageType.BATCH_BODY)).isZero();
    }

    @Test
    void lostPrePrepareIsFetched() {
        world.link = letter -> !(letter.message() instanceof ProposedBatch);
        world.submit(1, 1, LARGE, 0);
        world.tick(TIMEOUT / 2);
        allHaveExecuted(1);
        assertThat(world.sent)
                .filteredOn(letter -> letter.message() instanceof BatchBody)
                .hasSize(3);
    }

    @Test
    void fetchedBatchInTransitIsNotResent() {
        world.link = letter -> !(letter.message() instanceof ProposedBatch);
        world.delay = letter -> letter.message() instanceof BatchBody ? TIMEOUT / 2 : 0;
        world.submit(1, 1, LARGE, 0);
        world.tick(TIMEOUT);
        allHaveExecuted(1);
        assertThat(sent(MessageType.BATCH_BODY)).isEqualTo(3);
    }

    /** Leaves the backups with a queued request that a different request has settled. */
    private void settleBehindTheBackups() {
        world.inFlight.add(new CoreHarness.Envelope(NodeId.client(1), 0, world.request(1, 1, "a", "b")));
        world.submit(1, 2, "b", 1, 2, 3);
        world.deliver();
    }

    @Test
    void settledRequestDoesNotConsumeNextRequestsTimeout() {
        settleBehindTheBackups();
        world.tick(TIMEOUT - 2);
        world.submit(1, 3, LARGE, 1, 2, 3);
        world.tick(TIMEOUT);
        allHaveExecuted(3);
    }

    @Test
    void largeRequestsKnownOnlyToBackupsReachPrimary() {
        for (int number = 1; number <= 60; number++) {
            world.submit(1, number, LARGE + LARGE, 1, 2, 3);
        }
        world.deliver();
        world.tick(1 + TIMEOUT / RequestForwarder.NOTICE_DELAY_DIVISOR);
        assertThat(sent(MessageType.REQUEST)).isEqualTo(3 * 60);
    }

    @Test
    void requestFromPeerIsForwardedInFullWhenIdle() {
        world.inFlight.add(new CoreHarness.Envelope(NodeId.replica(3), 2, world.request(1, 1, LARGE)));
        world.tick(TIMEOUT);
        allHaveExecuted(1);
        assertThat(sent(MessageType.NOTICE)).isZero();
    }

    @Test
    void backupsForwardFirstRequestAndSendNoticesForTheRest() {
        world.delay = letter -> isBulk(letter.message()) ? TIMEOUT / 2 : 0;
        for (int client = 0; client < 5; client++) {
            world.submit(client, 1, LARGE, world.all());
        }
        world.tick(2 * TIMEOUT);
        allHaveExecuted(5);
        assertThat(sent(MessageType.REQUEST)).isEqualTo(3);
        assertThat(sent(MessageType.NOTICE)).isPositive();
    }

    @Test
    void primaryFetchesAnnouncedRequestsItLacks() {
        for (int client = 0; client < 5; client++) {
            world.submit(client, 1, LARGE, 2);
        }
        world.deliver();
        world.tick(1 + TIMEOUT / RequestForwarder.NOTICE_DELAY_DIVISOR);
        allHaveExecuted(5);
        assertThat(sent(MessageType.REQUEST)).isEqualTo(5);
    }

    @Test
    void primaryDoesNotFetchExecutedRequest() {
        Signed<Request> request = world.submit(1, 1, LARGE, 0);
        world.deliver();
        world.receive(0, 2, RequestNotice.of(request.statement()));
        assertThat(sent(MessageType.NOTICE)).isZero();
    }

    @Test
    void backupServesOnlyThePrimaryOncePerNotice() {
        world.link = letter -> letter.from().isClient();
        world.submit(1, 1, "first", 2);
        RequestNotice wanted =
                RequestNotice.of(world.submit(2, 1, LARGE, 2).statement()).asFetch();
        world.deliver();
        world.sent.clear();
        world.receive(2, 0, wanted);
        world.tick(1 + TIMEOUT / RequestForwarder.NOTICE_DELAY_DIVISOR);
        world.receive(2, 3, wanted);
        assertThat(sent(MessageType.REQUEST)).isZero();
        world.receive(2, 0, wanted);
        world.receive(2, 0, wanted);
        assertThat(sent(MessageType.REQUEST)).isOne();
    }

    @Test
    void newPrimaryReceivesRequestsKnownToOneBackup() {
        world.link = letter -> letter.to() != 0;
        for (int client = 0; client < 5; client++) {
            world.submit(client, 1, LARGE, 2);
        }
        world.deliver();
        world.link = letter -> true;
        world.step(0, new Input.ShutdownRequested());
        world.deliver();
        assertThat(world.node(1).executed).hasSize(5);
    }

    @Test
    void version1ClusterUsesNoOutlinesOrNotices() {
        world = new CoreHarness(4, CoreHarness.PARAMETERS, GenesisRegistry.NONE);
        world.link = letter -> letter.from().isClient();
        world.submit(1, 1, LARGE, world.all());
        world.submit(2, 1, LARGE, world.all());
        world.tick(TIMEOUT / 2);
        assertThat(sent(MessageType.OUTLINE) + sent(MessageType.NOTICE)).isZero();
        assertThat(sent(MessageType.PROPOSAL)).isGreaterThan(3);
    }
}

package io.pbft.transport;

import static io.pbft.transport.FakeNameService.HEALTHY;
import static io.pbft.transport.FakeNameService.SILENT;
import static io.pbft.transport.FakeNameService.UNKNOWN;
import static io.pbft.transport.TransportFixture.C0;
import static io.pbft.transport.TransportFixture.C1;
import static io.pbft.transport.TransportFixture.R0;
import static io.pbft.transport.TransportFixture.R1;
import static io.pbft.transport.TransportFixture.R2;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.when;

import io.pbft.protocol.NodeId;
import io.pbft.transport.dial.DialLimiter;
import io.pbft.transport.dial.NameResolver;
import io.pbft.transport.dial.ReplicaAddressResolver;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.SocketException;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests that a member's host name cannot disturb the connections to the other members. */
@Timeout(RecordingHandler.PATIENCE_SECONDS)
class NameResolutionTest {
    private final FakeNameService names = new FakeNameService();
    private final NameResolver resolver = names.resolver();
    private final TransportFixture net = new TransportFixture();
    private final Map<NodeId, InetSocketAddress> namedAddresses = new TreeMap<>();
    private final RecordingHandler events = new RecordingHandler();

    @AfterEach
    void close() {
        net.close();
        names.close();
    }

    /** Only clients get the names, because the fixture's replicas would send them to the system's resolver. */
    private TransportConfig clientConfig(NodeId client) {
        return TransportConfig.client(client, TransportFixture.seed(client), namedAddresses, net.keys)
                .withTiming(TransportFixture.TIMING);
    }

    private Transport startReplica(NodeId id, String host) {
        Transport replica = net.start(id, new RecordingHandler());
        name(id, host, replica);
        return replica;
    }

    private void name(NodeId id, String host, Transport listener) {
        namedAddresses.put(
                id,
                InetSocketAddress.createUnresolved(
                        host, listener.listenAddress().getPort()));
    }

    private static void await(BooleanSupplier condition) {
        while (!condition.getAsBoolean()) {
            assertThat(Thread.interrupted()).as("the test timed out").isFalse();
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
        }
    }

    @Test
    void silentNameDelaysOnlyItsOwnConnection() throws Exception {
        startReplica(R0, SILENT);
        startReplica(R1, HEALTHY);
        startReplica(R2, "127.0.0.1");
        try (TransportThreads threads = new TransportThreads("client", 1, resolver);
                Transport client = new Transport(clientConfig(C0), events, threads)) {
            client.start();

            events.awaitUp(R1, R2);
            assertThat(client.isConnected(R0)).isFalse();

            names.endSilence();
            events.awaitUp(R0);
        }
    }

    /** Recovery agents and searches for proofs create new threads for every query. */
    @Test
    void transportsCloseDuringALookupAndLeaveOneDaemonThread() throws Exception {
        startReplica(R1, HEALTHY);
        startReplica(R0, SILENT);
        for (int i = 0; i < 3; i++) {
            try (TransportThreads threads = new TransportThreads("client", 1, resolver);
                    Transport client = new Transport(clientConfig(C0), events, threads)) {
                client.start();
                events.awaitUp(R1);
            }
        }
        assertThat(names.blockedThread.get()).matches(Thread::isAlive).matches(Thread::isDaemon);
        assertThat(names.silentLookups).hasValue(1);
    }

    @Test
    void overdueLookupRetainsNoCallersAndIsNotRepeated() throws Exception {
        NameResolver impatient = new NameResolver(names, Duration.ofNanos(1));
        assertThatThrownBy(impatient.resolve(SILENT)::get).hasCauseInstanceOf(TimeoutException.class);

        for (int i = 0; i < 1_000; i++) {
            assertThat(impatient.resolve(SILENT)).isCompletedExceptionally();
        }

        names.endSilence();
        names.blockedThread.get().join();
        assertThat(names.silentLookups).hasValue(1);
    }

    @Test
    void dialerOutlastsAnOverdueLookup() throws Exception {
        startReplica(R0, SILENT);
        try (TransportThreads threads =
                        new TransportThreads("client", 1, new NameResolver(names, Duration.ofMillis(200)));
                Transport client = new Transport(
                        clientConfig(C0).withTiming(new TransportConfig.Timing(10_000, 500, 30_000, 1, 2)),
                        events,
                        threads)) {
            client.start();
            // More failures than the limiter has slots, so that a slot that is never released also fails the test.
            await(() -> client.stats().count(Incident.DIAL_FAILED) > DialLimiter.ATTEMPTS_MAX);

            names.endSilence();
            events.awaitUp(R0);
        }
    }

    @Test
    void resultsAreNotCachedAndOneCallerCannotCancelThem() throws Exception {
        resolver.resolve(SILENT).cancel(true);
        CompletableFuture<List<InetAddress>> second = resolver.resolve(SILENT);
        names.endSilence();
        assertThat(second.get()).containsExactly(InetAddress.getLoopbackAddress());

        resolver.resolve(SILENT).get();
        assertThat(names.silentLookups).hasValue(2);
        assertThatThrownBy(resolver.resolve(UNKNOWN)::get).hasCauseInstanceOf(UnknownHostException.class);
    }

    @Test
    void ipAddressNeedsNoLookup() throws Exception {
        for (String literal : List.of("127.0.0.2", "::2", "[::2]")) {
            assertThat(resolver.resolve(literal)).isCompletedWithValue(List.of(InetAddress.getByName(literal)));
        }
    }

    @Test
    void silentNameDoesNotWithholdTheHandshakeSlotsOfOtherReplicas() throws Exception {
        Set<InetAddress> expected = Set.of(InetAddress.getLoopbackAddress(), InetAddress.getByName("127.0.0.2"));
        CompletableFuture<Void> published = new CompletableFuture<>();
        ReplicaAddressResolver addresses = new ReplicaAddressResolver(resolver, found -> {
            if (found.equals(expected)) {
                published.complete(null);
            }
        });

        addresses.lookUp(List.of(SILENT, UNKNOWN, HEALTHY, "127.0.0.2").stream()
                .map(host -> InetSocketAddress.createUnresolved(host, 7000))
                .toList());

        published.get();
    }

    @Test
    void nameThatLeadsToADifferentReplicaDoesNotUseUpItsHandshakeSlots() throws Exception {
        int slots = 4;
        Transport victim = net.start(
                R1,
                new RecordingHandler(),
                config -> config.withAdmission(new TransportConfig.AdmissionLimits(256, slots, 4, 100))
                        .withTiming(new TransportConfig.Timing(600_000, 500, 600_000, 10, 100)));
        name(R1, "127.0.0.1", victim);
        try (TransportThreads threads = new TransportThreads("clients", 1, resolver);
                Transport first = new Transport(clientConfig(C0), events, threads)) {
            first.start();
            events.awaitUp(R1);

            name(R0, HEALTHY, victim);
            RecordingHandler laterEvents = new RecordingHandler();
            try (Transport later = new Transport(clientConfig(C1), laterEvents, threads)) {
                later.start();
                await(() -> later.stats().count(Incident.REFUSED_KEY) > slots
                        || victim.stats().count(Incident.REFUSED_ADDRESS_FULL) > 0);

                // Only the first attempt shows that the address has no router.
                assertThat(victim.stats().count(Incident.HANDSHAKE_FAILED)).isLessThanOrEqualTo(1);
                assertThat(later.dialFailure(R0).orElseThrow()).contains("a different replica listens at");
                laterEvents.awaitUp(R1);
            }
        }
    }

    @Test
    void replicaIsDialledAfterItTakesOverTheAddressOfADifferentOne() throws Exception {
        Transport former = startReplica(R1, HEALTHY);
        InetSocketAddress address = former.listenAddress();
        name(R0, SILENT, former);
        try (TransportThreads threads = new TransportThreads("client", 1, resolver);
                Transport client = new Transport(clientConfig(C0), events, threads)) {
            client.start();
            events.awaitUp(R1);
            names.endSilence();
            await(() -> client.stats().count(Incident.REFUSED_KEY) > 0);

            former.close();
            net.addresses.clear();
            net.addresses.put(R0, address);
            net.start(R0, new RecordingHandler());

            events.awaitUp(R0);
        }
    }

    private static NameResolver ipv6First() throws Exception {
        NameResolver.NameService service = mock();
        when(service.lookUp(HEALTHY))
                .thenReturn(new InetAddress[] {InetAddress.getAllByName("::1")[0], InetAddress.getLoopbackAddress()});
        return new NameResolver(service, Duration.ofDays(1));
    }

    /** Status queries and searches for proofs give up after the first failed attempt. */
    @Test
    void deadAddressDoesNotFailTheAttempt() throws Exception {
        startReplica(R0, HEALTHY);
        try (TransportThreads threads = new TransportThreads("client", 1, ipv6First());
                Transport client = new Transport(clientConfig(C0), events, threads)) {
            client.start();

            events.awaitUp(R0);
            assertThat(client.stats().count(Incident.DIAL_FAILED)).isZero();
        }
    }

    @Test
    void addressOfADifferentServerIsSkippedInTheNextAttempt() throws Exception {
        int port = startReplica(R0, HEALTHY).listenAddress().getPort();
        try (ServerSocket other = new ServerSocket();
                TransportThreads threads = new TransportThreads("client", 1, ipv6First());
                Transport client = new Transport(clientConfig(C0), events, threads)) {
            try {
                other.bind(new InetSocketAddress("::1", port));
            } catch (SocketException e) {
                Assumptions.abort("cannot listen on ::1: " + e);
            }
            client.start();
            other.accept().close();

            events.awaitUp(R0);
        }
    }

    @Test
    void dialFailureNamesItsCause() throws Exception {
        namedAddresses.put(R0, InetSocketAddress.createUnresolved(FakeNameService.UNKNOWN, 1));
        try (TransportThreads threads = new TransportThreads("client", 1, resolver);
                Transport client = new Transport(clientConfig(C0), events, threads)) {
            client.start();

            await(() -> client.dialFailure(R0).isPresent());
            assertThat(client.dialFailure(R0).orElseThrow()).contains("UnknownHostException", FakeNameService.UNKNOWN);
        }
    }
}

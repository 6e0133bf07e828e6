package io.pbft.replica.server.runtime;

import io.pbft.checkpoint.io.Threads;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.membership.HeapEstimate;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ReplicaHeap;
import io.pbft.replica.driver.ReplicaDriver;
import io.pbft.replica.host.limits.ServiceCallTracker;
import io.pbft.replica.ledger.VoterLedger;
import io.pbft.replica.recovery.ExecutedBatches;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.ServerOptions;
import io.pbft.replica.server.admin.RecentEvents;
import io.pbft.replica.server.config.JarServices;
import io.pbft.replica.server.config.JavaReleaseRecord;
import io.pbft.replica.server.disk.ExecutedBatchesFile;
import io.pbft.replica.server.net.Inbox;
import io.pbft.replica.server.net.MessageCounters;
import io.pbft.replica.server.status.LocalStatus;
import io.pbft.replica.server.status.ServiceReporter;
import io.pbft.replica.server.status.ServiceWatchdog;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Contains the identity, the inbox and the counters that the parts of an {@link EraServer} share. */
final class EraContext {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicaServer.class);

    final int id;
    final ClusterConfig cluster;
    final ReplicaFolder directory;
    final ServerOptions options;
    final ReplicaHeap heap;
    final OpenResources resources;
    final Inbox inbox = new Inbox();
    final MessageCounters counters = new MessageCounters();
    final RecentEvents recentEvents = new RecentEvents();

    /** The IDs of the connected members. */
    final ConcurrentSkipListSet<Integer> connectedMembers = new ConcurrentSkipListSet<>();

    final Map<Integer, Integer> roundTripMillis = new ConcurrentHashMap<>();

    final LocalStatus localStatus;
    final ServiceReporter services;
    final JavaReleaseRecord javaRelease;
    final ServiceWatchdog watchdog;
    final BatchStopwatch stopwatch = new BatchStopwatch(System::nanoTime);

    /** The ledger, if this era has one. It is set before the network and the core start. */
    volatile Optional<VoterLedger> ledger = Optional.empty();

    /** The record for repairs. It is set once the directory is locked, before the core starts. */
    volatile Optional<ExecutedBatches> executedBatches = Optional.empty();

    private final Supplier<ReplicaDriver> driver;
    private final AtomicBoolean hasWarnedOfHeap = new AtomicBoolean();
    private final Consumer<Throwable> haltSubmitter = this::submitHalt;

    /** @param driver supplies the driver, which is created after the storage and the network that report to it */
    EraContext(
            int id,
            ClusterConfig cluster,
            ReplicaFolder directory,
            ServerOptions options,
            JarServices services,
            Supplier<ReplicaDriver> driver) {
        this.id = id;
        this.cluster = cluster;
        this.directory = directory;
        this.options = options;
        this.heap = new ReplicaHeap(options.heapBytes());
        this.services = new ServiceReporter(services);
        this.javaRelease = new JavaReleaseRecord(directory, services);
        this.driver = driver;
        this.resources = new OpenResources(id);
        this.watchdog = resources.add(new ServiceWatchdog(id, this::syncExecutedBatches));
        this.localStatus = new LocalStatus(id, cluster, counters, connectedMembers);
    }

    /** Returns whether the replica is a learner instead of a member. */
    boolean isLearner() {
        return !cluster.era().members().has(id);
    }

    /** Returns the prefix of the names of the replica's threads. */
    String threadNamePrefix() {
        return "pbft-" + id;
    }

    /** Must not be called before the server has created the driver. */
    ReplicaDriver driver() {
        return driver.get();
    }

    /** Runs when the replica stops or is stuck, because an operator may then reset the machine. */
    void syncExecutedBatches() {
        executedBatches.ifPresent(ExecutedBatchesFile::sync);
    }

    /** Starts to report and record the service calls of the core's thread. */
    void watchThisThread() {
        watchdog.watchThisThread();
        ExecutedBatches executed = executedBatches.orElseThrow();
        ServiceCallTracker.ofThisThread().setBatchCallListener(call -> {
            executed.recordCall(call);
            stopwatch.onCall(call);
        });
    }

    /** Warns once per era if the heap is too small for this many clients. */
    void checkHeap(long clients) {
        HeapEstimate.warning(cluster.parameters(), clients, id, heap.heapBytes())
                .filter(_ -> !hasWarnedOfHeap.getAndSet(true))
                .ifPresent(LOG::warn);
    }

    /** Queues an input for the core's thread. */
    void submit(Input input) {
        inbox.execute(() -> driver().handle(input));
    }

    /** Halts the replica on the core's thread. Any thread may call this method. */
    void halt(Throwable cause) {
        Threads.reportFailure(cause, haltSubmitter);
    }

    private void submitHalt(Throwable cause) {
        inbox.execute(() -> driver().halt(cause));
    }
}

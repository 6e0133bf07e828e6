package io.pbft.replica.server.runtime;

import io.pbft.checkpoint.store.StateStore;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.message.Message;
import io.pbft.replica.Outbox;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.engine.Learner;
import io.pbft.replica.core.engine.Replica;
import io.pbft.replica.driver.DriverListener;
import io.pbft.replica.driver.LedgerSink;
import io.pbft.replica.driver.ReplicaDriver;
import io.pbft.replica.host.limits.ServiceCallTracker;
import io.pbft.replica.server.Corruption;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.admin.ServiceMetrics;
import io.pbft.replica.server.disk.DiskSpoolFile;
import io.pbft.replica.server.disk.LostVoteDetector;
import io.pbft.replica.server.disk.Storage;
import io.pbft.replica.server.files.DirectoryMarkers;
import io.pbft.replica.server.net.Admission;
import io.pbft.replica.server.net.TransportOutbox;
import io.pbft.transport.DaemonThreads;
import io.pbft.transport.Transport;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Assembles the core and its driver for one era, and runs them on the core's thread. Thread-safe. */
final class EraCore {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicaServer.class);
    private static final long CLOSE_MILLIS_MAX = 10_000;
    private static final long CLOSE_POLL_MILLIS = 250;
    private static final long CONDITIONS_INTERVAL_NANOS = 250_000_000;

    private final EraContext context;
    private final TransportOutbox outbox;
    private final ReplyThreads replyThreads;
    private final Supplier<EraMonitoring> monitoring;
    private final ReplicaDriver driver;
    private final DiskSpoolFile spool;
    private final CoreLoop loop;
    private final CoreThread thread;
    private final AtomicBoolean closing = new AtomicBoolean();
    private volatile @Nullable Thread closer;

    /** The replicated service, its configuration and its recovered state, and the key that signs its messages. */
    record StartParameters(
            Config config, Sealer sealer, StateMachine stateMachine, Storage.OpenStores stores, Recovered recovered) {}

    /** @param monitoring supplies the monitoring, which is created later because it reads this core's reports */
    EraCore(
            EraContext context,
            StartParameters start,
            EraNetwork network,
            TransportOutbox outbox,
            ReplyThreads replyThreads,
            DriverListener listener,
            Supplier<EraMonitoring> monitoring) {
        this.context = context;
        this.outbox = outbox;
        this.replyThreads = replyThreads;
        this.monitoring = monitoring;
        this.spool = new DiskSpoolFile(context.directory.path());
        boolean hasRejoined = DirectoryMarkers.hasRejoined(
                context.directory, start.config().era().number());
        LostVoteDetector ownVotes = new LostVoteDetector(context.id, start.recovered(), hasRejoined);
        this.driver = createDriver(
                start, createCoreAndOutbox(start.config(), start.sealer(), start.recovered(), ownVotes), listener);
        this.loop = createCoreLoop(ownVotes, network.admission());
        this.thread = createCoreThread(network.transport(), start.stores().store());
    }

    private Corruption.Parts createCoreAndOutbox(
            Config config, Sealer sealer, Recovered found, LostVoteDetector ownVotes) {
        if (context.isLearner()) {
            return new Corruption.Parts(
                    new Learner(config, found), new LearnerOutbox(recordingOutbox(ownVotes), context.directory));
        }
        Corruption.Parts honest = new Corruption.Parts(new Replica(config, found), recordingOutbox(ownVotes));
        return context.options
                .corruption()
                .map(corruption -> corruption.corrupt(config, sealer, found, honest))
                .orElse(honest);
    }

    private Outbox recordingOutbox(LostVoteDetector ownVotes) {
        return new RecordingOutbox(
                outbox, ownVotes, message -> monitoring.get().metrics().onSent(message, System.nanoTime()));
    }

    private ReplicaDriver createDriver(StartParameters start, Corruption.Parts parts, DriverListener listener) {
        ReplicaDriver.Dependencies seams = new ReplicaDriver.Dependencies(
                start.sealer(),
                start.stores().journal(),
                start.stores().store(),
                start.stateMachine(),
                parts.outbox(),
                listener,
                this::runReplyTask,
                context.ledger.map(LedgerSink.class::cast).orElse(LedgerSink.NONE),
                spool,
                true);
        return new ReplicaDriver(start.config(), parts.core(), start.recovered().reserved(), seams);
    }

    private CoreLoop createCoreLoop(LostVoteDetector ownVotes, Admission admission) {
        return new CoreLoop(
                driver,
                messageCheck(ownVotes),
                context.inbox,
                admission,
                client -> monitoring.get().clusterMonitor().abuseTracker().onClientThrottled(client),
                context.cluster.parameters().tickMillis(),
                System::nanoTime,
                System::currentTimeMillis);
    }

    private Consumer<Message> messageCheck(LostVoteDetector ownVotes) {
        // A replica that is made Byzantine for a test may send votes that it did not record.
        boolean isByzantine =
                context.options.corruption().filter(Corruption::lies).isPresent();
        return message -> {
            monitoring.get().metrics().stageTimer().onReceived(message);
            if (!isByzantine) {
                ownVotes.check(message);
            }
        };
    }

    private CoreThread createCoreThread(Transport transport, StateStore store) {
        TransferLog transfers = new TransferLog(context.id);
        CoreThread.Work work = new CoreThread.Work() {
            private boolean begun;
            private long conditionsDueNanos = System.nanoTime();

            @Override
            public boolean runPass(boolean mayWait) {
                // Nothing may allocate outside this block, because an OutOfMemoryError would end the thread silently.
                try {
                    runSteps(mayWait);
                } catch (Throwable cause) {
                    driver.halt(cause);
                }
                return !closing.get() && !driver.isHalted();
            }

            private void runSteps(boolean mayWait) {
                if (!begun) {
                    begun = true;
                    context.watchThisThread();
                    ServiceMetrics metrics = monitoring.get().metrics().services();
                    ServiceCallTracker.ofThisThread()
                            .setResultListener((call, succeeded) -> metrics.count(call, succeeded, driver.jars()));
                    sendInitialInputs();
                }
                if (mayWait) {
                    loop.waitAndRunPass();
                } else {
                    loop.runPass();
                }
                long now = System.nanoTime();
                transfers.log(loop.transferReport(), now);
                if (now - conditionsDueNanos >= 0 && !driver.isHalted()) {
                    readConditions(store);
                    conditionsDueNanos = now + CONDITIONS_INTERVAL_NANOS;
                }
            }

            @Override
            public long nanosUntilNextPass() {
                return loop.untilTickNanos();
            }

            @Override
            public void halt(Throwable cause) {
                driver.halt(cause);
            }
        };
        return context.options.verifierThreads() == 0
                ? CoreThread.onEventLoop(transport.executor(), context.inbox, work)
                : CoreThread.dedicated(context.threadNamePrefix() + "-core", work);
    }

    private void readConditions(StateStore store) {
        if (Feature.JAR_LEVELS.isActiveAt(driver.featureLevel())
                && driver.transferReport().isEmpty()) {
            long millis = context.services.refresh(store, driver.jars(), driver.jarRules(), System::nanoTime);
            if (millis >= Input.LongExecution.MILLIS_MIN) {
                // After an activation, the primary starts the same jar (rule: execution grace).
                driver.handle(new Input.LongExecution(driver.executedSeq(), millis));
            }
        }
    }

    private void sendInitialInputs() {
        // The core needs the current time before its first message, to validate the timestamp of the first PRE-PREPARE.
        driver.handle(new Input.Tick(System.currentTimeMillis()));
        outbox.peers().forEach(other -> driver.handle(new Input.PeerNotConnected(other.index())));
    }

    private void runReplyTask(Runnable signing) {
        if (closing.get()) {
            return;
        }
        if (context.options.verifierThreads() == 0) {
            signing.run();
            return;
        }
        replyThreads.execute(signing);
    }

    ReplicaDriver driver() {
        return driver;
    }

    CoreLoop loop() {
        return loop;
    }

    void start() {
        thread.start();
    }

    /** Stops the core's thread, and returns whether its last pass ended in time. It does not wait for a stuck service. */
    boolean stopCoreThread() {
        boolean ended = false;
        boolean interrupted = false;
        for (long waited = 0; !ended && waited < CLOSE_MILLIS_MAX; waited += CLOSE_POLL_MILLIS) {
            // An interrupted caller must wait too, or the storage of a healthy replica would stay open.
            interrupted |= Thread.interrupted();
            ended = thread.stop(CLOSE_POLL_MILLIS);
            if (context.watchdog.stuckCall().isPresent()) {
                break;
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
        return ended;
    }

    /**
     * Stops sending and executing, and runs {@code closeResources} once the core's thread has ended its last pass. A service
     * that is still running may be reading the state's memory map, so the storage must stay open until it returns. If the
     * process exits first, the disk is as it would be after a crash. Idempotent.
     */
    void shutDown(Runnable closeResources) {
        if (!closing.compareAndSet(false, true)) {
            return;
        }
        outbox.stop();
        Runnable finish = () -> {
            try {
                driver.releaseReservation();
            } catch (Throwable cause) {
                driver.halt(cause);
            }
            spool.clear();
            closeResources.run();
        };
        if (stopCoreThread()) {
            context.syncExecutedBatches();
            finish.run();
            return;
        }
        LOG.warn(
                "replica {} has stopped sending, but its core is still running. Its files and ports stay open until the"
                        + " running call returns or the process exits",
                context.id);
        Thread waiting = DaemonThreads.create(context.threadNamePrefix() + "-close", () -> {
            if (thread.stop(Long.MAX_VALUE)) {
                finish.run();
            }
        });
        waiting.start();
        closer = waiting;
    }

    /** Returns whether {@link #shutDown} has left the resources open for a call that is still running. */
    boolean isClosingLate() {
        Thread waiting = closer;
        return waiting != null && waiting.isAlive();
    }
}

package io.pbft.replica.server.status;

import io.pbft.crypto.Digest;
import io.pbft.replica.StuckCall;
import io.pbft.replica.host.limits.ServiceCallTracker;
import io.pbft.replica.host.limits.ServiceCallTracker.Call;
import io.pbft.replica.text.PlainText;
import io.pbft.transport.DaemonThreads;
import io.pbft.transport.PeriodicTask;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects a service call that does not return. It has its own thread, because that call may block the network too. It counts
 * samples instead of reading a clock, so a garbage collection or a frozen process counts as one sample. Thread-safe.
 */
public final class ServiceWatchdog implements AutoCloseable {
    /** A call is stuck once this many further samples, one per second, have found it running. */
    static final int STUCK_SAMPLES = 5;

    private static final Logger LOG = LoggerFactory.getLogger(ServiceWatchdog.class);
    private static final Pattern PLATFORM_CLASS = Pattern.compile(
            "(java|jdk|sun|jnr|com\\.kenai|org\\.lmdbjava|io\\.pbft\\.(checkpoint|crypto|protocol|replica))\\.");

    private final int id;
    private final Runnable onStuck;
    private final ScheduledExecutorService scheduler;
    private volatile @Nullable Report report;

    // Only the sampling thread uses these two fields.
    private @Nullable Call sampledCall;
    private long samples;

    private record Report(ServiceCallTracker tracker, Call call, StuckCall stuck) {}

    public ServiceWatchdog(int id, Runnable onStuck) {
        this.id = id;
        this.onStuck = onStuck;
        this.scheduler = Executors.newSingleThreadScheduledExecutor(DaemonThreads.factory("pbft-" + id + "-watchdog"));
    }

    /** Starts to sample the calling thread. */
    public void watchThisThread() {
        Thread thread = Thread.currentThread();
        ServiceCallTracker tracker = ServiceCallTracker.ofThisThread();
        Runnable check = new PeriodicTask("the check for a stuck service", () -> sample(thread, tracker));
        // A fixed rate would make up for the samples that a pause has skipped.
        var unused = scheduler.scheduleWithFixedDelay(check, 1, 1, TimeUnit.SECONDS);
    }

    /** Also samples the disk. This thread suits that, because it runs neither the core nor the network. */
    public void watch(DiskWatchdog disk) {
        Runnable check = new PeriodicTask("the check for a stalled disk", disk::sample);
        var unused = scheduler.scheduleWithFixedDelay(check, 1, 1, TimeUnit.SECONDS);
    }

    /** Returns the stuck call. The result is empty as soon as that call has returned. */
    public Optional<StuckCall> stuckCall() {
        return Optional.ofNullable(report)
                .filter(found -> isRunning(found.tracker(), found.call()))
                .map(Report::stuck);
    }

    private static boolean isRunning(ServiceCallTracker tracker, Call call) {
        Call current = tracker.current();
        return current != null && current.number() == call.number();
    }

    void sample(Thread thread, ServiceCallTracker tracker) {
        Call previous = sampledCall;
        Call call = tracker.current();
        Report earlier = report;
        sampledCall = call;
        if (call == null || previous == null || call.number() != previous.number()) {
            if (earlier != null) {
                LOG.info("replica {} is no longer stuck: the call ended after about {} s", id, samples);
                report = null;
            }
            samples = 0;
            return;
        }
        if (++samples < STUCK_SAMPLES) {
            return;
        }
        // A slow timer may return, after which a different part of the same call gets stuck.
        if (earlier != null && (call.equals(earlier.call()) || !call.equals(previous))) {
            report = new Report(tracker, earlier.call(), withSeconds(earlier.stuck()));
            return;
        }
        StuckCall stuck = describe(call, thread.getStackTrace());
        // The stack belongs to the call only if the call is still running.
        if (isRunning(tracker, call)) {
            onStuck.run();
            report = new Report(tracker, call, stuck);
            LOG.error(
                    "replica {} is stuck: {}. It cannot vote or reply until the call returns. Stack: {}",
                    id,
                    stuck.describe(),
                    String.join(" < ", stuck.stack()));
        }
    }

    private StuckCall describe(Call call, StackTraceElement[] stack) {
        String method = Stream.of(stack)
                .takeWhile(frame -> !frame.getClassName().equals("io.pbft.replica.driver.OperationRunner"))
                .filter(frame -> !PLATFORM_CLASS.matcher(frame.getClassName()).lookingAt())
                .map(frame -> frame.getClassName() + "." + frame.getMethodName())
                .findFirst()
                .orElse("");
        List<String> frames = Stream.of(stack)
                .limit(StuckCall.FRAMES_MAX)
                .map(Object::toString)
                .toList();
        return new StuckCall(
                call.service(),
                PlainText.toLowerCaseWords(call.kind().name()),
                call.client(),
                call.seq(),
                call.payload().size(),
                Digest.of(call.payload()).toHex(),
                samples,
                method,
                frames);
    }

    private StuckCall withSeconds(StuckCall call) {
        return new StuckCall(
                call.service(),
                call.kind(),
                call.client(),
                call.seq(),
                call.bytes(),
                call.digest(),
                samples,
                call.method(),
                call.stack());
    }

    @Override
    public void close() {
        scheduler.shutdownNow();
    }
}

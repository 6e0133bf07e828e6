package io.pbft.replica.transfer;

import io.pbft.checkpoint.store.StateStore;
import io.pbft.checkpoint.tree.StateInstall;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.StateFetch;
import io.pbft.protocol.message.StateNodes;
import io.pbft.replica.Outbox;
import io.pbft.replica.TransferReport;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.checkpoint.TransferUrgency;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Fetches the state of a certified checkpoint from peers (TOCS'02, section 6.2.2, with a different tree).
 *
 * <p><b>Sources.</b> All peers are queried in parallel for different nodes of the tree, with a few requests in flight
 * to each. The store verifies every node against the certified root (rule: certified state only), so a faulty source
 * can only waste time:
 *
 * <ul>
 *   <li>A source that sends an invalid node is banned temporarily; see {@link SourceBans}.
 *   <li>A source that takes much longer than usual times out. Its nodes may be requested elsewhere, and it enters a
 * backoff that doubles until it responds. A late response is accepted and ends the backoff, but the source gets one
 * request at a time until it responds in time. The timeout is derived from measured round trips, including late ones,
 * so sources do not time out just because all of them are distant.
 *   <li>A source that responds just before the timeout would delay every level of the tree. If a different source is
 * idle, the nodes of a late request are therefore also requested there (rule: slow progress).
 *   <li>A source that does not have the checkpoint is retried after a short delay, because it may still reach it.
 *   <li>A source that is itself fetching the same checkpoint serves the parts that it has; see {@link MissingNodeTracker}.
 * </ul>
 *
 * <p>Bans and timeouts are reported with the ID of the source.
 *
 * <p><b>Rotation</b> (rule: sources rotate). If few nodes are missing, such as only the root, just one source is queried
 * at a time. The source that was queried least recently goes first, regardless of its responses, so at most f requests in
 * a row go to faulty sources while a correct one is available. Preferring sources that respond would let faulty ones keep
 * every request, by denying the node just before the timeout or by supplying it only after the target has changed.
 *
 * <p><b>Probes</b> (rule: stalled transfers probe). After a long outage, every correct source is in a long backoff.
 * The replica therefore requests one node per {@link #TIMEOUT_MILLIS} from such sources in rotation, even if a
 * different source is supplying nodes. A probe counts as a request that has already timed out. It reserves no node and
 * leaves the backoff unchanged, so a silent source delays nothing, and a response has the same effect as any late response.
 *
 * <p><b>Limits.</b> A request names as many nodes as are expected to fit into {@link #RESPONSE_TARGET_BYTES}. A response
 * exceeds {@link StateServer#RESPONSE_TARGET_BYTES} by at most one node. At most {@link #REQUESTS_IN_FLIGHT_MAX} requests
 * are in flight.
 *
 * <p><b>Changing targets</b> (rule: moving target). The core sets a new target when the peers advance. Nodes that have
 * arrived are not fetched again, and responses in flight are used if they fit the new target. The new target is
 * deferred while enough sources retain the current one or while that one is being installed. Afterwards, only the
 * difference remains to be fetched.
 *
 * <p>Not thread-safe; used only on the driver's thread.
 */
public final class StateSync {
    /** The target size of a response. */
    static final int RESPONSE_TARGET_BYTES = 256 << 10;

    /** The lower bound for the number of nodes per request. */
    static final int PATHS_PER_REQUEST_MIN = 8;

    static final int PATHS_PER_REQUEST_MAX = 256;

    /** The assumed node size before the first node arrives. */
    private static final int ASSUMED_NODE_BYTES = 1 << 10;

    /** The maximum number of requests in flight to one source. */
    static final int REQUESTS_PER_SOURCE_MAX = 4;

    static final int REQUESTS_IN_FLIGHT_MAX = 24;

    /** The upper bound of the request timeout, unless {@link #DISTANT_TIMEOUT_FACTOR} typical round trips take longer. */
    static final int TIMEOUT_MILLIS = 500;

    static final int DISTANT_TIMEOUT_FACTOR = 2;

    /** The lower bound of the request timeout. */
    static final int TIMEOUT_MILLIS_MIN = 100;

    /** The request timeout for nearby sources, in typical round trips. */
    static final int NEARBY_TIMEOUT_FACTOR = 8;

    /** After this many typical round trips, the nodes of a request may also be requested from an idle source. */
    static final int OVERTAKE_FACTOR = 2;

    /** The delay before retrying a source that does not have the checkpoint. */
    static final int RETRY_DELAY_MILLIS = 100;

    /** A transfer is reported as stalled after this time without progress, if no source has the missing nodes. */
    static final int STALL_MILLIS = 10_000;

    /** The interval at which that report is repeated. */
    static final int STALL_REPEAT_MILLIS = 600_000;

    /** How long a target is kept despite later ones. Sources retain a checkpoint slightly longer. */
    static final int TARGET_RETENTION_MILLIS = StateServer.RETENTION_MILLIS_MAX - 5_000;

    /** The fraction of the state that must be installed before the remaining time is estimated. */
    static final double INSTALLED_FRACTION_MIN = 0.01;

    /** The maximum number of times that a source's backoff doubles. */
    private static final int BACKOFF_DOUBLINGS_MAX = 6;

    /**
     * A backoff of up to this many doublings is not probed. The source may only be distant, and a probe would make its
     * response useless as a sample of the round trip.
     */
    private static final int UNPROBED_DOUBLINGS = 2;

    /** Receives the events of a transfer. */
    public interface EventListener {
        void onEvent(CoreEvent event, long seq, String detail);
    }

    private final Members members;
    private final StateStore store;
    private final Outbox outbox;
    private final EventListener eventListener;
    private final Consumer<Input.StateInstalled> onInstalled;
    private final TransferUrgency urgency;
    private final int faultyMax;
    private final long timeoutTicks;
    private final long timeoutTicksMin;
    private final long retryDelayTicks;
    private final long stallTicks;
    private final long stallRepeatTicks;

    private final List<StateSource> sources = new ArrayList<>();

    /** The paths that are reserved for a request in flight, each with the ID of its source. */
    private final TreeMap<Bytes, Integer> pathsInFlight = new TreeMap<>();

    private final MissingNodeTracker missingNodes;
    private final SourceBans bans;

    private @Nullable StateInstall currentInstall;

    /** Whether all nodes have arrived and are being written to disk. */
    private boolean installing;

    /** The tick at which the store started installing. It may have had to finish other writes first. */
    private long installStartTick;

    private Map<Long, Digest> kept = Map.of();

    /** The deferred target, if any. */
    private @Nullable CheckpointCertificate deferredTarget;

    /** The tick at which a stall will be reported. */
    private long stallReportTick;

    /** Whether a stall was reported, and neither a node nor a new target has arrived since. */
    private boolean isStalled;

    /** The earliest tick of the next probe. */
    private long nextProbeTick;

    /** The index of the source that was probed last. */
    private int lastProbedIndex;

    private long requestsSent;
    private long nodesReceived;
    private long nodeBytesReceived;
    private long tick;
    private final int tickMillis;

    /** The tick at which the transfer started. */
    private long startedTick;

    /** Creates an idle instance that notifies {@code onInstalled} when a fetched state is durable and current. */
    public StateSync(
            int self,
            Members members,
            int tickMillis,
            StateStore store,
            Outbox outbox,
            EventListener eventListener,
            Consumer<Input.StateInstalled> onInstalled) {
        this.members = members;
        this.tickMillis = tickMillis;
        this.store = store;
        this.outbox = outbox;
        this.eventListener = eventListener;
        this.onInstalled = onInstalled;
        this.urgency = new TransferUrgency(tickMillis, TARGET_RETENTION_MILLIS);
        this.faultyMax = members.quorum().faulty();
        this.timeoutTicks = ticks(TIMEOUT_MILLIS, tickMillis);
        this.timeoutTicksMin = ticks(TIMEOUT_MILLIS_MIN, tickMillis);
        this.retryDelayTicks = ticks(RETRY_DELAY_MILLIS, tickMillis);
        this.stallTicks = ticks(STALL_MILLIS, tickMillis);
        this.stallRepeatTicks = ticks(STALL_REPEAT_MILLIS, tickMillis);
        // Rotate the list so that each replica starts with a different source.
        List<Integer> others = new ArrayList<>(
                members.ids().stream().filter(replica -> replica != self).toList());
        Collections.rotate(
                others, -(int) others.stream().filter(replica -> replica < self).count());
        this.missingNodes = new MissingNodeTracker(others.size(), timeoutTicks);
        this.bans = new SourceBans(others.size(), tickMillis);
        others.forEach(replica -> sources.add(new StateSource(replica, bans)));
    }

    private static long ticks(int millis, int tickMillis) {
        return Math.max(2, millis / tickMillis);
    }

    /** Sets the roots of the local checkpoints that must survive the transfer of the next target. */
    public void keep(Map<Long, Digest> roots) {
        kept = roots;
    }

    /** Sets a new target, which replaces the current one either immediately or after a delay. */
    public void startOrRetarget(CheckpointCertificate target) {
        StateInstall current = currentInstall;
        Digest root = rootOf(target);
        if (installing
                && current != null
                && current.seq() == target.seq()
                && current.root().equals(root)) {
            // The core resumes execution after this installation, so a second one would undo executed batches.
            deferredTarget = null;
            return;
        }
        if (installing || (current != null && target.seq() > current.seq() && shouldKeepTarget())) {
            deferredTarget = target;
            return;
        }
        switchTo(target);
    }

    /** Replaces the current target immediately. No state may be being installed. */
    public void switchTo(CheckpointCertificate target) {
        StateInstall current = currentInstall;
        deferredTarget = null;
        if (current == null) {
            urgency.onTransferStarted(tick);
        } else {
            StateInstall.Progress progress = current.progress();
            urgency.onRetarget(tick, progress.entries() == 0 ? -1 : progress.entriesMissing());
        }
        for (StateSource source : sources) {
            source.lacksCheckpoint = false;
            if (currentInstall == null) {
                source.bytesReceived = 0;
                source.backoffUntilTick = tick;
            }
        }
        if (currentInstall == null) {
            startedTick = tick;
            nextProbeTick = tick + timeoutTicks;
        }
        missingNodes.clear();
        isStalled = false;
        stallReportTick = tick + stallTicks;
        currentInstall = store.install(target.seq(), rootOf(target), kept);
        fetchOrInstall();
    }

    private static Digest rootOf(CheckpointCertificate checkpoint) {
        // Checkpoint 0 has no votes, so its certificate contains no root.
        return checkpoint.seq() == 0 ? StateStore.INITIAL_ROOT : checkpoint.state();
    }

    /**
     * Returns whether to keep the current target despite a later one. This requires that a correct source still has it,
     * as far as is known. Changes made in the meantime are then fetched once instead of at every checkpoint.
     */
    private boolean shouldKeepTarget() {
        return urgency.mayKeepTarget(tick, roundTripTicks()) && isTargetServed();
    }

    /** Returns whether a correct source still has the current target, as far as is known. */
    public boolean isTargetServed() {
        long seq = currentInstall == null ? -1 : currentInstall.seq();
        long holders = sources.stream()
                .filter(source -> source.lastSuppliedSeq == seq && source.stillHasCheckpoint && !source.isBanned())
                .count();
        return holders > faultyMax;
    }

    /** Returns the typical round trip to a source, or 0 if it is unknown. */
    public long roundTripTicks() {
        return Math.max(0, scaledMedianRoundTrip()) / StateSource.ROUND_TRIP_SCALE;
    }

    /** Returns whether a state is being fetched and not installed yet. */
    public boolean isFetching() {
        return currentInstall != null && !installing;
    }

    /** Returns the bytes received since the transfer started, across all targets. */
    private long bytesReceived() {
        return sources.stream().mapToLong(source -> source.bytesReceived).sum();
    }

    /** Returns whether the peers have advanced past the current target, so that a further fetch must follow. */
    public boolean isTargetOutdated() {
        return currentInstall != null && deferredTarget != null;
    }

    /** Returns whether a state is being fetched or installed. */
    public boolean isActive() {
        return currentInstall != null;
    }

    /** Handles a source's response. */
    public void onNodes(int from, StateNodes response) {
        StateInstall current = currentInstall;
        Optional<StateSource> known =
                sources.stream().filter(source -> source.replica == from).findFirst();
        if (current == null || installing || known.isEmpty()) {
            return;
        }
        StateSource source = known.get();
        StateSource.SentRequest request = removeMatchingRequest(source, response);
        if (request == null || source.isBanned()) {
            return;
        }
        if (!response.nodes().isEmpty()) {
            recordResponseTime(source, request);
        }
        if (response.nodes().size() < request.paths().size()) {
            source.partialResponseTick = tick;
        }
        if (!response.available()) {
            source.stillHasCheckpoint &= response.seq() != current.seq();
            if (response.seq() == current.seq()) {
                boolean hasOthers = source.lastSuppliedSeq == current.seq();
                missingNodes.recordMissing(source.replica, request.paths(), tick, hasOthers);
                if (!hasOthers) {
                    source.lacksCheckpoint = true;
                    source.backoffUntilTick = tick + retryDelayTicks;
                    cancelRequests(source);
                }
            }
        } else if (response.seq() == current.seq()) {
            acceptNodes(source, response, current);
            missingNodes.recordMissing(source.replica, request.skippedPaths(response), tick, true);
        } else {
            // The response is for an earlier target. Use the nodes that also belong to the current one.
            response.nodes().forEach(current::offerNode);
        }
        fetchOrInstall();
    }

    /** Removes and returns the request that matches {@code response}. Timed-out requests are older and match first. */
    private StateSource.@Nullable SentRequest removeMatchingRequest(StateSource source, StateNodes response) {
        StateSource.SentRequest late = StateSource.removeMatching(source.timedOutRequests, response);
        if (late != null) {
            return late;
        }
        StateSource.SentRequest request = StateSource.removeMatching(source.requestsInFlight, response);
        if (request != null) {
            releasePaths(source, request);
        }
        return request;
    }

    private void acceptNodes(StateSource source, StateNodes response, StateInstall current) {
        for (StateNodes.Node node : response.nodes()) {
            if (!current.offerNode(node)) {
                bans.add(source.replica, tick);
                cancelRequests(source);
                eventListener.onEvent(
                        CoreEvent.STATE_SOURCE_BANNED,
                        current.seq(),
                        "replica " + source.replica + " sent a node at path '" + node.path()
                                + "' that does not match the certified state");
                return;
            }
            missingNodes.onArrived(node.path());
            source.lastSuppliedSeq = current.seq();
            source.stillHasCheckpoint = true;
            stallReportTick = tick + stallTicks;
            isStalled = false;
            nodesReceived++;
            nodeBytesReceived += node.content().size();
            source.bytesReceived += node.content().size();
        }
        if (response.nodes().isEmpty()) {
            cancelRequests(source);
            backOffAndReportSource(source, current, "has none of the requested nodes");
            return;
        }
    }

    /** Records the round trip of a response and whether it was late. */
    private void recordResponseTime(StateSource source, StateSource.SentRequest request) {
        long elapsedTicks = tick - request.tick();
        if (!request.retransmitted()) {
            source.recordRoundTrip(elapsedTicks);
        }
        // Use the updated timeout, because this response may be the first sign that all sources are distant.
        source.lastResponseLate = request.retransmitted() || elapsedTicks >= requestTimeoutTicks();
        source.consecutiveMisses = source.lastResponseLate ? 1 : 0;
        source.backoffUntilTick = tick;
        source.lacksCheckpoint = false;
    }

    public void tick() {
        tick++;
        StateInstall current = currentInstall;
        if (current != null && installing && current.commitProgress() == 0) {
            installStartTick = tick;
        }
        if (current == null || installing) {
            return;
        }
        missingNodes.tick(tick);
        if (tick >= stallReportTick && !missingNodes.pathsAllSourcesLacked().isEmpty()) {
            current.describeGap(missingNodes.pathsAllSourcesLacked())
                    .filter(gap -> !gap.descriptions().isEmpty())
                    .ifPresent(gap -> reportLostNodes(current, gap));
        }
        long timeout = requestTimeoutTicks();
        for (StateSource source : sources) {
            if (source.hasRequestSentBy(tick - timeout)) {
                onRequestTimeout(source, current, timeout);
            }
        }
        CheckpointCertificate later = deferredTarget;
        if (later != null && !shouldKeepTarget()) {
            startOrRetarget(later);
            return;
        }
        bans.liftIfDue(tick);
        if (tick >= nextProbeTick) {
            probeSourceInBackoff(current);
        }
        overtakeLateSources();
        fetchOrInstall();
    }

    /** Frees the nodes of late requests for an idle source. The late sources may still respond until their timeout. */
    private void overtakeLateSources() {
        long usual = scaledMedianRoundTrip();
        if (usual < 0
                || sources.stream()
                        .noneMatch(source -> source.isAvailable(tick) && source.requestsInFlight.isEmpty())) {
            return;
        }
        long lateTicks = Math.max(2, OVERTAKE_FACTOR * usual / StateSource.ROUND_TRIP_SCALE);
        for (StateSource source : sources) {
            if (!source.overtaken && source.hasRequestSentBy(tick - lateTicks)) {
                source.overtaken = true;
                source.requestsInFlight.forEach(request -> releasePaths(source, request));
            }
        }
    }

    private void releasePaths(StateSource source, StateSource.SentRequest request) {
        request.paths().forEach(path -> pathsInFlight.remove(path, source.replica));
    }

    /** Requests one missing node, which may already be in flight, from the next source in a long backoff. */
    private void probeSourceInBackoff(StateInstall current) {
        nextProbeTick = tick + timeoutTicks;
        for (int i = 0; i < sources.size(); i++) {
            lastProbedIndex = (lastProbedIndex + 1) % sources.size();
            StateSource source = sources.get(lastProbedIndex);
            if (source.isBanned() || source.backoffUntilTick - tick <= timeoutTicks << UNPROBED_DOUBLINGS) {
                continue;
            }
            List<Bytes> wanted =
                    new ArrayList<>(current.missingPaths(missingNodes.excludedPaths(Set.of()), PATHS_PER_REQUEST_MAX));
            List<Bytes> paths = missingNodes.takePathsFor(source.replica, wanted, 1);
            if (!paths.isEmpty()) {
                source.addTimedOut(send(source, current, paths));
                return;
            }
        }
    }

    private void reportLostNodes(StateInstall current, StateInstall.Gap gap) {
        long entries = current.progress().entries();
        stallReportTick = tick + stallRepeatTicks;
        isStalled = true;
        eventListener.onEvent(
                CoreEvent.STATE_PARTS_LOST,
                current.seq(),
                "no replica has " + (entries == 0 ? "any" : gap.entries() + " of the " + entries)
                        + " entries of the certified state, either in use or in quarantine: "
                        + String.join("; ", gap.descriptions())
                        + ". Nothing was deleted, and nothing can be executed without them. Put another copy of a"
                        + " replica's state folder beside that of this one, as state.aside-9, and start it again");
    }

    /**
     * Returns the median of the sources' mean round trips, multiplied by {@link StateSource#ROUND_TRIP_SCALE}, or -1 if
     * there are no samples. Faulty sources must not raise the timeout, so the f highest means never count. If there are
     * no others, the result can only lower the timeout from its initial value.
     */
    private long scaledMedianRoundTrip() {
        long[] means = sources.stream()
                .filter(source -> source.scaledRoundTripTicks >= 0)
                .mapToLong(source -> source.scaledRoundTripTicks)
                .sorted()
                .toArray();
        if (means.length > faultyMax) {
            return means[Math.min((means.length - 1) / 2, means.length - 1 - faultyMax)];
        }
        return means.length == 0
                ? -1
                : Math.min(means[0], timeoutTicks * StateSource.ROUND_TRIP_SCALE / DISTANT_TIMEOUT_FACTOR);
    }

    /** Returns the request timeout, which is derived from the typical round trip. */
    private long requestTimeoutTicks() {
        long usual = scaledMedianRoundTrip();
        if (usual < 0) {
            return timeoutTicks;
        }
        long timeout = Math.max(timeoutTicks, DISTANT_TIMEOUT_FACTOR * usual / StateSource.ROUND_TRIP_SCALE);
        return Math.max(
                timeoutTicksMin, Math.min(timeout, NEARBY_TIMEOUT_FACTOR * usual / StateSource.ROUND_TRIP_SCALE));
    }

    private void onRequestTimeout(StateSource source, StateInstall current, long timeout) {
        source.requestsInFlight.forEach(source::addTimedOut);
        releaseRequests(source);
        if (source.lastResponseLate && source.consecutiveMisses <= 1) {
            // The source is alive and has already been reported as slow.
            startBackoff(source);
        } else {
            backOffAndReportSource(source, current, "has not responded for " + timeout + " ticks");
        }
    }

    /** Starts the source's backoff and returns its length in ticks. */
    private long startBackoff(StateSource source) {
        long backoffTicks = timeoutTicks << Math.min(source.consecutiveMisses, BACKOFF_DOUBLINGS_MAX);
        source.consecutiveMisses++;
        source.backoffUntilTick = tick + backoffTicks;
        source.lacksCheckpoint = false;
        return backoffTicks;
    }

    private void backOffAndReportSource(StateSource source, StateInstall current, String problem) {
        long backoffTicks = startBackoff(source);
        eventListener.onEvent(
                CoreEvent.STATE_SOURCE_SLOW,
                current.seq(),
                "replica " + source.replica + " " + problem + "; it is skipped for " + backoffTicks + " ticks");
    }

    /** Allows the nodes requested from this source to be requested from other sources. */
    private void releaseRequests(StateSource source) {
        source.requestsInFlight.forEach(request -> releasePaths(source, request));
        source.requestsInFlight.clear();
    }

    /** Releases the source's requests and stops accepting responses to them. */
    private void cancelRequests(StateSource source) {
        releaseRequests(source);
        source.timedOutRequests.clear();
    }

    private void fetchOrInstall() {
        StateInstall current = currentInstall;
        if (current == null) {
            return;
        }
        requestMissingNodes(current);
        if (current.isComplete()) {
            installing = true;
            installStartTick = tick;
            sources.forEach(this::cancelRequests);
            current.commit(this::onInstallEnded);
        }
    }

    /** Stops fetching. An installation in progress is not reported when it completes. */
    public void stop() {
        currentInstall = null;
        deferredTarget = null;
    }

    /** Handles the end of an installation. {@code whole} is true if the complete state is present. */
    private void onInstallEnded(boolean whole) {
        if (currentInstall == null) {
            return;
        }
        installing = false;
        CheckpointCertificate target = deferredTarget;
        deferredTarget = null;
        if (whole) {
            currentInstall = null;
            urgency.onTransferFinished(tick);
            onInstalled.accept(
                    new Input.StateInstalled(store.durableSeq(), store.durableRoot(), store.systemEntries()));
            if (currentInstall != null) {
                // The callback has already started a transfer of a later checkpoint.
                return;
            }
        }
        if (target != null) {
            startOrRetarget(target);
        } else {
            fetchOrInstall();
        }
    }

    /** Sends requests for unrequested nodes to every source that has capacity. */
    private void requestMissingNodes(StateInstall current) {
        long nodeBytes = nodesReceived == 0 ? ASSUMED_NODE_BYTES : nodeBytesReceived / nodesReceived + 1;
        long fitting = RESPONSE_TARGET_BYTES / nodeBytes;
        int perRequest = (int) Math.max(PATHS_PER_REQUEST_MIN, Math.min(PATHS_PER_REQUEST_MAX, fitting));
        List<StateSource> free = new ArrayList<>();
        int requests = 0;
        for (StateSource source : sources) {
            requests += source.requestsInFlight.size();
            source.overtaken &= !source.requestsInFlight.isEmpty();
            if (source.isAvailable(tick)
                    && !source.overtaken
                    && source.requestsInFlight.size() < REQUESTS_PER_SOURCE_MAX) {
                free.add(source);
            }
        }
        free.sort(Comparator.comparingLong(source -> source.lastRequestOrdinal));
        int capacity = Math.min(free.size(), REQUESTS_IN_FLIGHT_MAX - requests);
        List<Bytes> wanted = new ArrayList<>(current.missingPaths(
                missingNodes.excludedPaths(pathsInFlight.keySet()), Math.max(0, capacity) * perRequest));
        int share = Math.min(
                perRequest, Math.max(PATHS_PER_REQUEST_MIN, -Math.floorDiv(-wanted.size(), Math.max(1, capacity))));
        for (StateSource source : free) {
            // After a timeout, a source gets one request at a time until it recovers.
            boolean isOnProbation = source.consecutiveMisses > 0 && !source.requestsInFlight.isEmpty();
            List<Bytes> paths = isOnProbation ? List.of() : missingNodes.takePathsFor(source.replica, wanted, share);
            if (paths.isEmpty()) {
                continue;
            }
            source.requestsInFlight.add(send(source, current, paths));
            paths.forEach(path -> pathsInFlight.put(path, source.replica));
        }
    }

    /** Sends a request, which replaces the timed-out requests to the same source that it overlaps. */
    private StateSource.SentRequest send(StateSource source, StateInstall current, List<Bytes> paths) {
        Set<Bytes> pathSet = new TreeSet<>(paths);
        boolean isRetry = source.timedOutRequests.removeIf(
                request -> request.paths().stream().anyMatch(pathSet::contains));
        source.lastRequestOrdinal = ++requestsSent;
        outbox.send(NodeId.replica(source.replica), new StateFetch(current.seq(), paths));
        return new StateSource.SentRequest(current.seq(), paths, tick, isRetry);
    }

    /** Estimates the remaining time of the current phase from its rate so far. */
    private long secondsLeft(StateInstall current, StateInstall.Progress progress) {
        double done = installing ? current.commitProgress() : bytesReceived();
        double left = installing ? 1 - done : progress.bytesExpected() - progress.bytesReceived();
        long millis = (tick - (installing ? installStartTick : startedTick)) * tickMillis;
        boolean isKnown = installing ? done >= INSTALLED_FRACTION_MIN : done > 0;
        return !isKnown || left <= 0 ? 0 : 1 + Math.round(millis * left / done / 1_000);
    }

    /** Returns the progress of the transfer, or empty if there is none. */
    public Optional<TransferReport> report() {
        StateInstall current = currentInstall;
        if (current == null) {
            return Optional.empty();
        }
        StateInstall.Progress progress = current.progress();
        TransferReport.Source[] byReplica = new TransferReport.Source[members.idLimit()];
        for (StateSource source : sources) {
            String label = isStalled && !installing && !source.isBanned() ? "LACKS_IT" : source.statusLabel(tick);
            byReplica[source.replica] = new TransferReport.Source(source.replica, label, source.bytesReceived);
        }
        return Optional.of(new TransferReport(
                current.seq(),
                installing ? "INSTALLING" : "FETCHING",
                progress.bytesReceived(),
                progress.bytesExpected(),
                progress.entriesMissing(),
                progress.entries(),
                Arrays.stream(byReplica).filter(Objects::nonNull).toList(),
                secondsLeft(current, progress)));
    }
}

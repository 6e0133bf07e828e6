package io.pbft.replica.transfer;

import io.pbft.checkpoint.store.StateStore;
import io.pbft.checkpoint.tree.StateInstall;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.StateFetch;
import io.pbft.protocol.message.StateNodes;
import io.pbft.replica.FetchPace;
import io.pbft.replica.Outbox;
import io.pbft.replica.TransferReport;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.checkpoint.FetchHaste;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Fetches the state of a certified checkpoint from peers (TOCS'02, section 5.3, with a different tree).
 *
 * <p><b>Sources.</b> All peers are queried in parallel for different nodes of the tree, with a few requests in flight
 * to each. The store verifies every node against the certified root (rule: certified state only), so a faulty source
 * can only waste time:
 *
 * <ul>
 *   <li>A source that sends an invalid node is banned until the process exits or all sources are banned.
 *   <li>A source that takes much longer than usual times out. Its nodes may be requested elsewhere, and it enters a
 * backoff that doubles until it responds. A late response is accepted and ends the backoff, but the source gets one
 * request at a time until it responds in time. The timeout is derived from measured round trips, including late ones,
 * so sources do not time out just because all of them are distant.
 *   <li>A source that does not have the checkpoint is retried after a short delay, because it may still reach it.
 *   <li>A source that is itself fetching the same checkpoint serves the parts that it has; see {@link MissedPaths}.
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
 * While no node arrives, the replica therefore requests one node per {@link #PATIENCE_MILLIS} from such
 * sources in rotation. A probe counts as a request that has already timed out. It reserves no node and leaves the backoff
 * unchanged, so a silent source delays nothing, and a response has the same effect as any late response.
 *
 * <p><b>Limits.</b> A request names as many nodes as are expected to fit into {@link #REQUEST_BYTES}. A response
 * exceeds {@link StateServer#ANSWER_BYTES} by at most one node. At most {@link #REQUESTS_MAX} requests are in flight.
 *
 * <p><b>Changing targets</b> (rule: moving target). The core sets a new target when the peers advance. Nodes that have
 * arrived are not fetched again, and responses in flight are used if they fit the new target. The new target is
 * deferred while enough sources retain the current one or while that one is being installed. Afterwards, only the
 * difference remains to be fetched.
 *
 * <p><b>Throttling.</b> Most of a large state is fetched at the rate that {@link FetchPace} allows, because active
 * replicas may need the same CPUs. {@link FetchHaste} decides when to ignore the throttle.
 *
 * <p>Not thread-safe; used only on the driver's thread.
 */
public final class StateSync {
    /** The target size of a response. */
    static final int REQUEST_BYTES = 256 << 10;

    /**
     * The target size while the transfer is throttled to one request per source. CPU is scarce then, and a source reads
     * nodes on the thread that votes. Small requests delay its votes by tenths of a millisecond instead of
     * milliseconds. This size applies only to nearby sources, because round trips would otherwise dominate the transfer
     * time.
     */
    static final int SMALL_REQUEST_BYTES = 32 << 10;

    /** Sources count as nearby if their typical round trip is shorter than this. */
    static final int NEAR_MILLIS = 30;

    /** The lower bound for the number of nodes per request. */
    static final int PATHS_PER_REQUEST_MIN = 8;

    static final int PATHS_PER_REQUEST_MAX = 256;

    /** The assumed node size before the first node arrives. */
    private static final int NODE_BYTES_FIRST = 1 << 10;

    /** The maximum number of requests in flight to one source. */
    static final int REQUESTS_PER_SOURCE_MAX = 4;

    static final int REQUESTS_MAX = 24;

    /** The upper bound of the request timeout, unless {@link #FAR_FACTOR} typical round trips take longer. */
    static final int PATIENCE_MILLIS = 500;

    static final int FAR_FACTOR = 2;

    /** The lower bound of the request timeout. */
    static final int LATE_MILLIS_MIN = 100;

    /** The request timeout for nearby sources, in typical round trips. */
    static final int LATE_FACTOR = 8;

    /** The delay before retrying a source that does not have the checkpoint. */
    static final int LACKS_MILLIS = 100;

    /** A transfer is reported as stalled after this time without progress, if no source has the missing nodes. */
    static final int STILL_MILLIS = 10_000;

    /** The interval at which that report is repeated. */
    static final int STILL_AGAIN_MILLIS = 600_000;

    /** How long a target is kept despite later ones. Sources retain a checkpoint slightly longer. */
    static final int KEPT_MILLIS = StateServer.SERVED_MILLIS_MAX - 5_000;

    /** The fraction of the state that must be installed before the remaining time is estimated. */
    static final double INSTALLED_PART_MIN = 0.01;

    /** The maximum number of times that a source's backoff doubles. */
    private static final int REST_DOUBLINGS_MAX = 6;

    /**
     * A backoff of up to this many doublings is not probed. The source may only be distant, and a probe would make its
     * response useless as a sample of the round trip.
     */
    private static final int UNPROBED_DOUBLINGS = 2;

    /** Receives the events of a transfer. */
    public interface Notes {
        void note(CoreEvent event, long seq, String detail);
    }

    private final Members members;
    private final StateStore store;
    private final Outbox outbox;
    private final Notes notes;
    private final Consumer<Input.StateInstalled> installed;
    private final FetchPace pace;
    private final FetchHaste haste;
    private final int liars;
    private final long patienceTicks;
    private final long lateTicksMin;
    private final long lacksTicks;
    private final long stillTicks;
    private final long stillAgainTicks;

    private final List<StateSource> sources = new ArrayList<>();

    /** The paths of all requests in flight. */
    private final TreeSet<Bytes> underWay = new TreeSet<>();

    private final MissedPaths missed;

    private @Nullable StateInstall install;

    /** Whether all nodes have arrived and are being written to disk. */
    private boolean installing;

    /** The tick at which the store started installing. It may have had to finish other writes first. */
    private long installTick;

    /** The deferred target, if any. */
    private @Nullable CheckpointCertificate next;

    /** The tick at which a stall will be reported. */
    private long stillDue;

    /** The earliest tick of the next probe. */
    private long probeDue;

    /** The index of the source that was probed last. */
    private int probed;

    private long requestsSent;
    private long nodesReceived;
    private long nodeBytesReceived;
    private long tick;
    private final int tickMillis;

    /** The tick at which the transfer started. */
    private long startedTick;

    /** Creates an idle instance that notifies {@code installed} when a fetched state is durable and current. */
    public StateSync(
            int self,
            Members members,
            int tickMillis,
            StateStore store,
            Outbox outbox,
            Notes notes,
            Consumer<Input.StateInstalled> installed,
            FetchPace pace) {
        this.members = members;
        this.tickMillis = tickMillis;
        this.store = store;
        this.outbox = outbox;
        this.notes = notes;
        this.installed = installed;
        this.pace = pace;
        this.haste = new FetchHaste(tickMillis, KEPT_MILLIS);
        this.liars = members.quorum().faulty();
        this.patienceTicks = ticks(PATIENCE_MILLIS, tickMillis);
        this.lateTicksMin = ticks(LATE_MILLIS_MIN, tickMillis);
        this.lacksTicks = ticks(LACKS_MILLIS, tickMillis);
        this.stillTicks = ticks(STILL_MILLIS, tickMillis);
        this.stillAgainTicks = ticks(STILL_AGAIN_MILLIS, tickMillis);
        // Rotate the list so that each replica starts with a different source.
        List<Integer> others = new ArrayList<>(
                members.ids().stream().filter(replica -> replica != self).toList());
        Collections.rotate(
                others, -(int) others.stream().filter(replica -> replica < self).count());
        this.missed = new MissedPaths(others.size(), patienceTicks);
        others.forEach(replica -> sources.add(new StateSource(replica)));
    }

    private static long ticks(int millis, int tickMillis) {
        return Math.max(2, millis / tickMillis);
    }

    /** Sets a new target, which replaces the current one either immediately or after a delay. */
    public void start(CheckpointCertificate target) {
        StateInstall current = install;
        haste.named(tick);
        if (installing || (current != null && target.seq() > current.seq() && isKept(current))) {
            next = target;
            return;
        }
        next = null;
        if (current == null) {
            haste.begins(tick);
        } else {
            StateInstall.Progress progress = current.progress();
            haste.onRetarget(tick, progress.entries() == 0 ? -1 : progress.entriesMissing());
        }
        for (StateSource source : sources) {
            source.lacks = false;
            if (install == null) {
                source.bytes = 0;
                source.restsUntil = tick;
            }
        }
        if (install == null) {
            startedTick = tick;
            probeDue = tick + patienceTicks;
        }
        missed.clear();
        stillDue = tick + stillTicks;
        // Checkpoint 0 has no votes, so its certificate contains no root.
        install = store.install(target.seq(), target.seq() == 0 ? StateStore.ROOT_AT_0 : target.state());
        proceed();
    }

    /**
     * Returns whether to keep the current target despite a later one. This requires that a correct source still has it,
     * as far as is known. Changes made in the meantime are then fetched once instead of at every checkpoint.
     */
    private boolean isKept(StateInstall current) {
        long holders = sources.stream()
                .filter(source -> source.gave == current.seq() && source.gives && !source.banned)
                .count();
        return haste.allowsToKeep(tick, Math.max(0, usualRoundTrip()) / StateSource.MEAN_WEIGHT) && holders > liars;
    }

    /** Returns the bytes received since the transfer started, across all targets. */
    private long bytes() {
        return sources.stream().mapToLong(source -> source.bytes).sum();
    }

    /** Returns whether the peers have advanced past the current target, so that a further fetch must follow. */
    public boolean isOvertaken() {
        return install != null && next != null;
    }

    /** Returns whether a state is being fetched or installed. */
    public boolean isAtWork() {
        return install != null;
    }

    /** Handles a source's response. */
    public void onNodes(int from, StateNodes answer) {
        StateInstall current = install;
        Optional<StateSource> known =
                sources.stream().filter(source -> source.replica == from).findFirst();
        if (current == null || installing || known.isEmpty()) {
            return;
        }
        StateSource source = known.get();
        StateSource.Asked request = answered(source, answer);
        if (request == null || source.banned) {
            return;
        }
        if (!answer.nodes().isEmpty()) {
            judge(source, request);
        }
        if (!answer.available()) {
            source.gives &= answer.seq() != current.seq();
            if (answer.seq() == current.seq()) {
                boolean hasOthers = source.gave == current.seq();
                missed.add(source.replica, request.paths(), tick, hasOthers);
                if (!hasOthers) {
                    source.lacks = true;
                    source.restsUntil = tick + lacksTicks;
                    forget(source);
                }
            }
        } else if (answer.seq() == current.seq()) {
            take(source, answer, current);
            missed.add(source.replica, request.passedOver(answer), tick, true);
        } else {
            // The response is for an earlier target. Use the nodes that also belong to the current one.
            answer.nodes().forEach(current::offer);
        }
        proceed();
    }

    /** Removes and returns the request that matches {@code answer}. Timed-out requests are older and match first. */
    private StateSource.@Nullable Asked answered(StateSource source, StateNodes answer) {
        StateSource.Asked late = StateSource.removeAnswered(source.late, answer);
        if (late != null) {
            return late;
        }
        StateSource.Asked request = StateSource.removeAnswered(source.asked, answer);
        if (request != null) {
            request.paths().forEach(underWay::remove);
        }
        return request;
    }

    private void take(StateSource source, StateNodes answer, StateInstall current) {
        for (StateNodes.Node node : answer.nodes()) {
            if (!current.offer(node)) {
                source.banned = true;
                forget(source);
                notes.note(
                        CoreEvent.STATE_SOURCE_BANNED,
                        current.seq(),
                        "replica " + source.replica + " sent a node at path '" + node.path()
                                + "' that does not match the certified state");
                return;
            }
            missed.arrived(node.path());
            source.gave = current.seq();
            source.gives = true;
            stillDue = tick + stillTicks;
            probeDue = tick + patienceTicks;
            nodesReceived++;
            nodeBytesReceived += node.content().size();
            source.bytes += node.content().size();
        }
        if (answer.nodes().isEmpty()) {
            forget(source);
            slow(source, current, "has none of the requested nodes");
            return;
        }
    }

    /** Records the round trip of a response and whether it was late. */
    private void judge(StateSource source, StateSource.Asked request) {
        long took = tick - request.tick();
        if (!request.again()) {
            source.measured(took);
        }
        // Use the updated timeout, because this response may be the first sign that all sources are distant.
        source.answersLate = request.again() || took >= lateTicks();
        source.misses = source.answersLate ? 1 : 0;
        source.restsUntil = tick;
        source.lacks = false;
    }

    public void tick() {
        tick++;
        StateInstall current = install;
        if (current != null && installing) {
            if (current.committed() == 0) {
                installTick = tick;
            }
            // Notify the installing thread whether the transfer has become urgent.
            pace.installs(haste.isUnthrottled(tick, bytes()));
        }
        if (current == null || installing) {
            return;
        }
        missed.tick(tick);
        if (tick >= stillDue && !missed.lost().isEmpty()) {
            current.gap(missed.lost()).filter(gap -> !gap.places().isEmpty()).ifPresent(gap -> sayLost(current, gap));
        }
        long patience = lateTicks();
        for (StateSource source : sources) {
            if (source.asked.stream().anyMatch(request -> tick - request.tick() >= patience)) {
                late(source, current, patience);
            }
        }
        CheckpointCertificate later = next;
        if (later != null && !isKept(current)) {
            start(later);
            return;
        }
        // At most f sources are faulty. If all are banned, the error is local, so lift all bans.
        if (sources.stream().allMatch(source -> source.banned)) {
            sources.forEach(source -> source.banned = false);
        }
        if (tick >= probeDue) {
            probe(current);
        }
        proceed();
    }

    /** Requests one missing node, which may already be in flight, from the next source in a long backoff. */
    private void probe(StateInstall current) {
        probeDue = tick + patienceTicks;
        for (int i = 0; i < sources.size(); i++) {
            probed = (probed + 1) % sources.size();
            StateSource source = sources.get(probed);
            if (source.banned || source.restsUntil - tick <= patienceTicks << UNPROBED_DOUBLINGS) {
                continue;
            }
            List<Bytes> wanted = new ArrayList<>(current.missing(missed.except(Set.of()), PATHS_PER_REQUEST_MAX));
            List<Bytes> paths = missed.take(source.replica, wanted, 1);
            if (!paths.isEmpty()) {
                source.addLate(send(source, current, paths));
                return;
            }
        }
    }

    private void sayLost(StateInstall current, StateInstall.Gap gap) {
        long entries = current.progress().entries();
        stillDue = tick + stillAgainTicks;
        notes.note(
                CoreEvent.STATE_PARTS_LOST,
                current.seq(),
                "no replica has " + (entries == 0 ? "any" : gap.entries() + " of the " + entries)
                        + " entries of the certified state, either in use or in quarantine: "
                        + String.join("; ", gap.places())
                        + ". Nothing was deleted, and nothing can be executed without them. Put another copy of a"
                        + " replica's state folder beside that of this one, as state.aside-9, and start it again");
    }

    /**
     * Returns the median of the sources' mean round trips, multiplied by {@link StateSource#MEAN_WEIGHT}, or -1 if
     * there are no samples. Faulty sources must not raise the timeout, so the f highest means never count. If there are
     * no others, the result can only lower the timeout from its initial value.
     */
    private long usualRoundTrip() {
        long[] means = sources.stream()
                .filter(source -> source.roundTrip >= 0)
                .mapToLong(source -> source.roundTrip)
                .sorted()
                .toArray();
        if (means.length > liars) {
            return means[Math.min((means.length - 1) / 2, means.length - 1 - liars)];
        }
        return means.length == 0 ? -1 : Math.min(means[0], patienceTicks * StateSource.MEAN_WEIGHT / FAR_FACTOR);
    }

    /** Returns the request timeout, which is derived from the typical round trip. */
    private long lateTicks() {
        long usual = usualRoundTrip();
        if (usual < 0) {
            return patienceTicks;
        }
        long patience = Math.max(patienceTicks, FAR_FACTOR * usual / StateSource.MEAN_WEIGHT);
        return Math.max(lateTicksMin, Math.min(patience, LATE_FACTOR * usual / StateSource.MEAN_WEIGHT));
    }

    private void late(StateSource source, StateInstall current, long patience) {
        source.asked.forEach(source::addLate);
        release(source);
        if (source.answersLate && source.misses <= 1) {
            // The source is alive and has already been reported as slow.
            rest(source);
        } else {
            slow(source, current, "has not responded for " + patience + " ticks");
        }
    }

    /** Starts the source's backoff and returns its length in ticks. */
    private long rest(StateSource source) {
        long rest = patienceTicks << Math.min(source.misses, REST_DOUBLINGS_MAX);
        source.misses++;
        source.restsUntil = tick + rest;
        source.lacks = false;
        return rest;
    }

    private void slow(StateSource source, StateInstall current, String how) {
        long rest = rest(source);
        notes.note(
                CoreEvent.STATE_SOURCE_SLOW,
                current.seq(),
                "replica " + source.replica + " " + how + "; it is skipped for " + rest + " ticks");
    }

    /** Allows the nodes requested from this source to be requested from other sources. */
    private void release(StateSource source) {
        source.asked.forEach(request -> request.paths().forEach(underWay::remove));
        source.asked.clear();
    }

    /** Releases the source's requests and stops accepting responses to them. */
    private void forget(StateSource source) {
        release(source);
        source.late.clear();
    }

    private void proceed() {
        StateInstall current = install;
        if (current == null) {
            return;
        }
        ask(current);
        if (current.complete()) {
            installing = true;
            installTick = tick;
            sources.forEach(this::forget);
            current.commit(this::ended);
        }
    }

    /** Stops fetching. An installation in progress is not reported when it completes. */
    public void stop() {
        install = null;
        next = null;
    }

    /** Handles the end of an installation. {@code whole} is true if the complete state is present. */
    private void ended(boolean whole) {
        if (install == null) {
            return;
        }
        installing = false;
        CheckpointCertificate target = next;
        next = null;
        if (whole) {
            install = null;
            haste.installed(tick);
            installed.accept(new Input.StateInstalled(store.seq(), store.root(), store.systemEntries()));
            if (install != null) {
                // The callback has already started a transfer of a later checkpoint.
                return;
            }
        }
        if (target != null) {
            start(target);
        } else {
            proceed();
        }
    }

    /** Sends requests for unrequested nodes to every source that has capacity. */
    private void ask(StateInstall current) {
        int perSource = Math.min(REQUESTS_PER_SOURCE_MAX, pace.requestsPerSource(haste.isUnthrottled(tick, bytes())));
        long nodeBytes = nodesReceived == 0 ? NODE_BYTES_FIRST : nodeBytesReceived / nodesReceived + 1;
        boolean isSmall = perSource == 1 && usualRoundTrip() * tickMillis < NEAR_MILLIS * StateSource.MEAN_WEIGHT;
        long fitting = (isSmall ? SMALL_REQUEST_BYTES : REQUEST_BYTES) / nodeBytes;
        int perRequest = (int) Math.max(PATHS_PER_REQUEST_MIN, Math.min(PATHS_PER_REQUEST_MAX, fitting));
        if (perSource == 0) {
            return;
        }
        List<StateSource> free = new ArrayList<>();
        int requests = 0;
        for (StateSource source : sources) {
            requests += source.asked.size();
            boolean rests = source.banned || source.restsUntil > tick;
            if (!rests && source.asked.size() < perSource) {
                free.add(source);
            }
        }
        free.sort(Comparator.comparingLong(source -> source.lastRequest));
        int room = Math.min(free.size(), REQUESTS_MAX - requests);
        List<Bytes> wanted = new ArrayList<>(current.missing(missed.except(underWay), Math.max(0, room) * perRequest));
        int share = Math.min(
                perRequest, Math.max(PATHS_PER_REQUEST_MIN, -Math.floorDiv(-wanted.size(), Math.max(1, room))));
        for (StateSource source : free) {
            // After a timeout, a source gets one request at a time until it recovers.
            boolean onTrial = source.misses > 0 && !source.asked.isEmpty();
            List<Bytes> paths = onTrial ? List.of() : missed.take(source.replica, wanted, share);
            if (paths.isEmpty()) {
                continue;
            }
            source.asked.add(send(source, current, paths));
            underWay.addAll(paths);
        }
    }

    /** Sends a request, which replaces the timed-out requests to the same source that it overlaps. */
    private StateSource.Asked send(StateSource source, StateInstall current, List<Bytes> paths) {
        Set<Bytes> these = new TreeSet<>(paths);
        boolean again = source.late.removeIf(request -> request.paths().stream().anyMatch(these::contains));
        source.lastRequest = ++requestsSent;
        outbox.send(NodeId.replica(source.replica), new StateFetch(current.seq(), paths));
        return new StateSource.Asked(current.seq(), paths, tick, again);
    }

    /** Estimates the remaining time of the current phase from its rate so far. */
    private long secondsLeft(StateInstall current, StateInstall.Progress progress) {
        double done = installing ? current.committed() : bytes();
        double left = installing ? 1 - done : progress.bytesExpected() - progress.bytesReceived();
        long millis = (tick - (installing ? installTick : startedTick)) * tickMillis;
        boolean isKnown = installing ? done >= INSTALLED_PART_MIN : done > 0;
        return !isKnown || left <= 0 ? 0 : 1 + Math.round(millis * left / done / 1_000);
    }

    /** Returns the progress of the transfer, or empty if there is none. */
    public Optional<TransferReport> report() {
        StateInstall current = install;
        if (current == null) {
            return Optional.empty();
        }
        StateInstall.Progress progress = current.progress();
        TransferReport.Source[] byReplica = new TransferReport.Source[members.end()];
        for (StateSource source : sources) {
            byReplica[source.replica] = new TransferReport.Source(source.replica, source.state(tick), source.bytes);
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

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
 * Fetches the state of a certified checkpoint from the others (TOCS'02, section 5.3, with a tree of its own).
 *
 * <p><b>Sources.</b> All others are asked at once, each for other nodes of the tree, with a few requests under way to
 * each. The store checks every node against the certified root (rule: certified state only), so that a source can only
 * waste its turns:
 *
 * <ul>
 *   <li>one whose node is not what was certified is banned, and not asked again until the process ends, or nobody else is left;
 *   <li>one that takes far longer than the sources usually do is late: others may be asked for the same, and it rests; twice
 *       as long each time, until it answers. A late answer is as good as any other, ends the rest, and leaves the source one
 *       request at a time until it answers in time again. How long is too long follows from what is measured, late
 *       answers included: where all are far away nobody is late;
 *   <li>one that does not hold the checkpoint rests for a moment: it may come to it;
 *   <li>one that has lost its state too, and fetches the same one, gives what it has of it: {@link MissedPaths}.
 * </ul>
 *
 * Bans and slowness are noted with the source's name.
 *
 * <p><b>Bounds.</b> A request is made for as many nodes as {@link #REQUEST_BYTES} are expected to hold, and an answer has
 * {@link StateServer#ANSWER_BYTES}, or one node more, at most. There are {@link #REQUESTS_MAX} under way.
 *
 * <p><b>A moving target</b> (rule: moving target). The core names a new target when the others have gone on. What has
 * arrived by then is not fetched again; answers on their way are still taken where they fit. While enough sources keep the one
 * before, or it is being installed, the new one waits: then only the difference between the two is left.
 *
 * <p><b>Pace.</b> Most of a large state is fetched as {@link FetchPace} allows, while the others go on and may need the same
 * processors. {@link FetchHaste} says when it does not wait for that.
 *
 * <p>NOT thread-safe: the driver's thread calls it.
 */
public final class StateSync {
    /** What a request is meant to bring. */
    static final int REQUEST_BYTES = 256 << 10;

    /**
     * And what it is meant to bring while there is one at a time. Others need the processors then, a source reads what is asked
     * for between its votes, and those wait for it: some tenths of a millisecond, not some milliseconds. Only where sources are
     * near: otherwise there are few requests in a second, and the state would take as long as there are round trips.
     */
    static final int SMALL_REQUEST_BYTES = 32 << 10;

    /** Sources that usually answer in less are near. */
    static final int NEAR_MILLIS = 30;

    /** Nodes asked for in one request. */
    static final int PATHS_PER_REQUEST_MIN = 8;

    static final int PATHS_PER_REQUEST_MAX = 256;

    /** What a node is believed to have before one has come. */
    private static final int NODE_BYTES_FIRST = 1 << 10;

    /** Requests under way to one source, and to all together. */
    static final int REQUESTS_PER_SOURCE_MAX = 4;

    static final int REQUESTS_MAX = 24;

    /** A source is late after this, or after {@link #FAR_FACTOR} times the usual round trip where that is longer. */
    static final int PATIENCE_MILLIS = 500;

    static final int FAR_FACTOR = 2;

    /** A source is not called slow before this. */
    static final int LATE_MILLIS_MIN = 100;

    /** Where sources are near, one is late after so many times the usual round trip. */
    static final int LATE_FACTOR = 8;

    /** Late requests to one source whose answers are still waited for. */
    private static final int LATE_REQUESTS_MAX = 2 * REQUESTS_PER_SOURCE_MAX;

    /** How long one that does not hold the checkpoint is left alone. */
    static final int LACKS_MILLIS = 100;

    /** A transfer stands still when nothing has come for so long, and no source has what is missing. */
    static final int STILL_MILLIS = 10_000;

    /** How often that is noted again. */
    static final int STILL_AGAIN_MILLIS = 600_000;

    /** For how long a target is kept to when there are later ones: sources keep it somewhat longer. */
    static final int KEPT_MILLIS = StateServer.SERVED_MILLIS_MAX - 5_000;

    /** Before so much of a state is installed nobody can say how long the rest takes. */
    static final double INSTALLED_PART_MIN = 0.01;

    /** The longest rest is this power of two times the patience. */
    private static final int REST_DOUBLINGS_MAX = 6;

    /** Tells the outside what happened to a transfer. */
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

    /** The paths of all requests under way. */
    private final TreeSet<Bytes> underWay = new TreeSet<>();

    private final MissedPaths missed;

    private @Nullable StateInstall install;

    /** Whether the state is complete and on its way to the disk. */
    private boolean installing;

    /** When the store began with what is being installed: it may have to write other things first. */
    private long installTick;

    /** The target that comes after the present one. */
    private @Nullable CheckpointCertificate next;

    /** When it will be said that nothing comes any more. */
    private long stillDue;

    private long nodesReceived;
    private long nodeBytesReceived;
    private long tick;
    private final int tickMillis;

    /** When the state that is fetched began to arrive. */
    private long startedTick;

    /** @param installed told when a state is complete, durable and current */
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
        // Each begins with another one.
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

    /** Begins to fetch, in place of what was being fetched. */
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
            haste.goesOn(tick, progress.entries() == 0 ? -1 : progress.entriesMissing());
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
        }
        missed.clear();
        stillDue = tick + stillTicks;
        // The beginning has no proof, and so no root in it.
        install = store.install(target.seq(), target.seq() == 0 ? StateStore.ROOT_AT_0 : target.state());
        proceed();
    }

    /**
     * Whether the present target is worth going on with although there is a later one: a correct source has it, as far as is
     * known. What changes meanwhile is fetched once then, and not with each checkpoint of the others.
     */
    private boolean isKept(StateInstall current) {
        long holders = sources.stream()
                .filter(source -> source.gave == current.seq() && source.gives && !source.banned)
                .count();
        return haste.allowsToKeep(tick, Math.max(0, usualRoundTrip()) / StateSource.MEAN_WEIGHT) && holders > liars;
    }

    /** What has come since the transfer began, for this target and those before it. */
    private long bytes() {
        return sources.stream().mapToLong(source -> source.bytes).sum();
    }

    /** Whether the others have left behind what is being fetched: another state must be fetched after it. */
    public boolean isOvertaken() {
        return install != null && next != null;
    }

    /** Whether a state is being fetched or installed. */
    public boolean isAtWork() {
        return install != null;
    }

    /** Takes an answer. */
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
            // For the target before: nodes that are part of this one too are used, the others ignored.
            answer.nodes().forEach(current::offer);
        }
        proceed();
    }

    /** The request that {@code answer} is for: it is no longer under way. The late ones were asked earlier, and come first. */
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
                                + "' that is not the certified one");
                return;
            }
            missed.arrived(node.path());
            source.gave = current.seq();
            source.gives = true;
            stillDue = tick + stillTicks;
            nodesReceived++;
            nodeBytesReceived += node.content().size();
            source.bytes += node.content().size();
        }
        if (answer.nodes().isEmpty()) {
            forget(source);
            slow(source, current, "has nothing of what it was asked for");
            return;
        }
    }

    /** It has answered: how far away it is, and whether that was in time. */
    private void judge(StateSource source, StateSource.Asked request) {
        long took = tick - request.tick();
        if (!request.again()) {
            source.measured(took);
        }
        // By what is known now: where it was this answer that told how far away all are, it was not late.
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
            // Who installs it learns whether there is haste now.
            pace.installs(haste.hurries(tick, bytes()));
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
        // At most f lie: when all were banned, this replica is wrong, and starts over with all of them.
        if (sources.stream().allMatch(source -> source.banned)) {
            sources.forEach(source -> source.banned = false);
        }
        proceed();
    }

    private void sayLost(StateInstall current, StateInstall.Gap gap) {
        long entries = current.progress().entries();
        stillDue = tick + stillAgainTicks;
        notes.note(
                CoreEvent.STATE_PARTS_LOST,
                current.seq(),
                "no replica has " + (entries == 0 ? "any" : gap.entries() + " of the " + entries)
                        + " entries of the certified state, neither in use nor put aside: "
                        + String.join("; ", gap.places())
                        + ". Nothing was deleted, and nothing can be executed without them. Put another copy of a"
                        + " replica's state folder beside that of this one, as state.aside-9, and start it again");
    }

    /**
     * The median of what sources take, {@link StateSource#MEAN_WEIGHT} times; negative: none was measured. At most a
     * third of them lie, so that no liar can raise it above what a correct one takes once all were measured.
     */
    private long usualRoundTrip() {
        long[] means = sources.stream()
                .filter(source -> source.roundTrip >= 0)
                .mapToLong(source -> source.roundTrip)
                .sorted()
                .toArray();
        return means.length == 0 ? -1 : means[(means.length - 1) / 2];
    }

    /** How long a source may take: by what they usually take. */
    private long lateTicks() {
        long usual = usualRoundTrip();
        if (usual < 0) {
            return patienceTicks;
        }
        long patience = Math.max(patienceTicks, FAR_FACTOR * usual / StateSource.MEAN_WEIGHT);
        return Math.max(lateTicksMin, Math.min(patience, LATE_FACTOR * usual / StateSource.MEAN_WEIGHT));
    }

    private void late(StateSource source, StateInstall current, long patience) {
        source.late.addAll(source.asked);
        while (source.late.size() > LATE_REQUESTS_MAX) {
            source.late.removeFirst();
        }
        release(source);
        if (source.answersLate && source.misses <= 1) {
            // It was said already: it is known to be slow, and alive.
            rest(source);
        } else {
            slow(source, current, "has not answered for " + patience + " ticks");
        }
    }

    /** @return for how many ticks */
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
                "replica " + source.replica + " " + how + "; it is left out for " + rest + " ticks");
    }

    /** Others may be asked for what it was asked for. */
    private void release(StateSource source) {
        source.asked.forEach(request -> request.paths().forEach(underWay::remove));
        source.asked.clear();
    }

    /** And no answer of it is waited for any more. */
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

    /** Fetches nothing more, and does not report the end of what is still being installed. */
    public void stop() {
        install = null;
        next = null;
    }

    /** The install that was under way is over; {@code whole}: the state is there. */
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
                // Whoever learned of it has asked for a later one already.
                return;
            }
        }
        if (target != null) {
            start(target);
        } else {
            proceed();
        }
    }

    /** Asks every source that has room for nodes that no other was asked for. */
    private void ask(StateInstall current) {
        int perSource = Math.min(REQUESTS_PER_SOURCE_MAX, pace.requestsPerSource(haste.hurries(tick, bytes())));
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
        // Who did worse is asked last, and only once at a time until it has done better.
        free.sort(Comparator.<StateSource>comparingInt(source -> source.misses).thenComparingInt(s -> s.asked.size()));
        int room = Math.min(free.size(), REQUESTS_MAX - requests);
        List<Bytes> wanted = new ArrayList<>(current.missing(missed.except(underWay), Math.max(0, room) * perRequest));
        int share = Math.min(
                perRequest, Math.max(PATHS_PER_REQUEST_MIN, -Math.floorDiv(-wanted.size(), Math.max(1, room))));
        for (StateSource source : free) {
            boolean onTrial = source.misses > 0 && !source.asked.isEmpty();
            List<Bytes> paths = onTrial ? List.of() : missed.take(source.replica, wanted, share);
            if (paths.isEmpty()) {
                continue;
            }
            Set<Bytes> these = new TreeSet<>(paths);
            boolean again =
                    source.late.removeIf(request -> request.paths().stream().anyMatch(these::contains));
            source.asked.add(new StateSource.Asked(current.seq(), paths, tick, again));
            underWay.addAll(paths);
            outbox.send(NodeId.replica(source.replica), new StateFetch(current.seq(), paths));
        }
    }

    /** What is left takes as long as what has come, or is installed. */
    private long secondsLeft(StateInstall current, StateInstall.Progress progress) {
        double done = installing ? current.committed() : bytes();
        double left = installing ? 1 - done : progress.bytesExpected() - progress.bytesReceived();
        long millis = (tick - (installing ? installTick : startedTick)) * tickMillis;
        boolean isKnown = installing ? done >= INSTALLED_PART_MIN : done > 0;
        return !isKnown || left <= 0 ? 0 : 1 + Math.round(millis * left / done / 1_000);
    }

    /** How far it is; nothing when no state is being fetched. */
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

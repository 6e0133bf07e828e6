package io.pbft.simulator.check;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Place;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.proof.EventChain;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.replicated.EventLog;
import io.pbft.simulator.workload.WorkloadVersions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Checks that subscribers receive exactly the emitted events, once each and in order, and that no watch continues across a
 * migration. The first correct replica to execute a batch defines its events. Events of failed operations are ignored even if
 * the replica reports them. Not thread-safe.
 */
public final class SubscriptionCheck {
    private record Event(Place position, Bytes key, Bytes body) {}

    private final ViolationCollector findings;
    private final int eventBytesMax;
    private final TreeMap<Place, Event> emittedEvents = new TreeMap<>();

    /** The prefix of the migrated service at each gap. */
    private final TreeMap<Place, Bytes> gaps = new TreeMap<>();

    private int featureLevel;

    /** The highest sequence number that a correct replica has executed. */
    private long executedSeq;

    private long emittedBytes;
    private int smallestCapacity;

    /** Whether clients may legitimately receive events that no correct replica has executed yet. */
    private final boolean clientsMayBeAhead;

    /** The checks that are deferred until a correct replica has executed their sequence number. */
    private final List<DeferredCheck> deferredChecks = new ArrayList<>();

    private record DeferredCheck(long seq, Runnable check) {}

    SubscriptionCheck(ViolationCollector findings, int eventBytesMax, boolean clientsMayBeAhead) {
        this.findings = findings;
        this.smallestCapacity = eventBytesMax;
        this.eventBytesMax = eventBytesMax;
        this.clientsMayBeAhead = clientsMayBeAhead;
    }

    /** Records the size of the event log with which a correct replica started, since operators can reduce it. */
    void onCapacity(int bytes) {
        smallestCapacity = Math.min(smallestCapacity, bytes);
    }

    /**
     * Records the events of a batch that a correct replica executed.
     *
     * @param calls the calls that have a result
     */
    void onExecuted(List<Effect.OperationCall> calls, Input.Executed batch) {
        if (eventBytesMax == 0 || batch.seq() <= executedSeq) {
            return;
        }
        executedSeq = batch.seq();
        int index = 0;
        for (Input.TimerResult timer : batch.timers()) {
            index = record(batch.seq(), index, Emitted.TIMER, timer.result());
        }
        for (int i = 0; i < calls.size(); i++) {
            int known = gaps.size();
            index = record(
                    batch.seq(), index, calls.get(i).client(), batch.results().get(i));
            if (gaps.size() == known
                    && mustLeaveGap(calls.get(i), batch.results().get(i))) {
                findings.report(Check.FOLLOWERS, "the migration at sequence number " + batch.seq() + " ends no watch");
            }
        }
        featureLevel = batch.featureLevel();
        deferredChecks.removeIf(delivered -> {
            boolean known = delivered.seq() <= executedSeq;
            if (known) {
                delivered.check().run();
            }
            return known;
        });
    }

    /** Returns the index of the batch's next event. */
    private int record(long seq, int firstIndex, int client, Input.Result result) {
        int index = firstIndex;
        for (Input.Event event : result.outcome() == Outcome.EXECUTED ? result.events() : List.<Input.Event>of()) {
            Place place = new Place(seq, index++);
            if (Input.Event.isGap(client, event.key())) {
                gaps.put(place, event.body());
            } else {
                emittedEvents.put(place, new Event(place, event.key(), event.body()));
            }
            emittedBytes += EventChain.LINK_HEADER_BYTES
                    + EventLog.BLOCK_OVERHEAD_BYTES
                    + EventChain.EVENT_OVERHEAD_BYTES
                    + event.key().size()
                    + event.body().size();
        }
        return index;
    }

    /** Every migration of the built-in workload writes a key. The migrations of other services are unknown here. */
    private boolean mustLeaveGap(Effect.OperationCall call, Input.Result result) {
        return Feature.MIGRATION_GAPS.isActiveAt(featureLevel)
                && result.outcome() == Outcome.EXECUTED
                && call.admin() instanceof ApprovedChange(ServiceChange change, var _)
                && change.service().equals(WorkloadVersions.SERVICE_NAME)
                && !change.isVersionQuery();
    }

    /** Returns the first gap that concerns a subscriber, or {@link Place#NOW}. No subscriber names a service in its prefix. */
    private Place nextGap(Bytes prefix, Place after) {
        return gaps.tailMap(after, false).entrySet().stream()
                .filter(gap -> prefix.isEmpty() || gap.getValue().isEmpty())
                .map(Map.Entry::getKey)
                .findFirst()
                .orElse(Place.NOW);
    }

    private void checkNoGap(int client, Bytes prefix, Place after, Place upTo) {
        Place gap = nextGap(prefix, after);
        if (gap.compareTo(upTo) <= 0) {
            report(client, after, "continued to position " + upTo + " across the migration at " + gap);
        }
    }

    private void runOnceExecuted(Place upTo, Runnable check) {
        if (!clientsMayBeAhead || upTo.seq() <= executedSeq) {
            check.run();
        } else {
            deferredChecks.add(new DeferredCheck(upTo.seq(), check));
        }
    }

    private List<Event> expectedEvents(Bytes prefix, Place after, Place upTo) {
        List<Event> wanted = new ArrayList<>();
        if (after.compareTo(upTo) < 0) {
            for (Event event : emittedEvents.subMap(after, false, upTo, true).values()) {
                if (event.key().startsWith(prefix)) {
                    wanted.add(event);
                }
            }
        }
        return wanted;
    }

    /**
     * Checks the events delivered to a correct client that subscribes to {@code prefix} from position {@code after}.
     */
    public void onDelivered(int client, Bytes prefix, Place after, List<Emitted> delivered) {
        findings.markActive(Check.FOLLOWERS);
        Place upTo = delivered.get(delivered.size() - 1).place();
        List<Event> found = delivered.stream()
                .map(event -> new Event(event.place(), event.key(), event.body()))
                .toList();
        runOnceExecuted(upTo, () -> {
            checkNoGap(client, prefix, after, upTo);
            List<Event> expected = expectedEvents(prefix, after, upTo);
            if (!found.equals(expected)) {
                report(
                        client,
                        after,
                        "received events " + positions(found) + " that differ from the log's events "
                                + positions(expected));
            }
        });
    }

    /**
     * Checks a report that there are no more events up to {@code upTo}. Clients have received replies up to sequence
     * number {@code repliedSeq}.
     */
    public void onNoMoreEvents(int client, Bytes prefix, Place after, Place upTo, long repliedSeq) {
        runOnceExecuted(upTo, () -> {
            checkNoGap(client, prefix, after, upTo);
            List<Event> missed = expectedEvents(prefix, after, upTo);
            if (!missed.isEmpty()) {
                report(
                        client,
                        after,
                        "accepted a heartbeat for position " + upTo + ", and so missed events " + positions(missed));
            }
        });
        if (upTo.compareTo(Place.endOf(repliedSeq)) < 0) {
            report(
                    client,
                    after,
                    "accepted position " + upTo + " as current, but clients already had replies for sequence number "
                            + repliedSeq);
        }
    }

    /** Checks a report that the changes up to {@code upTo} are gone. Unless the log was full, only a gap can justify it. */
    public void onGone(int client, Bytes prefix, Place after, Place upTo) {
        runOnceExecuted(upTo, () -> {
            Place gap = nextGap(prefix, after);
            if (emittedBytes <= smallestCapacity
                    && (gap.equals(Place.NOW)
                            || gap.compareTo(upTo) < 0
                            || !expectedEvents(prefix, after, gap).isEmpty())) {
                report(client, after, "was notified of evicted events, but the event log was never full");
            }
        });
    }

    /** Simulated subscribers resume only at positions that the cluster reported, so this is always a violation. */
    public void onPositionAhead(int client, Place after) {
        report(client, after, "was wrongly notified that the cluster has not reached this position");
    }

    private void report(int client, Place after, String problem) {
        findings.report(Check.FOLLOWERS, "client " + client + ", subscribed from position " + after + ", " + problem);
    }

    private static List<Place> positions(List<Event> eventList) {
        return eventList.stream().map(Event::position).toList();
    }

    /** Returns whether a subscriber at position {@code after} has undelivered events. */
    public boolean hasUndeliveredEvents(Bytes prefix, Place after) {
        return !expectedEvents(prefix, after, Place.NOW).isEmpty();
    }
}

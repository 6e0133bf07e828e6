package io.pbft.simulator.check;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Place;
import io.pbft.protocol.proof.EventChain;
import io.pbft.replica.core.Input;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;

/**
 * Checks that subscribers receive exactly the emitted events, once each and in order. The first correct replica to
 * execute a batch defines its events. Events of failed operations are ignored even if the replica reports them. Not
 * thread-safe.
 */
public final class FollowedEvents {
    private record Event(Place place, Bytes key, Bytes body) {}

    private final Findings findings;
    private final int eventBytesMax;
    private final TreeMap<Place, Event> events = new TreeMap<>();

    /** The highest sequence number that a correct replica has executed. */
    private long executed;

    private long bytes;

    /** Whether clients may legitimately receive events that no correct replica has executed yet. */
    private final boolean ahead;

    /** The checks that are deferred until a correct replica has executed their sequence number. */
    private final List<Early> early = new ArrayList<>();

    private record Early(long seq, Runnable check) {}

    /**
     * @param ahead whether more than f replicas count as faulty, one of them only because it lost its disk. In that
     *     case f + 1 matching responses may all come from faulty replicas and still be true.
     */
    FollowedEvents(Findings findings, int eventBytesMax, boolean ahead) {
        this.findings = findings;
        this.eventBytesMax = eventBytesMax;
        this.ahead = ahead;
    }

    /** Records the events of a batch that a correct replica executed. */
    public void executed(Input.Executed batch) {
        if (eventBytesMax == 0 || batch.seq() <= executed) {
            return;
        }
        executed = batch.seq();
        int index = 0;
        for (Input.Result result : batch.results()) {
            if (result.outcome() != Outcome.EXECUTED) {
                continue;
            }
            for (Input.Event event : result.events()) {
                Place place = new Place(batch.seq(), index++);
                events.put(place, new Event(place, event.key(), event.body()));
                bytes += EventChain.LINK_BYTES
                        + 512
                        + event.key().size()
                        + event.body().size();
            }
        }
        early.removeIf(told -> {
            boolean known = told.seq() <= executed;
            if (known) {
                told.check().run();
            }
            return known;
        });
    }

    private void onceKnown(Place upTo, Runnable check) {
        if (!ahead || upTo.seq() <= executed) {
            check.run();
        } else {
            early.add(new Early(upTo.seq(), check));
        }
    }

    private List<Event> wanted(Bytes prefix, Place after, Place upTo) {
        List<Event> wanted = new ArrayList<>();
        if (after.compareTo(upTo) < 0) {
            for (Event event : events.subMap(after, false, upTo, true).values()) {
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
    public void told(int client, Bytes prefix, Place after, List<Emitted> told) {
        Place upTo = told.get(told.size() - 1).place();
        List<Event> found = told.stream()
                .map(event -> new Event(event.place(), event.key(), event.body()))
                .toList();
        onceKnown(upTo, () -> {
            List<Event> expected = wanted(prefix, after, upTo);
            if (!found.equals(expected)) {
                report(client, after, "is told " + places(found) + ", and the order has " + places(expected));
            }
        });
    }

    /**
     * Checks a report that there are no more events up to {@code upTo}. Clients have received replies up to sequence
     * number {@code answered}.
     */
    public void quiet(int client, Bytes prefix, Place after, Place upTo, long answered) {
        onceKnown(upTo, () -> {
            List<Event> missed = wanted(prefix, after, upTo);
            if (!missed.isEmpty()) {
                report(client, after, "is told that nothing happened up to " + upTo + ", and misses " + places(missed));
            }
        });
        if (upTo.compareTo(Place.endOf(answered)) < 0) {
            report(
                    client,
                    after,
                    "is told that it knows everything, at " + upTo + ", and " + answered + " was answered");
        }
    }

    /** Checks a report that the requested events were evicted from the event log. */
    public void gone(int client, Place after) {
        if (bytes <= eventBytesMax) {
            report(client, after, "is told that events are gone, and there never were too many");
        }
    }

    /** Simulated subscribers resume only at positions that the cluster reported, so this is always a violation. */
    public void ahead(int client, Place after) {
        report(client, after, "is told that the cluster has not reached this position");
    }

    private void report(int client, Place after, String what) {
        findings.report(Check.FOLLOWERS, "client " + client + ", which stands at " + after + ", " + what);
    }

    private static List<Place> places(List<Event> some) {
        return some.stream().map(Event::place).toList();
    }

    /** Returns whether a subscriber at position {@code after} has undelivered events. */
    public boolean hasMore(Bytes prefix, Place after) {
        return !wanted(prefix, after, Place.NOW).isEmpty();
    }
}

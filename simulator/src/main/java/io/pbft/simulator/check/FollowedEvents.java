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
 * What operations emitted, as the first correct replica that executed them has it, and whether those who follow are
 * told exactly that: each event once, in order, none left out and none made up. Of an operation that failed nothing
 * counts, whatever the replica says. NOT thread-safe.
 */
public final class FollowedEvents {
    private record Event(Place place, Bytes key, Bytes body) {}

    private final Findings findings;
    private final int eventBytesMax;
    private final TreeMap<Place, Event> events = new TreeMap<>();

    /** Sequence numbers whose operations were executed by some correct replica. */
    private long executed;

    private long bytes;

    /** Whether clients may rightly be told what no correct replica has executed yet. */
    private final boolean ahead;

    /** What they were told ahead: looked at as soon as the order is known. */
    private final List<Early> early = new ArrayList<>();

    private record Early(long seq, Runnable check) {}

    /**
     * @param ahead whether more than f replicas count as faulty, one of them only for its lost disk: then f + 1 that
     *     vouch may all be of these, and tell the truth
     */
    public FollowedEvents(Findings findings, int eventBytesMax, boolean ahead) {
        this.findings = findings;
        this.eventBytesMax = eventBytesMax;
        this.ahead = ahead;
    }

    /** A correct replica executed the operations of a batch. */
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

    /** A correct client that follows what begins with {@code prefix}, and stood at {@code after}, is told these. */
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

    /** It is told that there is nothing else up to {@code upTo}, where everything up to {@code answered} had been answered. */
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

    /** It is told that what it wants has left the log. */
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

    /** Whether a follower that stands there has more to be told. */
    public boolean hasMore(Bytes prefix, Place after) {
        return !wanted(prefix, after, Place.NOW).isEmpty();
    }
}

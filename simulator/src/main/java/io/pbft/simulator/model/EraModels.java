package io.pbft.simulator.model;

import io.pbft.protocol.membership.Members;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Maintains one {@link ProtocolModel} per era and checks the transitions against {@code spec/Border.tla}. An era starts
 * at a checkpoint that a quorum of the previous era has reached and beyond which no replica has voted. All replicas
 * start it with the same members at the same sequence number, and never vote in an earlier era afterwards. Not
 * thread-safe.
 */
final class EraModels {
    private record Begun(Step.Cross how, ProtocolModel model) {}

    private final String nullBatch;
    private final Set<Integer> liars;
    private final ProtocolModel first;

    /** The eras after the first. */
    private final TreeMap<Long, Begun> later = new TreeMap<>();

    /** The current era of each replica that has left the first era. */
    private final Map<Integer, Long> eras = new HashMap<>();

    /** @param liars the Byzantine replicas of all eras, which may send anything that they can sign */
    EraModels(int replicas, int interval, int window, String nullBatch, Set<Integer> liars) {
        this.nullBatch = nullBatch;
        this.liars = Set.copyOf(liars);
        this.first = new ProtocolModel(Members.first(replicas), 0, 0, interval, window, nullBatch, liars);
    }

    /** See {@link ProtocolModel#take}. */
    @Nullable
    String take(Step step) {
        return step instanceof Step.Cross cross ? cross(cross) : of(step.by()).take(step);
    }

    /** See {@link ProtocolModel#broken}. */
    @Nullable
    String broken(Step last) {
        return last instanceof Step.Cross ? null : of(last.by()).broken(last);
    }

    private ProtocolModel of(int replica) {
        return model(eras.getOrDefault(replica, 0L));
    }

    private ProtocolModel model(long era) {
        Begun begun = later.get(era);
        return begun == null ? first : begun.model;
    }

    private @Nullable String cross(Step.Cross s) {
        Begun known = later.get(s.era());
        long now = eras.getOrDefault(s.by(), 0L);
        if (s.era() < now) {
            return "it has gone on to era " + now;
        } else if (known != null && !s.agreesWith(known.how)) {
            return "others have begun that era otherwise: " + known.how;
        } else if (!s.members().contains(s.by())) {
            return "it is no member of that era";
        } else if (known == null) {
            String refused = begin(s);
            if (refused != null) {
                return refused;
            }
        }
        eras.put(s.by(), s.era());
        return null;
    }

    private @Nullable String begin(Step.Cross s) {
        if (s.era() > 1 && !later.containsKey(s.era() - 1)) {
            return "nobody has been in era " + (s.era() - 1);
        }
        String refused = model(s.era() - 1).endsAt(s.base());
        if (refused == null) {
            Members members = new Members(s.members());
            ProtocolModel model =
                    new ProtocolModel(members, s.view(), s.base(), s.interval(), s.window(), nullBatch, liars);
            later.put(s.era(), new Begun(s, model));
        }
        return refused;
    }
}

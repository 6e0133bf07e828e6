package io.pbft.simulator.model;

import io.pbft.protocol.membership.Members;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A {@link ProtocolModel} for each era of a cluster, and between them the rules of {@code spec/Border.tla}: an era begins where a
 * quorum of the one before has come to, nobody has voted beyond that, all begin with the same members at the same place, and
 * a replica that has gone on has no vote in an earlier era. NOT thread-safe.
 */
final class EraModels {
    private record Begun(Step.Cross how, ProtocolModel model) {}

    private final String nullBatch;
    private final Set<Integer> liars;
    private final ProtocolModel first;

    /** Those after the first. */
    private final TreeMap<Long, Begun> later = new TreeMap<>();

    /** In which era each replica is that has left the first. */
    private final Map<Integer, Long> eras = new HashMap<>();

    /** @param liars of all eras: who may say whatever its key can sign */
    EraModels(int replicas, int interval, int window, String nullBatch, Set<Integer> liars) {
        this.nullBatch = nullBatch;
        this.liars = Set.copyOf(liars);
        this.first = new ProtocolModel(Members.first(replicas), 0, 0, interval, window, nullBatch, liars);
    }

    /** As {@link ProtocolModel#take}. */
    @Nullable
    String take(Step step) {
        return step instanceof Step.Cross cross ? cross(cross) : of(step.by()).take(step);
    }

    /** As {@link ProtocolModel#broken}. */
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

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
    private record StartedEra(Step.Cross transition, ProtocolModel model) {}

    private final String nullBatch;
    private final Set<Integer> byzantine;
    private final ProtocolModel firstEra;

    /** The eras after the first. */
    private final TreeMap<Long, StartedEra> laterEras = new TreeMap<>();

    /** The current era of each replica that has left the first era. */
    private final Map<Integer, Long> eraByReplica = new HashMap<>();

    /** @param byzantine the Byzantine replicas of all eras, which may send anything that they can sign */
    EraModels(int replicas, int interval, int window, String nullBatch, Set<Integer> byzantine) {
        this.nullBatch = nullBatch;
        this.byzantine = Set.copyOf(byzantine);
        this.firstEra = new ProtocolModel(Members.initial(replicas), 0, 0, interval, window, nullBatch, byzantine);
    }

    /** See {@link ProtocolModel#apply}. */
    @Nullable
    String apply(Step step) {
        return step instanceof Step.Cross cross
                ? cross(cross)
                : modelOf(step.by()).apply(step);
    }

    /** See {@link ProtocolModel#violatedInvariant}. */
    @Nullable
    String violatedInvariant(Step last) {
        return last instanceof Step.Cross ? null : modelOf(last.by()).violatedInvariant(last);
    }

    private ProtocolModel modelOf(int replica) {
        return model(eraByReplica.getOrDefault(replica, 0L));
    }

    private ProtocolModel model(long era) {
        StartedEra begun = laterEras.get(era);
        return begun == null ? firstEra : begun.model;
    }

    private @Nullable String cross(Step.Cross s) {
        StartedEra known = laterEras.get(s.era());
        long now = eraByReplica.getOrDefault(s.by(), 0L);
        if (s.era() < now) {
            return "it has gone on to era " + now;
        } else if (known != null && !s.agreesWith(known.transition)) {
            return "others have begun that era otherwise: " + known.transition;
        } else if (!s.members().contains(s.by())) {
            return "it is no member of that era";
        } else if (known == null) {
            String refused = startEra(s);
            if (refused != null) {
                return refused;
            }
        }
        eraByReplica.put(s.by(), s.era());
        return null;
    }

    private @Nullable String startEra(Step.Cross s) {
        if (s.era() > 1 && !laterEras.containsKey(s.era() - 1)) {
            return "nobody has been in era " + (s.era() - 1);
        }
        String refused = model(s.era() - 1).endEraAt(s.base());
        if (refused == null) {
            Members members = new Members(s.members());
            ProtocolModel model =
                    new ProtocolModel(members, s.view(), s.base(), s.interval(), s.window(), nullBatch, byzantine);
            laterEras.put(s.era(), new StartedEra(s, model));
        }
        return refused;
    }
}

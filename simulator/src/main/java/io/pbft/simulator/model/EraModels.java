package io.pbft.simulator.model;

import io.pbft.protocol.membership.Members;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Maintains one {@link ProtocolModel} per era and checks the transitions against {@code spec/Boundary.tla}. An era starts
 * at a checkpoint that a quorum of the previous era has reached and beyond which no replica has voted. All replicas
 * start it with the same members at the same sequence number, and never vote in an earlier era afterwards. Not
 * thread-safe.
 */
final class EraModels {
    private record StartedEra(ModelStep.EnterEra transition, ProtocolModel model) {}

    private final String nullBatchId;
    private final Set<Integer> byzantineReplicas;
    private final ProtocolModel firstEra;

    /** The eras after the first. */
    private final TreeMap<Long, StartedEra> laterEras = new TreeMap<>();

    /** The current era of each replica that has left the first era. */
    private final Map<Integer, Long> eraByReplica = new HashMap<>();

    /** @param byzantineReplicas the Byzantine replicas of all eras, which may send anything that they can sign */
    EraModels(int replicas, int interval, int window, String nullBatchId, Set<Integer> byzantineReplicas) {
        this.nullBatchId = nullBatchId;
        this.byzantineReplicas = Set.copyOf(byzantineReplicas);
        this.firstEra =
                new ProtocolModel(Members.initial(replicas), 0, 0, interval, window, nullBatchId, byzantineReplicas);
    }

    /** See {@link ProtocolModel#apply}. */
    @Nullable
    String apply(ModelStep step) {
        return step instanceof ModelStep.EnterEra cross
                ? enterEra(cross)
                : modelOfReplica(step.by()).apply(step);
    }

    /**
     * Like {@link #apply}, but for the trace of a real process, which does not record the checkpoints of a replayed
     * state transfer. A restart may therefore find a state that the trace has not reached, but none above the stable
     * checkpoint (rule: replayed transfer). That state counts as installed.
     */
    @Nullable
    String applyTraced(ModelStep step) {
        ProtocolModel model = modelOfReplica(step.by());
        if (step instanceof ModelStep.Restart restart
                && restart.executed() <= restart.stable()
                && restart.executed() > model.replicaState(step.by()).executedSeq()) {
            String refused = model.apply(new ModelStep.Install(step.by(), restart.executed()));
            if (refused != null) {
                return refused;
            }
        }
        return apply(step);
    }

    /** See {@link ProtocolModel#violatedInvariant}. */
    @Nullable
    String violatedInvariant(ModelStep last) {
        return last instanceof ModelStep.EnterEra
                ? null
                : modelOfReplica(last.by()).violatedInvariant(last);
    }

    private ProtocolModel modelOfReplica(int replica) {
        return modelOfEra(eraByReplica.getOrDefault(replica, 0L));
    }

    private ProtocolModel modelOfEra(long era) {
        StartedEra started = laterEras.get(era);
        return started == null ? firstEra : started.model;
    }

    private @Nullable String enterEra(ModelStep.EnterEra s) {
        StartedEra known = laterEras.get(s.era());
        long now = eraByReplica.getOrDefault(s.by(), 0L);
        if (s.era() < now) {
            return "it is already in era " + now;
        } else if (known != null && !s.agreesWith(known.transition)) {
            return "its peers started that era with a different configuration or checkpoint";
        } else if (!s.members().contains(s.by())) {
            return "it is not a member of that era";
        } else if (known == null) {
            String refused = startEra(s);
            if (refused != null) {
                return refused;
            }
        }
        eraByReplica.put(s.by(), s.era());
        return null;
    }

    private @Nullable String startEra(ModelStep.EnterEra s) {
        if (s.era() > 1 && !laterEras.containsKey(s.era() - 1)) {
            return "no replica has entered era " + (s.era() - 1);
        }
        String refused = modelOfEra(s.era() - 1).endEraAt(s.base());
        if (refused == null) {
            Members members = new Members(s.members());
            ProtocolModel model = new ProtocolModel(
                    members, s.view(), s.base(), s.interval(), s.window(), nullBatchId, byzantineReplicas);
            laterEras.put(s.era(), new StartedEra(s, model));
        }
        return refused;
    }
}

package io.pbft.support.jar;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.VersionedService;
import io.pbft.replica.service.JarHost;
import io.pbft.replica.service.Permissions;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;

/**
 * Replays a service with all the {@code Releases} jars that it has run. Each version runs from the oldest jar that contains
 * it, because later jars may have dropped that version or changed its error messages.
 */
final class ReleasesHistory implements JarHost.Machine {
    private final List<StateMachine> oldestFirst;

    /** @param builds state machines with one {@code Releases} each */
    ReleasesHistory(List<StateMachine> builds) {
        this.oldestFirst = builds.stream()
                .sorted(Comparator.comparing((StateMachine build) ->
                                Collections.max(releases(build).versions()))
                        .thenComparing(build -> releases(build).versions().get(0)))
                .toList();
    }

    private static VersionedService releases(StateMachine build) {
        return build.versionedServices().get(0);
    }

    /** If no jar has the version, the oldest one starts an empty service or reports the missing version. */
    private StateMachine buildWith(int version) {
        return oldestFirst.stream()
                .filter(build -> releases(build).versions().contains(version))
                .findFirst()
                .orElse(oldestFirst.get(0));
    }

    private StateMachine activeBuild(StateView state) {
        return oldestFirst.size() == 1
                ? oldestFirst.get(0)
                : buildWith(state.get(VersionedService.ACTIVE_VERSION_KEY)
                        .map(value -> value.asReadOnlyBuffer().getInt())
                        .orElse(1));
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        return Permissions.enforce(activeBuild(state), operation).apply(operation, state);
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        return Permissions.enforce(activeBuild(state), operation).query(operation, state);
    }

    @Override
    public List<VersionedService> versionedServices() {
        VersionedService oldest = releases(oldestFirst.get(0));
        List<Integer> versions = oldestFirst.stream()
                .flatMap(build -> releases(build).versions().stream())
                .distinct()
                .sorted()
                .toList();
        return List.of(new VersionedService(oldest.name(), versions, this::activate, oldest.listed()));
    }

    private int activate(int from, int to, State state) {
        VersionedService active = releases(activeBuild(state));
        if (to <= from || active.activeVersion(state) != from) {
            return active.activation().activate(from, to, state);
        }
        for (int version = from; version < to; version++) {
            releases(buildWith(version + 1)).activation().activate(version, version + 1, state);
        }
        return to;
    }
}

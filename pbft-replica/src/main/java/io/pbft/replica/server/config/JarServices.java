package io.pbft.replica.server.config;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.VersionedService;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.files.DurableFile;
import io.pbft.replica.service.Layer;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * A state machine together with the identity of the jars that it was loaded from. The replica records the jars in the
 * file {@code service-jars} and checks them at each start, before it replays its journal with their code. The server
 * unwraps this record, so no call passes through it.
 *
 * @param changeAllowed whether the operator has confirmed that all replicas switch to these jars together
 */
public record JarServices(StateMachine machine, List<ServiceBuild> builds, boolean changeAllowed) implements Layer {
    public JarServices {
        builds = List.copyOf(builds);
    }

    /** Returns {@code machine} with its jars, of which an embedded state machine has none. */
    public static JarServices of(StateMachine machine) {
        return machine instanceof JarServices jars ? jars : new JarServices(machine, List.of(), false);
    }

    /**
     * Compares the jars with those of the previous start. Call it before this start writes any configuration.
     *
     * @throws ConfigException if a jar is added, or replaced without a change of versions
     */
    public void requireCompatibleWithLastStart(ReplicaFolder folder) {
        // Every start writes the execution parameters, so a directory with them but no record ran without jars.
        Optional<List<ServiceBuild>> before = recordedBuilds(folder)
                .or(() -> Files.exists(folder.terms()) ? Optional.of(List.of()) : Optional.empty());
        // Whether a jar may be dropped depends on the state, which is not open yet.
        before.ifPresent(recorded -> requireCompatible(
                folder,
                recorded,
                name -> builds.stream().anyMatch(build -> build.name().equals(name))));
    }

    private void requireCompatible(ReplicaFolder folder, List<ServiceBuild> before, Predicate<String> compared) {
        if (!changeAllowed && !ServiceBuild.areCompatible(select(builds, compared), select(before, compared))) {
            throw new ConfigException(
                    folder.path().toString(),
                    "",
                    "this replica last ran with " + ServiceBuild.describe(before) + ", but now has "
                            + ServiceBuild.describe(builds) + ". Pass the previous jars with --service, or a jar"
                            + " that adds a version. A service that has moved to a pinned jar needs its old jar until"
                            + " the next checkpoint. To correct a mistake, or to change the jars while all"
                            + " replicas are stopped, start once with --allow-service-change");
        }
    }

    private static List<ServiceBuild> select(List<ServiceBuild> builds, Predicate<String> names) {
        return builds.stream().filter(build -> names.test(build.name())).toList();
    }

    private static Predicate<String> notIn(List<JarVersion> pinned) {
        return name -> JarVersion.find(pinned, name).isEmpty();
    }

    /**
     * Checks that each jar contains the version that is active in the recovered state, and then records the jars.
     *
     * @param pinned the pinned jars in that state, whose services need no other jar
     * @throws ConfigException if a jar is missing or lacks the active version
     */
    public void checkAndRecord(ReplicaFolder folder, State state, List<JarVersion> pinned) {
        List<ServiceBuild> before = recordedBuilds(folder).orElse(List.of());
        if (!before.isEmpty()) {
            requireCompatible(folder, before, notIn(pinned));
        }
        select(builds, notIn(pinned)).forEach(build -> requireActiveVersion(build, before, state));
        if (builds.isEmpty()) {
            DurableFile.delete(recordedBuildsFile(folder));
        } else if (!builds.equals(before)) {
            DurableFile.write(
                    recordedBuildsFile(folder), (ServiceBuild.format(builds) + "\n").getBytes(StandardCharsets.UTF_8));
        }
    }

    private void requireActiveVersion(ServiceBuild build, List<ServiceBuild> before, State state) {
        int active = VersionedService.find(machine, build.name()).activeVersion(state);
        if (hasEmptyState(build, state)) {
            // An empty service starts at the earliest version, and the journal may contain operations for that version.
            if (changeAllowed) {
                return;
            }
            active = before.stream()
                    .filter(old -> old.name().equals(build.name()))
                    .findFirst()
                    .orElse(build)
                    .versions()
                    .get(0);
            if (build.versions().get(0) < active) {
                throw new ConfigException(
                        "--service",
                        "",
                        "the service \"" + build.name() + "\" is empty and starts at version " + active
                                + ", but this jar would start it at version "
                                + build.versions().get(0)
                                + ". Use a jar whose earliest version is " + active);
            }
        }
        if (!build.versions().contains(active)) {
            throw new ConfigException(
                    "--service",
                    "",
                    "version " + active + " of the service \"" + build.name() + "\" is active in this replica's last"
                            + " checkpoint, but the jar has only " + build.versions()
                            + ". Use a jar that also contains version " + active);
        }
    }

    private static boolean hasEmptyState(ServiceBuild build, State state) {
        Bytes prefix = Service.prefix(build.name());
        return state.scan(prefix, prefix, 1).isEmpty();
    }

    /**
     * Returns the builds whose earliest version could become active in this state. A state that stores no version
     * counts as version 1 only while the service has keys, and a state transfer can remove those.
     */
    public List<ServiceBuild> buildsWithUndeterminedVersion(State state, List<JarVersion> pinned) {
        return select(builds, notIn(pinned)).stream()
                .filter(build -> VersionedService.find(machine, build.name()).activeVersion(state) == 1
                        && (build.versions().get(0) > 1 || hasEmptyState(build, state)))
                .toList();
    }

    /** Returns the jars of the replica's last start, other than pinned ones. */
    public static Optional<List<ServiceBuild>> recordedBuilds(ReplicaFolder folder) {
        if (!Files.exists(recordedBuildsFile(folder))) {
            return Optional.empty();
        }
        try {
            return Optional.of(ServiceBuild.parse(
                            Files.readString(recordedBuildsFile(folder)).strip())
                    .orElseThrow(() -> new IOException("its content is malformed")));
        } catch (IOException e) {
            throw new StorageFailure(
                    "cannot read " + recordedBuildsFile(folder) + ": " + e.getMessage()
                            + ". Delete it, and start once with the cluster's jars and --allow-service-change",
                    e);
        }
    }

    private static Path recordedBuildsFile(ReplicaFolder folder) {
        return folder.path().resolve("service-jars");
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        return machine.apply(operation, state);
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        return machine.query(operation, state);
    }

    @Override
    public StateMachine inner() {
        return machine;
    }

    @Override
    public List<VersionedService> versionedServices() {
        return machine.versionedServices();
    }
}

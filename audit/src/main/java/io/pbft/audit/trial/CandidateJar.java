package io.pbft.audit.trial;

import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.StateMachine;
import io.pbft.replica.host.HostedJar;
import io.pbft.replica.server.config.ServiceBuild;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.service.Services;
import io.pbft.support.jar.ServiceFiles;
import io.pbft.support.jar.ServiceJar;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * The jar that {@code pbft service try} examines, which is either pinned or has {@code Releases}.
 *
 * @param limits derives the limits that its activation names from those of the active version
 * @param builds the services in the jar
 * @param locations this jar and the values of {@code --service}
 * @param installed the jars of a replica that has installed this jar
 * @param builtIn the services that the replicas of a cluster host without a jar
 */
public record CandidateJar(
        Path file,
        Optional<HostedJar> pinned,
        UnaryOperator<Optional<WorkLimits>> limits,
        List<ServiceBuild> builds,
        List<Path> locations,
        ServiceFiles installed,
        Function<ClusterConfig, Services> builtIn) {
    public static CandidateJar read(
            Path file,
            List<Path> currentJars,
            BiFunction<HostedJar, Optional<WorkLimits>, Optional<WorkLimits>> limits,
            Function<ClusterConfig, Services> builtIn) {
        ServiceFiles current = ServiceFiles.of(currentJars);
        List<Path> locations =
                Stream.concat(currentJars.stream(), Stream.of(file)).toList();
        if (PinnedJar.isPinned(file)) {
            HostedJar jar = ServiceFiles.readPinned(file);
            current.store().add(jar);
            JarVersion version = jar.version();
            ServiceBuild build =
                    new ServiceBuild(version.service(), version.digest().toHex(), List.of(version.version()));
            return new CandidateJar(
                    file,
                    Optional.of(jar),
                    inherited -> limits.apply(jar, inherited),
                    List.of(build),
                    locations,
                    current,
                    builtIn);
        }
        // A jar with Releases replaces its predecessor on the replicas, so its own copies of the old versions must run.
        List<ServiceBuild> builds = ServiceJar.load(file).builds();
        Stream<Path> others = current.releasesJars().stream()
                .filter(other -> Collections.disjoint(
                        names(builds), names(ServiceJar.load(other).builds())));
        List<Path> releases = Stream.concat(others, Stream.of(file)).toList();
        return new CandidateJar(
                file,
                Optional.empty(),
                UnaryOperator.identity(),
                builds,
                locations,
                new ServiceFiles(current.store(), current.pinnedFiles(), releases),
                builtIn);
    }

    /** Returns the state machine of a replica, with every jar in a new class loader. */
    public StateMachine newMachine(ClusterConfig cluster) {
        return installed.forReplay(builtIn.apply(cluster));
    }

    ServiceProvider newProvider(String service) {
        return pinned.map(PinnedJar::newProvider)
                .orElseGet(() ->
                        ServiceJar.load(file).providers().get(names(builds).indexOf(service)));
    }

    private static List<String> names(List<ServiceBuild> builds) {
        return builds.stream().map(ServiceBuild::name).toList();
    }
}

package io.pbft.cli.sim;

import io.pbft.audit.determinism.JarScan;
import io.pbft.audit.determinism.JvmComparison;
import io.pbft.audit.determinism.Workload;
import io.pbft.cli.service.ServiceOptions;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.membership.InitialServices;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.Service;
import io.pbft.replica.StateMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.config.ServiceBuild;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.service.Services;
import io.pbft.simulator.Runner;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.junit.SimulatedCluster;
import io.pbft.support.CliException;
import io.pbft.support.jar.ServiceFiles;
import io.pbft.support.jar.ServiceJar;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import picocli.CommandLine.Option;

/** The {@code --service} option of the simulator, which replaces the built-in workload with the services of a jar. */
final class SimServiceOption {
    private static final double QUERY_SHARE = 0.25;
    private static final String ORGANIZATIONS_HINT =
            ". If the samples need organizations, pass --organizations a,b,c,d";

    @Option(
            names = "--service",
            paramLabel = "FILE.jar",
            description =
                    "Simulate the service in this jar with its sample operations, and check that it is deterministic."
                            + " Repeat it with the pinned jars of later versions to simulate their rollout.")
    private List<Path> files = List.of();

    private interface SampleSource {
        Optional<Bytes> of(ServiceProvider provider, long number, RandomGenerator random);
    }

    boolean isPresent() {
        return !files.isEmpty();
    }

    /** @throws CliException if a jar cannot be loaded, or if the jars have no sample operations */
    Runner runner(List<String> organizations) {
        if (files.isEmpty()) {
            return Runner.BUILT_IN;
        }
        if (files.size() == 1 && !Files.isDirectory(files.get(0)) && !PinnedJar.isPinned(files.get(0))) {
            return runner(files.get(0), organizations);
        }
        ServiceFiles sorted = ServiceFiles.of(files);
        if (!sorted.releasesJars().isEmpty()) {
            throw CliException.usage(
                    "--service: only pinned jars can be simulated together. Simulate a jar with Releases by itself");
        }
        List<PinnedJar> jars = pinnedJars(sorted.store());
        SimulatedCluster cluster;
        List<ServiceProvider> providers = new ArrayList<>();
        try {
            cluster = SimulatedCluster.ofJars(jars.toArray(PinnedJar[]::new));
            jars.forEach(jar -> providers.add(jar.newProvider()));
        } catch (IllegalArgumentException | IllegalStateException | LinkageError e) {
            throw CliException.usage("--service: cannot simulate these jars, because " + e.getMessage(), e);
        }
        addSamples(cluster, providers, organizations);
        return cluster.runner(files.stream().map(ServiceOptions::toCommandLine).collect(Collectors.joining()));
    }

    private static List<PinnedJar> pinnedJars(JarStore store) {
        return store.versions().stream()
                .flatMap(version -> store.find(version.digest()).stream())
                .toList();
    }

    /** Examines the jars that {@link #runner} has accepted. A failed simulation needs no comparison of JVMs. */
    JarFindings examine(SimOptions options, boolean simulationPassed) throws InterruptedException {
        List<String> warnings = new ArrayList<>();
        for (Path file : ServiceFiles.jarFiles(files)) {
            JarScan.warnings(file, jarLevel(options))
                    .forEach(warning -> warnings.add(file.getFileName() + ": " + warning));
        }
        if (files.isEmpty() || !simulationPassed) {
            return new JarFindings(Optional.empty(), List.of(), warnings);
        }
        JvmComparison comparison = JvmComparison.run(
                workload(options), Path.of(System.getProperty("java.io.tmpdir")), JvmComparison.STEP_TIMEOUT);
        warnings.addAll(comparison.warnings());
        warnings.addAll(comparison.handlerWarnings());
        return new JarFindings(comparison.difference(), comparison.handlerFaults(), warnings);
    }

    /** The simulator gives a jar work limits even at the lowest level. */
    private static int jarLevel(SimOptions options) {
        return Math.max(JarRules.FIRST_LEVEL, options.featureLevel());
    }

    /** Returns a workload that starts from an empty state, and activates the versions one at a time. */
    private Workload workload(SimOptions options) {
        ServiceFiles sorted = ServiceFiles.of(files);
        List<PinnedJar> pinned = pinnedJars(sorted.store());
        Workload workload = new Workload(
                options.chosenFeatureLevel().isPresent()
                        ? ClusterIds.withGeneration(Digest.ZERO, jarLevel(options))
                        : ClusterIds.ofGenesis(Digest.ZERO, InitialServices.KEY_VALUE),
                options.parties().sortedNames(),
                pinned.stream().limit(1).map(PinnedJar::version).toList(),
                files,
                sorted.releasesJars());
        long count = Math.max(Workload.SAMPLES, options.operationCount());
        for (int i = 0; i < pinned.size(); i++) {
            if (i > 0) {
                workload.activate(pinned.get(i).version(), Optional.empty());
            }
            workload.addSamples(
                    pinned.get(i).newProvider(), pinned.get(i).version().version(), options.seed() + i, count);
        }
        for (Path file : sorted.releasesJars()) {
            ServiceJar jar = ServiceJar.load(file);
            for (int service = 0; service < jar.builds().size(); service++) {
                ServiceBuild build = jar.builds().get(service);
                for (int i = 0; i < build.versions().size(); i++) {
                    if (i > 0) {
                        workload.activate(
                                build.name(),
                                build.versions().get(i - 1),
                                build.versions().get(i));
                    }
                    workload.addSamples(
                            jar.providers().get(service), build.versions().get(i), options.seed() + i, count);
                }
            }
        }
        return workload;
    }

    private void addSamples(SimulatedCluster cluster, List<ServiceProvider> providers, List<String> organizations) {
        cluster.operations(operationGenerator(
                        providers,
                        (provider, number, random) -> provider.sampleOperation(number, random, organizations))
                .orElseThrow(() -> CliException.usage("--service: cannot simulate " + files.get(0)
                        + " because it has no workload. Override ServiceProvider.sampleOperation"
                        + ORGANIZATIONS_HINT)));
        operationGenerator(providers, (provider, number, random) -> provider.sampleQuery(number, random, organizations))
                .ifPresent(queries -> cluster.reads(QUERY_SHARE, queries));
    }

    private Runner runner(Path file, List<String> organizations) {
        ServiceJar jar = ServiceJar.load(file);
        Supplier<StateMachine> machines = () -> createStateMachine(jar);
        SimulatedCluster cluster = SimulatedCluster.of(machines);
        addSamples(cluster, jar.providers(), organizations);
        for (ServiceBuild build : jar.builds()) {
            if (build.versions().size() > 1) {
                // This names the service that --activate-version refers to.
                cluster.activates(build.name(), build.versions().get(1));
                break;
            }
        }
        return cluster.runner(() -> createStateMachine(ServiceJar.load(file)), ServiceOptions.toCommandLine(file));
    }

    private static StateMachine createStateMachine(ServiceJar jar) {
        return jar.addTo(Services.of(new KvStateMachine()));
    }

    /** Returns a generator that draws from all providers that have such samples, or empty if none has. */
    private static Optional<SimulatedCluster.Operations> operationGenerator(
            List<ServiceProvider> all, SampleSource sample) {
        List<ServiceProvider> providers = all.stream()
                .filter(provider ->
                        drawSample(sample, provider, 0, new SplittableRandom(0)).isPresent())
                .toList();
        if (providers.isEmpty()) {
            return Optional.empty();
        }
        return Optional.of((number, random) -> {
            ServiceProvider provider = providers.get(random.nextInt(providers.size()));
            return drawSample(sample, provider, number, random)
                    .orElseThrow(() -> CliException.usage("--service: " + provider.name() + " has no sample number "
                            + number + ". Return a sample for every number or for none"));
        });
    }

    private static Optional<Bytes> drawSample(
            SampleSource sample, ServiceProvider provider, long number, RandomGenerator random) {
        Optional<Bytes> drawn;
        try {
            drawn = sample.of(provider, number, random);
        } catch (RuntimeException | LinkageError e) {
            throw CliException.usage(
                    "--service: " + provider.name() + " cannot generate a sample: " + e + ORGANIZATIONS_HINT, e);
        }
        if (drawn.isPresent() && !drawn.get().startsWith(Service.prefix(provider.name()))) {
            throw CliException.usage("--service: a sample of " + provider.name() + " is not addressed to that service."
                    + " Encode it with Service.named(\"" + provider.name() + "\")");
        }
        return drawn;
    }
}

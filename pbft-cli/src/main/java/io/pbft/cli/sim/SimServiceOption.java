package io.pbft.cli.sim;

import io.pbft.cli.service.ServiceJar;
import io.pbft.cli.service.ServiceOptions;
import io.pbft.cli.support.CliException;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Service;
import io.pbft.replica.StateMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.config.ServiceBuild;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.service.Services;
import io.pbft.simulator.Runner;
import io.pbft.simulator.junit.SimulatedCluster;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import picocli.CommandLine.Option;

/** The {@code --service} option of the simulator, which replaces the built-in workload with the services of a jar. */
final class SimServiceOption {
    private static final double QUERY_SHARE = 0.25;

    @Option(
            names = "--service",
            paramLabel = "FILE.jar",
            description = "Simulate the services in this jar with their sample operations, and check that they are"
                    + " deterministic.")
    private Optional<Path> file = Optional.empty();

    private interface SampleSource {
        Optional<Bytes> of(ServiceProvider provider, long number, RandomGenerator random);
    }

    boolean isPresent() {
        return file.isPresent();
    }

    /** @throws CliException if the jar cannot be loaded or has no sample operations */
    Runner runner() {
        return file.map(SimServiceOption::runner).orElse(Runner.BUILT_IN);
    }

    private static Runner runner(Path file) {
        ServiceJar jar = ServiceJar.load(file);
        Supplier<StateMachine> machines = () -> createStateMachine(jar);
        SimulatedCluster cluster = SimulatedCluster.of(machines)
                .operations(operationGenerator(jar, ServiceProvider::sampleOperation)
                        .orElseThrow(() -> CliException.usage("--service: cannot simulate " + file
                                + " because it has no workload. Override ServiceProvider.sampleOperation")));
        operationGenerator(jar, ServiceProvider::sampleQuery).ifPresent(queries -> cluster.reads(QUERY_SHARE, queries));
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
    private static Optional<SimulatedCluster.Operations> operationGenerator(ServiceJar jar, SampleSource sample) {
        List<ServiceProvider> providers = jar.providers().stream()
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
            throw CliException.usage("--service: " + provider.name() + " cannot generate a sample: " + e, e);
        }
        if (drawn.isPresent() && !drawn.get().startsWith(Service.prefix(provider.name()))) {
            throw CliException.usage("--service: a sample of " + provider.name() + " is not addressed to that service."
                    + " Encode it with Service.named(\"" + provider.name() + "\")");
        }
        return drawn;
    }
}

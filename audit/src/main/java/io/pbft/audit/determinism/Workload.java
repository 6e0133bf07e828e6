package io.pbft.audit.determinism;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.outcome.ValueText;
import io.pbft.replica.service.ServiceProvider;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;

/**
 * The activations, operations and queries that every JVM of a {@link JvmComparison} executes, as a script for {@link
 * WorkloadRunner}. The samples are drawn only once, so a careless sample generator cannot cause a difference.
 */
public final class Workload {
    /** The default number of sample operations, and of sample queries, for each version of a service. */
    public static final int SAMPLES = 200;

    /** The time advances before this sample, so that the remaining samples see the effects of the timers. */
    public static final int SAMPLES_BEFORE_DEADLINES = 150;

    /** @param handlers those of the version that is active during the step */
    record Step(String line, String name, Bytes payload, List<HandlerCoverage> handlers) {}

    /** The first word of a line in the script. */
    enum Keyword {
        CLUSTER,
        ORGANIZATION,
        GENESIS_JAR,
        JARS,
        RELEASES_JAR,
        STATE,
        SERVICE,
        ACTIVATE_JAR,
        ACTIVATE_RELEASE,
        FINISH_BUILDS,
        PASS_DEADLINES,
        OPERATION,
        QUERY
    }

    final List<String> setup = new ArrayList<>();
    final List<Step> steps = new ArrayList<>();
    public final List<String> warnings = new ArrayList<>();
    private final List<String> organizations;
    private List<HandlerCoverage> handlers = List.of();
    private int calls;

    /**
     * @param jars the values of {@code --service}, of which only pinned jars and directories count
     * @param releasesJars the jars that are not pinned
     */
    public Workload(
            Digest clusterId,
            List<String> organizations,
            List<JarVersion> genesisJars,
            List<Path> jars,
            List<Path> releasesJars) {
        this.organizations = organizations;
        setup.add(Keyword.CLUSTER + " " + clusterId.toHex());
        organizations.forEach(name -> setup.add(Keyword.ORGANIZATION + " " + name));
        genesisJars.forEach(jar -> setup.add(Keyword.GENESIS_JAR + " " + encode(jar)));
        jars.forEach(path -> setup.add(Keyword.JARS + " " + encode(path)));
        releasesJars.forEach(path -> setup.add(Keyword.RELEASES_JAR + " " + encode(path)));
    }

    private static String encode(JarVersion jar) {
        return jar.service() + " " + jar.version() + " " + jar.digest().toHex();
    }

    private static String encode(Path path) {
        return Bytes.utf8(path.toString()).toHex();
    }

    /** Starts from a stored state, which must be closed and stays unchanged, instead of an empty one. */
    public void startFrom(Path state) {
        setup.add(Keyword.STATE + " " + encode(state));
    }

    public void activate(JarVersion jar, Optional<WorkLimits> limits) {
        String chosen = limits.map(it -> " " + it.steps() + " " + it.depth()).orElse("");
        addStep(Keyword.ACTIVATE_JAR, encode(jar) + chosen, "the activation of version " + jar.version(), Bytes.EMPTY);
    }

    public void activate(String service, int from, int to) {
        String arguments = service + " " + from + " " + to;
        addStep(Keyword.ACTIVATE_RELEASE, arguments, "the activation of version " + to, Bytes.EMPTY);
    }

    /** Adds the provider's sample operations, each followed by a sample query. */
    public void addSamples(ServiceProvider provider, int version, long seed, long count) {
        SplittableRandom random = new SplittableRandom(seed);
        try {
            Bytes prefix = Service.prefix(provider.name());
            setup.add(Keyword.SERVICE + " " + provider.name());
            handlers = provider.typedService()
                    .map(typed -> HandlerCoverage.of(typed, version))
                    .orElse(List.of());
            if (!steps.isEmpty()) {
                addStep(Keyword.FINISH_BUILDS, provider.name(), "the work on the tables", Bytes.EMPTY);
            }
            for (long number = 0; number < count; number++) {
                if (number == SAMPLES_BEFORE_DEADLINES) {
                    addStep(Keyword.PASS_DEADLINES, provider.name(), "the firing of later timers", Bytes.EMPTY);
                }
                addSample(
                        Keyword.OPERATION,
                        "operation",
                        prefix,
                        provider.sampleOperation(number, random, organizations));
                addSample(Keyword.QUERY, "query", prefix, provider.sampleQuery(number, random, organizations));
            }
        } catch (Exception | Error e) {
            warnings.add("the comparison of JVMs lacks samples, because the provider threw " + e);
        }
    }

    private void addSample(Keyword keyword, String noun, Bytes prefix, Optional<Bytes> sample) {
        sample.filter(payload -> payload.startsWith(prefix))
                .ifPresent(payload ->
                        addStep(keyword, payload.toHex(), "the " + noun + " " + ValueText.of(payload), payload));
    }

    private void addStep(Keyword keyword, String arguments, String name, Bytes payload) {
        boolean isCall = keyword != Keyword.FINISH_BUILDS && keyword != Keyword.PASS_DEADLINES;
        String numbered = isCall ? name + " (step " + ++calls + ")" : name;
        steps.add(new Step(keyword + " " + arguments, numbered, Service.withoutPrefix(payload), handlers));
    }
}

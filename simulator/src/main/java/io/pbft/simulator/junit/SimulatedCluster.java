package io.pbft.simulator.junit;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Rights;
import io.pbft.replica.StateMachine;
import io.pbft.replica.VersionedService;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.simulator.CampaignOptions;
import io.pbft.simulator.NodeFault;
import io.pbft.simulator.OptionText;
import io.pbft.simulator.Parties;
import io.pbft.simulator.Runner;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.SimResult;
import io.pbft.simulator.Simulation;
import io.pbft.simulator.adversary.Attack;
import io.pbft.simulator.byzantine.AttackException;
import io.pbft.simulator.check.Check;
import io.pbft.simulator.minimize.MinimizedRun;
import io.pbft.simulator.minimize.Minimizer;
import io.pbft.simulator.summary.RequestedFault;
import io.pbft.simulator.summary.RunSummary;
import io.pbft.simulator.world.SplitMix64;
import java.io.Serializable;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jetbrains.annotations.ApiStatus;
import org.jspecify.annotations.Nullable;

/**
 * Runs your state machine in the simulator, with faults generated from seeds. It works with any test framework, because
 * a failed check throws an {@link AssertionError}.
 *
 * <pre>{@code
 * @Test
 * void ourBankIsDeterministicUnderEveryFault() {
 *     SimulatedCluster.of(Bank::new)
 *             .operations((number, random) -> Bank.transfer("a" + random.nextInt(5), "a" + random.nextInt(5), number))
 *             .check(1, 100);
 * }
 * }</pre>
 *
 * <p>In addition to the usual checks of a simulated run, this class checks determinism. Every replica executes each
 * operation twice on the same state: once on its own instance, and once on a new instance with a different default
 * locale and time zone. Results, exceptions, writes and events must match between the two executions and across all
 * correct replicas. At the end, the whole log is replayed a few milliseconds later. These checks detect the use of
 * clocks, randomness, identity hash codes, the locale and the time zone, as well as data stored in instance or static
 * fields instead of the replicated state.
 *
 * <p>The final replay also runs on several copies of the application's classes, each in its own class loader. This
 * detects iteration over a hash table whose keys are the application's enum constants; see {@link Factory}.
 *
 * <p>A single JVM cannot reveal dependencies on another machine's environment, files or network, on a clock that is
 * read with a resolution of a second or more, or on races between threads. Nor can it reveal a dependency on the
 * iteration order of {@code Set.of} and {@code Map.of}, which is randomized at JVM startup. To detect the latter,
 * run the jar with {@code pbft sim --service}, or compare {@link Summary#fingerprint} between JVMs.
 *
 * <p>A run fails if every operation fails, because it then tests nothing. It also fails if an operation throws an
 * {@link Error}, such as a stack overflow, because that halts a replica. The message names the operation.
 *
 * <p>The state machine must handle reads in {@code apply} too, because a read is ordered if too few replicas return the
 * same result. It must also tolerate arbitrary bytes, which Byzantine clients may send.
 *
 * <p>Not thread-safe. A run repeatedly changes the JVM's default locale and time zone unless you call {@link
 * #sameSurroundings}.
 */
public final class SimulatedCluster {
    private static final int MINIMIZER_RUNS_MAX = 200;
    private static final double SAMPLE_QUERY_SHARE = 0.25;

    /** Generates operation {@code number} of a run. {@code random} depends only on the seed and the number. */
    @FunctionalInterface
    public interface Operations {
        Bytes operation(long number, RandomGenerator random);
    }

    /**
     * Creates a new state machine on each call. Use a constructor reference or a lambda that captures nothing,
     * so that the simulator can call it in other class loaders. It is serializable only to make its code discoverable.
     */
    @FunctionalInterface
    public interface Factory extends Supplier<StateMachine>, Serializable {}

    /**
     * Statistics of the completed runs.
     *
     * @param operations the total number of ordered operations
     * @param viewChanges the number of runs that had a view change
     * @param fingerprint a hash of all runs, which is the same on every machine and JVM for the same code and seeds
     */
    public record Summary(long seeds, long operations, long viewChanges, long fingerprint) {}

    private final Supplier<? extends StateMachine> machineFactory;
    private final List<String> byzantineArguments = new ArrayList<>();
    private @Nullable Operations writeGenerator;
    private @Nullable Operations readGenerator;
    private double readShare;
    private int replicas = 4;
    private int operationsPerSeed = 48;
    private boolean variesLocale = true;
    private @Nullable List<StateMachine> reloadedMachines;
    private String activatedService = "";
    private int activatedVersion;
    private Parties parties = Parties.NONE;
    private Optional<JarSeries> jars = Optional.empty();

    private SimulatedCluster(Supplier<? extends StateMachine> machineFactory) {
        this.machineFactory = machineFactory;
    }

    /** Simulates the state machine that {@code machines} creates. */
    public static SimulatedCluster of(Factory machines) {
        return new SimulatedCluster(machines);
    }

    /** Like {@link #of(Factory)}, but cannot detect hash tables with enum keys. */
    public static SimulatedCluster of(Supplier<? extends StateMachine> machines) {
        return new SimulatedCluster(machines);
    }

    /**
     * Simulates pinned jars. The earliest is active from the start, and each run rolls out the later ones: replicas receive
     * them at different times, and one of them only after the activation. Unless you call {@link #operations}, clients send
     * the providers' samples of all versions throughout the run.
     *
     * @throws IllegalArgumentException unless the jars are consecutive versions of one service
     */
    public static SimulatedCluster ofJars(PinnedJar... versions) {
        JarSeries series = new JarSeries(List.of(versions));
        SimulatedCluster cluster = new SimulatedCluster(() ->
                series.referenceMachine(series.providers(series.firstVersion()).get(0)));
        cluster.jars = Optional.of(series);
        return cluster;
    }

    /** Sets the generator of the operations that clients submit. */
    public SimulatedCluster operations(Operations operations) {
        writeGenerator = operations;
        return this;
    }

    /** Sets the generator of unordered reads, and their share of all operations, from 0 to 1. */
    public SimulatedCluster reads(double share, Operations operations) {
        if (!(share >= 0 && share <= 1)) {
            throw new IllegalArgumentException("the share of reads must be between 0 and 1, but is " + share);
        }
        readShare = share;
        readGenerator = operations;
        return this;
    }

    /** Sets the number of replicas, from 4 to 31. The default is 4. */
    public SimulatedCluster replicas(int count) {
        replicas = count;
        return this;
    }

    /**
     * Founds the cluster with a charter of these organizations. Each has at least one client: client {@code j} belongs to
     * {@code names[j % names.length]}.
     *
     * @throws IllegalArgumentException if a name is invalid or repeated
     */
    public SimulatedCluster organizations(String... names) {
        parties = parties.withOrganizations(List.of(names));
        return this;
    }

    /** Restricts a client. Every run then has this client, and at least three clients in total. */
    public SimulatedCluster rights(int client, Rights rights) {
        if (!rights.operations().isEmpty()) {
            throw new IllegalArgumentException("Cannot simulate a client that is limited to operations. Test it with"
                    + " TestCluster or InMemoryState.");
        }
        parties = parties.withRights(client, rights);
        return this;
    }

    /**
     * Makes a replica run your attack in every seed of {@link #check}, which fails if the attack never acts or a run
     * stalls. The replica counts towards f. Each run loads the attack's package again, so the test cannot see the attack's
     * static fields.
     */
    public SimulatedCluster byzantine(int replica, Class<? extends Attack> attack) {
        return byzantine(replica, attack.getName() + ".class");
    }

    /** Like {@link #byzantine(int, Class)}, but with the syntax of {@code pbft sim}, such as "MyAttack.java:3,lie-reply". */
    public SimulatedCluster byzantine(int replica, String behaviours) {
        byzantineArguments.addAll(List.of("--byzantine", replica + "=" + behaviours));
        return this;
    }

    /** Sets the number of operations in each run. The default is 48. */
    public SimulatedCluster operationsPerSeed(int count) {
        operationsPerSeed = count;
        return this;
    }

    /**
     * Leaves the JVM's default locale and time zone unchanged. Use it if other tests run concurrently in the same JVM.
     */
    public SimulatedCluster sameSurroundings() {
        variesLocale = false;
        return this;
    }

    /**
     * Skips the check that reloads the application's classes. Use it if their static initializers, or those of the class
     * that contains the factory, must not run more than once.
     */
    public SimulatedCluster sameClassLoader() {
        reloadedMachines = List.of();
        return this;
    }

    /**
     * Lets an administrator activate a version of a service during each run, at a time that depends on the seed. The
     * migrations are checked like operations, and a run fails if one of them throws.
     *
     * @param name the name that was passed to {@link io.pbft.replica.Releases#of}
     * @throws IllegalStateException if the state machine has no such service
     * @throws IllegalArgumentException unless the service contains both this version and an earlier one
     */
    public SimulatedCluster activates(String name, int target) {
        List<Integer> versions =
                VersionedService.find(machineFactory.get(), name).versions();
        if (versions.indexOf(target) < 1) {
            throw new IllegalArgumentException("Cannot simulate the activation of version " + target + " of \"" + name
                    + "\". The state machine needs this version and an earlier one, but has " + versions);
        }
        activatedService = name;
        activatedVersion = target;
        return this;
    }

    /**
     * Runs the seeds from {@code first} to {@code last}. Each seed generates its own faults, with at most f faulty
     * replicas.
     *
     * @throws AssertionError at the first failing seed; the message describes the violation and the smallest run found
     *     that reproduces it
     */
    public Summary check(long first, long last) {
        List<String> words = new ArrayList<>(
                List.of("--seeds", first + ".." + last, "--replicas", "" + replicas, "--ops", "" + operationsPerSeed));
        words.addAll(parties.toArguments());
        words.addAll(byzantineArguments);
        CampaignOptions campaign = CampaignOptions.parse(words);
        Set<String> unused = new TreeSet<>();
        campaign.baseOptions()
                .byzantineReplicas()
                .forEach((id, specs) -> specs.forEach(spec -> unused.add("--byzantine " + id + "=" + spec)));
        long operations = 0;
        long viewChanges = 0;
        long fingerprint = 0;
        for (long i = 0; i < campaign.seedCount(); i++) {
            SimResult result = runSeed(withActivation(campaign.optionsForService(campaign.seedAt(i))));
            if (result.verdict() != SimResult.Verdict.OK) {
                throw minimizedFailure(result);
            } else if (isStalledByAttack(result)) {
                throw new AssertionError("seed " + result.options().seed() + ": " + describe(result));
            }
            result.runEvents().faults().stream()
                    .filter(RequestedFault::acted)
                    .forEach(fault -> unused.remove(fault.option()));
            operations += result.executedOperations();
            viewChanges += result.highestView() > 0 ? 1 : 0;
            fingerprint = SplitMix64.mix(fingerprint, result.traceHash());
        }
        if (!unused.isEmpty()) {
            throw new AssertionError(String.join(" and ", unused) + " never acted, so the seeds did not test it");
        }
        return new Summary(campaign.seedCount(), operations, viewChanges, fingerprint);
    }

    /** With more than f faulty replicas a stall violates no check, but the test must not pass. */
    private boolean isStalledByAttack(SimResult result) {
        return !byzantineArguments.isEmpty() && result.runEvents().stalled();
    }

    private SimOptions withActivation(SimOptions drawn) {
        if (activatedVersion == 0) {
            return drawn;
        }
        long at = Long.remainderUnsigned(SplitMix64.mix(drawn.seed(), activatedVersion), workloadMicros(drawn) + 1);
        return drawn.toBuilder()
                .addFault(NodeFault.Kind.ACTIVATE_VERSION, activatedVersion, at)
                .build();
    }

    /** Returns a time until which most clients are still active, because they think between operations. */
    static long workloadMicros(SimOptions options) {
        return options.thinkTimeMicros() * options.operationCount() / options.clients() + options.latencyMaxMicros();
    }

    private SimOptions withRollout(SimOptions options) {
        return jars.map(series -> series.withRollout(options)).orElse(options);
    }

    /** Adds the seed to any exception, including exceptions from the operation generator. */
    private SimResult runSeed(SimOptions options) {
        requireOperations();
        try {
            return run(options);
        } catch (RuntimeException | Error e) {
            String problem = e instanceof AttackException ? ": " + e.getMessage() : " ended with " + e;
            throw new AssertionError("seed " + options.seed() + problem + replayHint(options), e);
        }
    }

    /**
     * Runs once with the options from a failure message, or with any other options of {@code pbft sim}.
     *
     * @throws AssertionError if the run fails, or if one of your attacks never acts. Other faults need not act, because
     *     a failure message lists all faults that its seed generated
     */
    public void replay(String options) {
        SimResult result = run(SimOptions.parse(OptionText.words(options)));
        if (result.verdict() != SimResult.Verdict.OK || isStalledByAttack(result)) {
            throw new AssertionError(describe(result));
        }
        for (RequestedFault fault : result.runEvents().faults()) {
            if (!fault.acted() && result.options().userAttacks().stream().anyMatch(fault.option()::contains)) {
                throw new AssertionError("inconclusive: " + fault.describe());
            }
        }
    }

    /**
     * Internal: returns a runner for {@code pbft sim}.
     *
     * @param reloaded creates the state machine in a new class loader on each call
     * @param arguments the command-line options that select this state machine
     */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public Runner runner(Supplier<StateMachine> reloaded, String arguments) {
        reloadedMachines =
                Stream.generate(reloaded).limit(ReloadedMachines.COPY_COUNT).toList();
        return runner(arguments);
    }

    /** Internal: returns a runner for {@code pbft sim} with pinned jars. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public Runner runner(String arguments) {
        return Runner.of(keyed -> new UserApplication(new Settings(), keyed), this::withRollout, arguments);
    }

    private interface SampleSource {
        Optional<Bytes> draw(ServiceProvider provider, long number, RandomGenerator random, List<String> organizations);
    }

    /** Returns a generator that draws from all versions that have such samples, or empty if none has. */
    private Optional<Operations> samples(SampleSource source) {
        List<ServiceProvider> providers = jars.map(series -> series.providersWith(
                        provider -> source.draw(provider, 0, new SplittableRandom(0), parties.sortedNames())))
                .orElse(List.of());
        Operations generator = (number, random) -> source.draw(
                        providers.get(random.nextInt(providers.size())), number, random, parties.sortedNames())
                .orElseThrow(() -> new IllegalStateException("a provider has no sample number " + number));
        return providers.isEmpty() ? Optional.empty() : Optional.of(generator);
    }

    private void requireOperations() {
        if (writeGenerator == null) {
            samples(ServiceProvider::sampleOperation).ifPresent(this::operations);
            if (readGenerator == null) {
                samples(ServiceProvider::sampleQuery).ifPresent(queries -> reads(SAMPLE_QUERY_SHARE, queries));
            }
        }
        if (writeGenerator == null) {
            throw new IllegalStateException("no operations are configured; call operations(...) first");
        }
    }

    SimResult run(SimOptions options) {
        requireOperations();
        return Simulation.run(withRollout(options), false, keyed -> new UserApplication(new Settings(), keyed));
    }

    private AssertionError minimizedFailure(SimResult result) {
        String failure = "seed " + result.options().seed() + ": " + describe(result);
        try {
            MinimizedRun small = Minimizer.minimize(result, MINIMIZER_RUNS_MAX, this::run, step -> {});
            return new AssertionError(
                    failure + "\nThe smallest run found that fails in the same way: " + describe(small.result()));
        } catch (AttackException e) {
            return new AssertionError(failure + "\nCannot minimize the run. In a smaller run, " + e.getMessage(), e);
        }
    }

    private static String describe(SimResult result) {
        StringBuilder text = new StringBuilder(
                result.verdict() == SimResult.Verdict.OK
                        ? "stalled"
                        : result.verdict().label());
        // The replay names the defects of the service, whose consequences the other checks repeat for each replica.
        Set<Check> shown = EnumSet.noneOf(Check.class);
        result.violations().stream()
                .filter(found -> shown.add(found.check()) || found.check() == Check.REPLAY)
                .sorted(Comparator.comparing(found -> found.check() != Check.REPLAY))
                .forEach(found -> text.append("\n  " + found.check().label() + ": " + found.text()));
        RunSummary.lostGuarantees(result).forEach(line -> text.append("\n  " + line));
        return text + replayHint(result.options());
    }

    private static String replayHint(SimOptions options) {
        return "\n  again with .replay(\"" + options.toCommandLine().replaceAll("[\"\\\\]", "\\\\$0") + "\")";
    }

    List<StateMachine> reloadedMachines() {
        if (reloadedMachines == null) {
            reloadedMachines = ReloadedMachines.of(machineFactory);
        }
        return reloadedMachines;
    }

    private final class Settings implements UserApplication.Settings {
        @Override
        public StateMachine newMachine() {
            return machineFactory.get();
        }

        @Override
        public List<StateMachine> reloadedMachines() {
            return SimulatedCluster.this.reloadedMachines();
        }

        @Override
        public Optional<JarSeries> jars() {
            return jars;
        }

        @Override
        public String serviceName() {
            if (activatedService.isEmpty()) {
                throw new IllegalStateException(
                        "This run activates a version. Call activates(...) to name the service");
            }
            return activatedService;
        }

        @Override
        public boolean variesLocale() {
            return variesLocale;
        }

        @Override
        public boolean isRead(double unit) {
            return unit < readShare;
        }

        @Override
        public Bytes operation(boolean read, long number, RandomGenerator random) {
            Operations source = read ? readGenerator : writeGenerator;
            if (source == null) {
                throw new IllegalStateException("no operations were given");
            }
            return source.operation(number, random);
        }
    }
}

package io.pbft.trials.chaos;

import io.pbft.benchmarks.Programs;
import io.pbft.benchmarks.compare.Subprocess;
import io.pbft.benchmarks.sites.Link;
import io.pbft.benchmarks.sites.Sites;
import io.pbft.checkpoint.io.Directories;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** {@code tools/trials/run chaos}: starts itself again in private mount and network namespaces, and runs the trial there. */
@Command(
        name = "chaos",
        mixinStandardHelpOptions = true,
        description = {
            "Inject a seeded series of faults into a cluster of real processes, and check its behavior.",
            "Requires root on Linux, and faketime. Exits with 1 if a check fails, with 2 if the trial cannot run,"
                    + " and with 3 if no check fails in a run that is too short to judge growth."
        })
public final class ChaosCommand implements Callable<Integer> {
    private static final Logger LOG = LoggerFactory.getLogger(ChaosCommand.class);

    /** Names the output directory in the JVM that runs in the namespace. */
    private static final String OUT_PROPERTY = "pbft.chaos.out";

    private static final int FAILED = 1;
    private static final int CANNOT_RUN = 2;
    private static final int INCOMPLETE = 3;

    @Spec
    private CommandSpec spec;

    @Option(names = "--seed", required = true, paramLabel = "S", description = "Select the configuration and schedule.")
    private long seed;

    @Option(
            names = "--minutes",
            required = true,
            paramLabel = "M",
            description = "Start episodes for this long. The growth check needs at least 5.")
    private double minutes;

    @Option(names = "--keys", paramLabel = "N", description = "Preload this many keys (default: ${DEFAULT-VALUE}).")
    private int keys = 5_000;

    @Option(
            names = "--faults",
            split = ",",
            paramLabel = "KIND",
            description = "Build the episodes from these kinds only: ${COMPLETION-CANDIDATES}.")
    private @Nullable List<Fault.Kind> faults;

    @Option(names = "--jar-upgrade", description = "Also run the registry example, and upgrade its jar halfway.")
    private boolean jarUpgrade;

    @Option(
            names = "--repairs",
            split = ",",
            paramLabel = "BUG",
            description =
                    "Run the buggy service, and repair these bugs: set_order, stuck_timer, stuck_command (default:"
                            + " two that the seed selects, one for the power cut 'repair', and none with other power"
                            + " cuts, --faults or --plant).")
    private @Nullable Set<BuggyService.Bug> repairs;

    @Option(
            names = "--power-cuts",
            split = ",",
            paramLabel = "CUT",
            description = "Also run a gateway and an observer, and cut the power before the episodes:"
                    + " ${COMPLETION-CANDIDATES}.")
    private List<PowerCuts.Cut> powerCuts = new ArrayList<>();

    @Option(
            names = "--raise-level",
            description = "With --power-cuts, start at the previous feature level, and raise it between two cuts.")
    private boolean raiseLevel;

    @Option(
            names = "--plant",
            paramLabel = "BUG",
            description =
                    "Plant a bug, and exit with 0 only if the expected check catches it: ${COMPLETION-CANDIDATES}.")
    private @Nullable PlantedBug bug;

    @Option(
            names = "--out",
            paramLabel = "DIR",
            description =
                    "Write the logs to this new directory (default: a temporary one, which only a failure keeps).")
    private @Nullable Path chosenOut;

    @Override
    public Integer call() throws InterruptedException {
        if (!(minutes >= 0 && minutes <= 100_000) || keys < 0) {
            throw new ParameterException(spec.commandLine(), "--minutes must be 0 to 100000, and --keys at least 0");
        }
        if (repairs != null && !ClusterRepair.STOPPING.containsAll(repairs)) {
            throw new ParameterException(
                    spec.commandLine(), "--repairs accepts only set_order, stuck_timer and stuck_command");
        }
        if (raiseLevel && powerCuts.isEmpty()) {
            throw new ParameterException(spec.commandLine(), "--raise-level needs --power-cuts");
        }
        String out = System.getProperty(OUT_PROPERTY);
        try {
            return out == null ? runInNamespace() : runTrial(Path.of(out));
        } catch (IOException | RuntimeException e) {
            LOG.error("The trial cannot run", e);
            System.out.println("ERROR: seed " + seed + ": " + e);
            return CANNOT_RUN;
        }
    }

    private int runInNamespace() throws IOException, InterruptedException {
        Programs.run("unshare", "--mount", "faketime", "-f", "+0", "true");
        Path out = (chosenOut == null ? Files.createTempDirectory("pbft-chaos-") : chosenOut).toAbsolutePath();
        Files.createDirectories(out);
        if (out.toString().contains(" ") || Files.exists(out.resolve("trial.log"))) {
            throw new IOException("Cannot use " + out + ". Pass a new directory without spaces as --out.");
        }
        Path work = Files.createDirectory(out.resolve("work"));
        // Linux kills the child if this process dies, and the child's servers if the child dies.
        // In the host's network, a thread that belongs to no site could reach a real host with a site's address.
        List<String> command =
                new ArrayList<>(List.of("setpriv", "--pdeathsig", "KILL", "unshare", "--mount", "--net"));
        command.addAll(Subprocess.javaCommand(
                "io.pbft.trials.Main",
                List.of(
                        "-D" + OUT_PROPERTY + "=" + out,
                        "-Dpbft.launcher=" + Subprocess.launcherPath(),
                        "-Djava.io.tmpdir=" + work,
                        "-XX:+UseSerialGC",
                        "-XX:TieredStopAtLevel=" + (keys < Settings.MANY_KEYS ? 1 : 4)),
                spec.root().commandLine().getParseResult().originalArgs()));
        int exit = new ProcessBuilder(command)
                .redirectOutput(ProcessBuilder.Redirect.INHERIT)
                .redirectError(out.resolve("trial.log").toFile())
                .start()
                .waitFor();
        if (exit == 0 || exit == INCOMPLETE) {
            Directories.delete(chosenOut == null ? out : work);
        } else if (exit > INCOMPLETE) {
            System.out.println("ERROR: seed " + seed + ": the trial exited with " + exit + ". The logs are in " + out);
            return CANNOT_RUN;
        }
        return exit;
    }

    private int runTrial(Path out) throws IOException, InterruptedException {
        // In a process that is killed, libfaketime would leave its shared memory behind.
        Programs.run("mount", "-t", "tmpfs", "tmpfs", "/dev/shm");
        Path launcher = Path.of(Subprocess.launcherPath());
        if (bug != null) {
            launcher = bug.install(Objects.requireNonNull(launcher.getParent()), out.resolve("work/planted"));
        }
        Schedule schedule = new Schedule(seed, faults == null ? List.of(Fault.Kind.values()) : faults);
        Settings settings = new Settings(
                seed,
                schedule,
                Duration.ofSeconds(Math.round(60 * minutes)),
                keys,
                out,
                launcher,
                Optional.ofNullable(bug),
                jarUpgrade,
                selectRepairs(),
                powerCuts,
                raiseLevel);
        System.out.println("Seed " + seed + ": " + schedule.describe() + (bug == null ? "" : ", planted " + bug));
        // The links get their delay after the preload, which it would only prolong.
        try (Sites sites = new Sites(Cluster.CLIENT_SITE + 1, new Link(0, 0, 0))) {
            ChaosTrial trial = new ChaosTrial(settings, sites);
            return report(trial.run(), settings.hasOnlyPowerCuts() || trial.judgedGrowth(), out);
        }
    }

    private List<BuggyService.Bug> selectRepairs() {
        if (repairs != null) {
            return List.copyOf(repairs);
        }
        List<BuggyService.Bug> bugs = new ArrayList<>(ClusterRepair.STOPPING);
        Collections.rotate(bugs, -Math.floorMod(seed, bugs.size()));
        if (!powerCuts.isEmpty()) {
            return bugs.subList(0, powerCuts.contains(PowerCuts.Cut.REPAIR) ? 1 : 0);
        }
        return bugs.subList(0, faults == null && bug == null ? 2 : 0);
    }

    private int report(List<Throwable> problems, boolean judgedGrowth, Path out) {
        String run = "seed " + seed + ": ";
        String logs = ". The logs are in " + out;
        String growth = judgedGrowth ? "" : ", but the run was too short to judge growth";
        if (problems.isEmpty() && bug != null) {
            System.out.println("FAILED: " + run + "no check caught " + bug + growth + logs);
            return FAILED;
        }
        if (problems.isEmpty()) {
            System.out.println((judgedGrowth ? "PASSED: " : "INCOMPLETE: ") + run + "no check failed" + growth);
            return judgedGrowth ? 0 : INCOMPLETE;
        }
        for (Throwable problem : problems) {
            if (bug != null && bug.caughtBy == Problems.checkOf(problem)) {
                System.out.println("CAUGHT: " + run + Problems.describe(problem));
                return 0;
            }
        }
        Throwable first = problems.get(0);
        String others = problems.size() > 1 ? " (the first of " + problems.size() + " problems)" : "";
        System.out.println(
                (first instanceof Violation ? "FAILED: " : "ERROR: ") + run + Problems.describe(first) + others + logs);
        return first instanceof Violation ? FAILED : CANNOT_RUN;
    }
}

package io.pbft.cli.ledger;

import io.pbft.audit.determinism.JarScan;
import io.pbft.audit.trial.CandidateJar;
import io.pbft.audit.trial.ServiceTrial;
import io.pbft.audit.trial.TrialReport;
import io.pbft.cli.backup.BackupTrust;
import io.pbft.cli.backup.JournalOptions;
import io.pbft.cli.backup.JournalPlan;
import io.pbft.cli.backup.JournalReplay;
import io.pbft.cli.backup.WorkDirectory;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.cli.service.WorkLimitOptions;
import io.pbft.cli.support.InputFile;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.NativeProvider;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.replica.host.MissingJarError;
import io.pbft.replica.ledger.replay.CompleteReplay;
import io.pbft.replica.ledger.replay.LedgerReplay;
import io.pbft.replica.server.config.ServiceBuild;
import io.pbft.replica.server.disk.BackupFile;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.cluster.KnownEras;
import io.pbft.support.text.PhaseReporter;
import io.pbft.support.text.ProgressReporter;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft service try}: builds a temporary state from a backup or a ledger, and tries a jar on it. */
@Command(
        name = "try",
        description = {
            "Try a jar and its migration on a backup or a ledger, without contacting the cluster.",
            "Exits with 1 if the activation fails, is too slow or is not deterministic, if a sample breaks or exceeds"
                    + " a limit, if a row or timer is unreadable, or if"
                    + " the jars do not reproduce the ledger. The jar's code runs with your privileges."
        },
        footer = {
            "Examples:",
            "  pbft service try bank-2.jar --backup monday.backup \\",
            "      --config D/cluster.json --service bank-1.jar",
            "  pbft service try bank-2.jar --ledger copy --genesis G --service jars/"
        })
public final class TryCommand implements Callable<Integer> {
    private static final String RELEASES_ADVICE = ". An old version may behave differently in this jar,"
            + " for example because it shares a changed type with the new version. Otherwise, name the jars of all"
            + " other services with --service, and start from a --backup that is newer than any dropped version"
            + " or added service";

    @Spec
    private CommandSpec spec;

    @Parameters(index = "0", paramLabel = "FILE.jar", description = "The jar with the new version.")
    private Path jarFile;

    @Option(names = "--backup", paramLabel = "FILE", description = "Use this state, or start the replay from it.")
    private Optional<Path> backupFile = Optional.empty();

    @Option(names = "--ledger", paramLabel = "DIR|URL", description = "Replay this ledger, and use its latest state.")
    private Optional<String> ledger = Optional.empty();

    @Option(
            names = {"--config", "--genesis"},
            paramLabel = "FILE",
            description = "Your own copy of the genesis. Without --ledger, a later cluster.json also works.")
    private Optional<Path> configFile = Optional.empty();

    @Option(
            names = "--service",
            paramLabel = "JAR|DIR",
            description = "A jar that the replicas run or ran, or a directory of pinned jars. Repeat it for several.")
    private List<Path> currentJars = List.of();

    @Option(
            names = "--max-pause",
            paramLabel = "MILLIS",
            description = "Accept an activation of this duration (default: the cluster's requestTimeoutMillis).")
    private Optional<Integer> pauseMillisMax = Optional.empty();

    @Option(
            names = "--work-dir",
            paramLabel = "DIR",
            description = "Build the temporary state in this directory (default: the current one).")
    private Path workDirectory = Path.of(".");

    @Option(names = "--json", description = "Print the report as JSON.")
    private boolean json;

    @Mixin
    private WorkLimitOptions limits;

    @Mixin
    private JournalOptions journal;

    private final TrialReport report = new TrialReport();
    private int featureLevel = FeatureLevel.NEWEST;

    @Override
    public Integer call() throws Exception {
        if (ledger.isPresent() ? configFile.isEmpty() : backupFile.isEmpty()) {
            throw CliException.usage("specify --backup with --config, or --ledger with --genesis");
        }
        if (configFile.isEmpty()) {
            throw CliException.usage("cannot verify the backup without trusted keys, because it could be forged. Pass"
                    + " your own copy of its cluster.json or genesis as --config");
        }
        pauseMillisMax.ifPresent(millis -> CliException.checkRange("--max-pause", millis, 0, Integer.MAX_VALUE));
        NativeProvider.register();
        CandidateJar jar = CandidateJar.read(jarFile, currentJars, limits::forJar, BuiltInServices::of);
        // An invalid limit must fail before the long replay.
        var unused = jar.limits().apply(Optional.empty());
        String kind = jar.pinned().isPresent() ? "pinned" : "releases";
        String digest = jar.builds().get(0).digest();
        report.json().put("kind", kind).put("sha256", digest).putArray("services");
        report.line("jar", jarFile + " (" + kind + ")");
        report.line("sha256", digest);
        WorkDirectory temporary;
        try {
            temporary = new WorkDirectory(workDirectory, "pbft-try-");
        } catch (IOException e) {
            throw CliException.usage(
                    "--work-dir: cannot write to " + workDirectory + ". Specify an existing, writable directory", e);
        }
        try (temporary;
                PhaseReporter phases = new PhaseReporter(spec.commandLine().getErr())) {
            Path state = temporary.path().resolve("state");
            Optional<ClusterConfig> cluster = LedgerOptions.reportFailures(
                    () -> ledger.isPresent() ? replay(jar, state, phases) : Optional.of(restore(state, phases)));
            if (cluster.isPresent()) {
                tryServices(jar, cluster.get(), state, phases);
            }
        } catch (MissingJarError e) {
            throw CliException.usage("cannot try the jar: " + e.getMessage(), e);
        }
        JarScan.warnings(jarFile, featureLevel).forEach(report::warn);
        report.print(spec.commandLine().getOut(), json);
        return report.hasFaults() ? Exit.NEGATIVE_RESULT : Exit.OK;
    }

    private void tryServices(CandidateJar jar, ClusterConfig cluster, Path state, PhaseReporter phases)
            throws IOException, InterruptedException {
        for (ServiceBuild build : jar.builds()) {
            ServiceTrial trial = new ServiceTrial(jar, build, cluster, state, report, phases);
            trial.run(pauseMillisMax.orElse(cluster.parameters().requestTimeoutMillis()));
            featureLevel = trial.featureLevel();
        }
    }

    private ClusterConfig restore(Path state, PhaseReporter phases) {
        AtomicReference<ClusterConfig> found = new AtomicReference<>();
        JournalOptions options = journal.with(List.of(), currentJars);
        KnownEras known = KnownEras.read(configFile.orElseThrow());
        readBackup(input -> {
            DataInputStream in = new DataInputStream(input);
            BackupFile.Header header = BackupFile.readHeader(in);
            ClusterConfig era = trustedEra(header, known);
            JournalPlan plan = JournalPlan.of(
                    header,
                    Stream.concat(known.configs().stream(), Stream.of(era)).toList(),
                    options);
            JournalReplay replay =
                    new JournalReplay(plan, options, spec.commandLine().getErr());
            replay.load(in, state, phases);
            replay.printNotes();
            reportState(era, plan.lastSeq());
            found.set(plan.executed().isEmpty() ? era : plan.era());
        });
        report.json().put("history", "unchecked");
        report.line("history", "not checked, which needs --ledger");
        return Objects.requireNonNull(found.get());
    }

    /** The parameters and the charter affect the verdict, and the backup's own copy of them is not signed. */
    private static ClusterConfig trustedEra(BackupFile.Header header, KnownEras known) {
        long era = header.cluster().era().number();
        return BackupTrust.requireTrusted(header, known)
                .orElseThrow(() -> new BackupFile.InvalidBackupException("the configuration of its era " + era
                        + " is unknown. Take a new backup, or pass the cluster.json of that era as --config"));
    }

    /** Returns the configuration at the ledger's head, or empty if the jars do not reproduce the history. */
    private Optional<ClusterConfig> replay(CandidateJar jar, Path state, PhaseReporter phases) {
        ClusterConfig genesis = ClusterConfig.read(configFile.orElseThrow(), Ed25519.accelerated());
        CompleteReplay replay = new CompleteReplay(LedgerOptions.open(ledger.orElseThrow()), genesis, state);
        phases.start("loading the backup");
        readBackup(replay::startFrom);
        phases.start("replaying the ledger");
        reportState(replay.head().config(), replay.head().certificate().seq());
        ProgressReporter progress = new ProgressReporter(spec.commandLine().getErr(), "replayed", 0);
        AtomicLong bytes = new AtomicLong();
        try {
            long entries = replay.run(
                    jar.newMachine(genesis),
                    entry -> progress.report(
                            entry.index() + 1, replay.head().tree().size(), bytes.addAndGet(entry.length())));
            report.json().put("history", "reproduced").put("replayedEntries", entries);
            report.line(
                    "history", "reproduced; entries: " + entries + (backupFile.isPresent() ? " after the backup" : ""));
            return Optional.of(replay.head().config());
        } catch (LedgerReplay.ReplayException e) {
            if (e.difference().isEmpty() || (jar.pinned().isPresent() && !e.isMismatch())) {
                throw CliException.usage("cannot try the jar: " + e.getMessage(), e);
            }
            report.json().put("history", "differs");
            report.line("history", "differs");
            report.fault(
                    "HISTORY",
                    jar.pinned().isPresent()
                            ? String.valueOf(e.getMessage())
                            : e.difference().get() + RELEASES_ADVICE + "." + LedgerReplay.javaAdvice());
            return Optional.empty();
        }
    }

    private void reportState(ClusterConfig cluster, long seq) {
        report.json().put("clusterId", cluster.clusterId().toHex()).put("seq", seq);
        report.line("state", "sequence number " + seq + " of the cluster " + cluster.clusterId());
    }

    private interface BackupReader {
        void read(InputStream in) throws IOException;
    }

    private void readBackup(BackupReader reader) {
        backupFile.map(InputFile::new).ifPresent(file -> {
            try (InputStream in = file.open()) {
                reader.read(in);
            } catch (BackupFile.InvalidBackupException e) {
                throw CliException.usage("cannot use the backup " + file + ": " + e.getMessage(), e);
            } catch (IOException e) {
                throw file.readError(e);
            }
        });
    }
}

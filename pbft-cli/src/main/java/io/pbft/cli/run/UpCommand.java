package io.pbft.cli.run;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.InitCommand;
import io.pbft.cli.cluster.LayoutOptions;
import io.pbft.cli.cluster.StatusResult;
import io.pbft.cli.service.ServiceOptions;
import io.pbft.cli.support.CommandRunner;
import io.pbft.cli.support.ShutdownSignal;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftException;
import io.pbft.client.admin.AdminClient;
import io.pbft.client.admin.AdminException;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.ProcessPassphrase;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.membership.InitialServices;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.wire.Addresses;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.admin.AdminEndpoint;
import io.pbft.replica.server.files.DurableFile;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.jar.ServiceFiles;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.io.PrintWriter;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** {@code pbft up}: runs each replica of a cluster in a local child process and prints their warnings. */
@Command(
        name = "up",
        description = {
            "Run all replicas of a cluster on this machine.",
            "Creates the cluster first if D does not contain one, and then activates the pinned jars"
                    + " that --service names as files.",
            "Each replica runs in a separate process, and Ctrl-C stops all of them. The command"
                    + " continues while a quorum is running, including replicas that you restarted with 'pbft"
                    + " replica'.",
            "It prints only their warnings and errors. Set PBFT_LOG=info for more."
        },
        footer = {
            "Examples:",
            "  pbft up --dir my-cluster",
            "  pbft up --dir my-cluster --replicas 7 --clients 2 --base-port 9000",
            "  pbft up --dir my-bank --service bank.jar",
            "  pbft up --dir my-orgs --service bank.jar --organizations acme,birch,cedar",
            "  pbft up --byzantine 0=equivocate,lie-reply",
            "",
            "In another terminal:",
            "  pbft put --dir my-cluster greeting hello",
            "  pbft status --dir my-cluster"
        })
public final class UpCommand implements Callable<Integer> {
    private static final String HOST = "127.0.0.1";
    private static final Duration STOP_TIMEOUT = Duration.ofSeconds(10);

    /**
     * Matches a routine log line in either format. Such lines are dropped here, because the log level can change the work of a
     * jar, and the replicas must agree with a replica that the user starts separately.
     */
    private static final Pattern INFO_LINE = Pattern.compile("\\S+Z INFO |\\{\"time\":\"[^\"]+\",\"level\":\"INFO\"");

    private static final long STARTUP_POLL_MILLIS = 250;
    private static final long RUNNING_POLL_MILLIS = 1_000;

    /** Marks a new cluster until its jars are active, because its first start can fail, for example on a full disk. */
    private static final String FIRST_START_FILE = "first-start";

    @Spec
    private CommandSpec spec;

    @Option(names = "--dir", paramLabel = "D", description = "The cluster directory. Required without --byzantine.")
    private @Nullable Path dir;

    @Option(
            names = "--byzantine",
            paramLabel = "I=BEHAVIOUR",
            description = "Run a throwaway cluster in which replica I misbehaves, as in 'pbft sim'. The cluster uses"
                    + " free ports and a temporary directory, which is deleted on exit. Repeatable for up to f"
                    + " replicas.")
    private List<String> byzantine = List.of();

    @Option(
            names = "--replicas",
            paramLabel = "N",
            description = "Number of replicas in a new cluster, at least 4 (default: 4, or one per organization).")
    private @Nullable Integer replicas;

    @Option(names = "--clients", paramLabel = "N", description = "Number of clients in a new cluster (default: 1).")
    private @Nullable Integer clients;

    @Option(
            names = "--base-port",
            paramLabel = "PORT",
            description = "The port of replica 0 in a new cluster (default: 7000, or any free ports if a port of"
                    + " that range is in use).")
    private @Nullable Integer basePort;

    @Option(names = "--ledger", description = LayoutOptions.LEDGER_HELP)
    private boolean ledger;

    @Option(
            names = "--organizations",
            paramLabel = "NAME",
            split = ",",
            description = "Found a development cluster with a charter. Each organization gets the directory D/NAME, one"
                    + " client and a share of the replicas. A majority approves changes.")
    private SortedSet<String> organizations = new TreeSet<>();

    @Mixin
    private ServiceOptions services;

    private Optional<LocalConsortium> consortium = Optional.empty();

    /** The user's jars for a cluster that existed before this command. A new cluster starts with those jars anyway. */
    private Optional<NamedJars> namedJars = Optional.empty();

    /** An event for the command's thread: a replica that exited, or null for a shutdown request. */
    private record ExitEvent(@Nullable ReplicaProcess exitedReplica) {}

    private final BlockingQueue<ExitEvent> exitEvents = new LinkedBlockingQueue<>();

    @Override
    public Integer call() throws Exception {
        if (!byzantine.isEmpty()) {
            return ShutdownSignal.runWithStopHook(this::runThrowawayCluster, this::requestStop);
        }
        if (dir == null) {
            throw new ParameterException(spec.commandLine(), "Missing required option: '--dir=D'");
        }
        ClusterDirectory directory = new ClusterDirectory(dir);
        // Report a broken jar once, and before a cluster is created.
        services.requireLoadable();
        // The hook also covers the creation, so that Ctrl-C cannot leave half a cluster behind.
        return ShutdownSignal.runWithStopHook(
                () -> run(directory, openCluster(directory, this::layoutOnFreePorts), Map.of()), this::requestStop);
    }

    private void requestStop() {
        exitEvents.add(new ExitEvent(null));
    }

    /** Never uses {@link #dir}, which {@code PBFT_DIR} may have set to a cluster with real data. */
    private int runThrowawayCluster() throws InterruptedException, IOException {
        if (spec.commandLine().getParseResult().hasMatchedOption("--dir")) {
            throw CliException.usage("--byzantine cannot be combined with --dir, because it must not affect real data."
                    + " Omit --dir to run a throwaway cluster in a temporary directory");
        }
        services.requireLoadable();
        int count = layout().replicaAddresses().size();
        Map<Integer, String> behaviours = ByzantineOption.parse(byzantine, new Quorum(count));
        ClusterDirectory.Layout layout = basePort == null
                ? new ClusterDirectory.Layout(HOST, FreePorts.reserveOn(HOST, count), layout().clientCount())
                : layoutOnFreePorts();
        try (TemporaryDirectory temporary = new TemporaryDirectory("pbft-throwaway-")) {
            ClusterDirectory directory = new ClusterDirectory(temporary.path());
            ClusterConfig cluster = openCluster(directory, () -> layout);
            printMessage("this is a throwaway cluster, so its data and evidence are deleted when this command exits");
            return run(directory, cluster, behaviours);
        }
    }

    private int run(ClusterDirectory directory, ClusterConfig cluster, Map<Integer, String> behaviours)
            throws InterruptedException, IOException {
        services.printWarnings(cluster.clusterId(), spec.commandLine().getErr());
        List<ReplicaProcess> running = new ArrayList<>();
        try {
            for (int replica : replicaIds(directory, cluster)) {
                running.add(start(directoryOf(directory, replica), replica, behaviours.get(replica)));
            }
            ProcessPassphrase.stopAsking();
            return supervise(directory, cluster, running, behaviours.keySet());
        } finally {
            ReplicaProcess.stopAll(running, STOP_TIMEOUT);
        }
    }

    /** Returns the IDs of the members and the joining replicas. */
    private List<Integer> replicaIds(ClusterDirectory directory, ClusterConfig cluster) {
        return IntStream.range(0, Limits.REPLICAS_MAX)
                .filter(id -> cluster.replica(id).isPresent()
                        || ReplicaFolder.of(directoryOf(directory, id).path(), id)
                                .joinsAt()
                                .isPresent())
                .boxed()
                .toList();
    }

    private ClusterDirectory.Layout layout() {
        int count = replicas == null ? Math.max(4, organizations.size()) : replicas;
        int port = basePort == null ? 7_000 : basePort;
        return ClusterDirectory.Layout.of(count, clients == null ? 1 : clients, HOST, port);
    }

    /** Checks the ports before the cluster is created, because its configuration then fixes them. */
    private ClusterDirectory.Layout layoutOnFreePorts() {
        ClusterDirectory.Layout layout = layout();
        for (InetSocketAddress address : layout.replicaAddresses()) {
            try (ServerSocket probe = new ServerSocket()) {
                probe.bind(new InetSocketAddress(HOST, address.getPort()));
            } catch (IOException e) {
                String problem = "cannot listen on " + Addresses.format(address) + ": " + e.getMessage();
                if (basePort != null) {
                    throw CliException.usage(problem + ". Nothing was created. Choose a different --base-port", e);
                }
                List<Integer> ports =
                        FreePorts.reserveOn(HOST, layout.replicaAddresses().size());
                printMessage(problem + ". The new cluster uses the ports " + ports + " instead");
                return new ClusterDirectory.Layout(HOST, ports, layout.clientCount());
            }
        }
        return layout;
    }

    /** Returns the cluster directory that contains a replica. */
    private ClusterDirectory directoryOf(ClusterDirectory root, int id) {
        return consortium.flatMap(local -> local.find("replica-" + id)).orElse(root);
    }

    private ClusterConfig openCluster(ClusterDirectory directory, Supplier<ClusterDirectory.Layout> layout) {
        LocalConsortium local = new LocalConsortium(directory.path());
        if (directory.hasConfig() || Files.exists(local.marker())) {
            ServiceFiles files = services.files();
            namedJars = Optional.of(
                            new NamedJars(files.pinnedFiles(), files.store().versions()))
                    .filter(jars -> !jars.all().isEmpty());
        }
        if (organizations.isEmpty() && !Files.exists(local.marker())) {
            return directory.hasConfig()
                    ? checkCluster(directory, directory.readNewestConfig())
                    : createCluster(directory, layout.get());
        }
        if (clients != null) {
            throw CliException.usage("--clients: each organization starts with one client. Omit the option");
        }
        List<String> names = List.copyOf(organizations);
        if (!Files.exists(local.marker())) {
            try {
                new LocalFounding(local, (CommandRunner) spec.root().userObject())
                        .found(
                                names,
                                layout.get()
                                        .withLedger(ledger)
                                        .withServices(
                                                InitialServices.KEY_VALUE.withEmbedded(services.hasUnpinnedJar())),
                                services.firstVersionFiles());
            } catch (IOException e) {
                throw CliException.usage(
                        "cannot found a cluster in " + local.path() + ": " + Phrases.describeFileError(e), e);
            }
        }
        requireOptionMatches(
                "--organizations", names.isEmpty() ? null : names, LocalConsortium.names(local.genesis()), directory);
        consortium = Optional.of(local);
        services.add(local.jars());
        return checkCluster(directory, local.newestConfig());
    }

    private ClusterConfig createCluster(ClusterDirectory directory, ClusterDirectory.Layout layout) {
        ClusterConfig created = directory.create(
                layout.withLedger(ledger)
                        .withServices(new InitialServices(Set.of(BuiltInService.GUEST), services.hasUnpinnedJar())),
                config -> {
                    markFirstStart(directory);
                    return config;
                });
        printMessage(
                "created a cluster of " + InitCommand.describeQuorum(created.quorum()) + " in " + directory.path());
        return created;
    }

    private ClusterConfig checkCluster(ClusterDirectory directory, ClusterConfig cluster) {
        for (int id : cluster.era().members().ids()) {
            if (cluster.charter().exists()
                    && !Files.isDirectory(directoryOf(directory, id).replicaDirectory(id))) {
                throw CliException.usage("cannot start the whole cluster, because replica " + id + " is not in "
                        + directory.path() + ". Start each of your own replicas with: pbft replica --dir D --id I");
            }
        }
        requireOptionMatches("--replicas", replicas, cluster.replicas().size(), directory);
        requireOptionMatches("--clients", clients, cluster.clients().size(), directory);
        requireOptionMatches("--base-port", basePort, cluster.replicas().get(0).port(), directory);
        if (ledger && !cluster.parameters().hasLedger()) {
            throw CliException.usage("--ledger: the cluster in " + directory.path()
                    + " has no ledger. Start it without this option, then run: pbft params set --dir "
                    + directoryOf(directory, cluster.replicas().get(0).id()).path() + " ledger=1");
        }
        return cluster;
    }

    /** Runs before {@code cluster.json} is written, so that a crash cannot leave a new cluster without the marker. */
    private void markFirstStart(ClusterDirectory directory) {
        if (!services.firstVersions().isEmpty()) {
            DurableFile.write(directory.path().resolve(FIRST_START_FILE), new byte[0]);
        }
    }

    private static void requireOptionMatches(
            String option, @Nullable Object wanted, Object found, ClusterDirectory directory) {
        if (wanted != null && !wanted.equals(found)) {
            throw CliException.usage(option + ": the cluster in " + directory.path() + " has " + found + ", not "
                    + wanted + ". Omit the option or choose another directory");
        }
    }

    private ReplicaProcess start(ClusterDirectory directory, int id, @Nullable String behaviours) {
        List<String> options = new ArrayList<>(services.arguments());
        if (behaviours != null) {
            options.addAll(ReplicaProcess.byzantineOptions(behaviours));
        }
        return ReplicaProcess.start(
                directory.path(),
                id,
                List.of(),
                options,
                line -> {
                    if (System.getenv("PBFT_LOG") != null
                            || !INFO_LINE.matcher(line).lookingAt()) {
                        printMessage("replica " + id + " | " + line);
                    }
                },
                ended -> exitEvents.add(new ExitEvent(ended)));
    }

    private int supervise(
            ClusterDirectory directory, ClusterConfig cluster, List<ReplicaProcess> running, Set<Integer> faulty)
            throws InterruptedException, IOException {
        boolean ready = false;
        Set<Integer> external = Set.of();
        Optional<VerdictPrinter> verdicts = running.stream()
                .map(ReplicaProcess::id)
                .filter(id -> !faulty.isEmpty() && !faulty.contains(id))
                .findFirst()
                .map(id -> new VerdictPrinter(directoryOf(directory, id), id, this::printMessage));
        while (true) {
            ExitEvent next = exitEvents.poll(ready ? RUNNING_POLL_MILLIS : STARTUP_POLL_MILLIS, TimeUnit.MILLISECONDS);
            Set<Integer> before = external;
            if (next == null) {
                if (ready) {
                    verdicts.ifPresent(VerdictPrinter::poll);
                }
                ready = ready || announceIfReady(directory, cluster, running, faulty);
                external = externalReplicas(directory, running);
                for (int id : before) {
                    if (!external.contains(id)) {
                        reportExit(directory, cluster, running, id, "has stopped");
                    }
                }
                continue;
            }
            ReplicaProcess exited = next.exitedReplica();
            if (exited == null) {
                printMessage("stopping " + Phrases.pluralize(running.size(), "replica"));
                return Exit.OK;
            }
            int code = exited.exitCode().join();
            running.remove(exited);
            if (!ready && code == Exit.USAGE) {
                throw CliException.usage(
                        "replica " + exited.id() + " cannot start. See its log above. Stopping the remaining replicas");
            }
            reportExit(directory, cluster, running, exited.id(), ReplicaProcess.describeExit(code));
            external = new TreeSet<>(before);
            external.addAll(externalReplicas(directory, running));
        }
    }

    /** Returns the running replicas of this directory that this command did not start. */
    private Set<Integer> externalReplicas(ClusterDirectory directory, List<ReplicaProcess> children) {
        Set<Integer> external = new TreeSet<>();
        for (int id = 0; id < Limits.REPLICAS_MAX; id++) {
            if (!isChild(children, id)
                    && LocalReplicas.isRunning(directoryOf(directory, id).path(), id)) {
                external.add(id);
            }
        }
        return external;
    }

    private static boolean isChild(List<ReplicaProcess> children, int id) {
        return children.stream().anyMatch(child -> child.id() == id);
    }

    /** Reports that a replica has exited, and fails if the current members that still run are fewer than a quorum. */
    private void reportExit(
            ClusterDirectory directory, ClusterConfig initial, List<ReplicaProcess> children, int id, String exitText) {
        ClusterConfig cluster = consortium
                .map(LocalConsortium::newestConfig)
                .orElseGet(() -> LocalReplicas.newestConfig(directory.path(), initial));
        if (cluster.replica(id).isEmpty()) {
            printMessage("replica " + id + " " + exitText + "; it is not a member of the cluster");
            return;
        }
        Quorum quorum = cluster.quorum();
        long alive = cluster.replicas().stream()
                .map(ClusterConfig.ReplicaInfo::id)
                .filter(member -> isChild(children, member)
                        || LocalReplicas.isRunning(
                                directoryOf(directory, member).path(), member))
                .count();
        String report = "replica " + id + " " + exitText + "; " + alive + " of " + quorum.replicas()
                + " live, and a quorum is " + quorum.quorum();
        if (alive < quorum.quorum()) {
            throw CliException.unreachable(report + ". Stopping the replicas that this command started.");
        }
        printMessage(report + ". Start it again with: pbft replica --dir "
                + directoryOf(directory, id).path() + " --id " + id + services.toCommandLine());
    }

    private boolean announceIfReady(
            ClusterDirectory directory, ClusterConfig cluster, List<ReplicaProcess> running, Set<Integer> faulty)
            throws IOException {
        for (ReplicaProcess replica : running) {
            StatusResult row = StatusResult.query(directoryOf(directory, replica.id()), replica.id());
            if (!row.isRunning() || row.requireStatus().pid() != replica.pid()) {
                return false;
            }
        }
        activateInitialJars(directory);
        namedJars.ifPresent(jars -> compareWithActiveJars(jars, directory, cluster));
        String advice = "Try: pbft put --dir " + ServiceOptions.quote(directory.path()) + " greeting hello";
        if (consortium.isPresent()) {
            consortium.get().registerClients(cluster);
            advice = consortium.get().instructions(cluster);
        }
        printMessage(Phrases.pluralize(running.size(), "replica") + " are up. " + advice
                + statusPage(directory, running, faulty));
        return true;
    }

    /** Connects as a client, because a replica's status lags behind until it has executed its journal again. */
    private void compareWithActiveJars(NamedJars jars, ClusterDirectory root, ClusterConfig cluster) {
        ClusterDirectory directory =
                directoryOf(root, cluster.replicas().getFirst().id());
        List<JarVersion> active;
        try (AdminClient admin = connect(directory, cluster)) {
            active = admin.activeJars();
        } catch (AdminException | PbftException | KeyFiles.KeyFileException e) {
            printMessage("Note: Cannot check that the cluster runs the jars that --service names: " + e.getMessage()
                    + ". Compare their digests with the output of 'pbft status'.");
            return;
        }
        jars.requireNoRebuild(active);
        jars.notes(active).forEach(this::printMessage);
    }

    private static AdminClient connect(ClusterDirectory directory, ClusterConfig cluster) {
        return cluster.charter().exists()
                ? AdminClient.connectAsOperator(
                        cluster, KeyFiles.readPrivate(directory.operatorKeyFile()), ClientConfig.DEADLINE)
                : AdminClient.connect(
                        cluster,
                        List.of(KeyFiles.readPrivate(directory.adminDirectory(0).resolve(ClientConfig.KEY_FILE))));
    }

    /** Names the page of the last correct replica, because users who try a failover kill the first one, the primary. */
    private String statusPage(ClusterDirectory directory, List<ReplicaProcess> running, Set<Integer> faulty)
            throws IOException {
        int id = running.stream()
                .map(ReplicaProcess::id)
                .filter(replica -> !faulty.contains(replica))
                .reduce(0, Math::max);
        Path address = ReplicaFolder.of(directoryOf(directory, id).path(), id).admin();
        return "\nStatus page: http://" + HOST + ":"
                + AdminEndpoint.readAddress(address).port() + "/ui";
    }

    private void activateInitialJars(ClusterDirectory directory) throws IOException {
        Path marker = directory.path().resolve(FIRST_START_FILE);
        // If this start names no jar, the marker remains for a start that does.
        if (!Files.exists(marker) || services.firstVersions().isEmpty()) {
            return;
        }
        for (JarVersion jar : services.firstVersions()) {
            try (AdminClient admin = AdminClient.fromDirectory(directory.path())) {
                if (admin.activeJars().stream()
                        .noneMatch(active -> active.service().equals(jar.service()))) {
                    admin.activateJar(jar);
                    printMessage("activated " + jar.describe());
                }
            }
        }
        Files.deleteIfExists(marker);
    }

    private void printMessage(String line) {
        PrintWriter err = spec.commandLine().getErr();
        synchronized (err) {
            err.println(line);
            err.flush();
        }
    }
}

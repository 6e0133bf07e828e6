package io.pbft.cli.admin;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.KeyReplacement;
import io.pbft.cli.cluster.StatusResult;
import io.pbft.cli.cluster.UnassignedKeyStore;
import io.pbft.cli.probe.ClusterProbe;
import io.pbft.client.PbftClient;
import io.pbft.client.PbftException;
import io.pbft.client.ReadMode;
import io.pbft.client.admin.AdminException;
import io.pbft.client.admin.internal.AdminConnection;
import io.pbft.client.admin.internal.ErrorAdvice;
import io.pbft.client.admin.internal.Reconfiguration;
import io.pbft.client.admin.internal.RegistrySnapshot;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.Registration;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.support.CliException;
import io.pbft.support.cluster.ClientKey;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Adapts an {@link AdminConnection} to the command line. It reads the keys from files, records changes in
 * {@code cluster.json}, and names commands in error messages. The caller must close it.
 */
public final class AdminSession extends AdminConnection implements KeyRotation.Session {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);
    private static final Duration NEXT_KEY_TIMEOUT = Duration.ofSeconds(5);
    private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(5);

    private final ClusterDirectory clusterDirectory;

    /** The active era as read before this session rotated its own key, after which the replicas reject its requests. */
    private Optional<AdminResult.EraStatus> eraBeforeRotation = Optional.empty();

    private OptionalLong firstEra = OptionalLong.empty();

    private AdminSession(ClusterDirectory clusterDirectory, ClusterConfig cluster, List<Bytes> keys, Duration timeout) {
        super(cluster, keys, timeout);
        this.clusterDirectory = clusterDirectory;
    }

    static AdminSession connect(ClusterDirectory directory, ClusterConfig cluster, List<Path> keyFiles) {
        return connect(directory, cluster, keyFiles, TIMEOUT);
    }

    private static AdminSession connect(
            ClusterDirectory directory, ClusterConfig cluster, List<Path> keyFiles, Duration timeout) {
        if (!cluster.administrators().exist()) {
            throw CliException.usage(directory.configFile()
                    + " lists no administrators. Copy the cluster's current file, or migrate the cluster from protocol"
                    + " version 1 with 'pbft upgrade activate'");
        }
        // The superclass repeats these checks, but cannot name the files.
        List<Bytes> keys = new ArrayList<>();
        for (Path file : keyFiles) {
            Bytes key = KeyFiles.readPrivate(file);
            if (!cluster.administrators()
                    .keys()
                    .contains(new Ed25519().signer(key).publicKey())) {
                throw CliException.usage(
                        "--admin: " + file + " is not the key of an administrator in " + directory.configFile());
            }
            if (keys.contains(key)) {
                throw CliException.usage(
                        "--admin: " + file + " is listed twice. Each administrator can sign only once");
            }
            keys.add(key);
        }
        return new AdminSession(directory, cluster, keys, timeout);
    }

    /**
     * Completes an interrupted rotation of an administrator's key. If the replicas accept the pending key, it replaces
     * the key file.
     */
    static void finishInterruptedRotation(ClusterDirectory directory, Path keyFile) {
        KeyReplacement replacement = KeyReplacement.of(keyFile);
        Path next = replacement.next();
        ClusterConfig cluster = directory.readNewestConfig();
        if (!Files.exists(next)
                || !Files.exists(keyFile)
                || !cluster.administrators().exist()) {
            return;
        }
        PublicKey before = UnassignedKeyStore.publicKeyOf(keyFile);
        PublicKey after = UnassignedKeyStore.publicKeyOf(next);
        List<PublicKey> keys = new ArrayList<>(cluster.administrators().keys());
        keys.replaceAll(key -> key.equals(before) ? after : key);
        ClusterConfig changed = new ClusterConfig(
                cluster.clusterId(),
                cluster.replicas(),
                cluster.clients(),
                cluster.parameters(),
                new Administrators(cluster.administrators().needed(), keys),
                cluster.era());
        if (!keys.contains(after)) {
            return;
        }
        try (AdminSession session = connect(directory, changed, List.of(next), NEXT_KEY_TIMEOUT)) {
            session.updateClusterJson(session.readRegistry());
        } catch (CliException | AdminException e) {
            // The replicas did not accept the pending key, so keep the current key.
            return;
        }
        replacement.complete();
    }

    @Override
    protected String adviceText(ErrorAdvice advice) {
        String dir = " --dir " + clusterDirectory.path();
        return switch (advice) {
            case NO_REPLY -> ". To check whether the change was applied, run: pbft config" + dir;
            case UPGRADE_UNFINISHED -> ". Stop all replicas, and run: pbft upgrade activate" + dir;
            case CONCURRENT_CHANGE -> ". Check 'pbft config' and retry";
            case MISSING_SIGNATURES -> ". Pass each key with --admin";
            case UNKNOWN_CLIENT -> "; see: pbft config" + dir;
            case RETIRED_KEY -> ". Cancel it first: pbft member cancel" + dir;
            case ALREADY_REPLACED -> ". Start the new replica, or replace it with 'pbft member replace'";
            case ALREADY_COMMITTED ->
                ". Wait for it with 'pbft member wait', then undo it with the other 'pbft member' commands";
            case AMBIGUOUS_WITHDRAWAL ->
                ". Run 'pbft member cancel', then repeat the changes that you want. Nothing was changed";
            case PENDING_DROPPED -> ". Add the joining replicas again with 'pbft member add'";
            case STILL_PENDING -> ". Check that the new replicas are running: pbft doctor" + dir;
            case ERA_DELAYED -> ". Find the cause with: pbft doctor" + dir + ". Then check with: pbft config" + dir;
            case INTERRUPTED -> ". Run 'pbft config' to check whether the change took effect";
        };
    }

    @Override
    public AdminResult.EraStatus eraStatus() {
        AdminResult.EraStatus status = super.eraStatus();
        if (firstEra.isEmpty()) {
            firstEra = OptionalLong.of(status.number());
        }
        return status;
    }

    /** Returns the first era that this session has read, on which a command has therefore based its actions and review. */
    OptionalLong firstEra() {
        return firstEra;
    }

    /** Starts a change that updates the cluster directory and reports its progress on {@code err}. */
    Reconfiguration reconfiguration(PrintWriter err) {
        return new Reconfiguration(this, new ReconfigurationProgress(clusterDirectory, err));
    }

    /** Queries the status of each replica with the administrator's key, so no client key is needed. */
    List<ProbeResult> probe(ClusterConfig active) {
        return ClusterProbe.queryAll(
                new ClientKey(clientConfig().clientId(), clientConfig().privateKey()), active, PROBE_TIMEOUT);
    }

    @Override
    protected Map<Integer, String> probeProblems(ClusterConfig active) {
        return probe(active).stream()
                .filter(probe -> probe.report() == null)
                .collect(Collectors.toMap(ProbeResult::id, ProbeResult::problem));
    }

    /** Asks the replicas that run from this directory first, and probes over the network only if some are missing. */
    @Override
    protected Set<Integer> servingReplicas(ClusterConfig active) {
        List<StatusResult> rows = StatusResult.queryLocal(clusterDirectory, active);
        Stream<StatusResult> remote = rows.stream().allMatch(row -> row.status() != null)
                ? Stream.empty()
                : probe(active).stream()
                        .map(probe -> new StatusResult(
                                probe.id(),
                                probe.report() == null ? null : probe.report().status(),
                                probe.problem()));
        return Stream.concat(rows.stream(), remote)
                .filter(StatusResult::isServing)
                .map(StatusResult::id)
                .collect(Collectors.toSet());
    }

    @Override
    public void requireUnusedKey(PublicKey key, RegistrySnapshot now) {
        try {
            super.requireUnusedKey(key, now);
        } catch (AdminException e) {
            if (e.reason() != AdminException.Reason.KEY_IN_USE) {
                throw e;
            }
            throw CliException.failed("--public-key: this key is already in use, and each node needs its own. To see"
                    + " its owner, run: pbft config --dir " + clusterDirectory.path());
        }
    }

    /** Uses a new client for each attempt. */
    @Override
    protected Optional<AdminResult.EraStatus> tryStaleEraStatus() {
        try (PbftClient reader = PbftClient.connect(clientConfig().withDeadline(POLL_TIMEOUT))) {
            return Optional.of(readEraStatusUnordered(reader, ReadMode.STALE, POLL_TIMEOUT));
        } catch (PbftException e) {
            return Optional.empty();
        }
    }

    @Override
    public AdminResult.ChangeResult submitRegistration(Registration next) {
        if (next.id() == clientConfig().clientId()) {
            eraBeforeRotation = Optional.of(eraStatus());
        }
        return super.submitRegistration(next);
    }

    /** Returns whether this session has submitted a change of its own key, after which it can read nothing. */
    boolean hasRotatedOwnKey() {
        return eraBeforeRotation.isPresent();
    }

    /** Writes the client and administrator keys of {@code now} to {@code cluster.json}. */
    @Override
    public void updateClusterJson(RegistrySnapshot now) {
        clusterDirectory.replaceConfig(buildConfig(now, eraBeforeRotation.orElseGet(this::eraStatus)));
    }
}

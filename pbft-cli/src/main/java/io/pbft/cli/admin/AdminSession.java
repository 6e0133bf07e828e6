package io.pbft.cli.admin;

import io.pbft.cli.cluster.ClusterFolder;
import io.pbft.cli.probe.ClientKey;
import io.pbft.cli.probe.ClusterLook;
import io.pbft.cli.support.CliException;
import io.pbft.cli.support.Failures;
import io.pbft.client.ClientConfig;
import io.pbft.client.OperationFailedException;
import io.pbft.client.PbftClient;
import io.pbft.client.PbftException;
import io.pbft.client.ReadMode;
import io.pbft.client.RejectedException;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ClientInfo;
import io.pbft.protocol.Era;
import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.server.status.ProbeResult;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A connection that reads and changes the configuration of a running cluster with administrator keys. The caller must
 * close it.
 */
public final class AdminSession implements KeyRotation.Replicas {
    private static final Logger LOG = LoggerFactory.getLogger(AdminSession.class);
    private static final Duration TIMEOUT = Duration.ofSeconds(30);
    private static final Duration NEXT_KEY_TIMEOUT = Duration.ofSeconds(5);
    private static final Duration READ_TIMEOUT = Duration.ofSeconds(2);
    private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(5);

    /** Long enough for a busy cluster to advance by a full log window. */
    private static final Duration BEGIN_PATIENCE = Duration.ofSeconds(60);

    private static final Duration CLOSE_TIMEOUT = Duration.ofMillis(200);

    /** File name of a pending new key, which is stored next to the administrator's or client's current key. */
    static final String NEXT_KEY = "next.pem";

    /** Validity period of a signed change, which prevents it from being submitted much later. */
    private static final long VALID_MILLIS = 3_600_000;

    private final ClusterFolder folder;
    private final ClusterConfig cluster;
    private final List<Signer> administrators;
    private final ClientConfig identity;
    private final PbftClient client;

    /** The active era as read before this session rotated its own key, after which the replicas reject its requests. */
    private Optional<AdminResult.Standing> lastHeard = Optional.empty();

    private AdminSession(
            ClusterFolder folder, ClusterConfig cluster, List<Signer> administrators, ClientConfig identity) {
        this.folder = folder;
        this.cluster = cluster;
        this.administrators = administrators;
        this.identity = identity;
        this.client = PbftClient.connect(identity);
    }

    static AdminSession connect(ClusterFolder folder, ClusterConfig cluster, List<Path> keyFiles) {
        return connect(folder, cluster, keyFiles, TIMEOUT);
    }

    private static AdminSession connect(
            ClusterFolder folder, ClusterConfig cluster, List<Path> keyFiles, Duration timeout) {
        if (!cluster.administrators().exist()) {
            throw CliException.usage(folder.configFile()
                    + " lists no administrators, so the cluster serves only the clients in that file."
                    + " See docs/how-to/reconfigure.md for how to change them");
        }
        List<Signer> signers = new ArrayList<>();
        int first = 0;
        Bytes firstKey = Bytes.EMPTY;
        for (Path file : keyFiles) {
            Bytes key = KeyFiles.readPrivate(file);
            Signer signer = new Ed25519().signer(key);
            int place = cluster.administrators().keys().indexOf(signer.publicKey());
            if (place < 0) {
                throw CliException.usage(
                        "--admin: " + file + " is not the key of an administrator in " + folder.configFile());
            }
            if (signers.stream().anyMatch(other -> other.publicKey().equals(signer.publicKey()))) {
                throw CliException.usage(
                        "--admin: " + file + " is listed twice. Each administrator can sign only once");
            }
            if (signers.isEmpty()) {
                first = place;
                firstKey = key;
            }
            signers.add(signer);
        }
        ClientConfig identity = ClientConfig.of(cluster, Administrators.FIRST_ID + first, firstKey)
                .withDeadline(timeout)
                .withCloseTimeout(CLOSE_TIMEOUT);
        return new AdminSession(folder, cluster, signers, identity);
    }

    /**
     * Completes an interrupted rotation of an administrator's key. If the replicas accept the pending key, it replaces
     * the key file.
     */
    static void endRotation(ClusterFolder folder, Path keyFile) {
        Path next = keyFile.resolveSibling(NEXT_KEY);
        ClusterConfig cluster = folder.read();
        if (!Files.exists(next)
                || !Files.exists(keyFile)
                || !cluster.administrators().exist()) {
            return;
        }
        PublicKey before = new Ed25519().signer(KeyFiles.readPrivate(keyFile)).publicKey();
        PublicKey after = new Ed25519().signer(KeyFiles.readPrivate(next)).publicKey();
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
        try (AdminSession session = connect(folder, changed, List.of(next), NEXT_KEY_TIMEOUT)) {
            session.updateFile(session.configuration());
            Files.move(next, keyFile, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
        } catch (CliException e) {
            // The replicas did not accept the pending key, so keep the current key.
        } catch (IOException e) {
            throw CliException.usage("cannot replace " + keyFile + " with " + next + ": " + e, e);
        }
    }

    ClusterConfig cluster() {
        return cluster;
    }

    private <R extends AdminResult> R ask(AdminOperation operation, Class<R> kind) {
        try {
            AdminResult result =
                    AdminResult.decode(client.call(operation.encode()).result());
            if (result instanceof AdminResult.Made && !kind.isInstance(result)) {
                throw CliException.failed("administrators are not active in this cluster yet. Finish the upgrade with:"
                        + " pbft upgrade activate --dir " + folder.path());
            }
            return kind.cast(result);
        } catch (RejectedException e) {
            throw e;
        } catch (OperationFailedException e) {
            throw CliException.failed("the cluster rejected the request: " + e.getMessage() + ". Nothing was changed");
        } catch (PbftException e) {
            throw CliException.unreachable(
                    "too few replicas sent matching replies: " + e.getMessage()
                            + ". To check whether the change was applied, run: pbft config --dir " + folder.path(),
                    e);
        }
    }

    /** A numbered snapshot of the registered clients and administrators. */
    public record Configuration(long number, int needed, List<Registration> registered) {
        Optional<Registration> find(int id) {
            return registered.stream().filter(one -> one.id() == id).findFirst();
        }

        /** Returns a copy with the given configuration number and one registration replaced. */
        Configuration with(long made, Registration next) {
            return new Configuration(
                    made,
                    needed,
                    registered.stream()
                            .map(one -> one.id() == next.id() ? next : one)
                            .toList());
        }

        List<PublicKey> administratorKeys() {
            return registered.stream()
                    .filter(Registration::isAdministrator)
                    .map(Registration::key)
                    .toList();
        }

        /** Returns all clients, including revoked ones, ordered by ID. */
        public List<Registration> clients() {
            return registered.stream().filter(one -> !one.isAdministrator()).toList();
        }
    }

    @Override
    public Configuration configuration() {
        return configuration(AdminOperation.Registered::new);
    }

    /** Returns only the administrators, as {@code cluster.json} lists them. The file may be outdated. */
    Configuration administratorsInFile() {
        List<Registration> registered = new ArrayList<>();
        for (PublicKey key : cluster.administrators().keys()) {
            registered.add(new Registration(Administrators.FIRST_ID + registered.size(), key, "", Rights.ALL, true, 1));
        }
        return new Configuration(1, cluster.administrators().needed(), registered);
    }

    /** Returns the configuration with this number. It has no registrations if that number never existed. */
    Configuration configuration(long number) {
        return configuration(from -> new AdminOperation.RegisteredAt(number, from));
    }

    private Configuration configuration(IntFunction<AdminOperation> question) {
        List<Registration> registered = new ArrayList<>();
        AdminResult.Page page;
        int from = 0;
        do {
            page = ask(question.apply(from), AdminResult.Page.class);
            registered.addAll(page.registered());
            from = registered.isEmpty()
                    ? 0
                    : registered.get(registered.size() - 1).id() + 1;
        } while (page.more());
        return new Configuration(page.number(), page.needed(), registered);
    }

    /**
     * Activates administrators in a cluster that runs without them, and waits until they are active.
     *
     * @return the sequence number after which they are active
     */
    long begin() {
        long after = ask(new AdminOperation.Begin(), AdminResult.Made.class).number();
        long deadline = System.nanoTime() + BEGIN_PATIENCE.toNanos();
        while (!isBegun()) {
            if (System.nanoTime() - deadline > 0) {
                throw CliException.unreachable("version 2 becomes active after sequence number " + after
                        + ", but the cluster did not reach it within " + BEGIN_PATIENCE.toSeconds()
                        + " s. Find the cause with: pbft doctor --dir " + folder.path()
                        + ". Then check with: pbft upgrade status --dir " + folder.path());
            }
        }
        return after;
    }

    /**
     * Before the activation, replicas reject or ignore this query. Each attempt uses a new client to avoid the growing
     * retransmission backoff.
     */
    private boolean isBegun() {
        try (PbftClient asking = PbftClient.connect(identity.withDeadline(READ_TIMEOUT))) {
            Bytes answer = asking.call(new AdminOperation.Standing().encode()).result();
            return AdminResult.decode(answer) instanceof AdminResult.Standing;
        } catch (RejectedException e) {
            throw e;
        } catch (PbftException e) {
            LOG.debug("administrators have not begun: {}", e.getMessage());
            return false;
        }
    }

    /** Returns the active version of the service. */
    int serviceInForce(String service) {
        return serve(ServiceChange.query(service, validUntilMillis()));
    }

    /**
     * Upgrades the service from one version to another.
     *
     * @return the active version
     */
    int serve(String service, int from, int to) {
        return serve(new ServiceChange(service, from, to, validUntilMillis()));
    }

    private int serve(ServiceChange change) {
        AdminResult.Made made = ask(
                new AdminOperation.Serve(change.approve(cluster.clusterId(), administrators)), AdminResult.Made.class);
        if (made.verdict() != AdminResult.Verdict.DONE) {
            throw refused(made.verdict(), configuration());
        }
        return Math.toIntExact(made.number());
    }

    /**
     * Returns the signed change that created a configuration: an {@link AdminResult.Proof} or {@link
     * AdminResult.PlanProof}.
     */
    AdminResult proof(long number) {
        return ask(new AdminOperation.Proof(number), AdminResult.class);
    }

    /** Returns the plans that were signed for the given era, oldest first. That era must be the next one. */
    List<Plan> plansFor(long era) {
        List<Plan> plans = new ArrayList<>();
        for (long number = configuration().number(); number > 1; number--) {
            if (proof(number) instanceof AdminResult.PlanProof proof) {
                if (proof.plan().plan().era() < era) {
                    break;
                }
                plans.add(0, proof.plan().plan());
            }
        }
        return plans;
    }

    /** Queries the status of each replica with the administrator's key, so no client key is needed. */
    List<ProbeResult> probe(ClusterConfig active) {
        return ClusterLook.by(new ClientKey(identity.clientId(), identity.privateKey()), active, PROBE_TIMEOUT);
    }

    /** Rejects a change locally if it has too few signatures, so that a dry run fails as the real command would. */
    void requireSignatures(Configuration now) {
        if (administrators.size() < now.needed()) {
            throw refused(AdminResult.Verdict.NOT_APPROVED, now);
        }
    }

    /** Rejects a key that belongs to a client, an administrator, a member or a joining replica. */
    void requireUnused(PublicKey key, Configuration now) {
        AdminResult.Standing standing = standing();
        Stream<PublicKey> replicaKeys = Stream.concat(
                        inForce(standing).replicas().stream(),
                        standing.awaited().stream().flatMap(pending -> pending.plan().replicas().stream()))
                .map(ClusterConfig.ReplicaInfo::publicKey);
        if (Stream.concat(replicaKeys, now.registered().stream().map(Registration::key))
                .anyMatch(key::equals)) {
            throw CliException.failed("--public-key: this key is already in use, and each node needs its own. To see"
                    + " its owner, run: pbft config --dir " + folder.path());
        }
    }

    /** Returns the active era. */
    AdminResult.Standing standing() {
        try {
            return ask(new AdminOperation.Standing(), AdminResult.Standing.class);
        } catch (RejectedException e) {
            if (!Failures.isResultTooLarge(e)) {
                throw e;
            }
            return readStanding(client, ReadMode.FAST);
        }
    }

    /** Reads the active era without ordering the request. Replicas do not store the answer, so it may be of any size. */
    private static AdminResult.Standing readStanding(PbftClient reader, ReadMode mode) {
        Bytes query = new AdminOperation.Standing().encode();
        Bytes answer;
        try {
            answer = reader.query(query, mode).result();
        } catch (RejectedException e) {
            if (!Failures.isResultTooLarge(e)) {
                throw e;
            }
            // A client orders a read while it is still connecting or learning of a new era. It has now done both.
            answer = reader.query(query, mode).result();
        }
        return (AdminResult.Standing) AdminResult.decode(answer);
    }

    /**
     * Reads the active era with a stale read, or returns empty if too few replicas agree. This works even if the
     * members cannot order requests, for example because their quorum needs a new replica that has not been started.
     */
    Optional<AdminResult.Standing> standingLately() {
        try (PbftClient reader = PbftClient.connect(identity.withDeadline(READ_TIMEOUT))) {
            return Optional.of(readStanding(reader, ReadMode.STALE));
        } catch (PbftException e) {
            return Optional.empty();
        }
    }

    /**
     * Returns the configuration of the active era. Prefers {@code cluster.json} if it belongs to that era, because
     * operators can edit addresses and timeouts there without a plan.
     */
    ClusterConfig inForce(AdminResult.Standing standing) {
        if (cluster.era().number() == standing.number()) {
            return cluster;
        }
        return standing.plan()
                .map(Plan.Approved::plan)
                .map(plan -> new ClusterConfig(
                        cluster.clusterId(),
                        plan.replicas(),
                        cluster.clients(),
                        plan.parameters(),
                        cluster.administrators(),
                        new Era(
                                standing.number(),
                                standing.id(),
                                new CheckpointCertificate(standing.base(), standing.root(), List.of()),
                                plan.members(),
                                standing.leader())))
                .orElse(cluster);
    }

    /** Signs and submits a plan. The result contains the configuration number. */
    AdminResult.Made adopt(Plan plan) {
        return ask(new AdminOperation.Adopt(plan.approve(cluster.clusterId(), administrators)), AdminResult.Made.class);
    }

    /** Like {@link #adopt}, but the plan takes effect only after its new replicas have copied the state. */
    AdminResult.Made await(Plan plan) {
        return ask(
                new AdminOperation.Await(plan.approveWaiting(cluster.clusterId(), administrators)),
                AdminResult.Made.class);
    }

    /** Returns the expiry time for a change that is signed now. */
    static long validUntilMillis() {
        return System.currentTimeMillis() + VALID_MILLIS;
    }

    /** @throws CliException if the cluster does not reply */
    @Override
    public AdminResult.Made make(Registration next) {
        if (next.id() == identity.clientId()) {
            lastHeard = Optional.of(standing());
        }
        Change change = new Change(next, validUntilMillis());
        return ask(
                new AdminOperation.Make(change.approve(cluster.clusterId(), administrators)), AdminResult.Made.class);
    }

    /** Converts a rejection into an error for the user. */
    @Override
    public CliException refused(AdminResult.Verdict verdict, Configuration now) {
        return CliException.failed(
                switch (verdict) {
                    case DONE -> throw new IllegalStateException("a successful change is not a rejection");
                    case OUTDATED -> "the change conflicts with a concurrent change. Check 'pbft config' and retry";
                    case TOO_LATE ->
                        "the change has expired, because this machine's clock is more than an hour"
                                + " behind the cluster's. Correct the clock and retry";
                    case NOT_APPROVED ->
                        "the change needs the signatures of " + now.needed() + " administrators, but has "
                                + administrators.size() + ". Pass each key with --admin";
                    case KEY_IN_USE -> "the key is already in use by another client or a replica";
                    case NOT_POSSIBLE ->
                        "the change is not possible, because its target does not exist or the client"
                                + " limit is reached";
                    case BORDER_AHEAD -> "another reconfiguration is in progress. Wait for it to finish and retry";
                    case TOO_FEW_STAY ->
                        "the change affects too many replicas. A quorum of the new configuration"
                                + " must be current members with unchanged keys. Change one replica at a time";
                });
    }

    /** Writes the client and administrator keys of {@code now} to {@code cluster.json}. */
    @Override
    public void updateFile(Configuration now) {
        updateFile(now, lastHeard.orElseGet(this::standing));
    }

    /** Updates {@code cluster.json} with the keys of {@code now} and the replicas and parameters of the given era. */
    void updateFile(Configuration now, AdminResult.Standing standing) {
        folder.replaceConfig(config(now, standing));
    }

    /** Returns the current configuration in the form of {@code cluster.json}. */
    ClusterConfig updatedConfig() {
        return config(configuration(), standing());
    }

    private ClusterConfig config(Configuration now, AdminResult.Standing standing) {
        List<ClientInfo> clients = new ArrayList<>();
        for (Registration one : now.clients()) {
            clients.add(new ClientInfo(one.id(), one.key()));
        }
        ClusterConfig newest = inForce(standing);
        return new ClusterConfig(
                newest.clusterId(),
                newest.replicas(),
                clients,
                newest.parameters(),
                new Administrators(now.needed(), now.administratorKeys(), Math.toIntExact(now.number())),
                newest.era());
    }

    @Override
    public void close() {
        client.close();
    }
}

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

/** Administrators that ask a running cluster who its clients are, and change that. Closed by whoever opened it. */
public final class AdminSession implements KeyRotation.Replicas {
    private static final Logger LOG = LoggerFactory.getLogger(AdminSession.class);
    private static final Duration TIMEOUT = Duration.ofSeconds(30);
    private static final Duration NEXT_KEY_TIMEOUT = Duration.ofSeconds(5);
    private static final Duration READ_TIMEOUT = Duration.ofSeconds(2);
    private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(5);

    /** A window of numbers is used up until then, on a busy machine too. */
    private static final Duration BEGIN_PATIENCE = Duration.ofSeconds(60);

    private static final Duration CLOSE_TIMEOUT = Duration.ofMillis(200);

    /** Beside an administrator's or client's key: the one that is to take its place. */
    static final String NEXT_KEY = "next.pem";

    /** How long a signed change may be made, so that nobody makes it next year. */
    private static final long VALID_MILLIS = 3_600_000;

    private final ClusterFolder folder;
    private final ClusterConfig cluster;
    private final List<Signer> administrators;
    private final ClientConfig identity;
    private final PbftClient client;

    /** The era in force, from before this administrator's own key was replaced: nobody answers to the old one. */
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
            throw CliException.usage(
                    folder.configFile() + " names no administrators: the clients of this cluster are those"
                            + " in the file. docs/how-to/reconfigure.md says how to change them");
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
                throw CliException.usage("--admin: " + file + " is given twice; each signature counts once");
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
     * Where an administrator's new key was made and nobody could tell whether the replicas have it, they are asked with
     * that key: if they answer, it is the one from now on.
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
            // They do not know it: the one from before is still good.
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
            throw CliException.failed("all replicas refuse it: " + e.getMessage() + ". Nothing was changed");
        } catch (PbftException e) {
            throw CliException.unreachable(
                    "no answer that enough replicas agree on: " + e.getMessage()
                            + ". To see whether the change was made: pbft config --dir " + folder.path(),
                    e);
        }
    }

    /** Who is registered now, and the configuration's number. */
    public record Configuration(long number, int needed, List<Registration> registered) {
        Optional<Registration> find(int id) {
            return registered.stream().filter(one -> one.id() == id).findFirst();
        }

        /** The next one, with this number and another entry for one of them. */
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

        /** The clients, served or not, in the order of their numbers. */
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

    /** The one with this number; nobody is registered in it where there never was one. */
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
     * Lets the registrations hold in a cluster that runs without, and returns once they do.
     *
     * @return the sequence number after which they hold
     */
    long begin() {
        long after = ask(new AdminOperation.Begin(), AdminResult.Made.class).number();
        long deadline = System.nanoTime() + BEGIN_PATIENCE.toNanos();
        while (!isBegun()) {
            if (System.nanoTime() - deadline > 0) {
                throw CliException.unreachable("version 2 will be in force after " + after
                        + ", which the cluster has not reached within " + BEGIN_PATIENCE.toSeconds()
                        + " s; what is missing says: pbft doctor --dir " + folder.path()
                        + ". Then: pbft upgrade status --dir " + folder.path());
            }
        }
        return after;
    }

    /**
     * Whoever asks before that is told that it is not possible, or not heard. What is not heard is sent again after longer and
     * longer pauses, so each question is a new one.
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

    /** The version of the service that is in force. */
    int serviceInForce(String service) {
        return serve(ServiceChange.query(service, validUntilMillis()));
    }

    /**
     * Activates a version of the service in the place of another one.
     *
     * @return the one in force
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

    /** What made the configuration with this number: an {@link AdminResult.Proof} or {@link AdminResult.PlanProof}. */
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

    /** The era in force. */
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
     * An era that was in force a moment ago; nothing: too few replicas say the same. Its members answer also where they
     * cannot agree on anything yet, as they may need a new one that nobody has started.
     */
    Optional<AdminResult.Standing> standingLately() {
        try (PbftClient reader = PbftClient.connect(identity.withDeadline(READ_TIMEOUT))) {
            return Optional.of(readStanding(reader, ReadMode.STALE));
        } catch (PbftException e) {
            return Optional.empty();
        }
    }

    /**
     * The cluster as it runs in the era in force. Where {@code cluster.json} is of that era it says more than the plan:
     * addresses and timeouts change in it alone.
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

    /** Signs a plan and asks for it. The number in the answer is that of the configuration. */
    AdminResult.Made adopt(Plan plan) {
        return ask(new AdminOperation.Adopt(plan.approve(cluster.clusterId(), administrators)), AdminResult.Made.class);
    }

    /** The same, for a plan that follows once the replicas that are new in it have the state. */
    AdminResult.Made await(Plan plan) {
        return ask(
                new AdminOperation.Await(plan.approveWaiting(cluster.clusterId(), administrators)),
                AdminResult.Made.class);
    }

    /** Until when what is signed now may be made. */
    static long validUntilMillis() {
        return System.currentTimeMillis() + VALID_MILLIS;
    }

    /** @throws CliException when there is no answer */
    @Override
    public AdminResult.Made make(Registration next) {
        if (next.id() == identity.clientId()) {
            lastHeard = Optional.of(standing());
        }
        Change change = new Change(next, validUntilMillis());
        return ask(
                new AdminOperation.Make(change.approve(cluster.clusterId(), administrators)), AdminResult.Made.class);
    }

    /** Why a change was not made, as the user is told. */
    @Override
    public CliException refused(AdminResult.Verdict verdict, Configuration now) {
        return CliException.failed(
                switch (verdict) {
                    case DONE -> throw new IllegalStateException("a change that was made is not refused");
                    case OUTDATED ->
                        "somebody else changed the same in the meantime: look with pbft config, then try again";
                    case TOO_LATE ->
                        "this machine's clock is more than an hour behind that of the cluster: set it right";
                    case NOT_APPROVED ->
                        "a change needs the signatures of " + now.needed() + " administrators, " + administrators.size()
                                + " signed: name their keys with --admin";
                    case KEY_IN_USE -> "another client or a replica has this key";
                    case NOT_POSSIBLE -> "there is no such thing to change, or no room for another client";
                    case BORDER_AHEAD ->
                        "another change of the replicas or the parameters is under way: ask again in a moment";
                    case TOO_FEW_STAY ->
                        "too many replicas would change at once: a quorum of the next ones must be there already,"
                                + " with the same keys. Change one after the other";
                });
    }

    /** Takes the clients' and administrators' keys of {@code now} into {@code cluster.json}. */
    @Override
    public void updateFile(Configuration now) {
        updateFile(now, lastHeard.orElseGet(this::standing));
    }

    /** The same with the replicas and parameters of this era. */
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

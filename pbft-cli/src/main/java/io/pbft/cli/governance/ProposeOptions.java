package io.pbft.cli.governance;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.support.RiskOptions;
import io.pbft.client.ClientConfig;
import io.pbft.client.admin.AdminClient;
import io.pbft.client.admin.AdminException;
import io.pbft.client.admin.RegisteredClient;
import io.pbft.client.admin.internal.Proposals;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Limits;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.protocol.membership.Members;
import io.pbft.replica.server.files.DurableFile;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/**
 * Makes an administrative command write a proposal instead of changing the cluster. It also honors the command's own
 * {@code --dir}, {@code --dry-run} and {@code --json}.
 */
public final class ProposeOptions {
    public static final String OWNER_HELP = "With --propose, the organization that will own it (default: your own).";

    private static final Duration STALL_TIMEOUT = Duration.ofSeconds(5);

    @Spec(Spec.Target.MIXEE)
    private CommandSpec spec;

    @Option(
            names = "--propose",
            paramLabel = "FILE",
            description = "Write a proposal for the organizations to approve. Required if the cluster has a charter.")
    private Optional<Path> file = Optional.empty();

    @Option(
            names = "--valid-days",
            paramLabel = "N",
            defaultValue = "14",
            description = "The proposal expires after this many days, at most 30 (${DEFAULT-VALUE}).")
    private int validDays;

    @Mixin
    private RiskOptions risks;

    /** Returns the command's options for risks, which apply with and without a proposal. */
    public RiskOptions risks() {
        return risks;
    }

    /**
     * Returns whether the command must call {@link #write} instead of changing the cluster.
     *
     * @throws CliException if the cluster has a charter and {@code --propose} is missing
     */
    public boolean isRequested() {
        if (file.isEmpty() && hasCharter()) {
            throw missingOption();
        }
        for (String option : List.of("--org", AppendOption.NAME)) {
            if (file.isEmpty() && spec.commandLine().getParseResult().hasMatchedOption(option)) {
                throw CliException.usage(option + " applies only with --propose, in a cluster with a charter");
            }
        }
        return file.isPresent();
    }

    /** Returns whether the cluster has a charter, but the command was given without {@code --propose}. */
    public boolean isOmittedUnderCharter() {
        return file.isEmpty() && hasCharter();
    }

    private boolean hasCharter() {
        return own().directory().readNewestConfig().charter().exists();
    }

    public static CliException missingOption() {
        return CliException.usage("the organizations in the cluster's charter must approve this change. Add --propose"
                + " FILE, collect their approvals, and run 'pbft proposal submit'. Nothing was changed");
    }

    /** Returns the organization with the given name, or by default the organization that runs the command. */
    public Organization organization(AdminClient admin, Optional<String> name) {
        return own().organization(admin.charter(), name);
    }

    /** Returns the action that adds a replica. It prefers an ID above those in use, so that IDs are rarely reused. */
    public Action addition(AdminClient admin, Optional<String> owner, String host, int port, Optional<PublicKey> key) {
        Members members = admin.config().era().members();
        int id = members.idLimit() % Limits.REPLICAS_MAX;
        while (members.has(id)) {
            id++;
        }
        return new Action.AddReplica(
                organization(admin, owner).name(), new ReplicaInfo(id, host, port, requireKey(key)));
    }

    /** Returns a public key that the user must have supplied, because a proposal generates no keys. */
    public static PublicKey requireKey(Optional<PublicKey> key) {
        return key.orElseThrow(() -> CliException.usage(
                "a proposal needs --public-key. Run 'pbft key generate' on the machine that will use the key"));
    }

    /** Writes a proposal with the actions that {@code builder} derives from the running cluster, and prints its review. */
    public int write(Function<AdminClient, List<Action>> builder) {
        return write(builder, List.of());
    }

    /** Also reviews the files of the jars that the actions activate. */
    public int write(Function<AdminClient, List<Action>> builder, List<Path> jars) {
        return save(() -> proposeOnline(builder, jars, ClientConfig.DEADLINE));
    }

    /** Works like {@link #write}, but builds on the newest known era if the cluster orders no requests. */
    public int writeEvenIfStalled(Supplier<List<Action>> actions) {
        return save(() -> {
            try {
                return proposeOnline(admin -> actions.get(), List.of(), STALL_TIMEOUT);
            } catch (AdminException e) {
                if (e.reason() != AdminException.Reason.OUTCOME_UNKNOWN) {
                    throw e;
                }
            }
            ClusterConfig cluster = own().discover(List.of());
            Proposal proposal = propose(validity -> Proposals.propose(cluster, actions.get(), validity));
            ChangeReview.confirmOffline(cluster, own(), proposal, risks, reviewOutput());
            spec.commandLine()
                    .getErr()
                    .println("Note: The cluster does not respond, so the proposal builds on era "
                            + cluster.era().number()
                            + ", the newest known here. Submitting it needs a working quorum.");
            return proposal;
        });
    }

    private Proposal proposeOnline(Function<AdminClient, List<Action>> builder, List<Path> jars, Duration timeout) {
        try (AdminClient admin = own().connect(own().directory().operatorKeyFile(), timeout)) {
            Proposal proposal = propose(admin, builder);
            ChangeReview.confirm(admin.connection(), own(), proposal, jars, risks, reviewOutput());
            return proposal;
        }
    }

    private PrintWriter reviewOutput() {
        return isSet("--json")
                ? spec.commandLine().getErr()
                : spec.commandLine().getOut();
    }

    private int save(Supplier<Proposal> source) {
        if (!hasCharter() && !Files.exists(own().directory().operatorKeyFile())) {
            throw CliException.usage(
                    "a proposal needs a cluster with a charter, but administrators govern this cluster. See"
                            + " 'pbft org adopt'");
        }
        Path target = target();
        boolean appends = isSet(AppendOption.NAME);
        if (Files.exists(target) && !appends) {
            throw CliException.usage("--propose: " + target + " already exists; choose a different file name"
                    + (spec.findOption(AppendOption.NAME) == null ? "" : ", or add to that proposal with --append"));
        }
        Proposal proposal = source.get();
        if (!isSet("--dry-run")) {
            byte[] text = new TextBlock(TextBlock.Kind.PROPOSAL, proposal.encode())
                    .format()
                    .getBytes(StandardCharsets.US_ASCII);
            if (appends) {
                DurableFile.write(target, text);
                risks.note("Approvals of the file's earlier content do not count for this proposal.");
            } else {
                TextBlock.writeNew(target, text);
            }
            spec.commandLine()
                    .getErr()
                    .println("Wrote " + target + ". Send it to the other organizations for 'pbft proposal approve'.");
        }
        if (isSet("--json")) {
            Json.print(
                    spec.commandLine().getOut(),
                    Json.object()
                            .put("proposal", proposal.digest().toHex())
                            .put("expiresMillis", proposal.expiresMillis())
                            .put("changed", false));
        }
        return Exit.OK;
    }

    /** Revokes a client with the approval of its owner alone. */
    public int revokeOwnClient(int id, ApprovalKeyOptions key) {
        try (AdminClient admin = own().connect()) {
            RegisteredClient client = client(admin, id);
            if (!client.owner().equals(organization(admin, Optional.empty()).name())) {
                throw missingOption();
            }
            if (!client.revoked() && !isSet("--dry-run")) {
                Proposal proposal = propose(admin, connected -> List.of(new Action.RevokeClient(id, client.owner())));
                Approval approval = key.approve(
                        ChangeReview.signable(admin.connection(), own(), proposal),
                        own(),
                        risks,
                        spec.commandLine().getErr());
                admin.submit(proposal, List.of(approval));
            }
            boolean changed = !client.revoked() && !isSet("--dry-run");
            if (isSet("--json")) {
                Json.print(
                        spec.commandLine().getOut(), Json.object().put("id", id).put("changed", changed));
            } else {
                spec.commandLine()
                        .getOut()
                        .println("client " + id + (isSet("--dry-run") ? " would be revoked" : " is revoked"));
            }
            return Exit.OK;
        }
    }

    public static RegisteredClient client(AdminClient admin, int id) {
        return admin.clients().stream()
                .filter(client -> client.id() == id)
                .findFirst()
                .orElseThrow(() ->
                        CliException.usage("there is no client " + id + ". To list the clients, run: pbft config"));
    }

    public static ReplicaInfo replica(AdminClient admin, int id) {
        return admin.config()
                .replica(id)
                .orElseThrow(() ->
                        CliException.usage("there is no replica " + id + ". To list the replicas, run: pbft config"));
    }

    Proposal propose(AdminClient admin, Function<AdminClient, List<Action>> builder) {
        return propose(validity -> admin.propose(builder.apply(admin), validity));
    }

    private Proposal propose(Function<Duration, Proposal> withValidity) {
        CliException.checkRange("--valid-days", validDays, 1, Math.toIntExact(Proposal.VALIDITY_MAX.toDays()));
        try {
            return withValidity.apply(Duration.ofDays(validDays));
        } catch (IllegalArgumentException e) {
            throw CliException.usage("cannot propose this change: " + e.getMessage(), e);
        }
    }

    Path target() {
        return file.orElseThrow(ProposeOptions::missingOption);
    }

    OrganizationDirectory own() {
        return new OrganizationDirectory(
                new ClusterDirectory(spec.findOption("--dir").getValue()));
    }

    boolean isSet(String flag) {
        return spec.findOption(flag) != null && spec.findOption(flag).<Boolean>getValue();
    }
}

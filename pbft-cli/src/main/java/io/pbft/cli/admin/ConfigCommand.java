package io.pbft.cli.admin;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.support.CliException;
import io.pbft.cli.support.Exit;
import io.pbft.cli.support.Failures;
import io.pbft.cli.support.Json;
import io.pbft.client.admin.internal.PendingPlan;
import io.pbft.client.admin.internal.RegistrySnapshot;
import io.pbft.client.admin.internal.SettingsChanges;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ClusterSettings;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.Registration;
import java.io.PrintWriter;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code pbft config}. */
@Command(
        name = "config",
        description = {
            "Show the active replicas, clients, administrators, keys, permissions and settings.",
            "The configuration is replicated, and each change increments its number."
        },
        footer = {"Examples:", "  pbft config --dir D", "  pbft config --dir D --at 7     show configuration number 7"})
public final class ConfigCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Mixin
    private AdminOptions options;

    @Option(
            names = "--at",
            paramLabel = "NUMBER",
            description = "Show an earlier configuration and the signers of the change that created it.")
    private long configNumber;

    @Override
    public Integer call() {
        if (configNumber < 0) {
            throw CliException.usage("--at: expected the number of a configuration, found " + configNumber);
        }
        PrintWriter out = spec.commandLine().getOut();
        try (AdminSession session = options.connect()) {
            RegistrySnapshot shown = configNumber == 0 ? session.configuration() : session.configuration(configNumber);
            if (shown.registrations().isEmpty()) {
                throw CliException.failed("configuration " + configNumber + " does not exist. The latest is "
                        + session.configuration().number());
            }
            AdminResult.EraStatus standing = session.eraStatus();
            Origin made = configNumber == 0 ? Origin.NOT_QUERIED : readOrigin(session);
            // A past configuration lists replicas only if it was created by a plan or the cluster is still in era 0.
            List<ReplicaInfo> replicas = made.plan().isPresent()
                    ? made.plan().get().replicas()
                    : configNumber == 0 || standing.number() == 0
                            ? session.activeConfig(standing).replicas()
                            : List.of();
            Optional<PendingPlan> pending = standing.waitingPlan()
                    .filter(approved -> configNumber == 0)
                    .map(approved -> new PendingPlan(approved, session.activeConfig(standing)));
            Optional<ClusterSettings> settings =
                    configNumber == 0 ? Optional.of(new SettingsChanges(session).read()) : Optional.empty();
            if (options.json()) {
                ObjectNode document = document(shown, standing, replicas, made);
                pending.ifPresent(plan -> document.set("pending", document(plan, shown)));
                settings.ifPresent(current -> document.set("settings", SettingsReport.document(current)));
                Json.print(out, document);
            } else {
                print(shown, standing, replicas, made, out);
                settings.ifPresent(current -> SettingsReport.print(current, out));
                pending.ifPresent(plan -> print(plan, shown, out));
            }
        }
        out.flush();
        return Exit.OK;
    }

    /** The change that created a configuration: either a registration, or a plan for replicas and parameters. */
    private record Origin(Optional<Change> change, Optional<Plan> plan, List<Change.Approval> approvals) {
        static final Origin NOT_QUERIED = new Origin(Optional.empty(), Optional.empty(), List.of());
    }

    private Origin readOrigin(AdminSession session) {
        Digest cluster = session.cluster().clusterId();
        AdminResult proof = session.proof(configNumber);
        if (proof instanceof AdminResult.PlanProof found) {
            requireSigned(found.plan().isSigned(cluster, new Ed25519()));
            return new Origin(
                    Optional.empty(),
                    Optional.of(found.plan().plan()),
                    found.plan().approvals());
        }
        Optional<Change.Approved> found = ((AdminResult.ChangeProof) proof).change();
        found.ifPresent(change -> requireSigned(change.isSigned(cluster, new Ed25519())));
        return found.map(change -> new Origin(Optional.of(change.change()), Optional.empty(), change.approvals()))
                .orElse(Origin.NOT_QUERIED);
    }

    private void requireSigned(boolean signed) {
        if (!signed) {
            throw CliException.failed("the signatures of change " + configNumber + " are not valid");
        }
    }

    private ObjectNode document(
            RegistrySnapshot shown, AdminResult.EraStatus standing, List<ReplicaInfo> replicas, Origin made) {
        ObjectNode document = Json.object();
        document.put("id", shown.number());
        document.put("needed", shown.requiredSignatures());
        if (configNumber == 0) {
            document.put("era", standing.number());
            document.put("since", standing.baseSeq() + 1);
        }
        ArrayNode members = document.putArray("replicas");
        replicas.forEach(replica -> members.addObject()
                .put("id", replica.id())
                .put("address", replica.address())
                .put("publicKey", replica.publicKey().toString()));
        if (configNumber == 0) {
            ArrayNode joining = document.putArray("joining");
            learners(standing, replicas)
                    .forEach(replica -> joining.addObject()
                            .put("id", replica.id())
                            .put("address", replica.address())
                            .put("hasState", standing.readyLearners().contains(replica.id())));
        }
        ArrayNode registered = document.putArray("registered");
        shown.registrations().forEach(one -> registered.add(document(one)));
        made.change().ifPresent(change -> document.set("change", document(change.registration())));
        made.plan().ifPresent(plan -> document.put("makesEra", plan.era()));
        if (!made.approvals().isEmpty()) {
            ArrayNode signed = document.putArray("signedBy");
            made.approvals().forEach(approval -> signed.add(approval.signerKey().toString()));
        }
        return document;
    }

    private void print(
            RegistrySnapshot shown,
            AdminResult.EraStatus standing,
            List<ReplicaInfo> replicas,
            Origin made,
            PrintWriter out) {
        out.println("configuration " + shown.number() + "; a change needs "
                + Failures.count(shown.requiredSignatures(), "signature") + " of administrators");
        made.change().ifPresent(change -> out.println("created by a change to " + name(change.registration())));
        made.plan().ifPresent(plan -> out.println("created by the reconfiguration that started era " + plan.era()));
        made.approvals().forEach(approval -> out.println("  signed with the key " + approval.signerKey()));
        if (configNumber == 0 && standing.number() > 0) {
            out.println("era " + standing.number() + ", from sequence number " + (standing.baseSeq() + 1) + " on");
        }
        if (configNumber == 0 && standing.boundary() > 0) {
            out.println("a reconfiguration takes effect after sequence number " + standing.boundary());
        }
        replicas.forEach(replica -> out.println("replica-" + replica.id() + "  " + replica.address()));
        if (configNumber == 0) {
            learners(standing, replicas)
                    .forEach(replica -> out.println("replica-" + replica.id() + "  " + replica.address()
                            + ", joining"
                            + (standing.readyLearners().contains(replica.id()) ? ", state transfer complete" : "")));
        }
        shown.registrations().forEach(one -> out.println(line(one)));
    }

    private static ObjectNode document(PendingPlan pending, RegistrySnapshot now) {
        ObjectNode node = Json.object().put("id", pending.id());
        node.put("signedWithRetiredKey", !pending.isApprovedBy(now.administratorKeys(), now.requiredSignatures()));
        ArrayNode leaving = node.putArray("leaving");
        pending.leaving().forEach(replica -> leaving.add(replica.id()));
        return node;
    }

    private static void print(PendingPlan pending, RegistrySnapshot now, PrintWriter out) {
        out.println("pending change " + pending.id() + ": " + pending.describe());
        if (!pending.isApprovedBy(now.administratorKeys(), now.requiredSignatures())) {
            out.println("  It was signed with a retired administrator key. Cancel it with: pbft member cancel");
        }
    }

    /** Returns the replicas that become members once they have copied the state. */
    private static List<ReplicaInfo> learners(AdminResult.EraStatus standing, List<ReplicaInfo> members) {
        return standing.waitingPlan().stream()
                .flatMap(approved -> approved.plan().replicas().stream())
                .filter(replica -> members.stream().noneMatch(member -> member.id() == replica.id()))
                .toList();
    }

    private static String name(Registration one) {
        return one.isAdministrator() ? "admin-" + (one.id() - Administrators.FIRST_ID) : "client-" + one.id();
    }

    private static ObjectNode document(Registration one) {
        ObjectNode node = Json.object();
        node.put("node", name(one));
        node.put("name", one.name());
        node.put("publicKey", one.key().toString());
        node.put("served", one.active());
        node.put("readOnly", one.rights().readOnly());
        ArrayNode prefixes = node.putArray("prefixes");
        for (Bytes prefix : one.rights().prefixes()) {
            Json.text(prefix)
                    .ifPresentOrElse(
                            prefixes::add, () -> node.withArray("prefixesHex").add(prefix.toHex()));
        }
        node.put("since", one.configuration());
        return node;
    }

    private static String line(Registration one) {
        String rights = one.rights().readOnly() ? ", read only" : "";
        if (!one.rights().prefixes().isEmpty()) {
            rights += ", keys beginning with "
                    + one.rights().prefixes().stream().map(Json::show).collect(Collectors.joining(" or "));
        }
        return name(one) + "  " + one.key() + (one.active() ? "" : ", revoked") + rights
                + (one.name().isEmpty() ? "" : ", " + Json.show(Bytes.utf8(one.name())));
    }
}

package io.pbft.cli.admin;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.support.CliException;
import io.pbft.cli.support.Exit;
import io.pbft.cli.support.Failures;
import io.pbft.cli.support.Json;
import io.pbft.client.admin.internal.Configuration;
import io.pbft.client.admin.internal.PendingPlan;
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
    private long at;

    @Override
    public Integer call() {
        if (at < 0) {
            throw CliException.usage("--at: expected the number of a configuration, found " + at);
        }
        PrintWriter out = spec.commandLine().getOut();
        try (AdminSession session = options.connect()) {
            Configuration shown = at == 0 ? session.configuration() : session.configuration(at);
            if (shown.registered().isEmpty()) {
                throw CliException.failed("configuration " + at + " does not exist. The latest is "
                        + session.configuration().number());
            }
            AdminResult.Standing standing = session.standing();
            Made made = at == 0 ? Made.NOT_ASKED : made(session);
            // A past configuration lists replicas only if it was created by a plan or the cluster is still in era 0.
            List<ReplicaInfo> replicas = made.plan().isPresent()
                    ? made.plan().get().replicas()
                    : at == 0 || standing.number() == 0
                            ? session.inForce(standing).replicas()
                            : List.of();
            Optional<PendingPlan> pending = standing.awaited()
                    .filter(approved -> at == 0)
                    .map(approved -> new PendingPlan(approved, session.inForce(standing)));
            Optional<ClusterSettings> settings =
                    at == 0 ? Optional.of(new SettingsChanges(session).read()) : Optional.empty();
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
    private record Made(Optional<Change> change, Optional<Plan> plan, List<Change.Approval> approvals) {
        static final Made NOT_ASKED = new Made(Optional.empty(), Optional.empty(), List.of());
    }

    private Made made(AdminSession session) {
        Digest cluster = session.cluster().clusterId();
        AdminResult proof = session.proof(at);
        if (proof instanceof AdminResult.PlanProof found) {
            requireSigned(found.plan().isSigned(cluster, new Ed25519()));
            return new Made(
                    Optional.empty(),
                    Optional.of(found.plan().plan()),
                    found.plan().approvals());
        }
        Optional<Change.Approved> found = ((AdminResult.Proof) proof).change();
        found.ifPresent(change -> requireSigned(change.isSigned(cluster, new Ed25519())));
        return found.map(change -> new Made(Optional.of(change.change()), Optional.empty(), change.approvals()))
                .orElse(Made.NOT_ASKED);
    }

    private void requireSigned(boolean signed) {
        if (!signed) {
            throw CliException.failed("the signatures of change " + at + " are not valid");
        }
    }

    private ObjectNode document(
            Configuration shown, AdminResult.Standing standing, List<ReplicaInfo> replicas, Made made) {
        ObjectNode document = Json.object();
        document.put("id", shown.number());
        document.put("needed", shown.needed());
        if (at == 0) {
            document.put("era", standing.number());
            document.put("since", standing.base() + 1);
        }
        ArrayNode members = document.putArray("replicas");
        replicas.forEach(replica -> members.addObject()
                .put("id", replica.id())
                .put("address", replica.address())
                .put("publicKey", replica.publicKey().toString()));
        if (at == 0) {
            ArrayNode joining = document.putArray("joining");
            newcomers(standing, replicas)
                    .forEach(replica -> joining.addObject()
                            .put("id", replica.id())
                            .put("address", replica.address())
                            .put("hasState", standing.ready().contains(replica.id())));
        }
        ArrayNode registered = document.putArray("registered");
        shown.registered().forEach(one -> registered.add(document(one)));
        made.change().ifPresent(change -> document.set("change", document(change.next())));
        made.plan().ifPresent(plan -> document.put("makesEra", plan.era()));
        if (!made.approvals().isEmpty()) {
            ArrayNode signed = document.putArray("signedBy");
            made.approvals().forEach(approval -> signed.add(approval.by().toString()));
        }
        return document;
    }

    private void print(
            Configuration shown,
            AdminResult.Standing standing,
            List<ReplicaInfo> replicas,
            Made made,
            PrintWriter out) {
        out.println("configuration " + shown.number() + "; a change needs "
                + Failures.count(shown.needed(), "signature") + " of administrators");
        made.change().ifPresent(change -> out.println("created by a change to " + name(change.next())));
        made.plan().ifPresent(plan -> out.println("created by the reconfiguration that started era " + plan.era()));
        made.approvals().forEach(approval -> out.println("  signed with the key " + approval.by()));
        if (at == 0 && standing.number() > 0) {
            out.println("era " + standing.number() + ", from sequence number " + (standing.base() + 1) + " on");
        }
        if (at == 0 && standing.border() > 0) {
            out.println("a reconfiguration takes effect after sequence number " + standing.border());
        }
        replicas.forEach(replica -> out.println("replica-" + replica.id() + "  " + replica.address()));
        if (at == 0) {
            newcomers(standing, replicas)
                    .forEach(replica -> out.println("replica-" + replica.id() + "  " + replica.address()
                            + ", joining"
                            + (standing.ready().contains(replica.id()) ? ", state transfer complete" : "")));
        }
        shown.registered().forEach(one -> out.println(line(one)));
    }

    private static ObjectNode document(PendingPlan pending, Configuration now) {
        ObjectNode node = Json.object().put("id", pending.id());
        node.put("signedWithRetiredKey", !pending.isApprovedBy(now.administratorKeys(), now.needed()));
        ArrayNode leaving = node.putArray("leaving");
        pending.leaving().forEach(replica -> leaving.add(replica.id()));
        return node;
    }

    private static void print(PendingPlan pending, Configuration now, PrintWriter out) {
        out.println("pending change " + pending.id() + ": " + pending.describe());
        if (!pending.isApprovedBy(now.administratorKeys(), now.needed())) {
            out.println("  It was signed with a retired administrator key. Cancel it with: pbft member cancel");
        }
    }

    /** Returns the replicas that become members once they have copied the state. */
    private static List<ReplicaInfo> newcomers(AdminResult.Standing standing, List<ReplicaInfo> members) {
        return standing.awaited().stream()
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
        node.put("since", one.number());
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

package io.pbft.audit.history;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.JarChange;
import io.pbft.protocol.membership.ParameterValues;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.membership.SignableChange;
import io.pbft.protocol.service.JarVersion;
import io.pbft.support.text.Literal;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * Describes administrative operations.
 *
 * @param era supplies the configuration under which the operation was ordered, if it is known
 * @param signerNames names the owner of an approval's key, if it is known
 */
record AdminText(Supplier<Optional<ClusterConfig>> era, Function<PublicKey, Optional<String>> signerNames) {
    static final AdminText WITHOUT_CONTEXT = new AdminText(Optional::empty, key -> Optional.empty());

    /** @throws io.pbft.protocol.MalformedMessage if the bytes are not an administrative operation */
    DecodedOperation decode(Bytes bytes) {
        AdminOperation operation = AdminOperation.decode(bytes);
        return new DecodedOperation(
                () -> text(operation) + DecodedOperation.digestSuffix(bytes),
                result -> resultText(AdminResult.decode(result)),
                List.of(),
                migratedServices(operation),
                isRead(operation));
    }

    private static String resultText(AdminResult result) {
        if (result instanceof AdminResult.ChangeResult change) {
            return change.verdict() == AdminResult.Verdict.DONE ? "accepted" : "refused: " + change.verdict();
        }
        return RecordText.COMPLETE.of(result);
    }

    private static boolean isRead(AdminOperation operation) {
        return operation instanceof AdminOperation.Query
                || (operation instanceof ApprovedChange(ServiceChange change, var _) && change.isVersionQuery());
    }

    /** Returns the services whose migration the operation may run. */
    private static List<String> migratedServices(AdminOperation operation) {
        SignableChange change = operation.applicationChange().orElse(null);
        if (change instanceof JarChange(Action.ChangeJar jar, var _)
                && !jar.next().isRetired()) {
            return List.of(jar.next().service());
        }
        return change instanceof ServiceChange activation && !activation.isVersionQuery()
                ? List.of(activation.service())
                : List.of();
    }

    private String text(AdminOperation operation) {
        return switch (operation) {
            case AdminOperation.ChangeRegistration register -> {
                Registration client = register.registration();
                yield (client.active() ? "register" : "revoke") + " client " + client.id() + " "
                        + Literal.of(client.name()) + " with the key " + client.key() + " and "
                        + RecordText.COMPLETE.of(client.rights())
                        + approvedBy(register.approved().approvals());
            }
            case AdminOperation.AdoptPlan adopt -> "adopt " + planText(adopt.plan());
            case AdminOperation.StagePlanForLearners stage -> "stage " + planText(stage.plan());
            case AdminOperation.SubmitProposal(Proposal.Approved(Proposal proposal, var approvals)) ->
                "proposal " + proposal.digest().toHex() + approvedBy(approvals) + ": "
                        + proposal.actions().stream().map(AdminText::actionText).collect(Collectors.joining("; "));
            case ApprovedChange(JarChange jar, var approvals) -> actionText(jar.action()) + approvedBy(approvals);
            case ApprovedChange other -> RecordText.COMPLETE.of(other.change()) + approvedBy(other.approvals());
            case AdminOperation.Query _, AdminOperation.LearnerReady _, AdminOperation.ActivateRegistry _ ->
                RecordText.COMPLETE.of(operation);
        };
    }

    private static String actionText(Action action) {
        if (action instanceof Action.SetParameter parameter) {
            return "set the parameter " + parameter.name() + " to " + parameter.value();
        }
        if (!(action instanceof Action.ChangeJar change)) {
            return RecordText.COMPLETE.of(action);
        }
        JarVersion next = change.next();
        String version = "version " + next.version() + " of the service " + Literal.of(next.service());
        if (next.isRetired()) {
            return "retire " + version + " with the jar " + change.replaced().toHex();
        }
        return "activate " + version + " with the jar " + next.digest().toHex()
                + change.limits()
                        .map(limits -> " and limits of " + limits.describe())
                        .orElse("")
                + (change.minSteps() == 0 ? "" : ", at a minimum price of " + change.minSteps() + " steps")
                + (change.confirmsOutcomes() ? "" : ", without confirmed outcomes")
                + (change.replaced().equals(Digest.ZERO)
                        ? ""
                        : ", in place of the jar " + change.replaced().toHex());
    }

    private String approvedBy(List<Change.Approval> approvals) {
        return approvals.stream()
                .map(Change.Approval::signerKey)
                .map(key -> signerNames.apply(key).orElseGet(() -> "the key " + key))
                .sorted()
                .collect(Collectors.joining(", ", " approved by [", "]"));
    }

    /** A plan contains the whole configuration, so it is shown as a change if it follows the known era. */
    private String planText(Plan.Approved approved) {
        Plan plan = approved.plan();
        return "the plan for era " + plan.era() + approvedBy(approved.approvals()) + ": "
                + era.get()
                        .filter(current -> current.era().number() + 1 == plan.era())
                        .map(current -> changes(current, plan))
                        .orElseGet(() -> RecordText.COMPLETE.of(plan));
    }

    private static String changes(ClusterConfig current, Plan plan) {
        List<String> changes = new ArrayList<>();
        int[] before = ParameterValues.toArray(current.parameters());
        int[] after = ParameterValues.toArray(plan.parameters());
        for (int i = 0; i < after.length; i++) {
            addIfChanged(changes, "the parameter " + ParameterValues.names().get(i), before[i], after[i]);
        }
        for (ReplicaInfo replica : plan.replicas()) {
            current.replica(replica.id())
                    .ifPresentOrElse(
                            old -> addIfChanged(changes, "replica " + replica.id(), old, replica),
                            () -> changes.add("add " + RecordText.COMPLETE.of(replica)));
        }
        current.replicas().stream()
                .filter(replica -> !plan.members().has(replica.id()))
                .forEach(replica -> changes.add("remove replica " + replica.id()));
        addIfChanged(changes, "the recovery policy", current.era().recovery(), plan.recovery());
        addIfChanged(changes, "the charter", current.charter(), plan.charter());
        return changes.isEmpty() ? "keep the configuration" : String.join("; ", changes);
    }

    private static void addIfChanged(List<String> changes, String subject, Object before, Object after) {
        if (!before.equals(after)) {
            changes.add("change " + subject + " from " + RecordText.COMPLETE.of(before) + " to "
                    + RecordText.COMPLETE.of(after));
        }
    }
}

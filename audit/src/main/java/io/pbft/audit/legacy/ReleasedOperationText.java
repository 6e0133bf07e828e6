package io.pbft.audit.legacy;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Traced;
import io.pbft.replica.ledger.LedgerBody;
import io.pbft.support.text.Json;
import io.pbft.support.text.KvText;
import io.pbft.support.text.Phrases;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * Produces the field {@code operation} of {@code pbft ledger show --json}, which scripts match since release 0.4.0.
 * Different operations can have the same text here, so never show it to a person.
 */
public final class ReleasedOperationText {
    private ReleasedOperationText() {}

    public static String of(LedgerBody.Operation operation) {
        if (operation.bytes().isEmpty() && operation.leaf().outcome() == Outcome.OUT_OF_WINDOW) {
            return "(session probe, which is always rejected)";
        }
        if (operation.leaf().client() == FiredTimer.CLIENT) {
            return "(timer)";
        }
        return administrative(operation)
                .map(admin -> changeText(admin).orElseGet(admin::toString))
                .orElseGet(() -> parts(operation).stream()
                        .map(ReleasedOperationText::applicationText)
                        .collect(Collectors.joining("; ")));
    }

    private static String applicationText(Bytes operation) {
        if (operation.isEmpty()) {
            return "(no operation)";
        }
        Bytes unnamed = Service.withoutPrefix(operation);
        if (unnamed.size() < operation.size()) {
            return "service " + Json.quote(operation.view(2, operation.size() - unnamed.size())) + " "
                    + Json.quote(unnamed);
        }
        String text = KvText.operation(operation);
        return text.startsWith("0x") ? Json.quote(operation) : text;
    }

    public static boolean isChange(AdminOperation operation) {
        return changeText(operation).isPresent();
    }

    /** Describes an operation that changes the cluster, or returns empty for any other. */
    private static Optional<String> changeText(AdminOperation operation) {
        if (operation instanceof AdminOperation.ChangeRegistration registered) {
            Registration client = registered.registration();
            return Optional.of((client.active() ? "register " : "revoke ") + "client " + client.id() + " "
                    + quote(client.name()) + " with the key " + client.key() + " and " + client.rights());
        } else if (operation instanceof AdminOperation.AdoptPlan adopted) {
            return Optional.of("adopt " + planText(adopted.plan().plan()));
        } else if (operation instanceof AdminOperation.StagePlanForLearners staged) {
            return Optional.of("stage " + planText(staged.plan().plan()));
        } else if (operation instanceof AdminOperation.SubmitProposal submitted) {
            return Optional.of("proposal "
                    + submitted.approved().proposal().digest().toHex() + " with "
                    + Phrases.pluralize(submitted.approved().approvals().size(), "approval") + ": "
                    + submitted.approved().proposal().actions());
        } else if (operation instanceof AdminOperation.ChangeJar jar) {
            return Optional.of("ChangeJar[change=Approved[change=" + jar.change() + ", approvals="
                    + jar.approved().approvals() + "]]");
        } else if (operation instanceof AdminOperation.ApplicationChange<?> other) {
            return Optional.of(other.change().toString());
        }
        return Optional.empty();
    }

    private static String planText(Plan plan) {
        return "the plan " + plan.digest().toHex() + " for era " + plan.era() + " with the replicas "
                + plan.replicas().stream()
                        .map(replica -> replica.id() + " at " + replica.address())
                        .toList();
    }

    private static String quote(String name) {
        return '"' + name.replace("\"", "\"\"") + '"';
    }

    public static Optional<AdminOperation> administrative(LedgerBody.Operation operation) {
        try {
            return operation.leaf().client() < Administrators.FIRST_ID
                            || operation.leaf().client() == FiredTimer.CLIENT
                    ? Optional.empty()
                    : Optional.of(AdminOperation.decode(operation.bytes()));
        } catch (MalformedMessage e) {
            return Optional.empty();
        }
    }

    /** Removes the tracing headers, and splits a bundle. */
    private static List<Bytes> parts(LedgerBody.Operation operation) {
        try {
            Bytes bare = Traced.is(operation.bytes())
                    ? Traced.decode(operation.bytes()).operation()
                    : operation.bytes();
            return Bundle.is(bare) ? Bundle.operations(bare) : List.of(bare);
        } catch (MalformedMessage | IllegalArgumentException e) {
            return List.of(operation.bytes());
        }
    }
}

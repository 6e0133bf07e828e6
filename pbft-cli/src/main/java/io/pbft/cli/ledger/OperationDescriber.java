package io.pbft.cli.ledger;

import io.pbft.cli.support.Failures;
import io.pbft.cli.support.Json;
import io.pbft.cli.support.KvText;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.kv.KvResult;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.LearnerIds;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryAgentIds;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Traced;
import io.pbft.replica.ledger.LedgerBody;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Describes the operations in a ledger, and learns the names of clients from the registrations among them. The ledger
 * has only the digest of each result, so a result is known only if it is one of a few values. Not thread-safe.
 */
final class OperationDescriber {
    /** How many configuration numbers are tried for the result of a change, from 0 and from the last one seen. */
    private static final int NUMBERS_TRIED = 2_048;

    private static final Map<Digest, String> KV_RESULTS = Stream.<KvResult>of(
                    new KvResult.Value(Optional.empty()),
                    new KvResult.Deleted(true),
                    new KvResult.Deleted(false),
                    new KvResult.Swapped(true),
                    new KvResult.Swapped(false))
            .collect(Collectors.toUnmodifiableMap(result -> Digest.of(result.encode()), KvText::result));

    /** A client's name and organization. Each is empty if it is unknown. */
    record Identity(String name, String organization) {
        static final Identity UNKNOWN = new Identity("", "");

        String describe(int client) {
            String role = LearnerIds.isLearner(client)
                    ? "joining replica " + LearnerIds.replicaId(client)
                    : RecoveryAgentIds.isAgent(client)
                            ? "recovery agent " + RecoveryAgentIds.replicaId(client)
                            : client >= Administrators.FIRST_ID ? "administrator " + client : "client " + client;
            return role
                    + (name.isEmpty() ? "" : " " + quote(name))
                    + (organization.isEmpty() ? "" : " of " + organization);
        }
    }

    /** Identities by key, because a registration does not contain the ID that it is about to get. */
    private final Map<PublicKey, Identity> identities = new HashMap<>();

    private long lastNumber;

    OperationDescriber(ClusterConfig genesis, ClusterConfig newest) {
        Stream.of(genesis, newest)
                .flatMap(config -> config.charter().organizations().stream())
                .forEach(member -> identities.put(member.operatorKey(), new Identity("", member.name())));
    }

    Identity identity(LedgerBody.Operation operation) {
        return operation.key().map(identities::get).orElse(Identity.UNKNOWN);
    }

    /** Notes the names in an administrative operation, if the replicas accepted it. */
    void learnNames(LedgerBody.Operation operation) {
        AdminOperation change = administrative(operation).orElse(null);
        if (change instanceof AdminOperation.ChangeRegistration registered && isAccepted(operation)) {
            learn(ClientRecord.of(registered.change().change().registration()));
        } else if (change instanceof AdminOperation.SubmitProposal submitted && isAccepted(operation)) {
            for (Action action : submitted.approved().proposal().actions()) {
                if (action instanceof Action.AddClient added) {
                    learn(added.client());
                } else if (action instanceof Action.UpdateClient updated) {
                    learn(updated.after());
                } else if (action instanceof Action.Admit admitted) {
                    identities.put(admitted.operatorKey(), new Identity("", admitted.name()));
                } else if (action instanceof Action.SetKeys keys) {
                    identities.put(keys.operatorKey(), new Identity("", keys.name()));
                }
            }
        }
    }

    private void learn(ClientRecord client) {
        identities.put(client.key(), new Identity(client.name(), client.owner()));
    }

    private boolean isAccepted(LedgerBody.Operation operation) {
        return verdict(operation).equals(Optional.of(AdminResult.Verdict.DONE));
    }

    Optional<String> result(LedgerBody.Operation operation) {
        if (operation.leaf().outcome() != Outcome.EXECUTED) {
            return Optional.empty();
        }
        Optional<AdminOperation> change = administrative(operation);
        if (change.isEmpty()) {
            return keys(operation).isEmpty()
                    ? Optional.empty()
                    : Optional.ofNullable(KV_RESULTS.get(operation.leaf().result()));
        }
        return changeText(change.get())
                .map(text -> verdict(operation)
                        .map(verdict -> verdict == AdminResult.Verdict.DONE ? "accepted" : "refused: " + verdict)
                        .orElse("verdict unknown"));
    }

    private Optional<AdminResult.Verdict> verdict(LedgerBody.Operation operation) {
        for (int i = 0; i < 2 * NUMBERS_TRIED && operation.leaf().outcome() == Outcome.EXECUTED; i++) {
            long number = i / 2 + (i % 2 == 0 ? lastNumber : 0);
            for (AdminResult.Verdict verdict : AdminResult.Verdict.values()) {
                if (Digest.of(new AdminResult.ChangeResult(verdict, number).encode())
                        .equals(operation.leaf().result())) {
                    lastNumber = Math.max(lastNumber, number);
                    return Optional.of(verdict);
                }
            }
        }
        return Optional.empty();
    }

    private static Optional<AdminOperation> administrative(LedgerBody.Operation operation) {
        try {
            return operation.leaf().client() < Administrators.FIRST_ID
                    ? Optional.empty()
                    : Optional.of(AdminOperation.decode(operation.bytes()));
        } catch (MalformedMessage e) {
            return Optional.empty();
        }
    }

    /** Returns the keys of a key-value operation, or of those in a bundle. */
    static List<Bytes> keys(LedgerBody.Operation operation) {
        List<Bytes> keys = new ArrayList<>();
        for (Bytes part : operation.leaf().client() < Administrators.FIRST_ID ? parts(operation) : List.<Bytes>of()) {
            try {
                KvOperation decoded = KvOperation.decode(part);
                if (decoded instanceof KvOperation.Put put) {
                    keys.add(put.key());
                } else if (decoded instanceof KvOperation.Get get) {
                    keys.add(get.key());
                } else if (decoded instanceof KvOperation.Delete delete) {
                    keys.add(delete.key());
                } else if (decoded instanceof KvOperation.CompareAndSet cas) {
                    keys.add(cas.key());
                } else if (decoded instanceof KvOperation.Increment increment) {
                    keys.add(increment.key());
                }
            } catch (MalformedMessage e) {
                // The operation belongs to a different service.
            }
        }
        return keys;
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

    /** Describes an operation. The text is not escaped for a terminal. */
    static String text(LedgerBody.Operation operation) {
        if (operation.bytes().isEmpty() && operation.leaf().outcome() == Outcome.OUT_OF_WINDOW) {
            return "(session probe, which is always rejected)";
        }
        return administrative(operation)
                .map(admin -> changeText(admin).orElseGet(admin::toString))
                .orElseGet(() -> parts(operation).stream()
                        .map(OperationDescriber::applicationText)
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

    /** Describes an operation that changes the cluster, or returns empty for any other. */
    private static Optional<String> changeText(AdminOperation operation) {
        if (operation instanceof AdminOperation.ChangeRegistration registered) {
            Registration client = registered.change().change().registration();
            return Optional.of((client.active() ? "register " : "revoke ") + "client " + client.id() + " "
                    + quote(client.name()) + " with the key " + client.key() + " and " + client.rights());
        } else if (operation instanceof AdminOperation.AdoptPlan adopted) {
            return Optional.of("adopt " + planText(adopted.plan().plan()));
        } else if (operation instanceof AdminOperation.StagePlanForLearners staged) {
            return Optional.of("stage " + planText(staged.plan().plan()));
        } else if (operation instanceof AdminOperation.SubmitProposal submitted) {
            return Optional.of("proposal "
                    + submitted.approved().proposal().digest().toHex() + " with "
                    + Failures.pluralize(submitted.approved().approvals().size(), "approval") + ": "
                    + submitted.approved().proposal().actions());
        } else if (operation instanceof AdminOperation.ActivateService activated) {
            return Optional.of(activated.change().change().toString());
        } else if (operation instanceof AdminOperation.ChangeSettings changed) {
            return Optional.of(changed.change().change().toString());
        } else if (operation instanceof AdminOperation.ChangeQuota changed) {
            return Optional.of(changed.change().change().toString());
        } else if (operation instanceof AdminOperation.CancelTimers cancelled) {
            return Optional.of(cancelled.cancellation().cancellation().toString());
        }
        return Optional.empty();
    }

    private static String planText(Plan plan) {
        return "the plan " + plan.digest().toHex() + " for era " + plan.era() + " with the replicas "
                + plan.replicas().stream()
                        .map(replica -> replica.id() + " at " + replica.address())
                        .toList();
    }

    /** Quotes a name so that it cannot imitate the fields that follow it. */
    private static String quote(String name) {
        return '"' + name.replace("\"", "\"\"") + '"';
    }
}

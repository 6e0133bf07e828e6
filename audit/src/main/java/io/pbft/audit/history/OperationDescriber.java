package io.pbft.audit.history;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.ClientRecord;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.kv.KvResult;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.Registration;
import io.pbft.replica.ledger.LedgerBody;
import io.pbft.support.text.Literal;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Describes consecutive operations of a ledger, with the names that their era and the registrations among them reveal.
 * The ledger has only the digest of each result, so without a replay a result is known only if it is one of a few
 * values. Not thread-safe.
 */
public final class OperationDescriber {
    /** How many configuration numbers are tried for the result of a change, from 0 and from the last one seen. */
    private static final int NUMBERS_TRIED = 2_048;

    private static final Map<Digest, Bytes> KV_RESULTS = Stream.<KvResult>of(
                    new KvResult.Value(Optional.empty()),
                    new KvResult.Deleted(true),
                    new KvResult.Deleted(false),
                    new KvResult.Swapped(true),
                    new KvResult.Swapped(false))
            .map(KvResult::encode)
            .collect(Collectors.toUnmodifiableMap(Digest::of, result -> result));

    private final LongFunction<ClusterConfig> eraAtSeq;

    /** Clients by key, because a proposal does not contain the ID that a new client is about to get. */
    private final Map<PublicKey, ClientRecord> clients = new HashMap<>();

    private final Map<PublicKey, Integer> changedAdministrators = new HashMap<>();
    private long lastNumber;

    /** @param eraAtSeq is called only for administrative operations, with ascending sequence numbers */
    public OperationDescriber(LongFunction<ClusterConfig> eraAtSeq) {
        this.eraAtSeq = eraAtSeq;
    }

    public DecodedOperation decode(LedgerBody.Operation operation) {
        if (operation.bytes().isEmpty() && operation.leaf().outcome() == Outcome.OUT_OF_WINDOW) {
            return new DecodedOperation(
                    () -> "(session probe, which is always rejected)", Literal::of, List.of(), List.of(), true);
        }
        AdminText admin = new AdminText(() -> Optional.of(era(operation)), key -> signerName(key, era(operation)));
        return OperationText.decode(operation.leaf().client(), operation.bytes(), admin);
    }

    private ClusterConfig era(LedgerBody.Operation operation) {
        return eraAtSeq.apply(operation.leaf().seq());
    }

    private Optional<String> signerName(PublicKey key, ClusterConfig era) {
        int position = era.administrators().keys().indexOf(key);
        Optional<Integer> administrator = position >= 0 && !era.charter().exists()
                ? Optional.of(Administrators.FIRST_ID + position)
                : Optional.ofNullable(changedAdministrators.get(key));
        return era.charter()
                .byApprovalKey(key)
                .map(Organization::name)
                .or(() -> administrator.map(id -> "administrator " + id))
                .or(() -> era.era().recovery().agents().stream()
                        .filter(agent -> agent.key().equals(key))
                        .map(agent -> "recovery agent " + agent.replica())
                        .findFirst());
    }

    public Caller caller(LedgerBody.Operation operation) {
        int id = operation.leaf().client();
        Optional<Organization> operator = operation
                .key()
                .filter(key -> id >= Administrators.FIRST_ID)
                .flatMap(key -> era(operation).charter().byOperatorKey(key));
        return operator.map(organization -> new Caller(id, "", organization.name()))
                .or(() -> operation.key().map(clients::get).map(known -> new Caller(id, known.name(), known.owner())))
                .orElseGet(() -> new Caller(id, "", ""));
    }

    /** Notes the names in an administrative operation, if the replicas accepted it. */
    public void learnNames(LedgerBody.Operation operation) {
        AdminOperation change = administrative(operation).orElse(null);
        if (change instanceof AdminOperation.ChangeRegistration registered && isAccepted(operation)) {
            Registration client = registered.registration();
            clients.put(client.key(), ClientRecord.of(client));
            if (client.id() >= Administrators.FIRST_ID) {
                changedAdministrators.put(client.key(), client.id());
            }
        } else if (change instanceof AdminOperation.SubmitProposal submitted
                && submitted.approved().proposal().kind() == Action.Kind.CLIENT
                && isAccepted(operation)) {
            submitted.approved().proposal().actions().stream()
                    .flatMap(action -> ClientRecord.introducedBy(action).stream())
                    .forEach(client -> clients.put(client.key(), client));
        }
    }

    private boolean isAccepted(LedgerBody.Operation operation) {
        return changeResult(operation)
                .filter(result -> result.verdict() == AdminResult.Verdict.DONE)
                .isPresent();
    }

    /** Describes the result or the failure of an operation, if a replay has supplied it or its digest reveals it. */
    public Optional<String> result(LedgerBody.Operation operation, DecodedOperation decoded, Optional<Bytes> replayed) {
        if (operation.leaf().outcome() != Outcome.EXECUTED) {
            return replayed.filter(reason -> !reason.isEmpty()).map(Literal::of);
        } else if (replayed.isPresent()) {
            return replayed.map(decoded::result);
        } else if (operation.leaf().client() < Administrators.FIRST_ID) {
            return Optional.ofNullable(KV_RESULTS.get(operation.leaf().result()))
                    .map(decoded::result);
        }
        return administrative(operation)
                .filter(OperationDescriber::isChange)
                .map(change -> changeResult(operation)
                        .map(result -> decoded.result(result.encode()))
                        .orElse("verdict unknown"));
    }

    private static Optional<AdminOperation> administrative(LedgerBody.Operation operation) {
        int client = operation.leaf().client();
        try {
            return client < Administrators.FIRST_ID || client == FiredTimer.CLIENT
                    ? Optional.empty()
                    : Optional.of(AdminOperation.decode(operation.bytes()));
        } catch (MalformedMessage e) {
            return Optional.empty();
        }
    }

    private static boolean isChange(AdminOperation operation) {
        return switch (operation) {
            case AdminOperation.ConfigurationChange _, AdminOperation.SubmitProposal _, ApprovedChange _ -> true;
            case AdminOperation.Query _, AdminOperation.LearnerReady _, AdminOperation.ActivateRegistry _ -> false;
        };
    }

    private Optional<AdminResult.ChangeResult> changeResult(LedgerBody.Operation operation) {
        // Every era has increased the configuration number, which matters if the listing starts late.
        lastNumber = Math.max(lastNumber, era(operation).era().number());
        for (int i = 0; i < 2 * NUMBERS_TRIED && operation.leaf().outcome() == Outcome.EXECUTED; i++) {
            long number = i / 2 + (i % 2 == 0 ? lastNumber : 0);
            for (AdminResult.Verdict verdict : AdminResult.Verdict.values()) {
                AdminResult.ChangeResult result = new AdminResult.ChangeResult(verdict, number);
                if (Digest.of(result.encode()).equals(operation.leaf().result())) {
                    lastNumber = Math.max(lastNumber, number);
                    return Optional.of(result);
                }
            }
        }
        return Optional.empty();
    }
}

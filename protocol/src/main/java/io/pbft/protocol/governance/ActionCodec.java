package io.pbft.protocol.governance;

import static io.pbft.protocol.governance.Fields.key;
import static io.pbft.protocol.governance.Fields.number;
import static io.pbft.protocol.governance.Fields.text;

import io.pbft.crypto.PublicKey;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/** Encodes an {@link Action} as its code, followed by its fields. */
final class ActionCodec {
    private static final int FIRST_EXTENDED_CODE = 21;

    private ActionCodec() {}

    static boolean isExtended(Action action) {
        return (Integer) codeAndFields(action).get(0) >= FIRST_EXTENDED_CODE
                || ClientRecord.introducedBy(action).stream()
                        .anyMatch(client -> client.owner().isEmpty());
    }

    static void put(WireWriter out, Action action) {
        Fields.put(out, codeAndFields(action).toArray());
    }

    /** Returns the keys that an action assigns. */
    static Stream<PublicKey> keys(Action action) {
        return codeAndFields(action).stream()
                .map(field -> field instanceof ClientRecord client ? client.key() : field)
                .filter(PublicKey.class::isInstance)
                .map(PublicKey.class::cast);
    }

    private static List<Object> codeAndFields(Action action) {
        return switch (action.kind()) {
            case ERA -> eraFields(action);
            case CLIENT -> clientFields(action);
            case SERVICE -> serviceFields(action);
        };
    }

    private static List<Object> eraFields(Action action) {
        return switch ((ActionType.Era) action.type()) {
            case ADMIT ->
                fields((Action.Admit) action, it -> List.of(1, it.name(), it.approvalKey(), it.operatorKey()));
            case EXPEL -> fields((Action.Expel) action, it -> List.of(2, it.name()));
            case SET_THRESHOLD -> fields((Action.SetThreshold) action, it -> List.of(3, it.threshold()));
            case SET_KEYS ->
                fields((Action.SetKeys) action, it -> List.of(4, it.name(), it.approvalKey(), it.operatorKey()));
            case ADD_REPLICA ->
                fields(
                        (Action.AddReplica) action,
                        it -> List.of(
                                5,
                                it.owner(),
                                it.replica().id(),
                                it.replica().host(),
                                it.replica().port(),
                                it.replica().publicKey()));
            case REMOVE_REPLICA -> fields((Action.RemoveReplica) action, it -> List.of(6, it.id()));
            case MOVE_REPLICA -> fields((Action.MoveReplica) action, it -> List.of(7, it.id(), it.host(), it.port()));
            case SET_REPLICA_KEY -> fields((Action.SetReplicaKey) action, it -> List.of(8, it.id(), it.key()));
            case SET_PARAMETER -> fields((Action.SetParameter) action, it -> List.of(9, it.name(), it.value()));
            case SET_RECOVERY ->
                fields((Action.SetRecovery) action, it -> List.of(10, it.periodSeconds(), it.keyLifetimeSeconds()));
            case SET_RECOVERY_AGENT ->
                fields((Action.SetRecoveryAgent) action, it -> List.of(11, it.replica(), it.key()));
            case REMOVE_RECOVERY_AGENT -> fields((Action.RemoveRecoveryAgent) action, it -> List.of(12, it.replica()));
        };
    }

    private static List<Object> clientFields(Action action) {
        return switch ((ActionType.Client) action.type()) {
            case ADD_CLIENT -> fields((Action.AddClient) action, it -> List.of(13, it.client(), it.quotaBytes()));
            case UPDATE_CLIENT ->
                fields((Action.UpdateClient) action, it -> List.of(14, it.id(), it.before(), it.after()));
            case REVOKE_CLIENT -> fields((Action.RevokeClient) action, it -> List.of(15, it.id(), it.owner()));
            case SET_QUOTA -> fields((Action.SetQuota) action, it -> List.of(16, it.id(), it.quotaBytes()));
            case SET_LEDGER_BUDGET ->
                fields((Action.SetLedgerBudget) action, it -> List.of(21, it.organization(), it.bytesPerDay()));
            case SET_GRANT -> fields((Action.SetGrant) action, it -> List.of(22, it.grant()));
            case WITHDRAW_GRANT -> fields((Action.WithdrawGrant) action, it -> List.of(23, it.organization()));
            case RESTORE_IDENTITY -> fields((Action.RestoreIdentity) action, it -> List.of(26, it.identity()));
            case USE_GRANT -> fields((Action.UseGrant) action, it -> List.of(24, it.organization(), it.keyProof()));
        };
    }

    private static List<Object> serviceFields(Action action) {
        return switch ((ActionType.Service) action.type()) {
            case ACTIVATE_SERVICE ->
                fields(
                        (Action.ActivateService) action,
                        it -> List.of(17, it.service(), it.fromVersion(), it.toVersion()));
            case CHANGE_JAR -> jarFields((Action.ChangeJar) action);
            case CHANGE_SETTINGS ->
                fields(
                        (Action.ChangeSettings) action,
                        it -> List.of(18, it.revision(), it.limitBytes(), BuiltInService.toMask(it.disabled())));
            case CANCEL_TIMERS -> fields((Action.CancelTimers) action, it -> List.of(19, it.client(), it.name()));
        };
    }

    private static List<Object> jarFields(Action.ChangeJar it) {
        if (it.minSteps() > 0) {
            WorkLimits limits = it.limits().orElseThrow();
            int confirms = it.confirmsOutcomes() ? 1 : 0;
            return List.of(28, it.next(), it.replaced(), limits.steps(), limits.depth(), confirms, it.minSteps());
        }
        int code = it.confirmsOutcomes() ? 25 : 27;
        return it.limits()
                .map(limits -> List.<Object>of(code, it.next(), it.replaced(), limits.steps(), limits.depth()))
                .orElse(List.of(20, it.next(), it.replaced()));
    }

    /** Gives the cast action a name, which a case expression cannot do. */
    private static <A extends Action> List<Object> fields(A action, Function<A, List<Object>> encoder) {
        return encoder.apply(action);
    }

    static Action read(WireReader in) {
        int code = number(in);
        return switch (code) {
            case 1 -> new Action.Admit(text(in), key(in), key(in));
            case 2 -> new Action.Expel(text(in));
            case 3 -> new Action.SetThreshold(number(in));
            case 4 -> new Action.SetKeys(text(in), key(in), key(in));
            case 5 -> new Action.AddReplica(text(in), new ReplicaInfo(number(in), text(in), number(in), key(in)));
            case 6 -> new Action.RemoveReplica(number(in));
            case 7 -> new Action.MoveReplica(number(in), text(in), number(in));
            case 8 -> new Action.SetReplicaKey(number(in), key(in));
            case 9 -> new Action.SetParameter(text(in), number(in));
            case 10 -> new Action.SetRecovery(number(in), number(in));
            case 11 -> new Action.SetRecoveryAgent(number(in), key(in));
            case 12 -> new Action.RemoveRecoveryAgent(number(in));
            case 13 -> new Action.AddClient(ClientRecord.read(in), in.i64("quotaBytes"));
            case 14 -> new Action.UpdateClient(number(in), ClientRecord.read(in), ClientRecord.read(in));
            case 15 -> new Action.RevokeClient(number(in), text(in));
            case 16 -> new Action.SetQuota(number(in), in.i64("quotaBytes"));
            case 17 -> new Action.ActivateService(text(in), number(in), number(in));
            case 18 ->
                new Action.ChangeSettings(
                        in.i64("revision"), in.i64("limitBytes"), BuiltInService.fromMask(number(in)));
            case 19 -> new Action.CancelTimers(number(in), text(in));
            case 20 -> new Action.ChangeJar(JarVersion.read(in), in.digest("replaced"));
            case 21 -> new Action.SetLedgerBudget(text(in), in.i64("bytesPerDay"));
            case 22 -> new Action.SetGrant(Grant.read(in));
            case 23 -> new Action.WithdrawGrant(text(in));
            case 24 -> new Action.UseGrant(text(in), in.signature("keyProof"));
            case 25, 27 ->
                new Action.ChangeJar(
                        JarVersion.read(in), in.digest("replaced"), Optional.of(WorkLimits.read(in)), code == 25);
            case 26 -> new Action.RestoreIdentity(text(in));
            case 28 ->
                new Action.ChangeJar(
                                JarVersion.read(in),
                                in.digest("replaced"),
                                Optional.of(WorkLimits.read(in)),
                                in.u32("confirmsOutcomes", 1) == 1)
                        .withMinSteps(number(in));
            default -> throw new IllegalArgumentException("action " + code + " is unknown to this release");
        };
    }
}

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
        return switch (action) {
            case Action.Admit it -> List.of(1, it.name(), it.approvalKey(), it.operatorKey());
            case Action.Expel it -> List.of(2, it.name());
            case Action.SetThreshold it -> List.of(3, it.threshold());
            case Action.SetKeys it -> List.of(4, it.name(), it.approvalKey(), it.operatorKey());
            case Action.AddReplica(String owner, ReplicaInfo it) ->
                List.of(5, owner, it.id(), it.host(), it.port(), it.publicKey());
            case Action.RemoveReplica it -> List.of(6, it.id());
            case Action.MoveReplica it -> List.of(7, it.id(), it.host(), it.port());
            case Action.SetReplicaKey it -> List.of(8, it.id(), it.key());
            case Action.SetParameter it -> List.of(9, it.name(), it.value());
            case Action.SetRecovery it -> List.of(10, it.periodSeconds(), it.keyLifetimeSeconds());
            case Action.SetRecoveryAgent it -> List.of(11, it.replica(), it.key());
            case Action.RemoveRecoveryAgent it -> List.of(12, it.replica());
            case Action.AddClient it -> List.of(13, it.client(), it.quotaBytes());
            case Action.UpdateClient it -> List.of(14, it.id(), it.before(), it.after());
            case Action.RevokeClient it -> List.of(15, it.id(), it.owner());
            case Action.SetQuota it -> List.of(16, it.id(), it.quotaBytes());
            case Action.ActivateService it -> List.of(17, it.service(), it.fromVersion(), it.toVersion());
            case Action.ChangeSettings it ->
                List.of(18, it.revision(), it.limitBytes(), BuiltInService.toMask(it.disabled()));
            case Action.CancelTimers it -> List.of(19, it.client(), it.name());
            case Action.ChangeJar it -> jarFields(it);
            case Action.SetLedgerBudget it -> List.of(21, it.organization(), it.bytesPerDay());
            case Action.SetGrant it -> List.of(22, it.grant());
            case Action.WithdrawGrant it -> List.of(23, it.organization());
            case Action.UseGrant it -> List.of(24, it.organization(), it.keyProof());
            case Action.RestoreIdentity it -> List.of(26, it.identity());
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

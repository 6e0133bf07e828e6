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
        if (action instanceof Action.Admit it) {
            return List.of(1, it.name(), it.approvalKey(), it.operatorKey());
        } else if (action instanceof Action.Expel it) {
            return List.of(2, it.name());
        } else if (action instanceof Action.SetThreshold it) {
            return List.of(3, it.threshold());
        } else if (action instanceof Action.SetKeys it) {
            return List.of(4, it.name(), it.approvalKey(), it.operatorKey());
        } else if (action instanceof Action.AddReplica it) {
            return List.of(
                    5,
                    it.owner(),
                    it.replica().id(),
                    it.replica().host(),
                    it.replica().port(),
                    it.replica().publicKey());
        } else if (action instanceof Action.RemoveReplica it) {
            return List.of(6, it.id());
        } else if (action instanceof Action.MoveReplica it) {
            return List.of(7, it.id(), it.host(), it.port());
        } else if (action instanceof Action.SetReplicaKey it) {
            return List.of(8, it.id(), it.key());
        } else if (action instanceof Action.SetParameter it) {
            return List.of(9, it.name(), it.value());
        } else if (action instanceof Action.SetRecovery it) {
            return List.of(10, it.periodSeconds(), it.keyLifetimeSeconds());
        } else if (action instanceof Action.SetRecoveryAgent it) {
            return List.of(11, it.replica(), it.key());
        } else if (action instanceof Action.RemoveRecoveryAgent it) {
            return List.of(12, it.replica());
        } else if (action instanceof Action.AddClient it) {
            return List.of(13, it.client(), it.quotaBytes());
        } else if (action instanceof Action.UpdateClient it) {
            return List.of(14, it.id(), it.before(), it.after());
        } else if (action instanceof Action.RevokeClient it) {
            return List.of(15, it.id(), it.owner());
        } else if (action instanceof Action.SetQuota it) {
            return List.of(16, it.id(), it.quotaBytes());
        } else if (action instanceof Action.ActivateService it) {
            return List.of(17, it.service(), it.fromVersion(), it.toVersion());
        } else if (action instanceof Action.ChangeSettings it) {
            return List.of(18, it.revision(), it.limitBytes(), BuiltInService.toMask(it.disabled()));
        } else if (action instanceof Action.CancelTimers it) {
            return List.of(19, it.client(), it.name());
        } else if (action instanceof Action.ChangeJar it) {
            return it.limits()
                    .map(limits -> List.<Object>of(25, it.next(), it.replaced(), limits.steps(), limits.depth()))
                    .orElse(List.of(20, it.next(), it.replaced()));
        } else if (action instanceof Action.SetLedgerBudget it) {
            return List.of(21, it.organization(), it.bytesPerDay());
        } else if (action instanceof Action.SetGrant it) {
            return List.of(22, it.grant());
        } else if (action instanceof Action.WithdrawGrant it) {
            return List.of(23, it.organization());
        } else if (action instanceof Action.UseGrant it) {
            return List.of(24, it.organization(), it.keyProof());
        } else if (action instanceof Action.RestoreIdentity it) {
            return List.of(26, it.identity());
        }
        throw new IllegalStateException("no code is assigned to " + action);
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
            case 25 -> new Action.ChangeJar(JarVersion.read(in), in.digest("replaced")).withLimits(WorkLimits.read(in));
            case 26 -> new Action.RestoreIdentity(text(in));
            default -> throw new IllegalArgumentException("action " + code + " is unknown to this release");
        };
    }
}

package io.pbft.protocol.governance;

import static io.pbft.protocol.governance.Consortium.key;
import static io.pbft.protocol.governance.Consortium.signer;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Rights;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.wire.WireReader;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks each action's decoding and its type for stored jars, because the compiler cannot check those. */
class ActionTest {
    private static final ClientRecord CLIENT = new ClientRecord(key("client"), "billing", "a", Rights.ALL);

    private static final List<Action> SAMPLES = List.of(
            new Action.Admit("e", key("1"), key("2")),
            new Action.Expel("d"),
            new Action.SetThreshold(2),
            new Action.SetKeys("a", key("1"), key("2")),
            new Action.AddReplica("a", new ReplicaInfo(4, "::1", 7, key("1"))),
            new Action.RemoveReplica(1),
            new Action.MoveReplica(1, "x", 2),
            new Action.SetReplicaKey(1, key("1")),
            new Action.SetParameter("window", 512),
            new Action.SetRecovery(1, 2),
            new Action.SetRecoveryAgent(1, key("1")),
            new Action.RemoveRecoveryAgent(1),
            new Action.AddClient(CLIENT, 5),
            new Action.UpdateClient(1, new ClientRecord(key("1"), "", "", Rights.ALL), CLIENT),
            new Action.RevokeClient(1, "a"),
            new Action.SetQuota(1, 2),
            new Action.SetLedgerBudget("a", 1L << 32),
            new Action.SetGrant(new Grant("a", List.of("kv"), new Rights(true, List.of(Bytes.utf8("p"))), 7, 8, 9)),
            new Action.WithdrawGrant("a"),
            new Action.RestoreIdentity("a.2"),
            Action.UseGrant.signedBy(signer("x"), Digest.ZERO, "a"),
            new Action.ActivateService("bank", 1, 2),
            new Action.ChangeJar(new JarVersion("bank", 1, Digest.of(Bytes.utf8("jar"))), Digest.ZERO),
            new Action.ChangeSettings(1, 2, Set.of(BuiltInService.ETCD)),
            new Action.CancelTimers(1, "lease"));

    @Test
    void everyActionSurvivesItsEncoding() {
        assertThat(SAMPLES.stream().<Class<?>>map(Object::getClass))
                .as("add a sample of each new action")
                .containsAll(Stream.of(Action.class.getPermittedSubclasses())
                        .flatMap(kind -> Stream.of(kind.getPermittedSubclasses()))
                        .toList());
        for (Action action : SAMPLES) {
            WireReader in = new WireReader(Fields.encode(out -> ActionCodec.put(out, action)));
            assertThat(ActionCodec.read(in)).isEqualTo(action);
            in.requireEnd();
        }
    }

    /** A stored jar can put a type into its results, so renaming a record must not change it. */
    @Test
    void releasedActionsKeepTheirTypes() {
        List<ActionType> types = Stream.<ActionType[]>of(
                        ActionType.Era.values(), ActionType.Client.values(), ActionType.Service.values())
                .flatMap(Stream::of)
                .toList();
        List<Action> released = SAMPLES.subList(0, types.size());

        assertThat(released).map(Action::type).isEqualTo(types);
        assertThat(released)
                .map(Action::kind)
                .isEqualTo(types.stream().map(ActionType::kind).toList());
    }
}

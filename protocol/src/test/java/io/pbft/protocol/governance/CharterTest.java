package io.pbft.protocol.governance;

import static io.pbft.protocol.governance.Consortium.EXPIRY;
import static io.pbft.protocol.governance.Consortium.SCHEME;
import static io.pbft.protocol.governance.Consortium.approve;
import static io.pbft.protocol.governance.Consortium.descriptor;
import static io.pbft.protocol.governance.Consortium.key;
import static io.pbft.protocol.governance.Consortium.propose;
import static io.pbft.protocol.governance.Consortium.signer;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.membership.InitialServices;
import io.pbft.protocol.membership.JarChange;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.protocol.wire.WireWriter;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests the genesis, the formats, and the rules that need no replicated state. */
class CharterTest {
    private final ClusterConfig genesis = Consortium.genesis();

    private static ClusterConfig parse(String json) {
        return ClusterConfig.parse("cluster.json", json.getBytes(StandardCharsets.UTF_8), SCHEME);
    }

    @Test
    void foundersComputeTheSameGenesisAndAllMustApproveIt() {
        List<Descriptor> founders =
                Stream.of("d", "b", "a", "c").map(Consortium::descriptor).toList();
        byte[] payload = Genesis.signingPayload(genesis);
        List<Approval> approvals = Stream.of("a", "b", "d", "c operator")
                .map(name -> new Approval(key(name), signer(name).sign(payload)))
                .toList();

        assertThat(Genesis.build(founders, 3, ProtocolParameters.DEFAULT))
                .isEqualTo(genesis)
                .isEqualTo(parse(genesis.toJson()));
        assertThat(Genesis.contains(genesis, descriptor("c"))).isTrue();
        assertThat(Genesis.contains(genesis, new Descriptor("c", key("c"), key("c operator"), List.of())))
                .isFalse();
        assertThat(Genesis.missingApprovals(genesis, approvals, SCHEME)).containsExactly("c");
        assertThat(ClusterIds.initialServices(genesis.clusterId())).isEqualTo(InitialServices.KEY_VALUE);
        assertThat(ClusterIds.generation(genesis.clusterId())).isGreaterThanOrEqualTo(2);
    }

    @Test
    void fingerprintCoversTheServices() {
        InitialServices chosen = new InitialServices(Set.of(BuiltInService.GUEST, BuiltInService.ZOOKEEPER), true);
        List<Descriptor> founders =
                Stream.of("a", "b", "c", "d").map(Consortium::descriptor).toList();
        ClusterConfig other = Genesis.build(founders, 3, ProtocolParameters.DEFAULT, List.of(), chosen);
        String id = other.clusterId().toHex();

        assertThat(other.charter().id()).isNotEqualTo(genesis.charter().id());
        assertThat(ClusterIds.initialServices(parse(other.toJson()).clusterId()))
                .isEqualTo(chosen);
        for (String mask : List.of("80", "67")) {
            String edited = other.toJson().replace(id, id.substring(0, 60) + mask + id.substring(62));
            assertThatThrownBy(() -> parse(edited)).hasMessageContaining("differ from the genesis");
        }
    }

    @Test
    void genesisOfAnEarlierGenerationKeepsItsServices() {
        String id = genesis.clusterId().toHex();
        ClusterConfig earlier = parse(genesis.toJson().replace(id, id.substring(0, 62) + "06"));

        assertThat(ClusterIds.initialServices(earlier.clusterId()))
                .isEqualTo(new InitialServices(Set.of(BuiltInService.GUEST), true));
    }

    @Test
    void editedGenesisIsRejected() {
        ClusterConfig other = Genesis.build(
                Stream.of("a", "b", "c", "d").map(Consortium::descriptor).toList(), 1, ProtocolParameters.DEFAULT);

        assertThatThrownBy(() -> parse(genesis.toJson().replace("b.example", "x.example")))
                .hasMessageContaining("edited");
        assertThatThrownBy(() -> parse(other.toJson()
                        .replace(other.clusterId().toHex(), genesis.clusterId().toHex())))
                .hasMessageContaining("differ from the genesis");
        assertThatThrownBy(() -> new ClusterConfig(
                        genesis.clusterId(),
                        genesis.replicas(),
                        List.of(),
                        genesis.parameters(),
                        genesis.administrators()))
                .hasMessageContaining("founded with one");
    }

    @Test
    void firstActionsHaveFixedEncodings() {
        ClientRecord client =
                new ClientRecord(key("client"), "billing", "a", new Rights(true, List.of(Bytes.utf8("a/"))));
        List<Action> actions = List.of(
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
                new Action.AddClient(client, 5),
                new Action.UpdateClient(1, new ClientRecord(key("1"), "\u00e9", "", Rights.ALL), client),
                new Action.RevokeClient(1, "a"),
                new Action.SetQuota(1, 2),
                new Action.ActivateService("bank", 1, 2),
                new Action.ChangeSettings(1, 2, Set.of(BuiltInService.ETCD)),
                new Action.CancelTimers(1, "lease"));
        WireWriter all = new WireWriter();
        for (Action action : actions) {
            Proposal proposal = new Proposal(Digest.ZERO, Digest.ZERO, -1, EXPIRY, List.of(action));
            assertThat(Proposal.decode(proposal.encode())).isEqualTo(proposal);
            all.raw(proposal.signingPayload());
        }
        Descriptor.Signed signed = descriptor("a").sign(signer("a"));

        // The digest below covers the actions of the first charters. ActionTest covers all actions.
        assertThat(Descriptor.Signed.decode(signed.encode())).isEqualTo(signed);
        assertThat(signed.isSigned(SCHEME)).isTrue();
        all.digest(genesis.charter().id());
        assertThat(all.digest().toHex())
                .as("signed formats never change")
                .isEqualTo("685d22359464ef2b57e88f94a4113fb4788aa21d0a5b2f81fe317004611a762a");
    }

    @Test
    void budgetsAndGrantsHaveFixedEncodings() {
        Action.UseGrant use = Action.UseGrant.signedBy(signer("x"), Digest.ZERO, "a");
        Grant grant = new Grant("a", List.of("kv"), new Rights(true, List.of(Bytes.utf8("p"))), 7, 8, 9);
        Map<Action, String> encodings = Map.of(
                new Action.SetLedgerBudget("a", 1L << 32),
                "00000015 0000000161 0000000100000000",
                new Action.SetGrant(grant),
                "00000016 0000000161 00000001 000000026b76 00000001 0000000170 01"
                        + " 0000000000000007 00000008 00000009",
                new Action.WithdrawGrant("a"),
                "00000017 0000000161",
                new Action.RestoreIdentity("a.2"),
                "0000001a 00000003612e32",
                use,
                "00000018 0000000161" + use.keyProof().toHex());
        Action add = new Action.AddClient(new ClientRecord(key("x"), "", "a", Rights.ALL), 0);
        encodings.forEach((action, hex) -> {
            Proposal proposal = new Proposal(Digest.ZERO, Digest.ZERO, -1, EXPIRY, List.of(action, add));
            assertThat(Proposal.decode(proposal.encode())).isEqualTo(proposal);
            assertThat(proposal.encode().toHex()).contains(hex.replace(" ", ""));
            assertThat(proposal.needsExtendedCharter()).isTrue();
        });
    }

    @Test
    void identityHasOneSpelling() {
        for (String invalid : List.of("", "A", "a.", "a.1", "a.0", "a.02", "a.2.2", ".2", "a.9999999999")) {
            assertThatThrownBy(() -> new Action.RestoreIdentity(invalid)).isInstanceOf(IllegalArgumentException.class);
        }
        assertThat(new Action.RestoreIdentity("a-1.10").generation()).isEqualTo(10);
    }

    @Test
    void jarChangeHasAFixedEncodingThatItsSignatureCovers() {
        Digest jar = Digest.fromHex("11".repeat(Digest.SIZE));
        Action.ChangeJar action = new Action.ChangeJar(new JarVersion("bank", 2, jar), Digest.ZERO);
        Proposal proposal = new Proposal(Digest.ZERO, Digest.ZERO, -1, EXPIRY, List.of(action));
        assertThat(Proposal.decode(proposal.encode())).isEqualTo(proposal);
        assertThat(proposal.encode().toHex())
                .endsWith("00000014" + "0000000462616e6b" + "00000002" + jar.toHex() + Digest.ZERO.toHex());

        ApprovedChange signed = new JarChange(action, EXPIRY).approve(genesis.clusterId(), List.of(signer("a")));
        AdminOperation operation = signed;
        assertThat(AdminOperation.decode(operation.encode())).isEqualTo(operation);
        assertThat(signed.isSigned(genesis.clusterId(), SCHEME)).isTrue();
        Action.ChangeJar other = new Action.ChangeJar(new JarVersion("bank", 2, genesis.clusterId()), Digest.ZERO);
        assertThat(new ApprovedChange(new JarChange(other, EXPIRY), signed.approvals())
                        .isSigned(genesis.clusterId(), SCHEME))
                .isFalse();
    }

    @Test
    void chosenLimitsHaveTheirOwnCodeAndAreSigned() {
        Action.ChangeJar plain = new Action.ChangeJar(new JarVersion("bank", 2, genesis.clusterId()), Digest.ZERO);
        Action.ChangeJar action = plain.withLimits(new WorkLimits(0x1000000, 0x20));
        Proposal proposal = new Proposal(Digest.ZERO, Digest.ZERO, -1, EXPIRY, List.of(action));
        assertThat(Proposal.decode(proposal.encode())).isEqualTo(proposal);
        assertThat(proposal.encode().toHex())
                .contains("00000019" + "0000000462616e6b")
                .endsWith("0000000001000000" + "00000020");

        ApprovedChange signed = new JarChange(action, EXPIRY).approve(genesis.clusterId(), List.of(signer("a")));
        AdminOperation operation = signed;
        assertThat(AdminOperation.decode(operation.encode())).isEqualTo(operation);
        assertThat(new ApprovedChange(new JarChange(plain, EXPIRY), signed.approvals())
                        .isSigned(genesis.clusterId(), SCHEME))
                .isFalse();
    }

    @Test
    void minimumPriceIsSigned() {
        Action.ChangeJar plain = new Action.ChangeJar(new JarVersion("bank", 2, genesis.clusterId()), Digest.ZERO);
        ApprovedChange signed =
                new JarChange(plain.withMinSteps(1), EXPIRY).approve(genesis.clusterId(), List.of(signer("a")));
        for (Action.ChangeJar action :
                List.of(plain.withMinSteps(2), plain.withMinSteps(1).withoutConfirmation())) {
            Proposal proposal = new Proposal(Digest.ZERO, Digest.ZERO, -1, EXPIRY, List.of(action));
            assertThat(Proposal.decode(proposal.encode())).isEqualTo(proposal);
            ApprovedChange altered = new ApprovedChange(new JarChange(action, EXPIRY), signed.approvals());
            AdminOperation operation = altered;
            assertThat(AdminOperation.decode(operation.encode())).isEqualTo(operation);
            assertThat(altered.isSigned(genesis.clusterId(), SCHEME)).isFalse();
        }
    }

    @Test
    void turningOffConfirmedOutcomesIsSigned() {
        Action.ChangeJar plain = new Action.ChangeJar(new JarVersion("bank", 2, genesis.clusterId()), Digest.ZERO)
                .withLimits(WorkLimits.DEFAULT);
        Action.ChangeJar action = plain.withoutConfirmation();
        Proposal proposal = new Proposal(Digest.ZERO, Digest.ZERO, -1, EXPIRY, List.of(action));
        assertThat(Proposal.decode(proposal.encode())).isEqualTo(proposal);

        ApprovedChange signed = new JarChange(plain, EXPIRY).approve(genesis.clusterId(), List.of(signer("a")));
        ApprovedChange altered = new ApprovedChange(new JarChange(action, EXPIRY), signed.approvals());
        AdminOperation operation = altered;
        assertThat(AdminOperation.decode(operation.encode())).isEqualTo(operation);
        assertThat(altered.isSigned(genesis.clusterId(), SCHEME)).isFalse();
    }

    @Test
    void clusterIdCoversTheJarsOfTheGenesis() {
        List<Descriptor> founders = List.of(descriptor("a"), descriptor("b"), descriptor("c"), descriptor("d"));
        JarVersion bank = new JarVersion("bank", 1, Digest.fromHex("11".repeat(Digest.SIZE)));
        JarVersion shop = new JarVersion("shop", 4, Digest.fromHex("22".repeat(Digest.SIZE)));
        ClusterConfig named = Genesis.build(founders, 3, ProtocolParameters.DEFAULT, List.of(shop, bank));
        Function<String, ClusterConfig> parse =
                json -> ClusterConfig.parse("f", Bytes.utf8(json).toByteArray(), SCHEME);

        assertThat(parse.apply(named.toJson()))
                .isEqualTo(Genesis.build(founders, 3, ProtocolParameters.DEFAULT, List.of(bank, shop)));
        assertThat(named.clusterId())
                .isNotEqualTo(
                        Genesis.build(founders, 3, ProtocolParameters.DEFAULT).clusterId());
        assertThatThrownBy(() -> parse.apply(named.toJson()
                        .replace(bank.digest().toHex(), shop.digest().toHex())))
                .hasMessageContaining("services differ from the genesis");
        assertThatThrownBy(() -> parse.apply(named.toJson().replaceFirst("(?s),\\s*\"services\".*", "}")))
                .hasMessageContaining("services differ from the genesis");
        assertThatThrownBy(() -> Genesis.build(founders, 3, ProtocolParameters.DEFAULT, List.of(bank, bank)))
                .hasMessageContaining("bank is used twice");
        assertThatThrownBy(() -> new JarVersion("etcd", 1, bank.digest())).hasMessageContaining("built-in");
    }

    @Test
    void textThatCouldDisguiseAProposalIsRejected() {
        for (String text : List.of("a\n", "\u0430cme", "a\u202e", "a b", "Acme", "a\u001b[2K")) {
            assertThatThrownBy(() -> new Action.Expel(text)).isInstanceOf(IllegalArgumentException.class);
            assertThatThrownBy(() -> new Action.MoveReplica(0, text, 1)).isInstanceOf(IllegalArgumentException.class);
        }
    }

    private Verdict judge(Proposal proposal, String approvers) {
        return genesis.charter().judge(genesis.clusterId(), approve(proposal, approvers));
    }

    @Test
    void eachFaultOfTheApprovalsHasItsOwnVerdict() {
        Proposal lower = propose(genesis, new Action.SetThreshold(1));

        assertThat(judge(lower, "dab")).isEqualTo(Verdict.DONE);
        assertThat(judge(lower, "ab")).isEqualTo(Verdict.NOT_APPROVED);
        assertThat(judge(lower, "aba")).isEqualTo(Verdict.DUPLICATE_APPROVAL);
        assertThat(judge(lower, "abx")).isEqualTo(Verdict.FOREIGN_APPROVAL);
        assertThat(judge(new Proposal(Digest.ZERO, lower.charterId(), 1, EXPIRY, lower.actions()), "abc"))
                .isEqualTo(Verdict.FOREIGN_CLUSTER);
        assertThat(judge(new Proposal(lower.clusterId(), Digest.ZERO, 1, EXPIRY, lower.actions()), "abc"))
                .isEqualTo(Verdict.STALE);
    }

    @Test
    void organizationAloneMayOnlyRevokeItsOwnClients() {
        Action own = new Action.RevokeClient(0, "a");

        assertThat(judge(propose(genesis, own), "a")).isEqualTo(Verdict.DONE);
        assertThat(judge(propose(genesis, own), "b")).isEqualTo(Verdict.NOT_APPROVED);
        assertThat(judge(propose(genesis, own, new Action.SetQuota(1, 1)), "a")).isEqualTo(Verdict.NOT_APPROVED);
    }

    @Test
    void expulsionNeedsAReplacementWithANewIdIfTooFewReplicasRemain() {
        EraConfig era = EraConfig.of(genesis);
        Action expel = new Action.Expel("b");

        assertThatThrownBy(() -> era.preview(propose(genesis, expel))).hasMessageContaining("Add a replacement");
        assertThatThrownBy(() -> era.preview(
                        propose(genesis, expel, new Action.AddReplica("a", new ReplicaInfo(1, "x", 1, key("x"))))))
                .hasMessageContaining("already exists");
        assertThatThrownBy(() -> era.preview(propose(genesis, new Action.SetThreshold(5))))
                .hasMessageContaining("threshold");
        assertThatThrownBy(() -> era.preview(propose(genesis, new Action.SetKeys("a", key("b"), key("x")))))
                .hasMessageContaining("used twice");
    }
}

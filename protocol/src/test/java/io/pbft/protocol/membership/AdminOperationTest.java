package io.pbft.protocol.membership;

import static io.pbft.protocol.governance.Consortium.EXPIRY;
import static io.pbft.protocol.governance.Consortium.key;
import static io.pbft.protocol.governance.Consortium.signer;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signer;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Consortium;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.WorkLimits;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class AdminOperationTest {
    private static final ClusterConfig CLUSTER = Consortium.genesis();
    private static final List<Signer> SIGNERS = List.of(signer("administrator"));
    private static final Action.ChangeJar JAR =
            new Action.ChangeJar(new JarVersion("bank", 1, Digest.of(Bytes.utf8("jar"))), Digest.ZERO);

    /** Returns one operation for each code, in the order of the codes. */
    private static List<AdminOperation> samples() {
        Registration client = new Registration(3, key("client"), "billing", Rights.ALL, true, 2);
        Plan plan = new Plan(1, CLUSTER.replicas(), CLUSTER.parameters(), 0, EXPIRY);
        return List.of(
                new AdminOperation.ChangeRegistration(new Change(client, EXPIRY).approve(Digest.ZERO, SIGNERS)),
                new AdminOperation.ListRegistrations(5),
                new AdminOperation.ReadChangeProof(6),
                new AdminOperation.ListRegistrationsAt(7, 8),
                new AdminOperation.AdoptPlan(plan.approve(Digest.ZERO, SIGNERS)),
                new AdminOperation.ReadEraStatus(),
                new AdminOperation.ActivateRegistry(),
                signed(new Action.ActivateService("bank", 1, 2)),
                new AdminOperation.StagePlanForLearners(plan.approveAsPending(Digest.ZERO, SIGNERS)),
                new AdminOperation.LearnerReady(),
                new AdminOperation.ListTimers(Bytes.utf8("from")),
                signed(new Action.CancelTimers(1, "lease")),
                new AdminOperation.ReadSettings(),
                signed(new Action.ChangeSettings(1, 2, Set.of(BuiltInService.ETCD))),
                new AdminOperation.ListQuotas(9),
                new QuotaChange(1, 2, 3, EXPIRY).approve(Digest.ZERO, SIGNERS),
                proposed(new Action.Expel("d")),
                signed(JAR),
                signed(JAR.withLimits(WorkLimits.DEFAULT)),
                new AdminOperation.ListReservations(key("after").encoded()),
                signed(JAR.withoutConfirmation()),
                signed(JAR.withMinSteps(10)));
    }

    private static ApprovedChange signed(Action.Service action) {
        return SignableChange.of(action, EXPIRY).approve(Digest.ZERO, SIGNERS);
    }

    private static AdminOperation proposed(Action action) {
        // The recorded digest includes the cluster ID, whose last byte is the generation.
        byte[] id = CLUSTER.clusterId().toBytes().toByteArray();
        id[Digest.SIZE - 1] = (byte) Release.V0_10.generation();
        Proposal proposal = new Proposal(
                Digest.copyOf(id, 0, Digest.SIZE), CLUSTER.charter().id(), 1, EXPIRY, List.of(action));
        return new AdminOperation.SubmitProposal(Consortium.approve(proposal, "ab"));
    }

    private static Stream<Class<?>> recordsOf(Class<?> type) {
        return type.isSealed()
                ? Stream.of(type.getPermittedSubclasses()).flatMap(AdminOperationTest::recordsOf)
                : Stream.of(type);
    }

    /** The compiler checks that every operation has an encoding, but not that {@code decode} accepts its code. */
    @Test
    void everyOperationSurvivesItsEncoding() {
        List<AdminOperation> samples = samples();

        assertThat(samples.stream()
                        .<Class<?>>flatMap(sample -> sample instanceof ApprovedChange approved
                                ? Stream.of(
                                        ApprovedChange.class, approved.change().getClass())
                                : Stream.of(sample.getClass())))
                .as("add a sample of each new operation")
                .containsAll(recordsOf(AdminOperation.class).toList())
                .containsAll(recordsOf(SignableChange.class).toList());
        assertThat(samples)
                .map(sample -> (int) sample.encode().toByteArray()[0])
                .isEqualTo(IntStream.rangeClosed(1, AdminOperation.CODE_MAX)
                        .boxed()
                        .toList());
        assertThat(samples)
                .map(sample -> AdminOperation.decode(sample.encode()))
                .isEqualTo(samples);
    }

    /** Ledgers store the operations with their signatures. The digest is that of release 0.10.0. */
    @Test
    void releasedOperationsKeepTheirEncodingsAndSignatures() {
        Bytes all = samples().stream().limit(22).map(AdminOperation::encode).reduce(Bytes.EMPTY, Bytes::concat);

        assertThat(Digest.of(all).toHex())
                .isEqualTo("64204aa62a51033844feef49cdf7fcf3253bf7372cb47ccd194398ac51bbc8a1");
    }

    @Test
    void proposalAndSignedChangeRequestTheSameApplicationChange() {
        assertThat(proposed(JAR).applicationChange())
                .contains(new JarChange(JAR, EXPIRY))
                .isEqualTo(signed(JAR).applicationChange());
        assertThat(proposed(new Action.SetQuota(1, 2)).applicationChange()).isEmpty();
        assertThat(new AdminOperation.ReadSettings().applicationChange()).isEmpty();
    }
}

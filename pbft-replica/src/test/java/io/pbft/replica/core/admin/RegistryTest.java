package io.pbft.replica.core.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Place;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.Rights;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.QuotaChange;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.membership.SettingsChange;
import io.pbft.protocol.membership.TimerCancellation;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.BatchBody;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.FollowRequest;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.validation.ApprovalVerifier;
import io.pbft.protocol.validation.VerifierResult.Accepted;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.CoreHarness;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.replicated.ClientTable;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests adding clients, revoking them and rotating their keys through the replicated registry of a running cluster. */
class RegistryTest {
    private static final int ADMIN = Administrators.FIRST_ID;
    private static final long HOUR = 3_600_000;

    /** The cluster has clients 0 and 1 and two administrators. A change needs one signature. */
    private final CoreHarness world = new CoreHarness(4, CoreHarness.unbatchedParameters(), founders());

    private long asked;

    private static GenesisRegistry founders() {
        CoreHarness keys = new CoreHarness(4);
        List<Registration> registered = IntStream.of(0, 1, ADMIN, ADMIN + 1)
                .mapToObj(id -> registration(id, key(keys, "key " + id), GenesisRegistry.FIRST_CONFIGURATION_NUMBER))
                .toList();
        return new GenesisRegistry(1, registered, List.of(key(keys, "replica 0")));
    }

    private static Registration registration(int id, PublicKey key, long number) {
        return new Registration(id, key, "", Rights.ALL, true, number);
    }

    private static Signer signer(CoreHarness world, String seed) {
        return world.scheme.signer(Digest.of(Bytes.utf8(seed)).toBytes());
    }

    private static PublicKey key(CoreHarness world, String seed) {
        return signer(world, seed).publicKey();
    }

    private Signed<Request> request(int client, String key, long number, Bytes operation) {
        return new Sealer(CoreHarness.CLUSTER, NodeId.client(client), signer(world, key))
                .seal(new Request(client, CoreHarness.EPOCH, 1, number, -1, List.of(operation)))
                .message();
    }

    private void send(Signed<Request> request, int... replicas) {
        for (int replica : replicas) {
            world.inFlight.add(new CoreHarness.Envelope(request.statement().signer(), replica, request));
        }
        world.deliver();
    }

    /** Sends a request signed with {@code key}. The operation consists of the key's name and the request number. */
    private void ask(int client, String key, long number) {
        send(request(client, key, number, Bytes.utf8(key + " " + number)), world.all());
    }

    private AdminResult.ChangeResult make(Registration next, long untilMillis, String... administrators) {
        List<Signer> signers =
                List.of(administrators).stream().map(key -> signer(world, key)).toList();
        Change.Approved change = new Change(next, untilMillis).approve(CoreHarness.CLUSTER, signers);
        asked++;
        send(
                request(ADMIN, "key " + ADMIN, asked, new AdminOperation.ChangeRegistration(change).encode()),
                world.all());
        return (AdminResult.ChangeResult) AdminResult.decode(answer(ADMIN, asked));
    }

    private Verdict make(Registration next) {
        return make(next, world.wallMillis + HOUR, "key " + ADMIN).verdict();
    }

    /** Returns the result of an operation and asserts that all replies agree on it. */
    private Bytes answer(int client, long number) {
        List<Bytes> answers = world.nodes.stream()
                .flatMap(node -> node.effects(Effect.SendReplies.class).stream())
                .flatMap(reply -> reply.replies().stream())
                .filter(answer -> answer.client() == client && answer.number() == number)
                .filter(answer -> answer.outcome() == Outcome.EXECUTED)
                .map(Effect.UnsignedReply::result)
                .distinct()
                .toList();
        assertThat(answers).hasSize(1);
        return answers.get(0);
    }

    private void allExecuted(String... operations) {
        assertThat(world.nodes).allSatisfy(node -> {
            assertThat(node.executed).containsExactly(operations);
            assertThat(node.report().view()).isZero();
        });
    }

    @ParameterizedTest
    @CsvSource({"B, 128, 7", "B, 129, 8", "\u00fc, 1, 8"})
    void limitToOperationsNeedsTheLevelOfItsNames(String letter, int length, int level) {
        Rights rights = Rights.ALL.withOperations(List.of("a/" + letter.repeat(length)));
        Registration limited = new Registration(2, key(world, "new"), "", rights, true, 0);
        world.featureLevel = level - 1;
        assertThat(make(limited)).isEqualTo(Verdict.NOT_POSSIBLE);
        world.featureLevel = level;
        assertThat(make(limited)).isEqualTo(Verdict.DONE);
    }

    @Test
    void newClientIsServedUntilRevoked() {
        ask(2, "new", 1);
        assertThat(make(registration(2, key(world, "new"), 0))).isEqualTo(Verdict.DONE);
        ask(2, "new", 1);
        Registration gone = new Registration(2, key(world, "new"), "", Rights.ALL, false, 2);
        assertThat(make(gone)).isEqualTo(Verdict.DONE);
        ask(2, "new", 2);
        ask(0, "key 0", 1);
        allExecuted("new 1", "key 0 1");
        assertThat(world.node(0).publishedKeys).containsOnlyKeys(0, 1, ADMIN, ADMIN + 1);
        world.tick(world.ticks(5_000));
        allExecuted("new 1", "key 0 1");
    }

    @Test
    void replacedKeyIsRejected() {
        ask(0, "key 0", 1);
        assertThat(make(registration(0, key(world, "next"), GenesisRegistry.FIRST_CONFIGURATION_NUMBER)))
                .isEqualTo(Verdict.DONE);
        ask(0, "key 0", 2);
        // An operation that was executed under the old key is not executed again.
        ask(0, "next", 1);
        ask(0, "next", 2);
        allExecuted("key 0 1", "next 2");
    }

    @Test
    void revokedClientCannotReadAndLosesItsSessions() {
        ask(1, "key 1", 1);
        ask(0, "key 0", 1);
        // The reads arrive after replica 3 has promised a COMMIT for the change, but before it has executed the change.
        world.link = letter -> letter.to() != 3
                || !(letter.message() instanceof Signed<?> signed && signed.statement() instanceof Commit);
        assertThat(make(new Registration(
                        1, key(world, "key 1"), "", Rights.ALL, false, GenesisRegistry.FIRST_CONFIGURATION_NUMBER)))
                .isEqualTo(Verdict.DONE);
        read(3, 1);
        read(3, 0);
        assertThat(world.node(3).effects(Effect.RunQuery.class)).isEmpty();
        world.link = letter -> true;
        world.tick(world.ticks(1_000));
        read(3, 1);
        read(3, 0);
        assertThat(world.node(3).effects(Effect.RunQuery.class))
                .extracting(Effect.RunQuery::client)
                .containsExactly(0, 0);
        for (int number = 2; number <= 6; number++) {
            ask(0, "key 0", number);
        }
        assertThat(world.nodes).allSatisfy(node -> {
            assertThat(node.system.keySet()).noneMatch(entry -> isAnswer(entry, 1));
            assertThat(node.system.keySet()).anyMatch(entry -> isAnswer(entry, 0));
        });
    }

    @Test
    void revokedClientsSubscriptionIsRejected() {
        FollowRequest question = new FollowRequest(1, 1, Bytes.EMPTY, Bytes.EMPTY, Place.NOW, 2, false, true);
        for (int client = 0; client < 2; client++) {
            world.step(0, new Input.Received(world.verified(NodeId.client(client), question)));
        }
        make(new Registration(
                1, key(world, "key 1"), "", Rights.ALL, false, GenesisRegistry.FIRST_CONFIGURATION_NUMBER));
        ask(0, "key 0", 1);
        assertThat(world.node(0).effects(Effect.Send.class).stream()
                        .filter(send -> send.message() instanceof Events)
                        .map(send -> send.to() + " " + ((Events) send.message()).availability()))
                .containsExactly("client-1 REFUSED", "client-0 KEPT");
    }

    private void read(int replica, int client) {
        ReadRequest read = new ReadRequest(++asked, true, true, Bytes.utf8("read"));
        world.step(replica, new Input.Received(world.verified(NodeId.client(client), read)));
    }

    /** Returns whether a state key belongs to a session or a cached reply of this client. */
    private static boolean isAnswer(Bytes entry, int client) {
        ByteBuffer key = entry.asReadOnlyBuffer();
        byte kind = key.get();
        return (kind == 'S' || kind == 'R') && key.getInt() == client;
    }

    @Test
    void byzantinePrimaryCannotForgeRequests() {
        Signed<Request> real = request(0, "key 0", 1, Bytes.utf8("real"));
        Signed<Request> forged = request(0, "mine", 1, Bytes.utf8("forged"));
        // The backups have the real request when the primary orders a forgery with the same number under its own key.
        world.link = letter -> letter.to() != 0 || letter.from().isReplica();
        world.crash(0);
        send(real, 1, 2, 3);
        Batch batch = new Batch(world.wallMillis, List.of(forged), List.of(key(world, "mine")));
        for (int backup = 1; backup < 4; backup++) {
            world.receive(backup, 0, world.proposedBatch(0, 1, batch));
        }
        world.deliver();
        assertThat(world.node(1).report().lastExecuted()).isEqualTo(1);
        assertThat(world.node(1).executed).isEmpty();
        // The request number is still free and the real request is still queued, so the next primary orders it.
        world.tick(world.ticks(5_000));
        for (int backup = 1; backup < 4; backup++) {
            assertThat(world.node(backup).executed).containsExactly("real");
        }
    }

    @Test
    void requestVerifiedBeforeKeyChangeIsNotProposed() {
        Signed<Request> request = request(0, "key 0", 1, Bytes.utf8("early"));
        CoreHarness.Envelope letter = new CoreHarness.Envelope(NodeId.client(0), 0, request);
        Accepted early = (Accepted) world.verdict(letter, world.node(0).publishedKeys);
        make(registration(0, key(world, "next"), GenesisRegistry.FIRST_CONFIGURATION_NUMBER));
        // The request was delayed between the verifier and the core. If the primary proposed it under the new key, the
        // backups would reject the PRE-PREPARE and suspect the primary.
        world.step(0, new Input.Received(early.message()));
        world.deliver();
        allExecuted();
        assertThat(world.node(0).report().queuedRequests()).isZero();
    }

    @Test
    void forgedRequestIsNotRequeuedInNextView() {
        world.crash(0);
        Signed<Request> forged = request(0, "mine", 1, Bytes.utf8("forged"));
        Batch batch = new Batch(world.wallMillis, List.of(forged), List.of(key(world, "mine")));
        // The batch never prepares, so the next view drops it. A genuine request would be requeued at that point.
        world.receive(1, 0, world.proposedBatch(0, 1, batch));
        send(request(1, "key 1", 1, Bytes.utf8("real")), 1, 2, 3);
        world.tick(world.ticks(5_000));
        for (int backup = 1; backup < 4; backup++) {
            assertThat(world.node(backup).executed).containsExactly("real");
            assertThat(world.node(backup).report().queuedRequests()).isZero();
        }
    }

    @Test
    void droppedRequestWithTooManyApprovalsDoesNotDeposeTheNextPrimary() {
        world.crash(0);
        Signer admin = signer(world, "key " + ADMIN);
        Change change = new Change(registration(2, key(world, "new"), 0), world.wallMillis + HOUR);
        Bytes operation =
                new AdminOperation.ChangeRegistration(change.approve(CoreHarness.CLUSTER, List.of(admin))).encode();
        List<Bytes> operations = Collections.nCopies(ApprovalVerifier.CHECKS_MAX / 2 + 1, operation);
        Signed<Request> request = new Sealer(CoreHarness.CLUSTER, NodeId.client(ADMIN), admin)
                .seal(new Request(ADMIN, CoreHarness.EPOCH, 1, 1, -1, operations))
                .message();
        Batch batch = new Batch(world.wallMillis, List.of(request), List.of(admin.publicKey()));
        // The verifier accepts this request only in a batch. Neither PRE-PREPARE prepares.
        world.link = letter -> !letter.message().equals(request);
        world.receive(2, 0, world.proposedBatch(0, 1, batch));
        world.receive(3, 0, world.proposedBatch(0, 2, batch));
        world.tick(world.ticks(10_000));
        for (int backup = 1; backup < 4; backup++) {
            assertThat(world.node(backup).report().view()).isEqualTo(1);
        }
    }

    @Test
    void laggingBackupVotesForRequestOfUnknownClient() {
        // Replica 3 receives no COMMITs, so it executes nothing but keeps voting.
        world.link = letter -> letter.to() != 3
                || !(letter.message() instanceof Signed<?> signed && signed.statement() instanceof Commit);
        world.crash(2);
        make(registration(2, key(world, "new"), 0));
        ask(2, "new", 1);
        assertThat(world.node(3).executed).isEmpty();
        assertThat(world.node(3).promises(Promise.SendCommit.class)).hasSize(2);
        assertThat(world.node(0).executed).containsExactly("new 1");
        assertThat(world.node(0).report().view()).isZero();
    }

    @Test
    void registrationsSurviveRestartAndStateTransfer() {
        world.crash(3);
        make(registration(2, key(world, "new"), 0));
        ask(2, "new", 1);
        for (int number = 1; number <= 20; number++) {
            ask(1, "key 1", number);
        }
        world.restart(3);
        world.tick(world.ticks(5_000));
        for (int id = 0; id < 3; id++) {
            world.crash(id);
            world.restart(id);
            world.tick(world.ticks(1_000));
        }
        ask(2, "new", 2);
        assertThat(world.nodes).allSatisfy(node -> {
            assertThat(node.executed).hasSize(22).endsWith("new 2");
            assertThat(node.publishedKeys).containsKey(2);
            assertThat(node.notes(CoreEvent.CHECKPOINT_DIVERGED)).isEmpty();
        });
        AdminOperation.ReadChangeProof question = new AdminOperation.ReadChangeProof(2);
        send(request(ADMIN, "key " + ADMIN, ++asked, question.encode()), world.all());
        AdminResult.ChangeProof proof = (AdminResult.ChangeProof) AdminResult.decode(answer(ADMIN, asked));
        assertThat(proof.change().orElseThrow().change().registration().id()).isEqualTo(2);
    }

    @Test
    void storedInitialRegistrationDoesNotCollideWithSessionEntries() {
        assertThat(make(registration(1, key(world, "other"), GenesisRegistry.FIRST_CONFIGURATION_NUMBER)))
                .isEqualTo(Verdict.DONE);
        for (long session = 0; session <= 2L * world.parameters.sessionsPerClient(); session++) {
            long epoch = CoreHarness.EPOCH + (session << ClientTable.EPOCH_RANDOM_BITS);
            Request request = new Request(1, epoch, 1, 1, -1, List.of(Bytes.utf8("session " + session)));
            send(
                    new Sealer(CoreHarness.CLUSTER, NodeId.client(1), signer(world, "other"))
                            .seal(request)
                            .message(),
                    world.all());
        }
        for (int id : world.all()) {
            world.crash(id);
            world.restart(id);
            world.tick(world.ticks(1_000));
        }
        ask(0, "key 0", 1);
        assertThat(world.nodes)
                .allSatisfy(node -> assertThat(node.executed)
                        .contains("session 0", "key 0 1")
                        .doesNotHaveDuplicates());
    }

    private AdminResult.RegistrationPage registeredAt(long number, int from) {
        send(
                request(ADMIN, "key " + ADMIN, ++asked, new AdminOperation.ListRegistrationsAt(number, from).encode()),
                world.all());
        return (AdminResult.RegistrationPage) AdminResult.decode(answer(ADMIN, asked));
    }

    @Test
    void pastConfigurationsCanBeListed() {
        make(registration(2, key(world, "new"), 0));
        make(registration(0, key(world, "next"), 1));
        make(new Registration(0, key(world, "next"), "", Rights.ALL, false, 3));
        // A registry loaded from a checkpoint must give the same answers.
        for (int number = 1; number <= 12; number++) {
            ask(1, "key 1", number);
        }
        for (int id = 0; id < 4; id++) {
            world.crash(id);
            world.restart(id);
            world.tick(world.ticks(1_000));
        }
        assertThat(registeredAt(1, 0).registrations()).isEqualTo(founders().registrations());
        assertThat(registeredAt(2, 0).registrations())
                .extracting(Registration::id)
                .containsExactly(0, 1, 2, ADMIN, ADMIN + 1);
        assertThat(registeredAt(3, 0).registrations())
                .contains(registration(0, key(world, "next"), 3), registration(2, key(world, "new"), 2));
        assertThat(registeredAt(4, 1).registrations())
                .extracting(Registration::id)
                .doesNotContain(0);
        assertThat(registeredAt(4, 0).registrations().get(0).active()).isFalse();
        assertThat(registeredAt(5, 0).registrations()).isEmpty();
        assertThat(registeredAt(0, 0).registrations()).isEmpty();
    }

    private static Registry registry(GenesisRegistry founders) {
        ProtocolParameters parameters = ProtocolParameters.DEFAULT;
        return new Registry(new Config(
                0, new Quorum(4), 2, parameters, List.of(ExecutionParameters.of(0, 2, parameters)), founders));
    }

    @Test
    void listingRespectsPageSizeAndReturnsAtLeastOneEntry() {
        Registry registry = registry(founders());
        AdminResult.RegistrationPage page =
                (AdminResult.RegistrationPage) AdminResult.decode(registry.executeAdminOperation(
                                1, Administrators.FIRST_ID, new AdminOperation.ListRegistrations(0), 1, 100)
                        .result());
        assertThat(page.registrations()).extracting(Registration::id).containsExactly(0);
        assertThat(page.hasMore()).isTrue();
        AdminResult.RegistrationPage next =
                (AdminResult.RegistrationPage) AdminResult.decode(registry.executeAdminOperation(
                                2, Administrators.FIRST_ID, new AdminOperation.ListRegistrations(1), 1, 1 << 10)
                        .result());
        assertThat(next.registrations()).hasSize(3);
        assertThat(next.hasMore()).isFalse();
    }

    @Test
    void batchesCarryKeysOnlyAfterActivation() {
        GenesisRegistry later = founders().activatedAfter(10);
        assertThat(later.preActivationKeys().of(1)).containsExactly(key(world, "key 1"));
        assertThat(later.preActivationKeys().of(2)).isEmpty();
        assertThat(later.preActivationKeys().of(ADMIN))
                .as("an administrator must be able to request activation")
                .containsExactly(key(world, "key " + ADMIN));
        Registry registry = registry(later);
        Signed<Request> request = request(0, "key 0", 1, Bytes.utf8("op"));
        Batch old = registry.buildBatch(10, 1, List.of(request));
        Batch named = registry.buildBatch(11, 1, List.of(request));
        assertThat(old.keys()).isEmpty();
        assertThat(named.keys()).containsExactly(key(world, "key 0"));
        assertThat(registry.isSignedWithCurrentKey(10, old, 0)).isTrue();
        assertThat(registry.isSignedWithCurrentKey(11, named, 0)).isTrue();
        // A Byzantine primary uses each batch format on the wrong side of the activation point.
        assertThat(registry.isSignedWithCurrentKey(10, named, 0)).isFalse();
        assertThat(registry.isSignedWithCurrentKey(11, old, 0)).isFalse();
        assertThat(registry.pendingActivationSeq(9)).isEqualTo(10);
        assertThat(registry.pendingActivationSeq(10)).isZero();
        TreeMap<Bytes, Optional<Bytes>> changes = new TreeMap<>();
        registry.drainChanges(8, changes);
        assertThat(changes).isEmpty();
        registry.drainChanges(12, changes);
        assertThat(changes).hasSize(1 + 4);
    }

    @Test
    void activationPointIsPartOfReplicatedState() {
        Registry registry = registry(founders().activatedAfter(GenesisRegistry.NOT_ACTIVATED));
        int window = ProtocolParameters.DEFAULT.window();
        assertThat(registry.pendingActivationSeq(40)).isZero();
        assertThat(registry.acceptsAdminRequests(40)).isTrue();
        TreeMap<Bytes, Optional<Bytes>> changes = new TreeMap<>();
        registry.drainChanges(40, changes);
        assertThat(changes)
                .as("a replica that is not prepared has the same state")
                .isEmpty();
        AdminOperation begin = new AdminOperation.ActivateRegistry();
        registry.executeAdminOperation(41, Administrators.FIRST_ID, begin, 1, 1 << 10);
        registry.executeAdminOperation(42, Administrators.FIRST_ID, begin, 1, 1 << 10);
        assertThat(registry.pendingActivationSeq(42)).isEqualTo(41 + window);
        assertThat(registry.isActiveAt(41 + window)).isFalse();
        assertThat(registry.isActiveAt(42 + window)).isTrue();
        assertThat(registry.acceptsAdminRequests(42)).isFalse();
        registry.drainChanges(50, changes);
        List<StateView.Entry> entries = changes.entrySet().stream()
                .map(entry ->
                        new StateView.Entry(entry.getKey(), entry.getValue().orElseThrow()))
                .toList();
        assertThat(entries).hasSize(1);

        Registry restarted = registry(founders().activatedAfter(GenesisRegistry.NOT_ACTIVATED));
        restarted.load(entries);
        assertThat(restarted.pendingActivationSeq(50)).isEqualTo(41 + window);
        restarted.load(List.of());
        assertThat(restarted.pendingActivationSeq(50))
                .as("a state from before Begin")
                .isZero();
    }

    private static ApprovedChange cancellation(long untilMillis, Signer signer) {
        return new TimerCancellation(0, "", untilMillis).approve(CoreHarness.CLUSTER, List.of(signer));
    }

    @Test
    void timerCancellationReachesTheServiceOnlyIfApprovedInTime() {
        Registry registry = registry(founders());
        ApprovedChange approved = cancellation(10, signer(world, "key " + ADMIN));
        ApprovedChange byClient = cancellation(10, signer(world, "key 0"));
        assertThat(registry.admitToStateMachine(1, approved, 10)).contains(approved);
        assertThat(registry.admitToStateMachine(1, approved, 11)).isEmpty();
        assertThat(registry.admitToStateMachine(1, byClient, 10)).isEmpty();
        assertThat(AdminResult.decode(registry.executeAdminOperation(1, ADMIN, approved, 11, 1 << 10)
                        .result()))
                .isEqualTo(new AdminResult.ChangeResult(Verdict.TOO_LATE, 1));
        assertThat(AdminResult.decode(registry.executeAdminOperation(1, ADMIN, byClient, 10, 1 << 10)
                        .result()))
                .isEqualTo(new AdminResult.ChangeResult(Verdict.NOT_APPROVED, 1));
    }

    @Test
    void timerCancellationWithAnInvalidSignatureIsRejected() {
        ApprovedChange signed =
                new TimerCancellation(0, "", 10).approve(CoreHarness.CLUSTER, List.of(signer(world, "key " + ADMIN)));
        ApprovedChange altered = new ApprovedChange(new TimerCancellation(1, "", 10), signed.approvals());
        Signed<Request> request = request(ADMIN, "key " + ADMIN, 1, altered.encode());
        Batch batch = new Batch(1, List.of(request), List.of(key(world, "key " + ADMIN)));
        assertThatThrownBy(() -> world.verified(NodeId.replica(0), new BatchBody(batch)))
                .hasMessageContaining("not signed by whom it names");
    }

    @Test
    void quotaChangeNeedsValidSignaturesOfAdministratorsInTime() {
        QuotaChange change = new QuotaChange(0, 0, 1_000, 10);
        ApprovedChange signed = change.approve(CoreHarness.CLUSTER, List.of(signer(world, "key " + ADMIN)));
        ApprovedChange byClient = change.approve(CoreHarness.CLUSTER, List.of(signer(world, "key 0")));
        Registry registry = registry(founders());
        assertThat(registry.admitToStateMachine(1, signed, 10)).contains(signed);
        assertThat(registry.admitToStateMachine(1, signed, 11)).isEmpty();
        assertThat(registry.admitToStateMachine(1, byClient, 10)).isEmpty();

        for (AdminOperation forged : List.of(
                new ApprovedChange(new QuotaChange(0, 1, 1_000, 10), signed.approvals()),
                QuotaChange.approvedByProposal(0, 1))) {
            Batch batch = new Batch(
                    1,
                    List.of(request(ADMIN, "key " + ADMIN, 1, forged.encode())),
                    List.of(key(world, "key " + ADMIN)));
            assertThatThrownBy(() -> world.verified(NodeId.replica(0), new BatchBody(batch)))
                    .hasMessageContaining("not signed by whom it names");
        }
    }

    @ParameterizedTest
    @CsvSource({"6, DONE", "7, OUTDATED"})
    void changeThatOnlyARotationInItsBatchApprovesIsRefusedFromLevel7(int level, AdminResult.Verdict verdict) {
        Registration rotated = registration(ADMIN, key(world, "next"), GenesisRegistry.FIRST_CONFIGURATION_NUMBER);
        AdminOperation rotate = new AdminOperation.ChangeRegistration(
                new Change(rotated, 10).approve(CoreHarness.CLUSTER, List.of(signer(world, "key " + ADMIN))));
        AdminOperation limit =
                new SettingsChange(0, 1_000, Set.of(), 10).approve(CoreHarness.CLUSTER, List.of(signer(world, "next")));
        Registry registry = registry(founders());
        registry.setFeatureLevel(level);

        assertThat(registry.admitToStateMachine(1, limit, 10)).isEmpty();
        registry.executeAdminOperation(1, ADMIN, rotate, 10, 1_000);
        Bytes result =
                registry.executeAdminOperation(1, ADMIN, limit, 10, 1_000).result();

        assertThat(((AdminResult.ChangeResult) AdminResult.decode(result)).verdict())
                .isEqualTo(verdict);
    }

    @Test
    void settingsChangeNeedsValidSignaturesOfAdministratorsInTime() {
        SettingsChange change = new SettingsChange(0, 1_000, Set.of(), 10);
        ApprovedChange signed = change.approve(CoreHarness.CLUSTER, List.of(signer(world, "key " + ADMIN)));
        ApprovedChange byClient = change.approve(CoreHarness.CLUSTER, List.of(signer(world, "key 0")));
        Registry registry = registry(founders());
        assertThat(registry.admitToStateMachine(1, signed, 10)).contains(signed);
        assertThat(registry.admitToStateMachine(1, signed, 11)).isEmpty();
        assertThat(registry.admitToStateMachine(1, byClient, 10)).isEmpty();

        Bytes altered = new ApprovedChange(new SettingsChange(0, 1, Set.of(), 10), signed.approvals()).encode();
        Batch batch =
                new Batch(1, List.of(request(ADMIN, "key " + ADMIN, 1, altered)), List.of(key(world, "key " + ADMIN)));
        assertThatThrownBy(() -> world.verified(NodeId.replica(0), new BatchBody(batch)))
                .hasMessageContaining("not signed by whom it names");
    }

    @Test
    void invalidChangesAreRejected() {
        Registration next = registration(2, key(world, "new"), 0);
        assertThat(make(next, world.wallMillis + HOUR, "key 0").verdict()).isEqualTo(Verdict.NOT_APPROVED);
        assertThat(make(next, world.wallMillis - HOUR, "key " + ADMIN).verdict())
                .isEqualTo(Verdict.TOO_LATE);
        assertThat(make(registration(0, key(world, "new"), 0))).isEqualTo(Verdict.OUTDATED);
        assertThat(make(registration(2, key(world, "key 0"), 0))).isEqualTo(Verdict.KEY_IN_USE);
        assertThat(make(registration(2, key(world, "replica 0"), 0))).isEqualTo(Verdict.KEY_IN_USE);
        assertThat(make(registration(ADMIN + 5, key(world, "new"), 0))).isEqualTo(Verdict.NOT_POSSIBLE);
        assertThat(make(next)).isEqualTo(Verdict.DONE);
        assertThat(make(next)).as("a copy of a change").isEqualTo(Verdict.OUTDATED);
        assertThat(make(new Registration(0, key(world, "key 1"), "", Rights.ALL, false, 1)))
                .as("revocation with a different client's key")
                .isEqualTo(Verdict.NOT_POSSIBLE);
        assertThat(make(new Registration(0, key(world, "key 0"), "", Rights.ALL, false, 1)))
                .isEqualTo(Verdict.DONE);
        assertThat(make(registration(0, key(world, "key 0"), 3)))
                .as("a revoked ID is never reused")
                .isEqualTo(Verdict.OUTDATED);
    }

    /** The primary's signature must cover the keys that a proposal carries. */
    @Test
    void theKeysAreCoveredByTheDigest() {
        Signed<Request> request = request(0, "key 0", 1, Bytes.utf8("op"));
        Batch one = new Batch(1, List.of(request), List.of(key(world, "key 0")));
        Batch other = new Batch(1, List.of(request), List.of(key(world, "key 1")));
        assertThat(one.digest()).isNotEqualTo(other.digest());
        assertThat(new PrePrepare(0, 1, one.digest(), 0)).isNotEqualTo(new PrePrepare(0, 1, other.digest(), 0));
    }
}

package io.pbft.guest.machine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.testing.ForwardingState;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.guest.linux.TestGuests;
import io.pbft.guest.wire.GuestLimits;
import io.pbft.guest.wire.GuestRequest;
import io.pbft.guest.wire.GuestStatus;
import io.pbft.guest.wire.LaunchSpec;
import io.pbft.guest.wire.SocketInput;
import io.pbft.guest.wire.SocketOutput;
import io.pbft.guest.wire.StepResult;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.GrantedClients;
import io.pbft.protocol.governance.Ownership;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.function.Supplier;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class GuestMachineTest {
    private static final String NAME = "counter";

    private static final Rights GRANTED = new Rights(false, List.of(GuestRequest.PERMISSION_PREFIX));

    private final TestReplica replica = new TestReplica(SnapshotPolicy.DEFAULT);

    @BeforeEach
    void startCounter() {
        replica.start(NAME, TestGuests.counterServer());
        replica.connect(NAME);
    }

    @Test
    void repeatedOrSkippedStepHasNoEffect() {
        assertThat(replica.increment(NAME, 2)).isEqualTo(1);
        Digest root = replica.root();
        assertThat(replica.step(NAME, 1, 2, TestReplica.oneByte())).isEqualTo(StepResult.OUT_OF_SEQUENCE);
        assertThat(replica.step(NAME, 1, 4, TestReplica.oneByte())).isEqualTo(StepResult.OUT_OF_SEQUENCE);
        assertThat(replica.root()).isEqualTo(root);
        assertThat(replica.increment(NAME, 3)).isEqualTo(2);
    }

    @Test
    void clientCannotUseTheSessionOrConnectionsOfAnother() {
        replica.client = 1;
        assertThat(replica.step(NAME, 1, 2, TestReplica.oneByte()).executed()).isFalse();
        replica.step(NAME, 1, 0);
        assertThat(replica.step(NAME, 1, 1, TestReplica.oneByte()).outputs())
                .allSatisfy(output -> assertThat(output.acceptedBytes()).isZero());
        replica.client = 0;
        assertThat(replica.increment(NAME, 2)).isEqualTo(1);
    }

    @Test
    void stepIsChargedToTheOwnerOfTheGuest() {
        List<Object> payers = new ArrayList<>();
        SizeLimit recorder = (SizeLimit) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {SizeLimit.class}, (proxy, method, arguments) -> {
                    assertThat(method.getName()).isEqualTo("chargeTo");
                    payers.add(arguments[0]);
                    return ((Supplier<?>) arguments[1]).get();
                });
        replica.client = 1;
        Operation step = replica.operation(GuestRequest.Step.idle(NAME).encode());
        replica.transact(
                true,
                state -> replica.machine.apply(step, new ForwardingState(state) {
                    @Override
                    public SizeLimit sizeLimit() {
                        return recorder;
                    }
                }));
        assertThat(payers).containsExactly(SizeLimit.NO_CLIENT, 0);
    }

    @Test
    void creatingAGuestNeedsAGrant() {
        List<GuestRequest> requests = TestReplica.startRequests("other", TestGuests.counterServer(), 0);
        replica.client = 1;
        for (GuestRequest request : requests.subList(0, 3)) {
            assertThatThrownBy(() -> replica.call(request)).hasMessageContaining("--prefix pbft/guests");
        }
        replica.rights = GRANTED;
        requests.forEach(replica::call);
        assertThat(replica.status("other").ports()).containsExactly(TestGuests.PORT);

        replica.rights = Rights.ALL;
        assertThatThrownBy(() -> replica.call(new GuestRequest.Restart("other", LaunchSpec.UNCHANGED)))
                .hasMessageContaining("no permission");
        replica.client = 0;
        replica.call(new GuestRequest.Stop("other"));
        replica.call(new GuestRequest.Remove("other"));
    }

    @Test
    void removalByTheOperatorReleasesTheImageOfTheOwner() {
        replica.client = 1;
        replica.rights = GRANTED;
        replica.start("other", TestGuests.counterServer());
        LaunchSpec launch = replica.status("other").launch();
        replica.client = 0;
        replica.call(new GuestRequest.Remove("other"));
        replica.client = 1;
        assertThatThrownBy(() -> replica.call(new GuestRequest.Start("other", launch)))
                .hasMessageContaining("Upload it again");
    }

    @Test
    void onlyTheOwnerManagesAGuest() {
        replica.client = 1;
        replica.rights = GRANTED;
        for (GuestRequest request : List.of(
                new GuestRequest.Stop(NAME),
                new GuestRequest.Restart(NAME, LaunchSpec.UNCHANGED),
                new GuestRequest.Remove(NAME),
                new GuestRequest.ReadLog(NAME),
                new GuestRequest.ReadFile(NAME, TestGuests.PATH, 0))) {
            assertThatThrownBy(() -> replica.call(request)).hasMessageContaining("Only client 0");
        }
        assertThat(replica.status(NAME).ports()).containsExactly(TestGuests.PORT);
    }

    @Test
    void clientZeroIsNoOperatorIfItWasAddedUnderAGrant() {
        GrantedClients granted = new GrantedClients(Map.of(0, 0), Map.of(0, List.of(Service.prefix("guest"))));
        Operation start = replica.operation(
                        new GuestRequest.Start("copy", replica.status(NAME).launch()).encode())
                .withOwnership(new Ownership(List.of(), Map.of(), Optional.empty(), granted));
        assertThatThrownBy(() -> replica.apply(start, true)).hasMessageContaining("no permission");
    }

    @Test
    void restrictedClientsAreRejected() {
        Operation step = replica.operation(GuestRequest.Step.idle(NAME).encode());
        for (Rights rights : List.of(
                new Rights(true, List.of()),
                new Rights(true, GRANTED.prefixes()),
                new Rights(false, List.of(Bytes.utf8("pbft"))),
                new Rights(false, List.of(Bytes.utf8("a"))))) {
            assertThatThrownBy(() -> replica.apply(step.withRights(rights), true))
                    .hasMessageContaining("restricted");
        }
    }

    @Test
    void storedImageCannotBeOverwrittenOrUsedByAnotherClient() {
        LaunchSpec launch = replica.status(NAME).launch();
        GuestRequest overwrite =
                new GuestRequest.UploadChunk(launch.image(), 0, Bytes.wrap(new byte[GuestLimits.CHUNK_BYTES]));
        replica.call(overwrite);
        replica.client = 1;
        replica.rights = GRANTED;
        assertThatThrownBy(() -> replica.call(new GuestRequest.Start("copy", launch)))
                .hasMessageContaining("Upload it again");
        replica.call(new GuestRequest.AnnounceImage(launch.image(), 1));
        replica.call(overwrite);
        replica.client = 0;
        replica.dropCache(Long.MAX_VALUE);
        assertThat(replica.call(new GuestRequest.ReadFile(NAME, TestGuests.PATH, 0))
                        .toByteArray())
                .endsWith(TestGuests.counterServer());
    }

    @Test
    void invalidImageIsDiscardedWhenItsUploadEnds() {
        Digest image = Digest.of(Bytes.utf8("invalid"));
        replica.call(new GuestRequest.AnnounceImage(image, 1));
        replica.call(new GuestRequest.UploadChunk(image, 0, Bytes.wrap(new byte[GuestLimits.CHUNK_BYTES])));
        assertThatThrownBy(() -> replica.call(
                        new GuestRequest.Start("other", new LaunchSpec(image, List.of("/a"), List.of(), 0))))
                .hasMessageContaining("Upload it again");
    }

    @Test
    void silentSessionExpiresButAnOutageDoesNotCount() {
        replica.timeMillis += 10 * Sessions.TIMEOUT_MILLIS;
        replica.idle(NAME);
        assertThat(replica.increment(NAME, 2)).isEqualTo(1);
        for (long silent = 0; silent <= Sessions.TIMEOUT_MILLIS; silent += 1_000) {
            assertThat(replica.status(NAME).connections()).isOne();
            replica.timeMillis += 1_000;
            replica.idle(NAME);
        }
        assertThat(replica.status(NAME).connections()).isZero();
        assertThat(replica.step(NAME, 1, 3).executed()).isFalse();
    }

    @Test
    void sessionBeyondTheLimitEndsTheLongestSilentOne() {
        for (int session = 2; session <= GuestLimits.SESSIONS_MAX + 1; session++) {
            replica.timeMillis++;
            replica.step(NAME, session, 0);
        }
        assertThat(replica.status(NAME).forwarders()).isEqualTo(GuestLimits.SESSIONS_MAX);
        assertThat(replica.step(NAME, 1, 2).executed()).isFalse();
        assertThat(replica.step(NAME, 2, 1).executed()).isTrue();
    }

    @Test
    void outputForAnotherSessionWaitsAndNotifiesItOnce() {
        replica.call(new GuestRequest.Step(NAME, 1, 2, List.of(TestReplica.oneByte()), List.of(0), false));
        replica.step(NAME, 2, 0);
        SocketInput open = new SocketInput(0, TestGuests.PORT, Bytes.utf8("+"), SocketInput.End.NONE);
        assertThat(replica.step(NAME, 2, 1, open).outputs().get(0).data()).isEqualTo(Bytes.fromHex("0200000000000000"));
        replica.step(NAME, 2, 2, TestReplica.oneByte());
        assertThat(replica.eventKeys).containsExactly(GuestRequest.outputEventKey(1));
        assertThat(replica.step(NAME, 1, 3).outputs().get(0).data()).isEqualTo(Bytes.fromHex("0100000000000000"));
    }

    @Test
    void connectionToAnUnusedPortIsRefused() {
        assertThat(replica.step(NAME, 1, 2, new SocketInput(1, 1, Bytes.EMPTY, SocketInput.End.NONE))
                        .outputs())
                .extracting(SocketOutput::end)
                .containsExactly(SocketOutput.End.REFUSED);
    }

    @Test
    void stoppedGuestStaysDownUntilItsOwnerRestartsIt() {
        replica.increment(NAME, 2);
        replica.call(new GuestRequest.Stop(NAME));
        assertThat(replica.step(NAME, 1, 3).outputs())
                .extracting(SocketOutput::end)
                .containsExactly(SocketOutput.End.CLOSE);
        replica.timeMillis += 10 * Supervisor.RESTART_INTERVAL_MILLIS;
        replica.idle(NAME);
        assertThat(replica.status(NAME).phase()).isEqualTo(GuestStatus.Phase.STOPPED);
        assertThat(replica.status(NAME).lastExit()).startsWith("status 143");

        replica.call(new GuestRequest.Restart(NAME, LaunchSpec.UNCHANGED));
        replica.idle(NAME);
        replica.step(NAME, 1, 4, new SocketInput(0, TestGuests.PORT, Bytes.EMPTY, SocketInput.End.NONE));
        assertThat(replica.increment(NAME, 5)).isEqualTo(1);
    }

    @Test
    void removalAndExpiryFreeAllSpace() {
        Digest abandoned = Digest.of(Bytes.utf8("abandoned"));
        replica.call(new GuestRequest.AnnounceImage(abandoned, 200));
        for (int i = 0; i < 199; i++) {
            replica.call(new GuestRequest.UploadChunk(abandoned, i, Bytes.wrap(new byte[GuestLimits.CHUNK_BYTES])));
        }
        replica.timeMillis += Images.RETENTION_MILLIS;
        assertThat(collect()).as("operations that free 12 MiB").isGreaterThan(2);
        replica.dropCache(Long.MAX_VALUE);
        assertThat(replica.increment(NAME, 2)).isEqualTo(1);

        replica.call(new GuestRequest.Remove(NAME));
        collect();
        assertThat(replica.entries())
                .extracting(StateView.Entry::key)
                .containsExactly(Keys.BATCH_BUDGET, Keys.NEXT_KEY_SPACE_ID, Keys.HEAP_QUOTA);
        assertThatThrownBy(() -> replica.idle(NAME)).hasMessage("There is no guest named counter");
    }

    private int collect() {
        int operations = 1;
        while (replica.call(new GuestRequest.CollectGarbage()).get(0) == 1) {
            operations++;
        }
        return operations;
    }

    @Test
    void onlyOneStartOrRestartIsExecutedPerBatch() {
        LaunchSpec launch = replica.status(NAME).launch();
        replica.sameBatch = true;
        assertThat(replica.call(new GuestRequest.Start("first", launch)).get(0)).isOne();
        replica.call(new GuestRequest.Remove("first"));
        Digest root = replica.root();
        assertThat(replica.call(new GuestRequest.Start("second", launch)).get(0))
                .isZero();
        GuestRequest restart = new GuestRequest.Restart(NAME, LaunchSpec.UNCHANGED);
        assertThat(replica.call(restart).get(0)).isZero();
        assertThat(replica.root()).isEqualTo(root);
        replica.seq += 2;
        assertThat(replica.call(restart).get(0)).isOne();
    }

    @Test
    void numberOfGuestsIsLimited() {
        for (int i = 1; i < GuestLimits.GUESTS_MAX; i++) {
            replica.start("guest-" + i, TestGuests.counterServer());
        }
        assertThatThrownBy(() -> replica.start("more", TestGuests.counterServer()))
                .hasMessageContaining("already runs 3 guests");
        assertThatThrownBy(() -> replica.start(NAME, TestGuests.counterServer()))
                .hasMessageContaining("already exists");
    }

    @Test
    void corruptRequestsFailCleanlyAndKeepTheCache() {
        List<GuestRequest> valid = new ArrayList<>(TestReplica.startRequests("other", TestGuests.endlessLoop(), 0));
        valid.removeIf(request -> request instanceof GuestRequest.UploadChunk);
        valid.add(new GuestRequest.Step(NAME, 1, 2, List.of(TestReplica.oneByte()), List.of(3), false));
        valid.add(new GuestRequest.ReadFile(NAME, "/../program", 5));
        Random random = new Random(1);
        int rejected = 0;
        for (int i = 0; i < 3_000; i++) {
            byte[] payload = valid.get(random.nextInt(valid.size())).encode().toByteArray();
            payload[random.nextInt(payload.length)] = (byte) random.nextInt();
            try {
                replica.apply(replica.operation(Bytes.wrap(payload)), true);
            } catch (IllegalArgumentException | IllegalStateException | MalformedMessage e) {
                rejected++;
            }
        }
        assertThat(rejected).isBetween(1_000, 2_999);
        assertThat(replica.notes).isEmpty();
    }
}

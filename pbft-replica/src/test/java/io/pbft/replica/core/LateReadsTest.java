package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.driver.DriverFixture;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests reads that are queued in the driver, using the effects of a real core. */
class LateReadsTest extends ReconfigurableCluster {
    private static final Bytes SECRET = Bytes.utf8("secret");

    /** Every ordered operation writes a new secret, which only clients with permission for its key may read. */
    private static final StateMachine GUARDED = new StateMachine() {
        @Override
        public Bytes apply(Operation operation, State state) {
            state.put(SECRET, Bytes.wrap(new byte[200_001]));
            return Bytes.EMPTY;
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            if (!operation.rights().cover(operation.payload())) {
                throw new IllegalStateException("not allowed");
            }
            return state.get(operation.payload()).orElse(Bytes.EMPTY);
        }
    };

    private int passed;

    private final DriverFixture bench =
            new DriverFixture(input -> input instanceof Input.ConnectionChanged ? wanted() : List.of(), GUARDED);

    /** Returns the relevant effects that replica 0 has emitted since the last call. */
    private List<Effect> wanted() {
        List<Effect> all = world.node(0).effects;
        List<Effect> news = new ArrayList<>(all.subList(passed, all.size()));
        passed = all.size();
        news.removeIf(effect -> !(effect instanceof Effect.RunQuery
                || effect instanceof Effect.Execute
                || effect instanceof Effect.PublishClientKeys));
        return news;
    }

    private void read(long nonce) {
        world.step(0, new Input.Received(world.verified(NodeId.client(1), new ReadRequest(nonce, true, true, SECRET))));
    }

    private void carryOut() {
        bench.driver.handle(new Input.ConnectionChanged(1, true));
    }

    @Test
    void queuedReadsRevealNothingWrittenAfterPermissionsWereReduced() {
        bench.store.state.put(SECRET, Bytes.wrap(new byte[200_000]));
        carryOut();
        for (int nonce = 0; nonce < 60; nonce++) {
            read(nonce);
        }
        carryOut();
        Registration less = new Registration(
                1,
                signer(world, "client 1").publicKey(),
                "",
                new Rights(false, List.of(Bytes.utf8("own/"))),
                true,
                GenesisRegistry.FIRST_CONFIGURATION_NUMBER);
        Change.Approved change = new Change(less, world.wallMillis + HOUR)
                .approve(CoreHarness.CLUSTER, List.of(signer(world, "client " + ADMIN)));
        AdminResult.ChangeResult made = (AdminResult.ChangeResult) ask(new AdminOperation.ChangeRegistration(change));
        assertThat(made.verdict()).isEqualTo(AdminResult.Verdict.DONE);
        carryOut();
        long since = world.node(0).report().lastExecuted();
        ask();
        world.deliver();
        read(1_000);
        carryOut();
        bench.core.mayRead = world.node(0).core.mayRead(1);
        for (int i = 0; i < 8; i++) {
            bench.driver.handle(DriverFixture.TICK);
        }
        List<ReadReply> replies = bench.sent.stream()
                .filter(sent -> sent.to().equals("client-1") && sent.message() instanceof ReadReply)
                .map(sent -> (ReadReply) sent.message())
                .toList();
        assertThat(replies)
                .filteredOn(reply -> reply.nonce() == 1_000)
                .extracting(ReadReply::outcome)
                .containsExactly(Outcome.FAILED);
        assertThat(replies)
                .filteredOn(reply -> reply.seq() > since && reply.outcome() == Outcome.EXECUTED)
                .as("reads of newer state with the old permissions")
                .isEmpty();
    }
}

package io.pbft.replica.driver;

import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.membership.ApprovedChange;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.replica.StateMachine;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.ResultBudget;
import java.util.List;

/** Lets the tests of other packages run calls through an {@link OperationRunner}, with one call per batch. */
public final class TestRunner {
    private final OperationRunner runner;
    private long seq;

    public TestRunner(StateMachine machine) {
        this.runner = new OperationRunner(machine, new MemoryStateStore(new MemoryStateStore.Disk()));
    }

    public void apply(int client, Bytes payload) {
        seq++;
        runner.run(new Effect.Execute(
                seq, seq, Digest.ZERO, List.of(new Effect.OperationCall(client, payload)), ResultBudget.UNBOUNDED));
    }

    public void query(int client, Bytes payload) {
        runner.query(new Effect.RunQuery(client, 0, seq, seq, true, payload));
    }

    public void activate(String service, int from, int to) {
        ApprovedChange change = new ApprovedChange(new ServiceChange(service, from, to, 0), List.of());
        apply(Administrators.FIRST_ID, change.encode());
    }
}

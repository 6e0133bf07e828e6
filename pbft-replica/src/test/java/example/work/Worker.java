package example.work;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.ServiceProvider;
import java.util.stream.IntStream;

/** A service with several kinds of work. It would not be instrumented in one of the replica's packages. */
public final class Worker implements ServiceProvider, StateMachine {
    @Override
    public String name() {
        return "work";
    }

    @Override
    public StateMachine create() {
        return this;
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        switch (operation.payload().toUtf8()) {
            case "read" -> read(state, 1_000);
            case "endless" -> read(state, Integer.MAX_VALUE);
            case "callback" -> IntStream.of(1_000).forEach(count -> read(state, count));
            case "compute" -> compute();
            case "write" -> state.put(Bytes.utf8("large"), Bytes.wrap(new byte[100_000]));
            default ->
                IntStream.range(0, 100).forEach(i -> state.timers().set("t" + i, 0, Bytes.utf8("read")));
        }
        return Bytes.EMPTY;
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        read(state, 1_000);
        return Bytes.EMPTY;
    }

    private static void compute() {
        long left = 50_000;
        while (left > 0) {
            left--;
        }
    }

    private static void read(StateView state, int count) {
        Bytes key = Bytes.utf8("k");
        for (int i = 0; i < count; i++) {
            state.get(key);
        }
    }
}

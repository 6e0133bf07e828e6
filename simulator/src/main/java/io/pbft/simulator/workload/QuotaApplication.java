package io.pbft.simulator.workload;

import io.pbft.checkpoint.SizeLimit;
import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Rights;
import io.pbft.protocol.service.Timer;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.Timers;
import io.pbft.simulator.world.KeyedRandom;
import io.pbft.simulator.world.RandomDecisionKind;
import java.time.Duration;
import java.util.Optional;
import java.util.function.BiConsumer;

/**
 * The application of runs with storage quotas. All clients write and delete the same few keys, immediately or with a timer.
 * Every result is the size of the whole state, which {@link QuotaModel} predicts.
 */
public final class QuotaApplication implements Application {
    /** The quota that administrators set. It fits about three entries. */
    public static final long QUOTA_BYTES = 800;

    /** The result of a write that exceeds its client's quota. */
    public static final String QUOTA_EXCEEDED =
            "the client's storage quota is exceeded. Delete data, or ask for a larger quota";

    static final Duration TIMER_DELAY = Duration.ofMillis(20);
    static final String INVALID_OPERATION = "not an operation of this application";

    private final KeyedRandom random;

    public QuotaApplication(KeyedRandom random) {
        this.random = random;
    }

    @Override
    public Call generateCall(long number) {
        String key = "k" + random.randomBetween(RandomDecisionKind.WORKLOAD, number, 1, 0, 9);
        long choice = random.randomBetween(RandomDecisionKind.WORKLOAD, number, 2, 0, 3);
        long size = random.randomBetween(RandomDecisionKind.WORKLOAD, number, 3, 0, 400);
        return new Call(number, choice == 0 ? "delete" : choice == 1 ? "later" : "put", key, Long.toString(size), "");
    }

    /** Decodes an operation, or returns empty if a Byzantine client has sent something else. */
    static Optional<Call> decode(Bytes payload) {
        return Call.decode(payload)
                .filter(call -> (call.verb() + call.key() + " " + call.firstArgument())
                        .matches("(put|later|delete)k[0-9] [0-9]{1,3}"));
    }

    @Override
    public boolean isFastRead(long number) {
        return false;
    }

    @Override
    public Optional<Specification> specification() {
        return Optional.of(new QuotaModel());
    }

    @Override
    @SuppressWarnings("deprecation") // Only the layer's timers count against a client's quota.
    public StateMachine newMachine(String node, boolean correct) {
        StateMachine timers = Timers.over(new Machine((operation, state) -> {
            Call call = decode(operation.payload()).orElseThrow();
            if (call.verb().equals("delete")) {
                state.delete(Bytes.utf8(call.key()));
            } else {
                state.put(Bytes.utf8(call.key()), Bytes.wrap(new byte[Integer.parseInt(call.firstArgument())]));
            }
        }));
        return new Machine((operation, state) -> {
            Call call = decode(operation.payload()).orElseThrow(() -> new IllegalArgumentException(INVALID_OPERATION));
            Bytes payload = call.verb().equals("later")
                    ? Timer.SERVICE.encode(new Timer.Set(call.key(), TIMER_DELAY, call.encode()))
                    : call.encode();
            timers.apply(operation.withPayload(payload).withRights(Rights.ALL), state);
        });
    }

    private record Machine(BiConsumer<Operation, State> writes) implements StateMachine {
        @Override
        public boolean checksPermissions() {
            return true;
        }

        @Override
        public Bytes apply(Operation operation, State state) {
            writes.accept(operation, state);
            return query(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return Bytes.utf8(Long.toString(state.scan(Bytes.EMPTY, Bytes.EMPTY, Integer.MAX_VALUE).stream()
                    .mapToLong(entry -> SizeLimit.sizeOf(entry.key(), entry.value()))
                    .sum()));
        }
    }
}

package io.pbft.replica.core;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Verified;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.message.OutcomeCertificate;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.replica.core.replicated.StoredSettings;
import java.util.List;
import java.util.Map;

/** An input to the core. Inputs are the core's only source of information about the outside world. */
public sealed interface Input {
    /**
     * A verified message from another node, or one of this replica's own promises that the driver has signed and
     * delivered back.
     */
    record Received(Verified<?> message) implements Input {}

    /**
     * A clock tick. The first input is always a tick, so that the replica knows the time before it checks a proposed
     * timestamp. Each wake-up counts as one tick regardless of how long the process was paused, so a replica does not
     * blame its peers for its own pause.
     *
     * @param wallMillis the wall clock in milliseconds since the Unix epoch, used to propose and check the agreed time
     *     but never for timers
     */
    record Tick(long wallMillis) implements Input {}

    /** The wall clock has changed since the last tick. This makes proposed timestamps more precise, and drives no timer. */
    record WallTime(long wallMillis) implements Input {}

    /**
     * Marks the start or end of a short run of inputs that have already arrived. A primary proposes only after the run,
     * so that its requests share a batch.
     */
    record Burst(boolean active) implements Input {}

    /** The connection to a peer opened or closed. This is only a hint, which may shorten a timer. */
    record ConnectionChanged(int replica, boolean up) implements Input {}

    /** Data is arriving from a peer, possibly only part of a message. This is a hint, which affects only timers. */
    record PeerHeard(int replica, int roundTripMillis) implements Input {}

    /**
     * The connection to a peer has not opened since this replica started, so messages to that peer are lost. This input
     * arrives before the first message or not at all. The first {@link ConnectionChanged} that is up cancels it permanently.
     */
    record PeerNotConnected(int replica) implements Input {}

    /**
     * An external task, such as a data backup, is waiting for a stable checkpoint at or above {@code seq}. This affects
     * only how soon the next checkpoint is reached. See {@link io.pbft.replica.core.checkpoint.IdleCheckpointTrigger}.
     */
    record CheckpointAwaited(long seq) implements Input {}

    /**
     * A shutdown was requested. This guarantees nothing: the process may exit before the resulting effects run, or keep
     * running for a long time. See {@link io.pbft.replica.core.viewchange.ViewChanger#onShutdownRequested}.
     */
    record ShutdownRequested() implements Input {}

    /**
     * An {@link Effect.Execute} completed.
     *
     * @param results one result per operation that was not deferred, in order
     * @param featureLevel the cluster's {@link FeatureLevel} after these operations
     * @param timers the timers that fired before the operations, in order
     * @param nextTimerMillis the earliest deadline of a timer that can fire, or {@link #NO_TIMER}
     * @param deferredCalls the ascending indexes of the calls that did not run (rule: batch budget)
     */
    record Executed(
            long seq,
            List<Result> results,
            int featureLevel,
            List<TimerResult> timers,
            long nextTimerMillis,
            List<Integer> deferredCalls)
            implements Input {
        public static final long NO_TIMER = Long.MAX_VALUE;

        public Executed {
            results = List.copyOf(results);
            timers = List.copyOf(timers);
            deferredCalls = List.copyOf(deferredCalls);
        }

        /** Creates the input of a state without timers. */
        public Executed(long seq, List<Result> results) {
            this(seq, results, FeatureLevel.BASE, List.of(), NO_TIMER, List.of());
        }
    }

    /**
     * The clients that needed at least {@link #STEPS_MIN} steps in the running batch. The steps differ between replicas, so they
     * must not affect the replicated state.
     */
    record WorkMeasured(Map<Integer, Long> stepsByClient) implements Input {
        public static final long STEPS_MIN = 2_000_000;
    }

    /**
     * This replica needed at least {@link #MILLIS_MIN} to execute a batch, or to start jars after it. The primary has
     * the same work and may be slower, so the replica suspends its timers for a while (rule: execution grace). The
     * duration is local, and affects no result.
     */
    record LongExecution(long seq, long millis) implements Input {
        /**
         * Shorter executions are not reported. Even if the primary needs three times as long for them, the difference
         * fits into the slack of a request's deadline.
         */
        public static final long MILLIS_MIN = 15;
    }

    /** The result of a timer. Its operation is an encoded {@link io.pbft.protocol.ledger.FiredTimer}. */
    record TimerResult(long deadlineMillis, Bytes operation, Result result) {}

    /**
     * The result of one operation.
     *
     * @param events the events that the operation emitted, in order
     */
    record Result(Outcome outcome, Bytes content, List<Event> events) {
        public Result {
            events = List.copyOf(events);
        }

        /** Creates a result without events. */
        public Result(Outcome outcome, Bytes content) {
            this(outcome, content, List.of());
        }
    }

    /** An event that an operation emitted with {@link io.pbft.checkpoint.State#emit}. */
    record Event(Bytes key, Bytes body) {
        /** Lies outside the keys of all services. */
        private static final Bytes GAP_KEY = Bytes.fromHex("ffff").concat(Bytes.utf8("pbft.gap"));

        /**
         * Returns the record that an activation has changed the data of a service without events. The event log stores it like
         * an event, but the watches of that service end at it (rule: migrations end watches).
         *
         * @param service the prefix of the service's keys, which is empty for the unnamed service
         */
        public static Event gap(Bytes service) {
            return new Event(GAP_KEY, service);
        }

        /** Also checks the client, because a state machine without named services may let its clients choose any key. */
        public static boolean isGap(int client, Bytes key) {
            return client >= Administrators.FIRST_ID && key.equals(GAP_KEY);
        }
    }

    /**
     * The driver has recorded this outcome for the running batch, and a quorum must confirm it before clients see it
     * (see spec/outcomes.md). The input precedes the batch's {@link Executed}.
     */
    record OutcomeChained(OutcomeRecord outcome) implements Input {}

    /**
     * The replicas do not confirm outcomes after the running batch, so a user's service may have diverged unnoticed. If the
     * next batch may start a chain of outcomes under these settings, it must therefore wait until the current state is a
     * stable checkpoint (rule: checkpoint before a jar change).
     */
    @SuppressWarnings("exports") // Only the driver creates this input.
    record UnconfirmedState(long seq, StoredSettings settings) implements Input {}

    /**
     * This replica has executed the running batch before, and the checksum that it stored then differs from the new
     * one. Clients may have received the earlier results, so a repair that is executing the batch must normally stop.
     * This cannot happen to a batch whose outcome is journaled, because that batch is not executed again.
     */
    record OutcomeDiffered(long seq) implements Input {}

    /** An {@link Effect.JournalConfirmation} completed. */
    record ConfirmationDurable(OutcomeCertificate certificate) implements Input {}

    /** An {@link Effect.TakeSnapshot} completed. The checkpoint is durable locally and has the given root. */
    record SnapshotTaken(long seq, Digest root) implements Input {}

    /** A state transfer needs the decisions after {@code afterSeq}, which the core requests from {@code peer}. */
    record DecisionsWanted(int peer, long afterSeq) implements Input {
        /** The maximum number of decisions in one response. */
        public static final int RESPONSE_MAX = 64;
    }

    /** A state transfer has computed its target and is writing it. The core lets it end or sets a later target. */
    record TransferFinishing() implements Input {}

    /**
     * An {@link Effect.InstallState} completed. The checkpoint's state is now the local state and is durable.
     *
     * @param systemEntries the system entries of the checkpoint, as a core wrote them into the snapshot
     */
    record StateInstalled(long seq, Digest root, List<StateView.Entry> systemEntries) implements Input {
        public StateInstalled {
            systemEntries = List.copyOf(systemEntries);
        }
    }
}

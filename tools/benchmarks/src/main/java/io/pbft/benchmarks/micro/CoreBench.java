package io.pbft.benchmarks.micro;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Verified;
import io.pbft.protocol.message.Batch;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.engine.Replica;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.concurrent.TimeUnit;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.BenchmarkMode;
import org.openjdk.jmh.annotations.Mode;
import org.openjdk.jmh.annotations.OutputTimeUnit;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;

/**
 * Benchmarks a backup's protocol core for one sequence number, from the proposal to the replies, including periodic
 * checkpoints. Journal writes complete immediately and signatures are constant, so only the protocol logic and the
 * creation and hashing of messages are measured. A sequence number consumes {@value #INPUTS_PER_SEQ} inputs: the proposal,
 * three PREPAREs and four COMMITs (including the backup's own), and the execution result.
 */
@State(Scope.Benchmark)
@BenchmarkMode(Mode.AverageTime)
@OutputTimeUnit(TimeUnit.MICROSECONDS)
public class CoreBench {
    static final int INPUTS_PER_SEQ = 9;

    private static final int SELF = 1;

    @Param({"1", "100"})
    int operations;

    private final Deque<Input> inputs = new ArrayDeque<>();
    private final Effects effects = new Effects();
    private MessageFactory messages;
    private Replica core;
    private long seq;
    private long nextRequestNumber;
    private long lastExecuted;

    @Setup
    public void setUp() {
        messages = new MessageFactory(false);
        ClusterConfig config = messages.config();
        core = new Replica(
                new Config(SELF, config.quorum(), config.clients().size(), config.parameters()), Recovered.nothing());
        seq = 0;
        nextRequestNumber = 1;
        inputs.clear();
        process(new Input.Tick(MessageFactory.TIME_MILLIS));
    }

    /** Returns the last executed sequence number, and fails if the core has stalled. */
    @Benchmark
    public long sequenceNumber() {
        Batch batch = messages.batch(nextRequestNumber, operations);
        nextRequestNumber += operations;
        seq++;
        receive(messages.proposal(seq, batch));
        for (int replica = 2; replica < MessageFactory.REPLICAS; replica++) {
            receive(messages.prepare(seq, batch.digest(), replica));
        }
        for (int replica = 0; replica < MessageFactory.REPLICAS; replica++) {
            if (replica != SELF) {
                receive(messages.commit(seq, batch.digest(), replica));
            }
        }
        if (lastExecuted != seq) {
            throw new IllegalStateException("executed up to " + lastExecuted + " of " + seq);
        }
        return lastExecuted;
    }

    private void receive(Verified<?> message) {
        process(new Input.Received(message));
    }

    private void process(Input first) {
        inputs.add(first);
        for (Input input = inputs.poll(); input != null; input = inputs.poll()) {
            core.step(input, effects);
            effects.drain().forEach(this::applyEffect);
        }
    }

    private void applyEffect(Effect effect) {
        if (effect instanceof Effect.JournalAndSend bind) {
            journalPromise(bind.promise());
        } else if (effect instanceof Effect.Execute execute) {
            lastExecuted = execute.seq();
            Input.Result result = new Input.Result(Outcome.EXECUTED, Bytes.EMPTY);
            inputs.add(new Input.Executed(
                    execute.seq(), Collections.nCopies(execute.calls().size(), result)));
        } else if (effect instanceof Effect.TakeSnapshot snapshot) {
            inputs.add(new Input.SnapshotTaken(snapshot.seq(), Digest.ZERO));
        }
    }

    private void journalPromise(Promise promise) {
        if (promise instanceof Promise.SendPrepare agree) {
            deliverToSelf(
                    messages.prepare(agree.prepare().seq(), agree.prepare().digest(), SELF));
        } else if (promise instanceof Promise.SendCommit commit) {
            deliverToSelf(messages.commit(commit.commit().seq(), commit.commit().digest(), SELF));
        } else if (promise instanceof Promise.SendCheckpoint vouch) {
            for (int replica = 0; replica < MessageFactory.REPLICAS; replica++) {
                deliverToSelf(messages.checkpoint(
                        vouch.checkpoint().seq(), vouch.checkpoint().state(), replica));
            }
        } else {
            throw new IllegalStateException("Unexpected promise: " + promise);
        }
    }

    private void deliverToSelf(Verified<?> message) {
        inputs.add(new Input.Received(message));
    }
}

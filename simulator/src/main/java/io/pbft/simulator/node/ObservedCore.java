package io.pbft.simulator.node;

import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.replica.core.Core;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.WrappedCore;

/**
 * Reports the effects of a correct core to the checkers, and the activity of any core to the trace. Not thread-safe.
 */
final class ObservedCore implements WrappedCore {
    private final Core core;
    private final World world;
    private final int replicaId;
    private final String name;
    private final boolean correct;
    private final RunObserver observer;
    private final Effects effects = new Effects();
    private final StatusTracer statusTracer;
    private long tickCount;

    ObservedCore(Core core, World world, ProcessHost node, RunObserver observer) {
        this.core = core;
        this.world = world;
        this.replicaId = node.index();
        this.name = node.name();
        this.correct = node.isCorrect();
        this.observer = observer;
        this.statusTracer = new StatusTracer(world.trace(), name);
        traceStatus();
    }

    private void traceStatus() {
        if (world.trace().keepsText()) {
            statusTracer.traceChanges(core.report(), tickCount);
        }
    }

    @Override
    public void step(Input input, Effects out) {
        if (correct && input instanceof Input.Received received) {
            if (received.message().message() instanceof ReadRequest request) {
                observer.onRead(replicaId, received.message().from().index(), request);
            } else if (received.message().message() instanceof Link proof) {
                observer.onTransitionProof(proof);
            }
        }
        if (correct && input instanceof Input.Executed executed) {
            observer.onResults(replicaId, executed);
        }
        core.step(input, effects);
        tickCount += input instanceof Input.Tick ? 1 : 0;
        traceStatus();
        for (Effect effect : effects.drain()) {
            if (effect instanceof Effect.Execute execute) {
                world.trace()
                        .recordEvent(
                                "execute", name, execute.seq(), execute.calls().size(), "");
            }
            if (correct) {
                reportEffect(effect);
            }
            out.add(effect);
        }
    }

    private void reportEffect(Effect effect) {
        observer.onEffect(replicaId, effect);
        if (effect instanceof Effect.Send send && send.message() instanceof BatchFetch fetch) {
            observer.onBatchFetch(replicaId, fetch, core.report().stableCheckpoint());
        } else if (effect instanceof Effect.ReportClientConflict conflict) {
            world.reactions()
                    .add(NodeId.replica(replicaId), "detected conflicting requests of client " + conflict.client(), "");
        } else if (effect instanceof Effect.PublishClientKeys serve) {
            observer.onAcceptedKeys(replicaId, core.report().lastExecuted(), serve.keys());
        } else if (effect instanceof Effect.Execute execute) {
            observer.onExecuted(replicaId, withoutOutcomes(execute));
        } else if (effect instanceof Effect.JournalAndSend journalAndSend
                && journalAndSend.promise() instanceof Promise.SendCheckpoint sendCheckpoint) {
            observer.onCheckpoint(
                    replicaId,
                    sendCheckpoint.checkpoint().seq(),
                    sendCheckpoint.checkpoint().state());
        }
    }

    /** Replicas agree on a batch even if only some of them have journaled its outcome. */
    private static Effect.Execute withoutOutcomes(Effect.Execute batch) {
        return new Effect.Execute(
                batch.seq(),
                batch.timeMillis(),
                batch.seed(),
                batch.calls(),
                batch.budget(),
                batch.revokedClients(),
                batch.ownership(),
                batch.orderedDigest());
    }

    @Override
    public Core delegate() {
        return core;
    }
}

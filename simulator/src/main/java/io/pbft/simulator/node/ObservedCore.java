package io.pbft.simulator.node;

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
    private final int index;
    private final String name;
    private final boolean correct;
    private final RunObserver observer;
    private final Effects effects = new Effects();
    private final StatusTracer statusTracer;
    private long coreTicks;

    ObservedCore(Core core, World world, ProcessHost node, RunObserver observer) {
        this.core = core;
        this.world = world;
        this.index = node.index();
        this.name = node.name();
        this.correct = node.isCorrect();
        this.observer = observer;
        this.statusTracer = new StatusTracer(world.trace(), name);
        traceStatus();
    }

    private void traceStatus() {
        if (world.trace().keepsText()) {
            statusTracer.traceChanges(core.report(), coreTicks);
        }
    }

    @Override
    public void step(Input input, Effects out) {
        if (correct
                && input instanceof Input.Received received
                && received.message().message() instanceof ReadRequest request) {
            observer.onRead(index, received.message().from().index(), request);
        }
        if (correct && input instanceof Input.Executed executed) {
            observer.subscriptions().onExecuted(executed);
        }
        core.step(input, effects);
        coreTicks += input instanceof Input.Tick ? 1 : 0;
        traceStatus();
        for (Effect effect : effects.drain()) {
            if (effect instanceof Effect.Execute execute) {
                world.trace()
                        .event("execute", name, execute.seq(), execute.calls().size(), "");
            }
            if (correct) {
                reportEffect(effect);
            }
            out.add(effect);
        }
    }

    private void reportEffect(Effect effect) {
        observer.onEffect(index, effect);
        if (effect instanceof Effect.Send send && send.message() instanceof BatchFetch fetch) {
            observer.onBatchFetch(index, fetch, core.report().stableCheckpoint());
        } else if (effect instanceof Effect.PublishClientKeys serve) {
            observer.onAcceptedKeys(index, core.report().lastExecuted(), serve.keys());
        } else if (effect instanceof Effect.Execute execute) {
            observer.onExecuted(index, execute);
        } else if (effect instanceof Effect.JournalAndSend bind
                && bind.promise() instanceof Promise.SendCheckpoint vouch) {
            observer.onCheckpoint(
                    index, vouch.checkpoint().seq(), vouch.checkpoint().state());
        }
    }

    @Override
    public Core delegate() {
        return core;
    }
}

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
final class WatchedCore implements WrappedCore {
    private final Core core;
    private final World world;
    private final int index;
    private final String name;
    private final boolean correct;
    private final Watch watch;
    private final Effects effects = new Effects();
    private final Standing standing;
    private long coreTicks;

    WatchedCore(Core core, World world, ProcessHost node, Watch watch) {
        this.core = core;
        this.world = world;
        this.index = node.index();
        this.name = node.name();
        this.correct = node.correct();
        this.watch = watch;
        this.standing = new Standing(world.trace(), name);
        look();
    }

    private void look() {
        if (world.trace().keepsText()) {
            standing.look(core.report(), coreTicks);
        }
    }

    @Override
    public void step(Input input, Effects out) {
        if (correct
                && input instanceof Input.Received received
                && received.message().message() instanceof ReadRequest request) {
            watch.asked(index, received.message().from().index(), request);
        }
        if (correct && input instanceof Input.Executed executed) {
            watch.followed().executed(executed);
        }
        core.step(input, effects);
        coreTicks += input instanceof Input.Tick ? 1 : 0;
        look();
        for (Effect effect : effects.drain()) {
            if (effect instanceof Effect.Execute execute) {
                world.trace()
                        .event("execute", name, execute.seq(), execute.calls().size(), "");
            }
            if (correct) {
                show(effect);
            }
            out.add(effect);
        }
    }

    private void show(Effect effect) {
        watch.wanted(index, effect);
        if (effect instanceof Effect.Send send && send.message() instanceof BatchFetch fetch) {
            watch.fetches(index, fetch, core.report().stableCheckpoint());
        } else if (effect instanceof Effect.Serve serve) {
            watch.serves(index, core.report().lastExecuted(), serve.keys());
        } else if (effect instanceof Effect.Execute execute) {
            watch.executed(index, execute);
        } else if (effect instanceof Effect.Bind bind && bind.promise() instanceof Promise.Vouch vouch) {
            watch.checkpoint(index, vouch.checkpoint().seq(), vouch.checkpoint().state());
        }
    }

    @Override
    public Core core() {
        return core;
    }
}

package io.pbft.replica.driver;

import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Ownership;
import io.pbft.replica.core.Core;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ReplicaReport;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/** A core that emits scripted effects and records its inputs. */
public final class ScriptedCore implements Core {
    public final List<Input> inputs = new ArrayList<>();
    /** The results of {@link #waitingOf}, by client. */
    public final Map<Integer, Integer> waiting = new HashMap<>();

    /** The result of {@link #mayRead}. */
    public Optional<Rights> mayRead = Optional.of(Rights.ALL);

    /** The result of {@link #ownership}. */
    public Ownership ownership = Ownership.NONE;

    /** The result of {@link #firstHeldSeq}. */
    public long firstHeldSeq = Long.MAX_VALUE;

    private final Function<Input, List<Effect>> script;

    ScriptedCore(Function<Input, List<Effect>> script) {
        this.script = script;
    }

    @Override
    public void step(Input input, Effects out) {
        inputs.add(input);
        script.apply(input).forEach(out::add);
    }

    @Override
    public long firstHeldSeq() {
        return firstHeldSeq;
    }

    @Override
    public ReplicaReport report() {
        return new ReplicaReport(
                0,
                ReplicaReport.Status.NORMAL,
                0,
                true,
                0,
                0,
                io.pbft.crypto.Digest.ZERO,
                inputs.size(),
                0,
                0,
                0,
                0,
                0,
                Map.of(),
                Optional.empty());
    }

    @Override
    public Optional<Rights> mayRead(int client) {
        return mayRead;
    }

    @Override
    public Ownership ownership() {
        return ownership;
    }

    @Override
    public int waitingOf(int client) {
        return waiting.getOrDefault(client, 0);
    }

    /** Returns the inputs of one type, in order. */
    public <T extends Input> List<T> learned(Class<T> kind) {
        return inputs.stream().filter(kind::isInstance).map(kind::cast).toList();
    }
}

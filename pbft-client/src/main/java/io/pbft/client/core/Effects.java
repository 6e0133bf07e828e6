package io.pbft.client.core;

import java.util.ArrayList;
import java.util.List;

/** Collects the effects of a step in order. Not thread-safe. */
public final class Effects {
    private final List<Effect> effects = new ArrayList<>();

    public void add(Effect effect) {
        effects.add(effect);
    }

    /** Removes and returns the collected effects. */
    public List<Effect> drain() {
        List<Effect> drained = List.copyOf(effects);
        effects.clear();
        return drained;
    }
}

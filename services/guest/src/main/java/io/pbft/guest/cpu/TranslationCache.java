package io.pbft.guest.cpu;

import io.pbft.checkpoint.StorageFailure;
import java.util.Arrays;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Decides which code is translated, and finds the translations. Both their total size and the rate at which they are
 * created are limited, so that a guest cannot exhaust the host's memory or time.
 */
final class TranslationCache {
    /** The limit on translated instructions, at which all translations are dropped. */
    static final int SIZE_MAX = 150_000;
    /** The number of instructions that the guest must execute to pay for one translation. */
    static final int INSTRUCTIONS_PER_TRANSLATION = 50_000;
    /** The number of translations that the guest can save up for. */
    static final int TRANSLATION_BURST_MAX = 128;

    private static final int CLASS_SIZE = 32;
    private static final int SLOTS = 1 << 16;

    private final int threshold;
    private final Function<FlowGraph, Region> translator;
    private final Region interpreter;
    /** The regions that match the current memory. Each is in the slot of its entry or in the neighboring slot. */
    private final Region[] active = new Region[SLOTS];
    /** How often blocks were interpreted. Blocks may share a slot, which only affects what is translated. */
    private final int[] counts = new int[SLOTS];
    /** All translations, which are reused after a change of the memory if their instructions are still the same. */
    private final Map<Long, Translation> translationsByAddress = new TreeMap<>();

    private @Nullable Object codeVersion;
    private int size;
    private long credit = (long) TRANSLATION_BURST_MAX * INSTRUCTIONS_PER_TRANSLATION;
    private long translations;
    private long failures;

    TranslationCache(Region interpreter, int threshold, Function<FlowGraph, Region> translator) {
        this.interpreter = interpreter;
        this.threshold = threshold;
        this.translator = translator;
    }

    long failures() {
        return failures;
    }

    long translations() {
        return translations;
    }

    /** Prepares for a run. Mappings cannot change during a run, and writable code is never translated. */
    void prepareRun(Memory memory) {
        if (codeVersion != memory.codeVersion()) {
            codeVersion = memory.codeVersion();
            Arrays.fill(active, interpreter);
        }
    }

    void addCredit(long instructions) {
        credit = Math.min(credit + instructions, (long) TRANSLATION_BURST_MAX * INSTRUCTIONS_PER_TRANSLATION);
    }

    Region find(long pc, Memory memory) {
        Region region = active[slot(pc)];
        return region.entry == pc ? region : findSlowly(pc, memory);
    }

    private Region findSlowly(long pc, Memory memory) {
        int slot = slot(pc);
        if (active[slot ^ 1].entry == pc) {
            return active[slot ^ 1];
        } else if (threshold == 0 || ++counts[slot] < threshold) {
            return interpreter;
        }
        counts[slot] = 1;
        int free = active[slot] == interpreter ? slot : slot ^ 1;
        if (active[free] != interpreter) {
            return interpreter;
        }
        Region region = translateOrInterpret(pc, memory);
        active[free] = region;
        return region;
    }

    /**
     * Replicas translate different code, so a failed translation must not affect the guest. Translation changes no
     * replicated state, and a failed attempt costs as much credit as a successful one.
     */
    private Region translateOrInterpret(long pc, Memory memory) {
        try {
            return translate(pc, memory);
        } catch (StorageFailure e) {
            throw e;
        } catch (RuntimeException | LinkageError e) {
            failures++;
            return interpreter;
        }
    }

    private Region translate(long pc, Memory memory) {
        Translation translation = translationsByAddress.get(pc);
        if (translation == null || !translation.matches(memory)) {
            if (credit < INSTRUCTIONS_PER_TRANSLATION || !memory.isConstantCode(pc)) {
                return interpreter;
            }
            credit -= INSTRUCTIONS_PER_TRANSLATION;
            FlowGraph graph = new FlowGraph(memory, pc, block -> counts[slot(block)] > 0);
            if (size > SIZE_MAX) {
                translationsByAddress.clear();
                Arrays.fill(active, interpreter);
                size = 0;
            }
            translation = new Translation(graph, translator.apply(graph));
            translationsByAddress.put(pc, translation);
            size += graph.instructions.size() + CLASS_SIZE;
            translations++;
        }
        // The other blocks are about to reach the threshold too, but need no regions of their own.
        for (long block : translation.blocks) {
            counts[slot(block)] = Math.min(counts[slot(block)], 1);
        }
        return translation.region;
    }

    private static int slot(long pc) {
        return (int) (pc >>> 1 ^ pc >>> 17) & (SLOTS - 1);
    }
}

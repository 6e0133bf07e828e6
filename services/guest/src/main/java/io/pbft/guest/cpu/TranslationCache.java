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
    static final int INSTRUCTIONS_MAX = 150_000;
    /** The number of instructions that the guest must execute to pay for one translation. */
    static final int INSTRUCTIONS_PER_TRANSLATION = 50_000;
    /** The number of translations that the guest can save up for. */
    static final int TRANSLATION_BURST_MAX = 128;

    private static final int CLASS_OVERHEAD_INSTRUCTIONS = 32;
    private static final int SLOTS = 1 << 16;

    private final int threshold;
    private final Function<FlowGraph, CodeRegion> translator;
    private final CodeRegion interpreter;
    /** The regions that match the current memory. Each is in the slot of its entry or in the neighboring slot. */
    private final CodeRegion[] activeRegions = new CodeRegion[SLOTS];
    /** How often blocks were interpreted. Blocks may share a slot, which only affects when they are translated. */
    private final int[] executionCounts = new int[SLOTS];
    /** All translations, which are reused after a change of the memory if their instructions are still the same. */
    private final Map<Long, Translation> translationsByAddress = new TreeMap<>();

    private @Nullable Object codeVersion;
    private int instructionCount;
    private long translationCredit = (long) TRANSLATION_BURST_MAX * INSTRUCTIONS_PER_TRANSLATION;
    private long translationCount;
    private long failureCount;

    TranslationCache(CodeRegion interpreter, int threshold, Function<FlowGraph, CodeRegion> translator) {
        this.interpreter = interpreter;
        this.threshold = threshold;
        this.translator = translator;
    }

    long failureCount() {
        return failureCount;
    }

    long translationCount() {
        return translationCount;
    }

    /** Prepares for a run. Mappings cannot change during a run, and writable code is never translated. */
    void prepareRun(Memory memory) {
        if (codeVersion != memory.codeVersion()) {
            codeVersion = memory.codeVersion();
            Arrays.fill(activeRegions, interpreter);
        }
    }

    void addCredit(long instructions) {
        translationCredit =
                Math.min(translationCredit + instructions, (long) TRANSLATION_BURST_MAX * INSTRUCTIONS_PER_TRANSLATION);
    }

    CodeRegion find(long pc, Memory memory) {
        CodeRegion region = activeRegions[slot(pc)];
        return region.entryPc == pc ? region : findSlowly(pc, memory);
    }

    private CodeRegion findSlowly(long pc, Memory memory) {
        int slot = slot(pc);
        if (activeRegions[slot ^ 1].entryPc == pc) {
            return activeRegions[slot ^ 1];
        } else if (threshold == 0 || ++executionCounts[slot] < threshold) {
            return interpreter;
        }
        executionCounts[slot] = 1;
        int free = activeRegions[slot] == interpreter ? slot : slot ^ 1;
        if (activeRegions[free] != interpreter) {
            return interpreter;
        }
        CodeRegion region = translateOrInterpret(pc, memory);
        activeRegions[free] = region;
        return region;
    }

    /**
     * Replicas translate different code, so a failed translation must not affect the guest. Translation changes no
     * replicated state, and a failed attempt costs as much credit as a successful one.
     */
    private CodeRegion translateOrInterpret(long pc, Memory memory) {
        try {
            return translate(pc, memory);
        } catch (StorageFailure e) {
            throw e;
        } catch (RuntimeException | LinkageError e) {
            failureCount++;
            return interpreter;
        }
    }

    private CodeRegion translate(long pc, Memory memory) {
        Translation translation = translationsByAddress.get(pc);
        if (translation == null || !translation.matches(memory)) {
            if (translationCredit < INSTRUCTIONS_PER_TRANSLATION || !memory.isConstantCode(pc)) {
                return interpreter;
            }
            translationCredit -= INSTRUCTIONS_PER_TRANSLATION;
            FlowGraph graph = new FlowGraph(memory, pc, block -> executionCounts[slot(block)] > 0);
            if (instructionCount > INSTRUCTIONS_MAX) {
                translationsByAddress.clear();
                Arrays.fill(activeRegions, interpreter);
                instructionCount = 0;
            }
            translation = new Translation(graph, translator.apply(graph));
            translationsByAddress.put(pc, translation);
            instructionCount += graph.instructions.size() + CLASS_OVERHEAD_INSTRUCTIONS;
            translationCount++;
        }
        // The other blocks are about to reach the threshold too, but need no separate regions.
        for (long block : translation.blockStarts) {
            executionCounts[slot(block)] = Math.min(executionCounts[slot(block)], 1);
        }
        return translation.region;
    }

    private static int slot(long pc) {
        return (int) (pc >>> 1 ^ pc >>> 17) & (SLOTS - 1);
    }
}

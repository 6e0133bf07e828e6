package io.pbft.guest.cpu;

/** A translated region, with a compact copy of the instructions that it was generated from. */
final class Translation {
    final CodeRegion region;
    final long[] blockStarts;

    private final long[] addresses;
    private final int[] encodings;

    Translation(FlowGraph graph, CodeRegion region) {
        this.region = region;
        blockStarts = graph.blockStarts.stream().mapToLong(Long::longValue).toArray();
        addresses =
                graph.instructions.keySet().stream().mapToLong(Long::longValue).toArray();
        encodings =
                graph.instructions.values().stream().mapToInt(Instruction::bits).toArray();
    }

    /** Returns whether the memory contains these instructions as constant code. */
    boolean matches(Memory memory) {
        for (int i = 0; i < addresses.length; i++) {
            if (!memory.isConstantCode(addresses[i]) || memory.fetch(addresses[i]) != encodings[i]) {
                return false;
            }
        }
        return true;
    }
}

package io.pbft.protocol.membership;

/** The releases of pbft, each with the {@linkplain ClusterIds#generation generation} of the clusters that it creates. */
public enum Release {
    V0_1(0),
    V0_2(0),
    V0_3(1),
    V0_4(2),
    V0_5(3),
    V0_6(4),
    V0_7(5),
    V0_8(6),
    V0_9(6),
    V0_10(7),
    V0_11(8);

    /** The release of this build. */
    public static final Release CURRENT = values()[values().length - 1];

    private final int generation;

    Release(int generation) {
        this.generation = generation;
    }

    public int generation() {
        return generation;
    }
}

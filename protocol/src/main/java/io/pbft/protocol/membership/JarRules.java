package io.pbft.protocol.membership;

import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.Optional;
import org.jetbrains.annotations.ApiStatus;

/**
 * Internal. The rules that the activation of a pinned jar records, from feature level 4 on.
 *
 * @param level the feature level at the activation. It selects the jar's costs and messages, so that raising the
 *     cluster's level does not change the results of a jar that is already active
 * @param confirmsOutcomes whether a quorum must confirm the jar's outcomes before a replica reveals them
 * @param minSteps the least that an operation or timer of the jar costs in the batch budget
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
@JsonIgnoreProperties(ignoreUnknown = true)
public record JarRules(WorkLimits limits, int level, boolean confirmsOutcomes, int minSteps) {
    /** The level of an activation that recorded only limits. */
    public static final int FIRST_LEVEL = Feature.WORK_LIMITS.level();

    /** The highest minimum price, which is the whole budget of a batch. */
    public static final int MIN_STEPS_MAX = 1 << 23;

    public JarRules(WorkLimits limits, int level, boolean confirmsOutcomes) {
        this(limits, level, confirmsOutcomes, 0);
    }

    /** Returns the rules that an activation at this level records by default. */
    public static JarRules atLevel(int level, WorkLimits limits) {
        return new JarRules(limits, level, level > FIRST_LEVEL);
    }

    /** Returns the rules of an activation in a new cluster. */
    public static JarRules newest(WorkLimits limits) {
        return atLevel(FeatureLevel.NEWEST, limits);
    }

    public boolean has(Feature feature) {
        return feature.isActiveAt(level);
    }

    /** Returns whether the activation turned off a confirmation of outcomes that its level offers. */
    @JsonIgnore
    public boolean isOptedOut() {
        return has(Feature.JAR_LEVELS) && !confirmsOutcomes;
    }

    /** Appends the encoding, which at the first level is that of release 0.6.0. A zero byte stands for no rules. */
    public void put(WireWriter out) {
        out.u8(minSteps > 0 ? 3 : has(Feature.JAR_LEVELS) ? 2 : 1);
        limits.put(out);
        if (has(Feature.JAR_LEVELS)) {
            out.u32(level);
            out.bool(confirmsOutcomes);
        }
        if (minSteps > 0) {
            out.u32(minSteps);
        }
    }

    public static Optional<JarRules> read(WireReader in) {
        int format = in.u8("rules", 3);
        return switch (format) {
            case 0 -> Optional.empty();
            case 1 -> Optional.of(atLevel(FIRST_LEVEL, WorkLimits.read(in)));
            default ->
                Optional.of(new JarRules(
                        WorkLimits.read(in),
                        in.u32("level", FeatureLevel.NEWEST),
                        in.bool("confirms"),
                        format == 3 ? in.u32("minSteps", MIN_STEPS_MAX) : 0));
        };
    }
}

package io.pbft.protocol;

import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.Set;
import org.jetbrains.annotations.ApiStatus;

/**
 * The limit on the state's size and the disabled services, which administrators can change while the cluster runs.
 *
 * @param revision the number of changes so far, including the quotas that administrators have set
 * @param limitBytes the limit on the state's size, or 0 if there is none
 * @param stateBytes the size of the state, or 0 if there is no limit, because replicas then do not measure it
 * @param measuring whether the replicas are still measuring the existing state, so that {@code stateBytes} is too low
 */
public record ClusterSettings(
        long revision, long limitBytes, long stateBytes, boolean measuring, Set<BuiltInService> disabled) {
    public ClusterSettings {
        disabled = BuiltInService.fromMask(BuiltInService.toMask(disabled));
    }

    /** Internal. Returns the settings of a cluster whose administrators have never changed them. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static ClusterSettings initial(Set<BuiltInService> disabled) {
        return new ClusterSettings(0, 0, 0, false, disabled);
    }

    /** Internal. Encodes the settings. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public void put(WireWriter out) {
        out.i64(revision);
        out.i64(limitBytes);
        out.i64(stateBytes);
        out.bool(measuring);
        out.u8(BuiltInService.toMask(disabled));
    }

    /** Internal. Decodes the settings. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static ClusterSettings read(WireReader in) {
        return new ClusterSettings(
                in.i64("revision"),
                in.i64("limitBytes"),
                in.i64("stateBytes"),
                in.bool("measuring"),
                BuiltInService.fromMask(in.u8("disabled", 255)));
    }
}

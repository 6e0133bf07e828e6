package io.pbft.protocol.membership;

import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.Set;

/**
 * A change of the {@link io.pbft.protocol.ClusterSettings}, in the form that administrators sign.
 *
 * <p>The result contains the revision of the settings.
 *
 * @param revision the revision that it replaces. It has no effect on any other revision, which prevents replays
 * @param limitBytes the limit on the state's size, or 0 for none
 * @param validUntilMillis the agreed time at which the change expires, in milliseconds since 1970
 */
public record SettingsChange(long revision, long limitBytes, Set<BuiltInService> disabled, long validUntilMillis)
        implements SignableChange {
    @Override
    public String signingDomain() {
        return "pbft.settings.v1";
    }

    @Override
    public void put(WireWriter out) {
        out.i64(revision);
        out.i64(limitBytes);
        out.u8(BuiltInService.toMask(disabled));
        out.i64(validUntilMillis);
    }

    static SettingsChange read(WireReader in) {
        return new SettingsChange(
                in.i64("revision"),
                in.i64("limitBytes"),
                BuiltInService.fromMask(in.u8("disabled", 255)),
                in.i64("validUntilMillis"));
    }
}

package io.pbft.protocol.membership;

import io.pbft.protocol.governance.Action;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.Optional;

/**
 * A change of a service's pinned jar, in the form that administrators sign. It cannot take effect twice, because the
 * versions of a service only increase, even across a retirement.
 *
 * <p>The result contains the service's version.
 *
 * @param validUntilMillis the agreed time at which the change expires, in milliseconds since 1970
 */
public record JarChange(Action.ChangeJar action, long validUntilMillis) implements SignableChange {
    @Override
    public String signingDomain() {
        return "pbft.jar.v1";
    }

    @Override
    public void put(WireWriter out) {
        action.next().put(out);
        out.digest(action.replaced());
        action.limits().ifPresent(limits -> limits.put(out));
        if (action.minSteps() > 0) {
            out.bool(action.confirmsOutcomes());
            out.u32(action.minSteps());
        } else if (!action.confirmsOutcomes()) {
            out.bool(false); // The signatures do not cover the operation's code.
        }
        out.i64(validUntilMillis);
    }

    static JarChange read(WireReader in, boolean hasLimits, boolean confirmsOutcomes) {
        Action.ChangeJar action = new Action.ChangeJar(JarVersion.read(in), in.digest("replaced"));
        action = hasLimits ? action.withLimits(WorkLimits.read(in)) : action;
        if (!confirmsOutcomes) {
            in.u8("confirmsOutcomes", 0);
            action = action.withoutConfirmation();
        }
        return new JarChange(action, in.i64("validUntilMillis"));
    }

    static JarChange readWithPrice(WireReader in) {
        Action.ChangeJar action = new Action.ChangeJar(
                JarVersion.read(in),
                in.digest("replaced"),
                Optional.of(WorkLimits.read(in)),
                in.bool("confirmsOutcomes"));
        action = action.withMinSteps(in.u32("minSteps", JarRules.MIN_STEPS_MAX));
        return new JarChange(action, in.i64("validUntilMillis"));
    }
}

package io.pbft.protocol.membership;

import io.pbft.crypto.Digest;
import io.pbft.crypto.Signer;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;

/**
 * A change of a service's pinned jar, in the form that administrators sign. It cannot take effect twice, because the
 * versions of a service only increase, even across a retirement.
 *
 * @param validUntilMillis the agreed time at which the change expires, in milliseconds since 1970
 */
public record JarChange(Action.ChangeJar action, long validUntilMillis) implements SignableChange {
    private static final byte[] SIGNING_DOMAIN = "pbft.jar.v1".getBytes(StandardCharsets.US_ASCII);

    /** Signs this change with the given administrators' keys. */
    public ApprovedChange<JarChange> approve(Digest clusterId, List<Signer> signers) {
        return ApprovedChange.sign(this, clusterId, signers);
    }

    @Override
    public byte[] signingPayload(Digest clusterId) {
        return Approvals.signingPayload(SIGNING_DOMAIN, clusterId, this::put);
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

    static ApprovedChange<JarChange> read(WireReader in, boolean hasLimits, boolean confirmsOutcomes) {
        Action.ChangeJar action = new Action.ChangeJar(JarVersion.read(in), in.digest("replaced"));
        action = hasLimits ? action.withLimits(WorkLimits.read(in)) : action;
        if (!confirmsOutcomes) {
            in.u8("confirmsOutcomes", 0);
            action = action.withoutConfirmation();
        }
        return new ApprovedChange<>(new JarChange(action, in.i64("validUntilMillis")), Approvals.read(in));
    }

    static ApprovedChange<JarChange> readWithPrice(WireReader in) {
        Action.ChangeJar action = new Action.ChangeJar(
                JarVersion.read(in),
                in.digest("replaced"),
                Optional.of(WorkLimits.read(in)),
                in.bool("confirmsOutcomes"));
        action = action.withMinSteps(in.u32("minSteps", JarRules.MIN_STEPS_MAX));
        return new ApprovedChange<>(new JarChange(action, in.i64("validUntilMillis")), Approvals.read(in));
    }
}

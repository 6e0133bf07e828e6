package io.pbft.protocol.membership;

import io.pbft.crypto.Digest;
import io.pbft.crypto.Signer;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.wire.WireWriter;
import java.nio.charset.StandardCharsets;
import java.util.List;

/**
 * A change to the application's state, in the form that administrators sign. A replica converts an accepted proposal to the
 * same form, so the driver executes each kind of change in one place.
 */
public sealed interface SignableChange
        permits JarChange, QuotaChange, ServiceChange, SettingsChange, TimerCancellation {
    /** Converts an action to the change that has the same effect. */
    static SignableChange of(Action.Service action, long validUntilMillis) {
        return switch (action) {
            case Action.ActivateService it ->
                new ServiceChange(it.service(), it.fromVersion(), it.toVersion(), validUntilMillis);
            case Action.ChangeJar it -> new JarChange(it, validUntilMillis);
            case Action.ChangeSettings it ->
                new SettingsChange(it.revision(), it.limitBytes(), it.disabled(), validUntilMillis);
            case Action.CancelTimers it -> new TimerCancellation(it.client(), it.name(), validUntilMillis);
        };
    }

    /** Returns the agreed time after which the change has no effect, in milliseconds since 1970. */
    long validUntilMillis();

    /** Returns the prefix of the signed bytes. It differs for each kind of change, because no signature covers the code. */
    String signingDomain();

    void put(WireWriter out);

    /** Returns the bytes that administrators sign. */
    default byte[] signingPayload(Digest clusterId) {
        return Approvals.signingPayload(signingDomain().getBytes(StandardCharsets.US_ASCII), clusterId, this::put);
    }

    /** Signs this change with the given administrators' keys. */
    default ApprovedChange approve(Digest clusterId, List<Signer> signers) {
        return new ApprovedChange(this, Approvals.sign(signingPayload(clusterId), signers));
    }
}

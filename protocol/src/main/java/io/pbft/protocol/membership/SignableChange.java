package io.pbft.protocol.membership;

import io.pbft.crypto.Digest;
import io.pbft.protocol.wire.WireWriter;

/** A change to the application's state, in the form that administrators sign. */
public sealed interface SignableChange
        permits JarChange, QuotaChange, ServiceChange, SettingsChange, TimerCancellation {
    /** Returns the agreed time after which the change has no effect, in milliseconds since 1970. */
    long validUntilMillis();

    /** Returns the bytes that administrators sign. Their prefix differs for each kind of change. */
    byte[] signingPayload(Digest clusterId);

    void put(WireWriter out);
}

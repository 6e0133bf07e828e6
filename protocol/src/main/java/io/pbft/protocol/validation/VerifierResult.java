package io.pbft.protocol.validation;

import io.pbft.protocol.Rejection;
import io.pbft.protocol.Verified;
import io.pbft.protocol.Verifier;

/** The result of a {@link Verifier} check: either the verified message or the reason for its rejection. */
public sealed interface VerifierResult {
    record Accepted(Verified<?> message) implements VerifierResult {}

    /** A rejection. The {@code detail} gives the expected and actual values for logging. */
    record Rejected(Rejection reason, String detail) implements VerifierResult {}
}

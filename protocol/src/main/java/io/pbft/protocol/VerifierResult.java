package io.pbft.protocol;

import org.jetbrains.annotations.ApiStatus;

/** The result of a {@link Verifier} check: either the verified message or the reason for its rejection. */
@ApiStatus.Internal
@SuppressWarnings("exports")
public sealed interface VerifierResult {
    record Accepted(Verified<?> message) implements VerifierResult {}

    /** A rejection. The {@code detail} gives the expected and actual values for logging. */
    record Rejected(Rejection reason, String detail) implements VerifierResult {}
}

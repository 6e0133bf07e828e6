package io.pbft.client;

import io.pbft.protocol.service.Rejection;
import java.util.Optional;
import org.jetbrains.annotations.ApiStatus;

/**
 * Reports that the state machine failed the operation and its changes were rolled back. The message comes from the
 * state machine. Replicas agree on a failure in the same way as on a result.
 */
public final class OperationFailedException extends PbftException {
    private static final long serialVersionUID = 1L;

    private final transient Optional<Receipt> receipt;
    private final transient Optional<Certificate> certificate;

    OperationFailedException(String message, Optional<Receipt> receipt) {
        this(message, receipt, Optional.empty());
    }

    OperationFailedException(String message, Optional<Receipt> receipt, Optional<Certificate> certificate) {
        super(message);
        this.certificate = certificate;
        this.receipt = receipt;
    }

    /** Returns the code of a {@link Rejection}, with which the message also starts, or empty for a different failure. */
    public Optional<String> code() {
        return Rejection.codeOf(String.valueOf(getMessage()));
    }

    /** Internal. Returns this failure with a further sentence in its message. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public OperationFailedException withAdvice(String advice) {
        return new OperationFailedException(getMessage() + ". " + advice, receipt, certificate);
    }

    /** Returns the proof of the failure, or empty for an unordered read. */
    public Optional<Receipt> receipt() {
        return receipt;
    }

    /** Returns the proof of the failure of a {@link ReadMode#CERTIFIED} read, or empty for any other call. */
    public Optional<Certificate> certificate() {
        return certificate;
    }
}

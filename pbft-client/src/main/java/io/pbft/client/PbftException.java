package io.pbft.client;

import org.jspecify.annotations.Nullable;

/**
 * The base class of the client's unchecked exceptions. If a future fails, this exception is the cause of the {@link
 * java.util.concurrent.ExecutionException} or {@link java.util.concurrent.CompletionException}.
 */
public abstract sealed class PbftException extends RuntimeException
        permits ClosedException,
                ConfigException,
                EventsEndedException,
                NotAuthorisedException,
                NotSentException,
                OperationFailedException,
                OutcomeUnknownException,
                OverloadedException,
                ReadTimeoutException,
                RejectedException,
                WrongServiceException {
    private static final long serialVersionUID = 1L;

    static final String DEFERRED_MESSAGE =
            "the replicas are overloaded, or this client's organization has used up its ledger budget";

    PbftException(String message) {
        super(message);
    }

    PbftException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }

    /** Internal. Returns whether a timeout names requests that the replicas deferred as its cause. */
    public boolean isDeferred() {
        return String.valueOf(getMessage()).contains(DEFERRED_MESSAGE);
    }
}

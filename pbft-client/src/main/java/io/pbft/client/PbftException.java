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

    PbftException(String message) {
        super(message);
    }

    PbftException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}

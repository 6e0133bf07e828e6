package io.pbft.transport;

/** Reports that the transport cannot start. The message names the cause and a remedy. */
public final class TransportException extends RuntimeException {
    TransportException(String message, Throwable cause) {
        super(message, cause);
    }
}

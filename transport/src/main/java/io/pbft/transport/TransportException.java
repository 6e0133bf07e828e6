package io.pbft.transport;

/** Reports that the transport cannot start. The message names the address and a remedy. */
public final class TransportException extends RuntimeException {
    TransportException(String message, Throwable cause) {
        super(message, cause);
    }
}

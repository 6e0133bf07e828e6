package io.pbft.client;

/**
 * Reports that the cluster runs a different service than this client expects. The operation was executed and the
 * replicas agree on its result, but the result cannot be decoded. Thrown by {@link io.pbft.client.kv.KvClient} and
 * other typed clients.
 */
public final class WrongServiceException extends PbftException {
    private static final long serialVersionUID = 1L;

    /**
     * Creates the exception.
     *
     * @param message the expected service and the result that was received
     */
    public WrongServiceException(String message, Throwable cause) {
        super(message, cause);
    }
}

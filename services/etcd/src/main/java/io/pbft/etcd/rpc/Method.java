package io.pbft.etcd.rpc;

import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * A remote method.
 *
 * @param handlerFactory creates the handler for the requests of one call
 */
public record Method(Kind kind, Class<?> requestType, Function<Call, Handler> handlerFactory) {
    public enum Kind {
        /** One request has one response. */
        UNARY,
        /** Each request has one response, in order. The call ends after the last request's response. */
        PAIRED_STREAM,
        /** One request has any number of responses, which the handler sends through {@link Call#send}. */
        SUBSCRIPTION,
        /** The handler sends responses through {@link Call#send}, even after the client has stopped sending. */
        OPEN_ENDED_STREAM;

        public boolean hasSingleRequest() {
            return this == UNARY || this == SUBSCRIPTION;
        }
    }

    /** Handles the requests of one call. */
    public interface Handler {
        /** Returns the response to a request, or null in the future if there is none. A failure ends the call. */
        CompletableFuture<?> handle(Object request);
    }
}

package io.pbft.etcd.rpc;

import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.wire.MalformedMessageException;
import java.util.concurrent.CompletionException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The status with which a call fails. */
public final class RpcException extends RuntimeException {
    private static final long serialVersionUID = 1;
    private static final Logger LOG = LoggerFactory.getLogger(RpcException.class);

    private final GrpcStatusCode code;
    private final String text;

    public RpcException(GrpcStatusCode code, String text) {
        super(text, null, false, false);
        this.code = code;
        this.text = text;
    }

    /** Returns the status for a failure, and logs the failure if it is unexpected. */
    public static RpcException of(Throwable failure) {
        if (failure instanceof CompletionException && failure.getCause() != null) {
            return of(failure.getCause());
        } else if (failure instanceof RpcException rpc) {
            return rpc;
        } else if (failure instanceof EtcdException etcd) {
            return new RpcException(GrpcStatusCode.of(etcd.error().code()), String.valueOf(etcd.getMessage()));
        } else if (failure instanceof MalformedMessageException) {
            return new RpcException(
                    GrpcStatusCode.INVALID_ARGUMENT, "cannot decode the request: " + failure.getMessage());
        }
        LOG.error("An etcd request failed unexpectedly", failure);
        return new RpcException(GrpcStatusCode.INTERNAL, "pbft: internal error; see the log of the front end");
    }

    public static RpcException unsupported(String feature) {
        return new RpcException(GrpcStatusCode.UNIMPLEMENTED, "pbft: " + feature + " is not supported");
    }

    public GrpcStatusCode code() {
        return code;
    }

    /** Returns the message for the client. */
    public String text() {
        return text;
    }
}

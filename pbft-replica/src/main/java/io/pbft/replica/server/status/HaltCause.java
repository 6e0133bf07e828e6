package io.pbft.replica.server.status;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.protocol.ConfigException;
import io.pbft.replica.limits.ServiceCallTracker;
import io.pbft.replica.limits.ServiceCallTracker.Call;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.service.MissingJarError;
import io.pbft.replica.text.PlainText;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reports why a replica halted, in its status and its log. Stateless and thread-safe. */
public final class HaltCause {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicaServer.class);

    private HaltCause() {}

    /** Returns the text for the status. */
    static String text(Throwable cause) {
        return cause instanceof StorageFailure || cause instanceof ConfigException || cause instanceof MissingJarError
                ? String.valueOf(cause.getMessage())
                : cause.toString();
    }

    /** Logs the cause and the remedy. Must run on the driver's thread. */
    public static void log(int replica, Throwable cause) {
        Call call = ServiceCallTracker.ofThisThread().exhaustedCall();
        if (cause instanceof ConfigException || cause instanceof MissingJarError) {
            LOG.error("replica {} halted: {}", replica, cause.getMessage());
        } else if (cause instanceof StorageFailure) {
            LOG.error("replica {} halted, its disk failed: {}", replica, cause.getMessage(), cause);
        } else if (call != null) {
            LOG.error(
                    "replica {} halted with {} while {} was running the {} of client {} at sequence number {}. {}",
                    replica,
                    cause.toString(),
                    call.service().isEmpty() ? "the unnamed service" : "the service " + call.service(),
                    PlainText.toLowerCaseWords(call.kind().name()),
                    call.client(),
                    call.seq(),
                    remedy(replica, call),
                    cause);
        } else {
            LOG.error(
                    "replica {} halted because of an internal error: {};"
                            + " keep its data directory and log for a bug report, then restart it",
                    replica,
                    cause.toString(),
                    cause);
        }
    }

    private static String remedy(int replica, Call call) {
        if (call.kind() == ServiceCallTracker.Kind.QUERY) {
            return "Stop that client, because it would resend the query as an ordered call. Then restart the replica";
        }
        return "Restart it with a larger heap or stack. If no size suffices, repair the cluster with: pbft repair"
                + " prepare --dir D --id " + replica + " FILE";
    }
}

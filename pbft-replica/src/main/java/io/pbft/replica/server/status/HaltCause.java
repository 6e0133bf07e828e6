package io.pbft.replica.server.status;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.protocol.ConfigException;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.service.MissingJarError;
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

    /** Logs the position that a repair needs, because a service that exhausts the memory or the stack does so at every start. */
    public static void logRepairHint(int replica, long nextSeq) {
        LOG.error(
                "replica {} halted before it completed sequence number {}. If a service in the stack above"
                        + " halts every start there, repair the cluster with: pbft repair prepare --at {}"
                        + " --suspend SERVICE",
                replica,
                nextSeq,
                nextSeq);
    }

    /** Logs the cause and the remedy. */
    public static void log(int replica, Throwable cause) {
        if (cause instanceof ConfigException || cause instanceof MissingJarError) {
            LOG.error("replica {} halted: {}", replica, cause.getMessage());
        } else if (cause instanceof StorageFailure) {
            LOG.error("replica {} halted, its disk failed: {}", replica, cause.getMessage(), cause);
        } else {
            LOG.error(
                    "replica {} halted because of an internal error: {};"
                            + " keep its data directory and log for a bug report, then restart it",
                    replica,
                    cause.toString(),
                    cause);
        }
    }
}

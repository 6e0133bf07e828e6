package io.pbft.replica.server.status;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.protocol.ConfigException;
import io.pbft.replica.host.MissingJarError;
import io.pbft.replica.host.limits.ServiceCallTracker;
import io.pbft.replica.host.limits.ServiceCallTracker.Call;
import io.pbft.replica.server.ReplicaServer;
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
                : withoutValues(cause).toString();
    }

    /** A service halts its replica if it throws an {@link AssertionError}, whose message can quote stored values. */
    private static Throwable withoutValues(Throwable cause) {
        if (!(cause instanceof AssertionError)) {
            return cause;
        }
        Throwable copy = new AssertionError();
        copy.setStackTrace(cause.getStackTrace());
        return copy;
    }

    /** Logs the cause and the remedy. Must run on the driver's thread. */
    public static void log(int replica, Throwable cause) {
        Call call = ServiceCallTracker.ofThisThread().exhaustedCall();
        StorageFailure storage = cause instanceof StorageFailure failure ? failure : null;
        // A journal that lacks votes may be an old or second copy on a healthy disk, which the message explains.
        if (cause instanceof ConfigException
                || cause instanceof MissingJarError
                || (storage != null && storage.isDamageOf(StorageFailure.Part.JOURNAL))) {
            LOG.error("replica {} halted: {}", replica, cause.getMessage());
        } else if (storage != null && !storage.isInternal()) {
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
        } else if ((storage == null ? cause : storage.getCause()) instanceof OutOfMemoryError) {
            LOG.error(
                    "replica {} halted because it ran out of memory: {}. Restart it with more memory,"
                            + " for example with a larger -Xmx in PBFT_JAVA_OPTS",
                    replica,
                    text(cause),
                    cause);
        } else {
            LOG.error(
                    "replica {} halted because of an internal error: {};"
                            + " keep its data directory and log for a bug report, then restart it",
                    replica,
                    text(cause),
                    LOG.isDebugEnabled() ? cause : withoutValues(cause));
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

package io.pbft.transport;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.pbft.crypto.Bytes;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The {@linkplain ReplyGroupMember reply groups} that clients have announced to a replica. A connection joins at most one
 * group, and a group ends with its last connection. Thread-safe.
 *
 * <p>A reply is forwarded only to a connection that presented the same secret token as the addressee, so a client can
 * neither read nor withhold the replies of a different process.
 */
final class ReplicaReplyGroups {
    @GuardedBy("this")
    private final Map<Bytes, Group> groups = new TreeMap<>();

    private static final class Group {
        final Bytes token;
        int memberCount;

        /** The connection that most recently had to send its own reply. */
        volatile @Nullable PeerConnection carrier;

        Group(Bytes token) {
            this.token = token;
        }
    }

    /** Returns the role of a connection from a client. */
    ReplyGroupMember newMember() {
        return new Member();
    }

    private synchronized Group join(Bytes token) {
        Group group = groups.computeIfAbsent(token, Group::new);
        group.memberCount++;
        return group;
    }

    private synchronized void leave(Group group) {
        if (--group.memberCount == 0) {
            groups.remove(group.token);
        }
    }

    private final class Member implements ReplyGroupMember {
        private volatile @Nullable Group group;

        /** The number that the client gave this connection. It is written before {@link #group}. */
        private Bytes number = Bytes.EMPTY;

        @Override
        public boolean onGroupFrame(Bytes frame) {
            if (group != null || frame.size() != Long.BYTES + TOKEN_BYTES) {
                return false;
            }
            number = frame.slice(0, Long.BYTES);
            group = join(frame.slice(Long.BYTES, frame.size()));
            return true;
        }

        @Override
        public boolean tryForward(PeerConnection own, Bytes reply) {
            Group joined = group;
            if (joined == null || reply.size() > REPLY_BYTES_MAX) {
                return false;
            }
            PeerConnection carrier = joined.carrier;
            if (carrier != null && !carrier.equals(own) && carrier.tryAddToPendingWrite(addressed(reply))) {
                return true;
            }
            joined.carrier = own;
            return false;
        }

        private Bytes addressed(Bytes reply) {
            byte[] frame = new byte[Long.BYTES + reply.size()];
            number.copyTo(frame, 0);
            reply.copyTo(frame, Long.BYTES);
            return Bytes.wrap(frame);
        }

        @Override
        public void onClosed() {
            Group joined = group;
            if (joined != null) {
                group = null;
                leave(joined);
            }
        }
    }
}

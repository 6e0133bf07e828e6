package io.pbft.transport;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The {@linkplain ReplyGroupMember reply groups} that clients have announced to a replica. A connection joins at most one
 * group, and a group ends with its last connection. Thread-safe.
 *
 * <p>A reply is forwarded only to a connection that presented the same secret token as the addressee, so a client can
 * neither read nor withhold the replies of a different process. For the same reason, it cannot send requests in the name of a
 * different process.
 */
final class ReplicaReplyGroups {
    /** Keyed by the digest of the token, so that the duration of a lookup reveals nothing about other tokens. */
    @GuardedBy("this")
    private final Map<Digest, Group> groups = new TreeMap<>();

    private record Group(Digest id, Map<Long, PeerConnection> members, GroupCarrier carrier) {}

    /** Returns the role of a connection from a client. */
    ReplyGroupMember newMember() {
        return new Member();
    }

    /** Returns null if the number is taken. */
    private synchronized @Nullable Group join(Bytes token, long number, PeerConnection connection) {
        Group group = groups.computeIfAbsent(
                Digest.of(token), id -> new Group(id, new ConcurrentHashMap<>(), new GroupCarrier()));
        return group.members.putIfAbsent(number, connection) == null ? group : null;
    }

    private synchronized void leave(Group group, long number) {
        group.members.remove(number);
        if (group.members.isEmpty()) {
            groups.remove(group.id);
        }
    }

    private final class Member implements ReplyGroupMember {
        private volatile @Nullable Group group;

        /** The number that the client gave this connection. It is written before {@link #group}. */
        private long number;

        @Override
        public boolean onGroupFrame(PeerConnection own, Bytes frame) {
            Group joined = group;
            if (joined == null) {
                return frame.size() == Long.BYTES + TOKEN_BYTES && onJoin(own, frame);
            }
            // Every request is longer than a token, so this also rejects a second attempt to join.
            if (frame.size() <= Long.BYTES + TOKEN_BYTES) {
                return false;
            }
            PeerConnection sender = joined.members.get(frame.getLong(0));
            if (sender != null) {
                sender.groupRequest.offer(frame.view(Long.BYTES, frame.size()));
            }
            return true;
        }

        private boolean onJoin(PeerConnection own, Bytes frame) {
            number = frame.getLong(0);
            group = join(frame.view(Long.BYTES, frame.size()), number, own);
            if (group != null) {
                own.sendGroupFrame(JOINED);
            }
            return group != null;
        }

        @Override
        public boolean tryForward(PeerConnection own, Bytes reply) {
            Group joined = group;
            return joined != null && joined.carrier.tryForward(own, number, reply);
        }

        @Override
        public void onClosed() {
            Group joined = group;
            if (joined != null) {
                group = null;
                leave(joined, number);
            }
        }
    }
}

package io.pbft.zookeeper.tree;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Signature;
import io.pbft.zookeeper.tree.internal.Sessions;
import io.pbft.zookeeper.tree.internal.WriteOutcome;
import java.util.List;
import java.util.Optional;
import org.jetbrains.annotations.ApiStatus;

/** A change to the tree or to a session. */
@ApiStatus.Internal
@SuppressWarnings("exports")
public sealed interface Write {
    /**
     * The opcodes of writes, which also appear in a {@link WriteOutcome}. All except {@link #MOVE_SESSION} are
     * ZooKeeper's.
     */
    int CREATE = 1;

    int DELETE = 2;
    int SET_DATA = 5;
    int SET_ACL = 7;
    int CHECK = 13;
    int MULTI = 14;

    /** A create whose reply includes the Stat. */
    int CREATE_2 = 15;

    /** The opcode of every outcome of a failed multi. */
    int ERROR = -1;

    int OPEN_SESSION = -10;
    int CLOSE_SESSION = -11;
    int MOVE_SESSION = -12;

    int opcode();

    /**
     * @param opcode {@link #CREATE} or {@link #CREATE_2}
     * @param flags ZooKeeper's create mode, from 0 to 6
     * @param ttl the TTL in milliseconds, or -1 if the node has none
     */
    record Create(int opcode, String path, Optional<Bytes> data, List<Acl> acl, int flags, long ttl) implements Write {}

    /** @param version the expected version; in all writes, -1 matches any version */
    record Delete(String path, int version) implements Write {
        @Override
        public int opcode() {
            return DELETE;
        }
    }

    record SetData(String path, Optional<Bytes> data, int version) implements Write {
        @Override
        public int opcode() {
            return SET_DATA;
        }
    }

    record SetAcl(String path, List<Acl> acl, int version) implements Write {
        @Override
        public int opcode() {
            return SET_ACL;
        }
    }

    /** Makes a {@link Multi} conditional on a node's version. */
    record Check(String path, int version) implements Write {
        @Override
        public int opcode() {
            return CHECK;
        }
    }

    /** Executes several writes atomically. */
    record Multi(List<Write> parts) implements Write {
        @Override
        public int opcode() {
            return MULTI;
        }
    }

    /** @param key the public key that is derived from the session's password */
    record OpenSession(int timeoutMillis, Bytes key) implements Write {
        @Override
        public int opcode() {
            return OPEN_SESSION;
        }
    }

    /**
     * Moves a session to the front end that submits this write.
     *
     * @param proof the session key's signature of {@link Sessions#movePayload}
     */
    record MoveSession(int timeoutMillis, Bytes key, Signature proof) implements Write {
        @Override
        public int opcode() {
            return MOVE_SESSION;
        }
    }

    /** Closes the session and deletes its ephemeral nodes. */
    record CloseSession() implements Write {
        @Override
        public int opcode() {
            return CLOSE_SESSION;
        }
    }
}

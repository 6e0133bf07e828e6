package io.pbft.zookeeper.tree.internal;

/** The error codes of ZooKeeper's protocol. */
public final class Errors {
    public static final int OK = 0;
    static final int RUNTIME_INCONSISTENCY = -2;
    public static final int CONNECTION_LOSS = -4;
    public static final int MARSHALLING_ERROR = -5;
    public static final int UNIMPLEMENTED = -6;
    public static final int BAD_ARGUMENTS = -8;
    public static final int NO_NODE = -101;
    public static final int NO_AUTH = -102;
    static final int BAD_VERSION = -103;
    static final int NO_CHILDREN_FOR_EPHEMERALS = -108;
    static final int NODE_EXISTS = -110;
    static final int NOT_EMPTY = -111;
    public static final int SESSION_EXPIRED = -112;
    public static final int INVALID_ACL = -114;
    public static final int AUTH_FAILED = -115;
    public static final int SESSION_MOVED = -118;
    public static final int NO_WATCHER = -121;
    public static final int RECONFIG_DISABLED = -123;
    static final int QUOTA_EXCEEDED = -125;

    private Errors() {}
}

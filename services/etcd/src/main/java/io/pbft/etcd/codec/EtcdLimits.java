package io.pbft.etcd.codec;

/** The limits that the front end and the state machine share. */
public final class EtcdLimits {
    /** The size of a request that writes, as in etcd. */
    public static final int REQUEST_BYTES_MAX = 3 << 19;

    /** The operations in one branch of a transaction, including the levels around it, as in etcd. */
    public static final int BRANCH_OPS_MAX = 128;

    /** The comparisons and operations in all branches of a transaction together. */
    public static final int TXN_OPS_MAX = 8_192;

    public static final int KEY_BYTES_MAX = 4_000;

    /** The keys that one request deletes or compares, and the keys of one lease. */
    public static final int KEYS_MAX = 20_000;

    /** The largest value that pages contain. With its previous value, such a value still fits into one result. */
    public static final int INLINE_BYTES_MAX = 96 << 10;

    /** The size of the parts in which a larger value is stored and read. */
    public static final int VALUE_PART_BYTES = 192 << 10;

    /** The encoded calls of one command. A larger call is uploaded in parts of this size. */
    public static final int COMMAND_BYTES_MAX = 240 << 10;

    /** The calls of one command. */
    public static final int CALLS_MAX = 1_024;

    private EtcdLimits() {}
}

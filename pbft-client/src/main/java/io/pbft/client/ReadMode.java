package io.pbft.client;

/** The consistency guarantee of a read. */
public enum ReadMode {
    /** The read is ordered and executed like a write. It is linearizable and has a {@link Receipt}. */
    ORDERED,
    /**
     * A quorum of replicas replies from committed state. The read is linearizable, needs one round trip and has no
     * receipt. {@link Reply#seq()} names a state that has the result, so a watch can continue from it. If too few replies
     * match in time, or fewer than f + 1 of them come from the same state, the read falls back to ordering.
     */
    FAST,
    /**
     * At least f + 1 replicas, and therefore one correct replica, reply from committed state. The result was current at
     * some point, but it may be stale, and a later read may return an older state. {@link Reply#seq()} is a lower bound
     * for the state that was read. Without f + 1 matching replies, the read falls back to ordering, which needs a quorum. With a
     * pinned jar, replicas reply from their last confirmed state. If that state is unavailable, for example behind an
     * unconfirmed administrative request, the read waits. Once the confirmation is overdue, new reads fail immediately with a
     * {@link ReadTimeoutException}.
     */
    STALE,
    /**
     * Like {@link #FAST}, but the matching replies may come from different states, so fewer reads are ordered under write
     * load. {@link Reply#seq()} is only a lower bound, and a watch from it may repeat events that the result reflects.
     */
    FAST_RESULT_ONLY,
    /**
     * A quorum of replicas signs the result, so that anyone can verify {@link Reply#certificate()} offline. The read is
     * linearizable and never ordered, so it adds nothing to a journal or ledger. The query sees this machine's time, which
     * is also {@link Reply#timeMillis()}, and {@link Reply#seq()} is 0. The query of a pinned jar may use at most 200,000
     * steps. The read fails immediately with a {@link ReadTimeoutException} if this machine's clock is wrong, or if too few
     * replicas run release 0.11.0 or later.
     */
    CERTIFIED
}

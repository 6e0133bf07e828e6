package io.pbft.replica;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Ownership;
import io.pbft.protocol.ledger.FiredTimer;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.jetbrains.annotations.ApiStatus;
import org.jspecify.annotations.Nullable;

/**
 * A client operation and its execution context. Replicas create operations, and state machine tests can create their
 * own:
 *
 * <pre>{@code
 * machine.apply(Operation.of(payload).withClient(3), state);
 * }</pre>
 *
 * <p>Immutable; the {@code with} methods return modified copies.
 *
 * @param client the ID of the client, authenticated by its signature
 * @param seq the sequence number of the batch; for a query, the last executed sequence number
 * @param timeMillis the agreed time in milliseconds since 1970, which never decreases and is identical on all replicas
 * @param seed 32 bytes that are identical on all replicas and for all operations of a batch. Use {@link #newRandom} for
 *     values that must differ between operations
 * @param rights the permissions that administrators granted the client. They are identical on all replicas, and the
 *     application decides how to enforce them
 * @param resultBytesMax the size of the largest result that the client can receive, which is identical on all replicas.
 *     It is below {@link Limits#RESULT_BYTES_MAX} if too many results are unacknowledged. An operation with a larger
 *     result is rolled back after it has run, so check this value before expensive work
 * @param revokedClients the clients that a cluster with a charter has revoked, and otherwise empty. A layer that stores
 *     operations for later, like timers, must not run theirs. The set must be immutable
 * @param disabledServices the built-in services that {@link io.pbft.replica.service.Services} must reject. A layer
 *     passes them on if it derives its operations with the {@code with} methods. The set must be immutable
 * @param ownership internal; use {@link #organization} and {@link #organizations}
 * @param position internal; distinguishes the operations of a batch for {@link #newRandom}. It is the operation's index in its
 *     batch, followed by the indexes that layers add, as four-byte big-endian numbers. {@link #equals} ignores it
 */
public record Operation(
        Bytes payload,
        int client,
        long seq,
        long timeMillis,
        Digest seed,
        Rights rights,
        int resultBytesMax,
        Set<Integer> revokedClients,
        Set<BuiltInService> disabledServices,
        Ownership ownership,
        Bytes position) {
    /** Creates an operation without a position. A layer must use the {@code with} methods, which preserve the position. */
    public Operation(
            Bytes payload,
            int client,
            long seq,
            long timeMillis,
            Digest seed,
            Rights rights,
            int resultBytesMax,
            Set<Integer> revokedClients,
            Set<BuiltInService> disabledServices,
            Ownership ownership) {
        this(
                payload,
                client,
                seq,
                timeMillis,
                seed,
                rights,
                resultBytesMax,
                revokedClients,
                disabledServices,
                ownership,
                Bytes.EMPTY);
    }

    /** Creates an operation in a cluster without disabled services or organizations. */
    public Operation(
            Bytes payload,
            int client,
            long seq,
            long timeMillis,
            Digest seed,
            Rights rights,
            int resultBytesMax,
            Set<Integer> revokedClients) {
        this(payload, client, seq, timeMillis, seed, rights, resultBytesMax, revokedClients, Set.of(), Ownership.NONE);
    }

    /** Creates an operation in a cluster without revoked clients. */
    public Operation(
            Bytes payload, int client, long seq, long timeMillis, Digest seed, Rights rights, int resultBytesMax) {
        this(payload, client, seq, timeMillis, seed, rights, resultBytesMax, Set.of());
    }

    /** Creates an operation whose result may have the maximum size. */
    public Operation(Bytes payload, int client, long seq, long timeMillis, Digest seed, Rights rights) {
        this(payload, client, seq, timeMillis, seed, rights, Limits.RESULT_BYTES_MAX);
    }

    /** Creates an operation of a client that has all permissions. */
    public Operation(Bytes payload, int client, long seq, long timeMillis, Digest seed) {
        this(payload, client, seq, timeMillis, seed, Rights.ALL);
    }

    /** Returns an operation of client 0, with all permissions, sequence number 1 and time 0. */
    public static Operation of(Bytes payload) {
        return new Operation(payload, 0, 1, 0, Digest.ZERO);
    }

    /**
     * Returns the payload. It is copied if it shares a larger buffer, so that retaining it does not retain the batch.
     */
    @Override
    public Bytes payload() {
        return payload.compact();
    }

    /**
     * Returns the payload without copying it. It shares memory with the whole batch, so do not retain it after the
     * call. Writing it to the state, emitting it or returning it as a result is safe.
     */
    public Bytes payloadView() {
        return payload;
    }

    /**
     * Returns whether this is the call of one of the service's own {@linkplain io.pbft.checkpoint.State#timers timers}, which no
     * client can imitate.
     */
    public boolean isTimer() {
        return client == FiredTimer.CLIENT;
    }

    /**
     * Returns the organization that owns the client. It is empty if the cluster has no charter, or if the client predates
     * the charter and has no owner. Record this name as the owner of an asset, because it outlasts the client.
     */
    public Optional<String> organization() {
        return ownership.ownerOf(client);
    }

    /**
     * Returns the names of the cluster's organizations in alphabetical order, or an empty list if it has no charter. Like
     * {@link #organization}, the list is identical on all replicas, and changes with the batch after the one that adopts
     * a proposal.
     *
     * <p>A name never denotes two organizations. If {@code acme} is expelled and that name is admitted again, a service
     * sees the newcomer as {@code acme.2}, unless the organizations vote to restore its earlier identity.
     */
    public List<String> organizations() {
        return ownership.organizations();
    }

    /**
     * Returns a generator whose values are identical on all replicas, and differ for each ordered operation, including those of
     * bundles and timers. Call this method once and pass the generator on, because each call starts the same sequence again.
     *
     * <p>The values suit IDs, but neither secrets nor lotteries. They derive from the digest of the batch, so the primary can
     * choose among many outcomes, and every replica and reader of the ledger can compute them. A client can predict them if it
     * guesses the batch and its time, which is easy on an idle cluster. The values of a query are always predictable.
     *
     * <p>Releases before 0.6.0 lack this method. In a pinned jar, it therefore fails on all replicas unless the jar was
     * activated at feature level 4. Other code halts a replica of an earlier release.
     */
    public OperationRandom newRandom() {
        return new OperationRandom(this);
    }

    /**
     * Returns a copy with its own {@linkplain #newRandom random values}. A layer that runs several operations for one calls
     * this method with a different index for each. Negative indexes are reserved for timers.
     */
    public Operation nested(int index) {
        Bytes step = Bytes.wrap(ByteBuffer.allocate(Integer.BYTES).putInt(index).array());
        return withPosition(position.concat(step));
    }

    private Operation withPosition(Bytes other) {
        return new Operation(
                payload,
                client,
                seq,
                timeMillis,
                seed,
                rights,
                resultBytesMax,
                revokedClients,
                disabledServices,
                ownership,
                other);
    }

    public Operation withPayload(Bytes other) {
        return new Operation(
                other,
                client,
                seq,
                timeMillis,
                seed,
                rights,
                resultBytesMax,
                revokedClients,
                disabledServices,
                ownership,
                position);
    }

    /** Returns a copy for a different client, whose owner becomes the {@link #organization}. */
    public Operation withClient(int other) {
        return new Operation(
                payload,
                other,
                seq,
                timeMillis,
                seed,
                rights,
                resultBytesMax,
                revokedClients,
                disabledServices,
                ownership,
                position);
    }

    public Operation withSeq(long other) {
        return new Operation(
                payload,
                client,
                other,
                timeMillis,
                seed,
                rights,
                resultBytesMax,
                revokedClients,
                disabledServices,
                ownership,
                position);
    }

    public Operation withTimeMillis(long other) {
        return new Operation(
                payload,
                client,
                seq,
                other,
                seed,
                rights,
                resultBytesMax,
                revokedClients,
                disabledServices,
                ownership,
                position);
    }

    public Operation withSeed(Digest other) {
        return new Operation(
                payload,
                client,
                seq,
                timeMillis,
                other,
                rights,
                resultBytesMax,
                revokedClients,
                disabledServices,
                ownership,
                position);
    }

    public Operation withRights(Rights other) {
        return new Operation(
                payload,
                client,
                seq,
                timeMillis,
                seed,
                other,
                resultBytesMax,
                revokedClients,
                disabledServices,
                ownership,
                position);
    }

    public Operation withResultBytesMax(int other) {
        return new Operation(
                payload,
                client,
                seq,
                timeMillis,
                seed,
                rights,
                other,
                revokedClients,
                disabledServices,
                ownership,
                position);
    }

    /** Returns a copy for tests, in which every client belongs to this organization. */
    public Operation withOrganization(String other) {
        return withOwnership(
                new Ownership(ownership.organizations(), Map.of(), Optional.of(other), ownership.granted()));
    }

    /** Returns a copy for tests, with a different list of {@link #organizations}. */
    public Operation withOrganizations(List<String> other) {
        return withOwnership(new Ownership(other, ownership.owners(), ownership.defaultOwner(), ownership.granted()));
    }

    /** Internal. Returns a copy with different organizations and owners. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public Operation withOwnership(Ownership other) {
        return new Operation(
                payload,
                client,
                seq,
                timeMillis,
                seed,
                rights,
                resultBytesMax,
                revokedClients,
                disabledServices,
                other,
                position);
    }

    private List<Object> comparedComponents() {
        return Arrays.asList(
                payload,
                client,
                seq,
                timeMillis,
                seed,
                rights,
                resultBytesMax,
                revokedClients,
                disabledServices,
                ownership);
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof Operation that && comparedComponents().equals(that.comparedComponents());
    }

    /** Keeps the value of release 0.5.0, because a service may derive a result from it. */
    @Override
    public int hashCode() {
        return comparedComponents().stream().mapToInt(Objects::hashCode).reduce(0, (hash, next) -> 31 * hash + next);
    }

    /** Keeps the text of release 0.4.0, because a service may include it in an error message, which is replicated. */
    @Override
    public String toString() {
        return "Operation[payload=" + payload + ", client=" + client + ", seq=" + seq + ", timeMillis=" + timeMillis
                + ", seed=" + seed + ", rights=" + rights + ", resultBytesMax=" + resultBytesMax + ", revokedClients="
                + revokedClients + "]";
    }
}

package io.pbft.replica.core.execution;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.client.LogBinding;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.IgnoreReason;
import io.pbft.replica.core.admin.Registry;
import io.pbft.replica.core.state.ReplicaState;
import java.util.Optional;

/**
 * Answers unordered reads from the local state (TOCS'02, section 6.1). A read is delayed while a batch is executing,
 * while the state is being replaced, or until the writes that it must observe are executed. Not thread-safe.
 */
public final class ReadHandler {
    private static final Bytes ERA_QUERY = new AdminOperation.ReadEraStatus().encode();
    private static final int REPEATED_READS_DIVISOR = 8;

    private final ReplicaState state;
    private final Registry registry;
    private final Execution execution;
    private final WaitingReads waitingReads;

    /** The certified reads to answer again. Behind a read that waits for several batches, they would skip states. */
    private final WaitingReads repeatedReads;

    public ReadHandler(ReplicaState state, Registry registry, Execution execution) {
        this.state = state;
        this.registry = registry;
        this.execution = execution;
        this.waitingReads = new WaitingReads(state.config.heap().reads());
        this.repeatedReads = new WaitingReads(state.config.heap().reads() / REPEATED_READS_DIVISOR);
    }

    /**
     * Handles an unordered read. An up-to-date read waits until this replica has executed every batch for which it had
     * promised a COMMIT when the read arrived. A quorum has promised a COMMIT for every acknowledged write, so any
     * quorum of read replies includes a correct replica that has executed the write.
     */
    public void onRead(NodeId client, ReadRequest request, Effects out) {
        if (state.isRejoining()) {
            state.countIgnored(IgnoreReason.READ_WHILE_REJOINING);
        } else if (client.index() >= Administrators.FIRST_ID) {
            serveEraQuery(client, request, out);
        } else if (state.mayEraHaveEnded() || !isForThisEra(request)) {
            // The client would count replies from two eras and could miss decisions of the later era.
            state.countIgnored(IgnoreReason.READ_ACROSS_ERA_BOUNDARY);
        } else if (!isTimely(request)) {
            // Before its first tick, the replica has no time, and a refusal would blame the client's clock.
            if (state.wallMillis() > 0) {
                out.add(new Effect.Send(client, Refusal.ofCertifiedRead(request.nonce())));
            }
        } else if (!execution.isExecutingBatch()
                && !state.isTransferringState()
                && state.lastExecuted() >= requiredSeq(request)) {
            runQuery(client.index(), request, out);
        } else {
            CheckpointCertificate installing = state.transferTarget();
            long installed = installing == null ? 0 : installing.seq();
            long afterSeq = Math.max(installed, Math.max(execution.runningSeq(), requiredSeq(request)));
            if (!waitingReads.add(new WaitingReads.PendingRead(afterSeq, client.index(), request))) {
                state.countIgnored(IgnoreReason.READ_QUEUE_FULL);
            }
        }
    }

    /** The answer to a certified read names this replica's era, from which an outdated client learns of it. */
    private boolean isForThisEra(ReadRequest request) {
        return request.certification().isPresent() || registry.reconfiguration().mayReadFromEra(request.era());
    }

    /** A certificate with a later time would look fresh for too long, and one with an earlier time would backdate the state. */
    private boolean isTimely(ReadRequest request) {
        return request.certification()
                .map(read -> Math.abs(read.timeMillis() - state.wallMillis()) <= state.parameters.clockSkewMillis())
                .orElse(true);
    }

    /**
     * Returns the sequence number that must be executed before the read is answered.
     *
     * <p>After a rollback to a checkpoint, even a stale read waits until the replica has executed the same batches
     * again. A client may trust this replica alone, so this may be the only replica that has executed an acknowledged
     * write. Other clients that query all replicas without waiting for COMMITs depend on it to report that write. See
     * "Immediate queries" in spec/reads.md.
     */
    private long requiredSeq(ReadRequest request) {
        return Math.max(state.highestExecuted(), request.upToDate() ? state.log.highestCommitSentSeq() : 0);
    }

    /**
     * Answers an administrator's query for the active era, which is the only unordered read that administrators may
     * send. It must work without ordering, because a new era may be unable to order anything until its newest member is
     * started with this response.
     */
    private void serveEraQuery(NodeId administrator, ReadRequest request, Effects out) {
        if (!registry.maySendRequests(administrator.index())
                || !request.operation().equals(ERA_QUERY)) {
            state.countIgnored(IgnoreReason.READ_FROM_ADMINISTRATOR);
            return;
        }
        reply(administrator, request, registry.reconfiguration().eraStatus().encode(), out);
    }

    private void reply(NodeId reader, ReadRequest request, Bytes result, Effects out) {
        out.add(new Effect.Send(
                reader,
                new ReadReply(
                        request.nonce(),
                        state.lastExecuted(),
                        state.agreedTimeMillis(),
                        Outcome.EXECUTED,
                        Digest.of(result),
                        request.fullResult() ? Optional.of(result) : Optional.empty())));
    }

    /**
     * Answers the waiting reads that have become ready, in queue order. No read is answered during a state transfer.
     * The old state may be incorrect, and the core does not know at which moment the store switches to the new one. A
     * reply could thus contain a result from one state with the sequence number of the other.
     */
    public void serveReadyReads(Effects out) {
        if (state.isTransferringState()) {
            return;
        }
        for (var read = waitingReads.poll(state.lastExecuted());
                read != null;
                read = waitingReads.poll(state.lastExecuted())) {
            runQuery(read.client(), read.request(), out);
        }
        for (var read = repeatedReads.poll(state.lastExecuted());
                read != null;
                read = repeatedReads.poll(state.lastExecuted())) {
            // In an idle cluster, the next batch may follow much later.
            if (isTimely(read.request()) && readPermissions(read.client()).isPresent()) {
                runQuery(read.client(), read.request(), out);
            }
        }
    }

    private void runQuery(int reader, ReadRequest request, Effects out) {
        // The client may have been revoked while the read was waiting.
        if (!registry.maySendRequests(reader)) {
            state.countIgnored(IgnoreReason.READ_FROM_INACTIVE_CLIENT);
            return;
        }
        Optional<Bytes> binding = request.operation().equals(LogBinding.QUERY)
                        && request.certification().isEmpty()
                ? state.clientTable.logs.answer(reader, registry.permissions(reader))
                : Optional.empty();
        if (binding.isPresent()) {
            reply(NodeId.client(reader), request, binding.get(), out);
            return;
        }
        out.add(new Effect.RunQuery(
                reader,
                request.nonce(),
                state.lastExecuted(),
                state.agreedTimeMillis(),
                request.fullResult(),
                request.operation(),
                registry.permissions(reader),
                registry.ownership(),
                request.upToDate(),
                request.certification()));
        request.nextRepeat()
                .ifPresent(next ->
                        repeatedReads.add(new WaitingReads.PendingRead(state.lastExecuted() + 1, reader, next)));
    }

    /** Implements {@link io.pbft.replica.core.Core#mayRead}, consistently with {@link #onRead} and {@link #runQuery}. */
    public Optional<Rights> readPermissions(int client) {
        boolean canReply = !state.isRejoining() && !state.isTransferringState() && !state.mayEraHaveEnded();
        return canReply && registry.maySendRequests(client)
                ? Optional.of(registry.permissions(client))
                : Optional.empty();
    }
}

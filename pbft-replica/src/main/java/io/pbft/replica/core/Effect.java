package io.pbft.replica.core;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Ownership;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.ledger.LedgerEntry;
import io.pbft.protocol.ledger.LedgerFrontier;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.OutcomeCertificate;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.ReadRequest.Certification;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.repair.KeptState;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * An action that the core requests from its driver. The driver performs effects in the order in which they were
 * emitted.
 */
public sealed interface Effect {
    /** Signs, journals and sends a {@link io.pbft.replica.core.Promise}. */
    record JournalAndSend(Promise promise) implements Effect {}

    /**
     * Sends a message to one node. The message may be lost or duplicated. It never carries a new vote, which needs
     * {@link JournalAndSend}.
     */
    record Send(NodeId to, Message message) implements Effect {}

    /** Sends a message to all other replicas, under the same rules as {@link Send}. */
    record Broadcast(Message message) implements Effect {}

    /**
     * Runs operations on the state machine and responds with {@link Input.Executed}. Each sequence number is emitted
     * once, in ascending order and without gaps. If a result does not fit into {@code budget}, the operation is rolled
     * back and its outcome is {@link Outcome#RESULTS_FULL}.
     *
     * @param revokedClients an immutable set; see {@link io.pbft.replica.Operation#revokedClients}
     * @param orderedDigest the digest of the committed batch. The seed is the digest of the batch as the ledger records
     *     it, so the two differ if the ledger omits a request
     * @param parentOutcome the digest of the last recorded outcome. If this batch's outcome is recorded too, its digest
     *     covers that parent, so the outcomes form a <em>chain</em> (see spec/outcomes.md)
     * @param outcomeBytes the limit on the size of a recorded outcome. Once the batch reaches it, the remaining calls
     *     are deferred to a later batch
     * @param knownOutcome the outcome to apply instead of running the operations, if there is one
     */
    record Execute(
            long seq,
            long timeMillis,
            Digest seed,
            List<OperationCall> calls,
            ResultBudget budget,
            Set<Integer> revokedClients,
            Ownership ownership,
            Digest orderedDigest,
            Digest parentOutcome,
            long outcomeBytes,
            Optional<OutcomeRecord> knownOutcome)
            implements Effect {
        public Execute {
            calls = List.copyOf(calls);
        }

        public Execute(long seq, long timeMillis, Digest seed, List<OperationCall> calls, ResultBudget budget) {
            this(seq, timeMillis, seed, calls, budget, Collections.emptySortedSet(), Ownership.NONE, seed);
        }

        /** Creates a batch for a cluster that has not recorded any outcome. */
        public Execute(
                long seq,
                long timeMillis,
                Digest seed,
                List<OperationCall> calls,
                ResultBudget budget,
                Set<Integer> revokedClients,
                Ownership ownership,
                Digest orderedDigest) {
            this(
                    seq,
                    timeMillis,
                    seed,
                    calls,
                    budget,
                    revokedClients,
                    ownership,
                    orderedDigest,
                    Digest.ZERO,
                    Long.MAX_VALUE,
                    Optional.empty());
        }

        /** Returns whether the batch is executed as a null request, which fires no timers. */
        public boolean isNull() {
            return seed.equals(NewViewPlan.NULL_DIGEST);
        }
    }

    /** Journals a certificate, and responds with {@link Input.ConfirmationDurable}. */
    record JournalConfirmation(OutcomeCertificate certificate) implements Effect {}

    /**
     * An operation to run, with the permissions of its client.
     *
     * @param admin the decoded form of an administrator's operation, or null for the operation of a client or timer
     */
    record OperationCall(
            int client, Bytes operation, Rights permissions, AdminOperation.@Nullable ForApplication admin) {
        /** Decodes the operation if it is an administrator's. */
        public OperationCall(int client, Bytes operation, Rights permissions) {
            this(client, operation, permissions, decodeAdmin(client, operation));
        }

        public OperationCall(int client, Bytes operation) {
            this(client, operation, Rights.ALL);
        }

        private static AdminOperation.@Nullable ForApplication decodeAdmin(int client, Bytes operation) {
            if (client < Administrators.FIRST_ID || client == FiredTimer.CLIENT) {
                return null;
            }
            if (AdminOperation.decode(operation) instanceof AdminOperation.ForApplication admin) {
                return admin;
            }
            throw new InvariantViolation("the application cannot execute an operation of the registry");
        }
    }

    /** Verifies a locally reassembled proposed batch and delivers it to the core as if {@code from} had sent it in full. */
    record VerifyProposedBatch(NodeId from, ProposedBatch proposedBatch) implements Effect {}

    /**
     * Signs a request as this replica and sends it to all replicas. A {@link io.pbft.replica.core.engine.Learner} uses
     * it to report that it is ready.
     */
    record SubmitRequest(Request request) implements Effect {}

    /**
     * Stores the ledger's entry that follows {@code before}, with the batch and the reply leaves that it commits to.
     * The entry must be durable before the next {@link TakeSnapshot} is. After a restart or a rollback, an entry may be
     * emitted again.
     *
     * @param repair the encoded repair that follows the batch in the body, which is empty in an ordinary entry
     */
    record AppendLedger(LedgerFrontier before, LedgerEntry entry, Batch batch, List<ReplyLeaf> outcomes, Bytes repair)
            implements Effect {
        public AppendLedger {
            outcomes = List.copyOf(outcomes);
        }

        public AppendLedger(LedgerFrontier before, LedgerEntry entry, Batch batch, List<ReplyLeaf> outcomes) {
            this(before, entry, batch, outcomes, Bytes.EMPTY);
        }

        public long index() {
            return before.size();
        }
    }

    /**
     * Signs one Merkle tree over these replies and sends each client its part.
     *
     * @param tree that tree, if the core has already built it for the ledger
     */
    record SendReplies(long view, List<UnsignedReply> replies, Optional<ReplyTree> tree) implements Effect {
        public SendReplies {
            replies = List.copyOf(replies);
        }

        public SendReplies(long view, List<UnsignedReply> replies) {
            this(view, replies, Optional.empty());
        }
    }

    /**
     * A reply that is signed together with other replies. It carries the result if {@code fullResult} is set, and otherwise
     * only the result's digest.
     */
    record UnsignedReply(
            int client,
            long epoch,
            long number,
            long seq,
            long timeMillis,
            Digest operation,
            Outcome outcome,
            Bytes result,
            boolean fullResult) {}

    /**
     * Runs a query on the current state and sends the {@link io.pbft.protocol.message.client.ReadReply}.
     *
     * @param upToDate false if the query may run on the last confirmed state instead
     * @param certification present if the answer is a signed leaf instead
     */
    record RunQuery(
            int client,
            long nonce,
            long seq,
            long timeMillis,
            boolean fullResult,
            Bytes operation,
            Rights permissions,
            Ownership ownership,
            boolean upToDate,
            Optional<Certification> certification)
            implements Effect {
        public RunQuery(
                int client,
                long nonce,
                long seq,
                long timeMillis,
                boolean fullResult,
                Bytes operation,
                Rights permissions,
                Ownership ownership,
                boolean upToDate) {
            this(
                    client,
                    nonce,
                    seq,
                    timeMillis,
                    fullResult,
                    operation,
                    permissions,
                    ownership,
                    upToDate,
                    Optional.empty());
        }

        public RunQuery(
                int client,
                long nonce,
                long seq,
                long timeMillis,
                boolean fullResult,
                Bytes operation,
                Rights permissions) {
            this(client, nonce, seq, timeMillis, fullResult, operation, permissions, Ownership.NONE, true);
        }

        public RunQuery(int client, long nonce, long seq, long timeMillis, boolean fullResult, Bytes operation) {
            this(client, nonce, seq, timeMillis, fullResult, operation, Rights.ALL);
        }

        /** Returns this query for a different state. */
        public RunQuery at(long otherSeq, long otherMillis, Rights rights, Ownership owners) {
            return new RunQuery(
                    client,
                    nonce,
                    otherSeq,
                    otherMillis,
                    fullResult,
                    operation,
                    rights,
                    owners,
                    upToDate,
                    certification);
        }
    }

    /**
     * Gives the verifier and the transport the current client keys. It is emitted only if clients are registered in the
     * replicated state.
     *
     * @param successions the administrators' key changes, in order
     * @param observers the active clients that may copy the ledger
     */
    record PublishClientKeys(Map<Integer, PublicKey> keys, List<Succession> successions, List<Integer> observers)
            implements Effect {
        public PublishClientKeys {
            successions = List.copyOf(successions);
            observers = List.copyOf(observers);
            keys = java.util.Collections.unmodifiableMap(new TreeMap<>(keys));
        }
    }

    /**
     * Takes a checkpoint of the current state, which is the state after {@code seq}, and responds with {@link
     * Input.SnapshotTaken}.
     *
     * @param systemChanges see {@link io.pbft.checkpoint.store.StateStore#takeCheckpoint}
     */
    record TakeSnapshot(long seq, Map<Bytes, Optional<Bytes>> systemChanges) implements Effect {
        public TakeSnapshot {
            systemChanges = java.util.Collections.unmodifiableMap(new TreeMap<>(systemChanges));
        }
    }

    /**
     * Fetches the state of a certified checkpoint from the peers, installs it and responds with {@link
     * Input.StateInstalled}. It supersedes any state transfer in progress.
     *
     * @param kept the roots of the local checkpoints that must survive the transfer, by sequence number
     */
    record InstallState(CheckpointCertificate checkpoint, Map<Long, Digest> kept) implements Effect {
        public InstallState(CheckpointCertificate checkpoint) {
            this(checkpoint, new TreeMap<>());
        }
    }

    /**
     * Installs the state that a repair keeps. The repair contains it as changes to a stable checkpoint, which must be
     * the current state. The driver applies them, stores the result as a checkpoint and responds with
     * {@link Input.StateInstalled}.
     */
    record InstallKeptState(KeptState kept) implements Effect {}

    /**
     * Retires the pinned jar of a service before the next {@link Execute}, as part of a repair. It has no effect if the
     * service has no pinned jar.
     */
    record SuspendService(String service) implements Effect {}

    /**
     * Persists the proof of a stable checkpoint whose state is not yet durable on this replica. The proof must be
     * durable before any later promise. Otherwise a restarted replica would use the old window and discard the promises
     * above it.
     */
    record PersistStableProof(CheckpointCertificate stable) implements Effect {}

    /**
     * Allows the driver to delete the journal records and snapshots before a stable checkpoint whose state is durable
     * locally.
     */
    record TruncateJournal(CheckpointCertificate stable) implements Effect {}

    /**
     * Moves this replica to the next era, of which it is a member. The driver stops calling this core, persists the
     * transition proof and restarts the replica from its disk in the new era.
     */
    record EnterNextEra(Link proof) implements Effect {}

    /**
     * Stores evidence of equivocation: two statements from one replica that a correct replica would never both sign.
     */
    record StoreEvidence(Signed<?> first, Signed<?> second) implements Effect {}

    /**
     * Reports that a client signed two different requests with the same number, so that the driver can throttle it. A
     * correct client never does this.
     */
    record ReportClientConflict(int client) implements Effect {}

    /**
     * Reports an event to operators and tests. The driver also learns the current view from it, which it needs to
     * discard PRE-PREPAREs of other views without verifying them.
     */
    record ReportEvent(CoreEvent event, long view, long seq, String detail) implements Effect {}
}

package io.pbft.protocol;

import io.pbft.crypto.Digest;
import io.pbft.crypto.Signer;
import io.pbft.protocol.codec.SigningPayload;
import io.pbft.protocol.membership.LearnerIds;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import java.util.ArrayList;
import java.util.List;
import org.jetbrains.annotations.ApiStatus;

/**
 * Signs the statements of one replica or client. A node trusts itself, so the results are {@link Verified} by
 * construction. Thread-safe if the {@link Signer} is.
 *
 * <p>Methods throw {@link IllegalArgumentException} if the statement names a different signer, or if a PRE-PREPARE's
 * digest does not match its batch. Both indicate a bug in the local node.
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public final class Sealer {
    private final Digest clusterId;
    private final Digest eraId;
    private final NodeId self;
    private final Signer signer;

    /** Creates a sealer for a client, or for a replica in era 0. */
    public Sealer(Digest clusterId, NodeId self, Signer signer) {
        this(clusterId, clusterId, self, signer);
    }

    private Sealer(Digest clusterId, Digest eraId, NodeId self, Signer signer) {
        this.clusterId = clusterId;
        this.eraId = eraId;
        this.self = self;
        this.signer = signer;
    }

    /** Returns a sealer for the same node in the given era. */
    public Sealer in(Era era) {
        return era.number() == 0 ? this : new Sealer(clusterId, era.id(), self, signer);
    }

    public Digest clusterId() {
        return clusterId;
    }

    public NodeId self() {
        return self;
    }

    /** Returns a sealer for the client ID that this replica uses before it becomes a member; see {@link LearnerIds}. */
    public Sealer asLearner() {
        return new Sealer(clusterId, NodeId.client(LearnerIds.clientId(self.index())), signer);
    }

    /** Returns a sealer for the same node in a different cluster. Its signatures are invalid in this cluster. */
    public Sealer inCluster(Digest otherId) {
        return new Sealer(otherId, self, signer);
    }

    /** Returns a sealer for a different node of the same cluster, whose key the caller supplies. */
    public Sealer of(NodeId other, Signer otherSigner) {
        return new Sealer(clusterId, other, otherSigner);
    }

    public <S extends Statement> Verified<Signed<S>> seal(S statement) {
        return new Verified<>(self, sign(statement));
    }

    /** Signs a PRE-PREPARE and attaches its batch. */
    public Verified<ProposedBatch> propose(PrePrepare header, Batch batch) {
        if (!header.digest().equals(batch.digest())) {
            throw new IllegalArgumentException(header + " for a batch with digest " + batch.digest());
        }
        return new Verified<>(self, new ProposedBatch(sign(header), batch));
    }

    /** Signs each PRE-PREPARE of O and then the NEW-VIEW that contains them (OSDI'99, section 4.4). */
    public Verified<Signed<NewView>> newView(
            long view, List<Signed<ViewChange>> viewChanges, List<PrePrepare> prePrepares, int replica) {
        List<Signed<PrePrepare>> signed = new ArrayList<>(prePrepares.size());
        for (PrePrepare prePrepare : prePrepares) {
            signed.add(sign(prePrepare));
        }
        return seal(new NewView(view, viewChanges, signed, replica));
    }

    private <S extends Statement> Signed<S> sign(S statement) {
        if (!statement.signer().equals(self)) {
            throw new IllegalArgumentException(
                    self + " cannot sign for " + statement.signer() + ": " + statement.type());
        }
        return new Signed<>(
                statement,
                signer.sign(SigningPayload.of(Era.signatureScope(clusterId, eraId, statement.type()), statement)));
    }
}

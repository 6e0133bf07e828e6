package io.pbft.replica.core;

import io.pbft.crypto.Digest;
import io.pbft.protocol.Era;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Link;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import java.util.List;

/**
 * The configuration of a replica's protocol core.
 *
 * @param self the ID of this replica, which is a member of the era or a {@link io.pbft.replica.core.engine.Learner}
 * @param clients the number of registered clients
 * @param terms the execution parameters in ascending order of sequence number; the first entry applies from the start
 * @param founders the initial registrations in the replicated state
 * @param era the current era, which defines the voting members and the sequence number at which they start
 * @param links the transition proofs of the most recent eras, for peers that are still in an earlier era
 * @param heap the limits of this replica's queues
 */
public record Config(
        int self,
        Quorum quorum,
        int clients,
        ProtocolParameters parameters,
        List<ExecutionParameters> terms,
        GenesisRegistry founders,
        Era era,
        List<Link> links,
        ReplicaHeap heap) {
    public Config {
        if (self < 0
                || self >= Limits.REPLICAS_MAX
                || !quorum.equals(era.members().quorum())) {
            throw new IllegalArgumentException("replica " + self + " of " + quorum.replicas());
        }
        links = List.copyOf(links);
        terms = List.copyOf(terms);
        long previous = -1;
        for (ExecutionParameters next : terms) {
            if (next.afterSeq() <= previous || (previous < 0 && next.afterSeq() != 0)) {
                throw new IllegalArgumentException(
                        "terms after " + next.afterSeq() + " behind those after " + previous);
            }
            previous = next.afterSeq();
        }
        if (terms.isEmpty()) {
            throw new IllegalArgumentException("nothing is executed without terms");
        }
    }

    /** Creates a configuration with the largest queues. */
    public Config(
            int self,
            Quorum quorum,
            int clients,
            ProtocolParameters parameters,
            List<ExecutionParameters> terms,
            GenesisRegistry founders,
            Era era,
            List<Link> links) {
        this(self, quorum, clients, parameters, terms, founders, era, links, ReplicaHeap.LARGEST);
    }

    /** Creates a configuration for the first era of a cluster. */
    public Config(
            int self,
            Quorum quorum,
            int clients,
            ProtocolParameters parameters,
            List<ExecutionParameters> terms,
            GenesisRegistry founders) {
        this(self, quorum, clients, parameters, terms, founders, Era.first(Digest.ZERO, quorum.replicas()), List.of());
    }

    /**
     * Returns whether a regular checkpoint follows {@code seq}. Regular checkpoints are one checkpoint interval apart,
     * counted from the start of the era.
     */
    public boolean isCheckpoint(long seq) {
        return (seq - era.base().seq()) % parameters.checkpointInterval() == 0;
    }

    /** Returns the first regular checkpoint at or above {@code seq}. */
    public long checkpointFrom(long seq) {
        long interval = parameters.checkpointInterval();
        long behind = seq - era.base().seq();
        return era.base().seq() + (behind / interval + (behind % interval == 0 ? 0 : 1)) * interval;
    }

    /** Creates a configuration whose execution parameters never change. */
    public Config(int self, Quorum quorum, int clients, ProtocolParameters parameters) {
        this(
                self,
                quorum,
                clients,
                parameters,
                List.of(ExecutionParameters.of(0, clients, parameters)),
                GenesisRegistry.NONE);
    }
}

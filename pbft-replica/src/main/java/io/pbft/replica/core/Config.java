package io.pbft.replica.core;

import io.pbft.crypto.Digest;
import io.pbft.protocol.Era;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Link;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import java.util.List;

/**
 * Which replica this is, of how many, with which parameters, and how many clients are registered.
 *
 * @param self a member of the era, or one that is to join: {@link io.pbft.replica.core.engine.Learner}
 * @param terms what it executes under, in ascending order: the first from the beginning on
 * @param founders who is registered in the state at first
 * @param era the era that it is in: who votes, and from where on
 * @param links how the eras before came to this one, as far as this replica knows: for others that still have to
 */
public record Config(
        int self,
        Quorum quorum,
        int clients,
        ProtocolParameters parameters,
        List<ExecutionParameters> terms,
        GenesisRegistry founders,
        Era era,
        List<Link> links) {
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
            if (next.after() <= previous || (previous < 0 && next.after() != 0)) {
                throw new IllegalArgumentException("terms after " + next.after() + " behind those after " + previous);
            }
            previous = next.after();
        }
        if (terms.isEmpty()) {
            throw new IllegalArgumentException("nothing is executed without terms");
        }
    }

    /** One in the era with which its cluster began. */
    public Config(
            int self,
            Quorum quorum,
            int clients,
            ProtocolParameters parameters,
            List<ExecutionParameters> terms,
            GenesisRegistry founders) {
        this(self, quorum, clients, parameters, terms, founders, Era.first(Digest.ZERO, quorum.replicas()), List.of());
    }

    /** Whether there is a checkpoint after {@code seq}: one every K numbers, counted from where the era began. */
    public boolean isCheckpoint(long seq) {
        return (seq - era.base().seq()) % parameters.checkpointInterval() == 0;
    }

    /** The first checkpoint that is not below {@code seq}. */
    public long checkpointFrom(long seq) {
        long interval = parameters.checkpointInterval();
        long behind = seq - era.base().seq();
        return era.base().seq() + (behind / interval + (behind % interval == 0 ? 0 : 1)) * interval;
    }

    /** One whose clients do not stand in the state. */
    public Config(
            int self, Quorum quorum, int clients, ProtocolParameters parameters, List<ExecutionParameters> terms) {
        this(self, quorum, clients, parameters, terms, GenesisRegistry.NONE);
    }

    /** One that executes under these parameters from the beginning on. */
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

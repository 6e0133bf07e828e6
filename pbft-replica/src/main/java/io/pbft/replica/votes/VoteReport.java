package io.pbft.replica.votes;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import io.pbft.protocol.MessageType;
import java.util.List;
import java.util.Objects;

/**
 * One replica's observations of the votes of its peers.
 *
 * @param chainedSeq the last executed batch whose outcome needs OUTCOME votes, or 0
 * @param observations at most one for each peer and type of vote; none if there is nothing to judge the peer by
 * @param verified whether the replica has verified the signature of each reported match, which release 0.10.0 does not
 * @param idlePeers the peers from which no COMMIT has been due since they last connected
 */
@JsonIgnoreProperties(ignoreUnknown = true)
public record VoteReport(long chainedSeq, List<Observation> observations, boolean verified, List<Integer> idlePeers) {
    /** The types of vote that are observed. A primary's PRE-PREPARE counts as its PREPARE. */
    public static final List<MessageType> TYPES =
            List.of(MessageType.PREPARE, MessageType.COMMIT, MessageType.CHECKPOINT, MessageType.OUTCOME);

    /** The result of comparing a peer's recent votes of one type with the reporting replica's votes. */
    public enum Result {
        /** The votes arrive in time and match. The sequence number is that of the last one. */
        MATCHED,
        /** The votes match, but one of the last few was skipped. The sequence number is that of the last match. */
        INTERMITTENT,
        /**
         * A matching vote is overdue or has an invalid signature, or votes are skipped repeatedly. The sequence number
         * is that of the last vote that the replica expects.
         */
        MISSING,
        /** A vote differed from that of f + 1 replicas. The sequence number is that of the first such vote. */
        DIFFERED
    }

    /** An observation of one peer. */
    @JsonIgnoreProperties(ignoreUnknown = true)
    public record Observation(int peer, MessageType type, Result result, long seq) {}

    /** Drops the observations that this build does not understand, because a later release may add types and results. */
    public VoteReport {
        observations = observations.stream()
                .filter(each -> Objects.nonNull(each.result()) && TYPES.stream().anyMatch(type -> type == each.type()))
                .toList();
        idlePeers = List.copyOf(Objects.requireNonNullElse(idlePeers, List.of()));
    }

    public VoteReport(long chainedSeq, List<Observation> observations, boolean verified) {
        this(chainedSeq, observations, verified, List.of());
    }

    /** Returns whether the peer's votes of this type match, and include one at or above {@code fromSeq}. */
    public boolean hasMatch(int peer, MessageType type, long fromSeq) {
        return observations.stream()
                .anyMatch(each -> each.peer() == peer
                        && each.type() == type
                        && each.result() == Result.MATCHED
                        && each.seq() >= fromSeq);
    }
}

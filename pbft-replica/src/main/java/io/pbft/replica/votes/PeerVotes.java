package io.pbft.replica.votes;

import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Statement;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.OutcomeVote;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.Vote;
import io.pbft.protocol.validation.VerifierResult;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Input;
import io.pbft.replica.votes.VoteReport.Observation;
import io.pbft.replica.votes.VoteReport.Result;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Compares the votes of each peer with this replica's own votes, including the votes that arrive after a quorum. The protocol
 * discards those unverified, so each report first verifies the last match of every peer. See spec/diagnosis.md for the rules.
 *
 * <p>Thread-safe, because the verifier threads report the votes that they discard.
 */
public final class PeerVotes {
    /** How long a different or invalid vote is reported. */
    public static final long DIFFERENCE_MILLIS = 600_000;

    /** The own votes that are retained of each type. A distant peer can trail a busy cluster by more than one window. */
    private static final int OWN_VOTES_MAX = 4_096;

    /** The sequence numbers before a peer's last match that are searched for skipped votes. */
    private static final int HISTORY = 64;

    /** A correct replica that catches up skips one range of votes, so only this many ranges count as missing. */
    private static final int MISSING_GAPS = 4;

    /** A skipped vote keeps a peer from counting as matched for this many votes. */
    private static final int RUN_MIN = 8;

    private static final long NEVER = -1;

    private final int self;
    private final Members members;
    private final int faulty;
    private final int tickMillis;
    private final int statusIntervalMillis;
    private final long overdueMillis;

    /** The tables, in the order of {@link VoteReport#TYPES}. */
    private final List<Table> tables;

    private final Table checkpoints;

    /** The time until which each peer counts as waiting for a checkpoint, or 0 if it has not waited since it connected. */
    private final long[] waitsUntilMillis;

    /** The time in ticks, converted to milliseconds, so that a paused replica does not blame its peers for the pause. */
    private long nowMillis;

    private long ownVoteCount;
    private long chainedSeq;
    private long disputedSeq;
    private long disputedUntilMillis;

    public PeerVotes(Config config) {
        self = config.self();
        members = config.era().members();
        faulty = members.quorum().faulty();
        tickMillis = config.parameters().tickMillis();
        statusIntervalMillis = config.parameters().statusIntervalMillis();
        waitsUntilMillis = new long[members.idLimit()];
        overdueMillis = config.parameters().fairnessTimeoutMillis();
        tables = VoteReport.TYPES.stream()
                .map(type -> new Table(type, 2 * config.parameters().window()))
                .toList();
        checkpoints = tables.get(VoteReport.TYPES.indexOf(MessageType.CHECKPOINT));
    }

    /** Observes an input of the core. The replica's own votes are among the received messages. */
    public void onInput(Input input) {
        if (input instanceof Input.Received received) {
            onMessage(received.message().from(), received.message().message());
        } else if (input instanceof Input.Tick) {
            onTick();
        } else if (input instanceof Input.OutcomeChained chained) {
            onChained(chained.outcome().seq());
        } else if (input instanceof Input.ConnectionChanged connection && connection.up()) {
            onConnected(connection.replica());
        }
    }

    /** Observes a message, which need not have been verified. */
    public void onMessage(NodeId from, Message message) {
        if (!from.isReplica() || !members.has(from.index())) {
            return;
        }
        if (message instanceof Status status) {
            onStatus(from.index(), status);
        } else if (message instanceof Signed<?> signed
                && !(signed.statement() instanceof PrePrepare)
                && signed.statement().signer().equals(from)) {
            onVote(from.index(), signed.type(), signed);
        } else if (message instanceof ProposedBatch proposed && from.index() == self) {
            onVote(self, MessageType.PREPARE, proposed.prePrepare());
        }
    }

    private synchronized void onVote(int from, MessageType type, Signed<?> vote) {
        int index = VoteReport.TYPES.indexOf(type);
        if (index >= 0 && from == self) {
            tables.get(index).addOwn(vote.statement());
        } else if (index >= 0) {
            tables.get(index).addFromPeer(from, vote);
        }
    }

    private synchronized void onTick() {
        nowMillis += tickMillis;
    }

    private synchronized void onChained(long seq) {
        chainedSeq = seq;
    }

    private synchronized void onConnected(int peer) {
        if (members.has(peer)) {
            waitsUntilMillis[peer] = 0;
            tables.forEach(table -> table.rows[peer].onConnected());
        }
    }

    /** A replica that has caught up without voting, for example after a restart, never sends the votes that it skipped. */
    private synchronized void onStatus(int peer, Status status) {
        boolean startsToWait = status.awaitsCheckpoint() && waitsUntilMillis[peer] == 0;
        if (status.awaitsCheckpoint()) {
            waitsUntilMillis[peer] = nowMillis + 3L * statusIntervalMillis;
        }
        boolean canVote = !status.changingView() && nowMillis >= waitsUntilMillis[peer];
        for (Table table : tables) {
            if (startsToWait) {
                // A replica that has lost its journal may have looked caught up before it computed its rejoin bound.
                table.rows[peer].excused = false;
            } else if (canVote && status.lastExecuted() >= table.expectedSeq) {
                table.rows[peer].excuseOnce();
            }
        }
    }

    /** Returns the first batch for which a peer's OUTCOME has recently differed from this replica's, or 0. */
    public synchronized long differingOutcomeSeq() {
        return nowMillis < disputedUntilMillis ? disputedSeq : 0;
    }

    /** @param verifier verifies the messages of this era */
    public synchronized VoteReport report(Verifier verifier) {
        List<Observation> observations = new ArrayList<>();
        for (int peer : members.ids()) {
            if (peer != self) {
                for (Table table : tables) {
                    table.rows[peer].verifyLastMatch(verifier);
                    table.observe(peer).ifPresent(observations::add);
                }
            }
        }
        Table commits = tables.get(VoteReport.TYPES.indexOf(MessageType.COMMIT));
        List<Integer> idlePeers = members.ids().stream()
                .filter(peer -> peer != self && commits.expectedOrder <= commits.rows[peer].connectedOrder)
                .toList();
        return new VoteReport(chainedSeq, observations, true, idlePeers);
    }

    private static long seq(Statement statement) {
        if (statement instanceof Vote vote) {
            return vote.seq();
        }
        return statement instanceof Checkpoint checkpoint ? checkpoint.seq() : ((OutcomeVote) statement).seq();
    }

    /** Returns whether two votes of one table have the same sequence number and, if they have one, the same view or era. */
    private static boolean haveSamePosition(Statement a, Statement b) {
        return seq(a) == seq(b)
                && switch (a) {
                    case Vote vote -> vote.view() == ((Vote) b).view();
                    case OutcomeVote vote -> vote.era() == ((OutcomeVote) b).era();
                    default -> true;
                };
    }

    private static boolean haveSameContent(Statement a, Statement b) {
        if (a instanceof Vote vote) {
            return vote.digest().equals(((Vote) b).digest());
        }
        return a instanceof Checkpoint checkpoint
                ? checkpoint.matches((Checkpoint) b)
                : ((OutcomeVote) a).digest().equals(((OutcomeVote) b).digest());
    }

    /** A vote of this replica. {@code order} increases with every vote, whereas a new view repeats sequence numbers. */
    private static final class OwnVote {
        final Statement statement;
        final long order;
        final long millis;

        /** The peers whose votes match or differ, with one bit for each ID. */
        int matching;

        int differing;

        OwnVote(Statement statement, long order, long millis) {
            this.statement = statement;
            this.order = order;
            this.millis = millis;
        }

        boolean isSharedBy(int peers) {
            return Integer.bitCount(matching) >= peers;
        }
    }

    /** The votes of one type. Its arrays of votes are indexed by the sequence number modulo their length. */
    private final class Table {
        final MessageType type;
        final @Nullable OwnVote[] own = new OwnVote[OWN_VOTES_MAX];
        final Row[] rows = new Row[members.idLimit()];

        /** The last own vote that every peer is expected to match. */
        long expectedOrder;

        long expectedSeq;

        Table(MessageType type, int peerVotesMax) {
            this.type = type;
            for (int id = 0; id < rows.length; id++) {
                rows[id] = new Row(members.has(id) && id != self ? peerVotesMax : 1);
            }
        }

        void addOwn(Statement statement) {
            OwnVote vote = new OwnVote(statement, ++ownVoteCount, nowMillis);
            own[Math.floorMod(seq(statement), own.length)] = vote;
            int primary = statement instanceof Prepare prepare ? members.primary(prepare.view()) : self;
            for (int peer = 0; peer < rows.length; peer++) {
                Signed<?> earlier = rows[peer].votes[Math.floorMod(seq(statement), rows[peer].votes.length)];
                if (peer == primary && peer != self) {
                    // A PREPARE answers the primary's PRE-PREPARE, so the two match.
                    onMatch(vote, peer);
                } else if (earlier != null) {
                    compare(vote, peer, earlier);
                }
            }
        }

        /** Only the first vote for a position counts, as in the protocol. */
        void addFromPeer(int peer, Signed<?> signed) {
            Statement statement = signed.statement();
            Row row = rows[peer];
            int index = Math.floorMod(seq(statement), row.votes.length);
            Signed<?> earlier = row.votes[index];
            if (earlier == null || !haveSamePosition(earlier.statement(), statement)) {
                row.votes[index] = signed;
                OwnVote vote = own[Math.floorMod(seq(statement), own.length)];
                if (vote != null) {
                    compare(vote, peer, signed);
                }
            }
        }

        private void compare(OwnVote vote, int peer, Signed<?> signed) {
            Statement other = signed.statement();
            if (!haveSamePosition(vote.statement, other)) {
                return;
            }
            if (haveSameContent(vote.statement, other)) {
                if (vote.order > rows[peer].matchedOrder) {
                    rows[peer].uncheckedMatch = signed;
                }
                onMatch(vote, peer);
            } else if (type != MessageType.PREPARE) {
                // A faulty primary can make correct backups prepare different batches, so such a PREPARE is only
                // missing.
                vote.differing |= 1 << peer;
                judgeIfShared(vote);
                if (type == MessageType.OUTCOME) {
                    disputedSeq = differingOutcomeSeq() > 0 ? disputedSeq : seq(other);
                    disputedUntilMillis = nowMillis + DIFFERENCE_MILLIS;
                }
            }
        }

        private void onMatch(OwnVote vote, int peer) {
            if (type == MessageType.COMMIT && rows[peer].matchedSeq == 0) {
                // The peer may have fetched several states before it started to vote.
                checkpoints.rows[peer].excused = false;
            }
            rows[peer].onMatch(vote, expectedOrder);
            vote.matching |= 1 << peer;
            judgeIfShared(vote);
        }

        /**
         * Judges peers only by a vote that f + 1 replicas share. An outvoted replica would otherwise complain about all its
         * peers, and so would a replica that catches up, because no peer repeats old votes.
         */
        private void judgeIfShared(OwnVote vote) {
            if (!vote.isSharedBy(faulty)) {
                return;
            }
            for (; vote.differing != 0; vote.differing &= vote.differing - 1) {
                rows[Integer.numberOfTrailingZeros(vote.differing)].onDifference(seq(vote.statement));
            }
            if (vote.order > expectedOrder) {
                expectedOrder = vote.order;
                expectedSeq = seq(vote.statement);
                for (Row each : rows) {
                    if (each.matchedOrder < expectedOrder && each.waitingSinceMillis == NEVER) {
                        each.waitingSinceMillis = nowMillis;
                    }
                }
            }
        }

        Optional<Observation> observe(int peer) {
            Row row = rows[peer];
            long skipped = skippedVotes(peer);
            if (row.differs()) {
                return Optional.of(new Observation(peer, type, Result.DIFFERED, row.differedSeq));
            }
            if (nowMillis < row.invalidUntilMillis
                    || row.hasWaited(overdueMillis)
                    || Long.bitCount(skipped & ~(skipped << 1)) >= MISSING_GAPS) {
                return Optional.of(new Observation(peer, type, Result.MISSING, expectedSeq));
            }
            Result result = Long.numberOfTrailingZeros(skipped) < RUN_MIN ? Result.INTERMITTENT : Result.MATCHED;
            return Optional.of(new Observation(peer, type, result, row.matchedSeq))
                    .filter(any -> row.matchedSeq > 0);
        }

        /** Returns one bit for each expected vote between the peer's first and last match, starting at the last. */
        private long skippedVotes(int peer) {
            Row row = rows[peer];
            long skipped = 0;
            int count = 0;
            for (long seq = row.matchedSeq; seq > Math.max(0, row.matchedSeq - HISTORY); seq--) {
                OwnVote vote = own[Math.floorMod(seq, own.length)];
                if (vote != null
                        && seq(vote.statement) == seq
                        && vote.order > row.firstMatchedOrder
                        && vote.isSharedBy(faulty)) {
                    skipped |= (long) (~vote.matching >> peer & 1) << count++;
                }
            }
            return skipped;
        }
    }

    /** The votes of one type from one peer. */
    private final class Row {
        final @Nullable Signed<?>[] votes;
        long matchedOrder;

        /** The last own vote before the peer connected. */
        long connectedOrder;

        /** The first match since {@link #matchedSeq} was 0. */
        long firstMatchedOrder;

        /** The last match since the peer connected, or 0. */
        long matchedSeq;

        /** The time of the oldest expected vote after the last match. */
        long waitingSinceMillis = NEVER;

        /** The last match, until a report has verified it. */
        @Nullable
        Signed<?> uncheckedMatch;

        long invalidUntilMillis;
        long differedSeq;
        long differedMillis = NEVER;
        boolean reconnectedSinceDifference;
        boolean excused;

        Row(int votesMax) {
            votes = new Signed<?>[votesMax];
        }

        boolean hasWaited(long millis) {
            return waitingSinceMillis != NEVER && nowMillis - waitingSinceMillis >= millis;
        }

        boolean differs() {
            return differedMillis != NEVER && nowMillis - differedMillis < DIFFERENCE_MILLIS;
        }

        void onMatch(OwnVote vote, long expectedOrder) {
            if (vote.order > matchedOrder) {
                firstMatchedOrder = matchedSeq == 0 ? vote.order : firstMatchedOrder;
                matchedOrder = vote.order;
                matchedSeq = seq(vote.statement);
                waitingSinceMillis = vote.order >= expectedOrder ? NEVER : Math.max(waitingSinceMillis, vote.millis);
                differedMillis = reconnectedSinceDifference ? NEVER : differedMillis;
                excused = false;
            }
        }

        /** Later valid votes do not clear the result, because a peer could otherwise pass by signing only some votes. */
        void verifyLastMatch(Verifier verifier) {
            Signed<?> vote = uncheckedMatch;
            uncheckedMatch = null;
            if (vote != null && verifier.verify(vote.statement().signer(), vote) instanceof VerifierResult.Rejected) {
                invalidUntilMillis = nowMillis + DIFFERENCE_MILLIS;
            }
        }

        void onDifference(long seq) {
            differedSeq = differs() ? differedSeq : seq;
            differedMillis = nowMillis;
            reconnectedSinceDifference = false;
        }

        /** The peer may have restarted, so its earlier matches no longer count, and it gets some time to catch up. */
        void onConnected() {
            connectedOrder = ownVoteCount;
            matchedSeq = 0;
            uncheckedMatch = null;
            invalidUntilMillis = 0;
            excused = false;
            reconnectedSinceDifference = true;
            if (hasWaited(overdueMillis / 2)) {
                waitingSinceMillis = nowMillis - overdueMillis / 2;
            }
        }

        /** Stops waiting for votes that are probably not in flight. This never makes the peer count as matching. */
        void excuseOnce() {
            if (!excused && hasWaited(overdueMillis / 2)) {
                excused = true;
                matchedSeq = 0;
                waitingSinceMillis = NEVER;
            }
        }
    }
}

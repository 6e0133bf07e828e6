package io.pbft.simulator.check;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.Statement;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.Vote;
import java.util.HashMap;
import java.util.Map;

/**
 * A replica that lost its disk does not know what it has voted for. So it votes again only once its window begins beyond all of
 * that, in whichever era it is (docs/contributing/rules.md, lost disk). Such a replica counts as faulty, and no other checker hears
 * what it says. NOT thread-safe.
 */
public final class LostDisks {
    private final Findings findings;

    /** The highest number that each has voted for. */
    private final Map<Integer, Long> voted = new HashMap<>();

    /** What that was when its disk was lost. */
    private final Map<Integer, Long> forgotten = new HashMap<>();

    public LostDisks(Findings findings) {
        this.findings = findings;
    }

    void lost(int replica) {
        forgotten.put(replica, voted.getOrDefault(replica, 0L));
    }

    /** A replica whose disk is all that ever fails says this; {@code stable} is its stable checkpoint. */
    void sent(int replica, long stable, Message message) {
        if (message instanceof Proposal proposal) {
            said(replica, stable, proposal.prePrepare().statement());
        } else if (message instanceof Signed<?> signed) {
            said(replica, stable, signed.statement());
        }
    }

    private void said(int replica, long stable, Statement statement) {
        if (!(statement instanceof Vote vote) || !vote.signer().equals(NodeId.replica(replica))) {
            return;
        }
        long before = forgotten.getOrDefault(replica, 0L);
        if (stable < before) {
            findings.report(
                    Check.PROMISES,
                    "replica " + replica + " signs " + vote + " with a window that begins at " + stable
                            + ", and had voted up to " + before + " when it lost its disk");
        }
        voted.merge(replica, vote.seq(), Math::max);
    }
}

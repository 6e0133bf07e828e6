package io.pbft.replica.core.execution;

import io.pbft.protocol.message.OutcomeVote;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.replica.core.Concern;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.replicated.RepairRules;
import io.pbft.replica.core.state.ReplicaState;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the members that have accepted the pending repair. If the repair drops one of this replica's outcomes, any member
 * may have confirmed that outcome, and only that member knows (rule: repair waits for every member). Not thread-safe.
 */
public final class RepairAnnouncements {
    private final ReplicaState state;
    private final TreeSet<Integer> awaitedMembers = new TreeSet<>();
    private @Nullable OutcomeVote announcement;

    /** Earlier releases do not know the message, so a replica announces a repair only if some member waits for that. */
    private boolean isNeeded;

    private int reportedCount;

    RepairAnnouncements(ReplicaState state) {
        this.state = state;
    }

    public void recover(Recovered recovered) {
        recovered.repair().map(RepairFile::repair).ifPresent(repair -> {
            announcement = new OutcomeVote(repair.era(), repair.resumeSeq(), repair.digest(), state.self);
            isNeeded = RepairRules.needsEveryMember(
                    repair,
                    recovered.outcomes(),
                    recovered.checkpoints().stream().map(Signed::statement).toList(),
                    state.config.era(),
                    state.config.parameters());
            for (int id = 0; isNeeded && id < state.members.idLimit(); id++) {
                if (state.members.has(id) && id != state.self) {
                    awaitedMembers.add(id);
                }
            }
        });
    }

    Set<Integer> awaitedMembers() {
        return awaitedMembers;
    }

    public List<Concern> concerns() {
        return awaitedMembers.stream()
                .filter(id -> state.isRepairing())
                .map(id -> new Concern(Concern.Kind.REPAIR_AWAITS, id, 0))
                .toList();
    }

    public void onVote(OutcomeVote vote) {
        if (announcement != null && vote.digest().equals(announcement.digest())) {
            isNeeded = true;
            awaitedMembers.remove(vote.replica());
        }
    }

    public void onStatusInterval(Effects out) {
        if (announcement == null || !isNeeded || !state.isRepairing()) {
            return;
        }
        out.add(new Effect.JournalAndSend(new Promise.SendOutcome(announcement)));
        if (!awaitedMembers.isEmpty() && awaitedMembers.size() != reportedCount) {
            reportedCount = awaitedMembers.size();
            state.reportEvent(
                    out,
                    CoreEvent.REPAIR,
                    state.rejoinBound(),
                    "waiting until the replicas " + awaitedMembers + " accept the repair, because they may have"
                            + " acknowledged a batch that it drops");
        }
    }
}

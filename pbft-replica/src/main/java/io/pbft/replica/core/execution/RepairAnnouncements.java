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
import io.pbft.replica.core.admin.RepairRules;
import io.pbft.replica.core.state.ReplicaState;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the members that have accepted the pending repair (rule: repair waits for every member). Not thread-safe.
 *
 * <p>Suppose that the repair drops a batch whose outcome this replica has computed. Any member may have collected a
 * quorum of votes for that outcome and replied to a client, and its peers cannot detect that. Such a member rejects the
 * repair. This replica therefore signs the repaired state only after every member has announced that it accepted the
 * repair. The announcement is an OUTCOME message with the repair's digest.
 */
public final class RepairAnnouncements {
    private final ReplicaState state;
    private final TreeSet<Integer> awaitedMembers = new TreeSet<>();
    private @Nullable OutcomeVote announcement;

    /**
     * Whether this replica announces the repair. Earlier releases cannot decode an OUTCOME, so it does so only if a
     * member needs the announcements. Either this replica is waiting for them itself, or it has received one from a
     * peer.
     */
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

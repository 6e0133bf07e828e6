package io.pbft.cli.backup;

import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.disk.BackupFile;
import io.pbft.replica.server.disk.BackupJournal;
import io.pbft.replica.server.disk.BackupOrigin;
import io.pbft.support.cluster.KnownEras;
import java.util.ArrayList;
import java.util.List;

/**
 * Determines whether a set of backups holds every acknowledged write. That requires the complete journals of a quorum in
 * the era that follows the checkpoint.
 *
 * @param replicas the members of that era that supplied a complete journal
 * @param unnamed the number of journals from release 0.6.0, which do not name their replica
 * @param isUpToDate whether a quorum confirmed each backup when it was taken
 * @param repairs the origins that had accepted a repair that ends after the checkpoint
 */
public record JournalCoverage(
        List<Integer> replicas, long unnamed, int quorum, boolean isUpToDate, List<BackupOrigin> repairs) {
    static JournalCoverage of(BackupFile.Header header, List<ClusterConfig> trusted, List<BackupJournal> journals) {
        long signedIn = header.cluster().era().number();
        long era = BackupSource.endsEra(header.checkpoint(), signedIn) ? signedIn + 1 : signedIn;
        ClusterConfig members = new KnownEras(header.cluster(), trusted, List.of())
                .findConfig(
                        era,
                        journals.stream()
                                .flatMap(journal -> journal.transition().stream())
                                .toList())
                .orElse(header.cluster());
        List<BackupOrigin> origins =
                journals.stream().flatMap(journal -> journal.origin().stream()).toList();
        long fromDisk = journals.stream()
                .filter(journal -> !journal.equals(BackupJournal.EMPTY))
                .count();
        return new JournalCoverage(
                origins.stream()
                        .filter(origin -> origin.isComplete() && origin.era() == era)
                        .map(BackupOrigin::replica)
                        .filter(members.era().members().ids()::contains)
                        .distinct()
                        .sorted()
                        .toList(),
                fromDisk - origins.size(),
                members.quorum().quorum(),
                fromDisk == 0,
                origins.stream()
                        .filter(origin ->
                                origin.resumeSeq() > header.checkpoint().seq())
                        .toList());
    }

    /** Returns the warnings for a state that ends at {@code lastSeq}. */
    List<String> warnings(long lastSeq) {
        List<String> warnings = new ArrayList<>();
        if (!isUpToDate && replicas.size() + unnamed < quorum) {
            warnings.add(describeMissingJournals());
        }
        for (BackupOrigin origin : repairs) {
            String advice = " Otherwise, if the repair's review drops sequence number " + origin.firstDroppedSeq()
                    + ", pass --replay-until " + (origin.firstDroppedSeq() - 1) + ".";
            warnings.add("Replica " + origin.replica() + " reports a pending repair, but a backup neither suspends the"
                    + " faulty service nor has the state that the repair keeps. If the cluster can resume, finish the"
                    + " repair and back up again." + (origin.firstDroppedSeq() <= lastSeq ? advice : ""));
        }
        return warnings;
    }

    public String describeMissingJournals() {
        return "Only the backups of " + quorum + " replicas, taken after they stopped, are certain to hold every"
                + " acknowledged write, but you passed the complete journals of " + (replicas.size() + unnamed)
                + (replicas.isEmpty() ? "" : " (replica IDs: " + replicas + ")")
                + ". Add the backup of every other survivor with --other-backup, and omit none of the current files.";
    }
}

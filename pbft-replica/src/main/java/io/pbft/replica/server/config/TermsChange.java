package io.pbft.replica.server.config;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.codec.Codec;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.server.ReplicaFolder;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;

/**
 * Changes what replicas execute under ({@link ExecutionParameters}) while all of them are stopped. The new terms hold after a
 * sequence number that no replica can have reached yet, the same for all: so a replica that executes something again,
 * or catches up, does so as the others did.
 */
public final class TermsChange {
    private final ClusterConfig cluster;
    private final List<Present> present = new ArrayList<>();

    /**
     * What a folder has now.
     *
     * @param reached what its replica may have executed at most
     */
    private record Present(ReplicaFolder folder, List<ExecutionParameters> terms, long reached) {
        ExecutionParameters last() {
            return terms.get(terms.size() - 1);
        }

        /** The lowest number after which others can follow. */
        long lowest() {
            return Math.max(reached, last().after() + 1);
        }

        /** Whether its last terms can hold after {@code from} instead: nothing was executed that this would change. */
        boolean canMove(long from) {
            long first = Math.min(last().after(), from);
            return reached <= first && terms.get(terms.size() - 2).after() < first;
        }
    }

    /**
     * Looks at the folders and keeps nothing open.
     *
     * @param cluster as it was when the replicas ran last
     * @param folders of all replicas of this machine
     * @throws StorageFailure when one of them runs, or cannot be read
     */
    public TermsChange(ClusterConfig cluster, List<ReplicaFolder> folders) {
        this.cluster = cluster;
        for (ReplicaFolder folder : folders) {
            List<ExecutionParameters> terms =
                    Files.exists(folder.terms()) ? TermsFile.read(folder.terms()) : List.of(terms(0, cluster));
            present.add(new Present(folder, terms, reached(folder)));
        }
    }

    /** The end of the replica's window: nobody who counted on its vote has executed more. */
    private long reached(ReplicaFolder folder) {
        if (folder.isNew()) {
            return 0;
        }
        long highest = 0;
        for (JournalEntry entry : SegmentJournal.inspect(folder.path()).entries()) {
            highest = Math.max(highest, entry.seq());
            if (entry.kind() == JournalEntry.Kind.STABLE) {
                highest = Math.max(
                        highest,
                        Codec.decodeCheckpointCertificate(entry.content()).seq());
            }
        }
        return highest + cluster.parameters().window();
    }

    /** What follows from a configuration. Where the state says who the clients are, it also says how many. */
    static ExecutionParameters terms(long after, ClusterConfig cluster) {
        int clients = cluster.administrators().exist() ? 0 : cluster.clients().size();
        return ExecutionParameters.of(after, clients, cluster.parameters());
    }

    /** The lowest number after which a change can hold: the greatest of all machines' is the one for all of them. */
    public long lowest() {
        return present.stream().mapToLong(Present::lowest).max().orElse(0);
    }

    /**
     * After which number a change goes on that was cut short, or is whole already. Where a replica that lacks the new terms
     * has run on past that number, it has executed under the old ones, and the change begins anew.
     */
    private long begun(ExecutionParameters wanted) {
        long begun = 0;
        long passed = 0;
        for (Present each : present) {
            if (each.last().sameAs(wanted)) {
                begun = Math.max(begun, each.last().after());
            } else {
                passed = Math.max(passed, each.lowest());
            }
        }
        return begun > 0 && passed <= begun ? begun : lowest();
    }

    /**
     * Writes the terms of {@code next} into all folders. Those that have them already, after another number, get this one.
     *
     * @param after the number after which they hold; 0: that of the same change where it was cut short, or {@link #lowest}
     * @return that number
     * @throws IllegalArgumentException when a replica may have passed it; nothing is written then
     */
    public long apply(ClusterConfig next, long after) {
        ExecutionParameters wanted = terms(0, next);
        long from = after > 0 ? after : begun(wanted);
        for (Present each : changing(wanted, from)) {
            List<ExecutionParameters> terms = new ArrayList<>(each.terms());
            if (each.last().sameAs(wanted)) {
                terms.remove(terms.size() - 1);
            }
            terms.add(terms(from, next));
            TermsFile.write(each.folder().terms(), terms);
        }
        return from;
    }

    /**
     * Runs the checks of {@link #apply} for an explicit sequence number without writing anything.
     *
     * @throws IllegalArgumentException if a replica may have passed {@code after}
     */
    public void check(ClusterConfig next, long after) {
        changing(terms(0, next), after);
    }

    private List<Present> changing(ExecutionParameters wanted, long from) {
        List<Present> changing = new ArrayList<>();
        for (Present each : present) {
            ExecutionParameters last = each.last();
            boolean same = last.sameAs(wanted);
            if (!same && from < each.lowest()) {
                throw new IllegalArgumentException("a replica here may have executed up to " + each.lowest()
                        + ", so nothing can change after " + from);
            }
            // What has held since the first start holds after any number.
            boolean moves = same && last.after() > 0 && last.after() != from;
            if (moves && !each.canMove(from)) {
                throw new IllegalArgumentException(each.folder().path() + " has these values after " + last.after()
                        + ", and may have executed up to " + each.reached() + ", so they cannot hold after " + from
                        + " instead; give " + last.after() + " to all");
            }
            if (!same || moves) {
                changing.add(each);
            }
        }
        return changing;
    }
}

package io.pbft.cli.admin;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.cli.cluster.ClusterFolder;
import io.pbft.cli.support.CliException;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.config.TermsChange;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Option;

/** What commands take that change what operations are executed under, while all replicas are stopped. */
final class TermsOptions {
    @Option(
            names = "--after",
            paramLabel = "NUMBER",
            description = "The sequence number after which it holds; needed if not all replicas are here.")
    private long after;

    @Option(names = "--dry-run", description = "Only say after which number it could hold.")
    private boolean dryRun;

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    long after() {
        return after;
    }

    boolean dryRun() {
        return dryRun;
    }

    boolean json() {
        return json;
    }

    /** The folders of this machine's replicas. */
    static List<ReplicaFolder> here(ClusterFolder folder, ClusterConfig cluster) {
        List<ReplicaFolder> here = new ArrayList<>();
        for (ReplicaInfo replica : cluster.replicas()) {
            if (Files.isDirectory(folder.replica(replica.id()))) {
                here.add(ReplicaFolder.of(folder.path(), replica.id()));
            }
        }
        return here;
    }

    /**
     * Lets {@code next} hold for all replicas of this machine after a number that none can have reached; with {@code --dry-run}
     * nothing is written.
     *
     * @param before what they ran under last
     * @return that number
     * @throws CliException when one of them runs, when others are elsewhere and no number is given, or it is too low
     */
    long change(ClusterFolder folder, ClusterConfig before, ClusterConfig next) {
        if (after < 0) {
            throw CliException.usage("--after: expected a sequence number, found " + after);
        }
        List<ReplicaFolder> here = here(folder, before);
        TermsChange change = look(before, here);
        if (dryRun && after == 0) {
            return change.lowest();
        }
        if (here.size() < before.replicas().size() && after == 0) {
            throw CliException.usage("only " + here.size() + " of "
                    + before.replicas().size() + " replicas are in "
                    + folder.path() + ": ask each machine with --dry-run, then give the greatest number to all with"
                    + " --after; the lowest for this one is " + change.lowest());
        }
        try {
            if (dryRun) {
                change.check(next, after);
                return after;
            }
            return change.apply(next, after);
        } catch (IllegalArgumentException e) {
            throw CliException.usage("--after: " + e.getMessage() + "; nothing was changed", e);
        }
    }

    private static TermsChange look(ClusterConfig cluster, List<ReplicaFolder> here) {
        try {
            return new TermsChange(cluster, here);
        } catch (StorageFailure e) {
            throw CliException.usage(e.getMessage() + ". This changes while all replicas are stopped", e);
        }
    }
}

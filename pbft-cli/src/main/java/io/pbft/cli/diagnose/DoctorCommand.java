package io.pbft.cli.diagnose;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.checkpoint.io.DirectoryLock;
import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.cli.cluster.ClusterDirOption;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.StatusCollector;
import io.pbft.cli.support.EnvironmentDefaults;
import io.pbft.crypto.KeyFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ConfigException;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.doctor.CharterChecks;
import io.pbft.replica.server.doctor.ClusterHealth;
import io.pbft.replica.server.doctor.Diagnosis;
import io.pbft.replica.server.doctor.Finding;
import io.pbft.replica.server.doctor.RiskChecks;
import io.pbft.replica.server.doctor.StrictChecks;
import io.pbft.replica.server.files.CopyDetector;
import io.pbft.replica.server.files.DirectoryMarkers;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code pbft doctor}. */
@Command(
        name = "doctor",
        description = {
            "Diagnose problems that block the cluster or soon will, and suggest remedies.",
            "Exits with 0 if the cluster is healthy, 1 if there are findings, and 3 if no replica" + " responds."
        },
        footer = {
            "Examples:",
            "  pbft doctor --dir D",
            "  pbft doctor --dir D --json --strict",
            "",
            "Queries all replicas over the network with a key in D, and checks the directories of"
                    + " stopped local replicas. Does not modify the cluster."
        })
public final class DoctorCommand implements Callable<Integer> {
    private static final Pattern DIR_PLACEHOLDER = Pattern.compile("--dir D\\b(?= --id (\\d{1,9})|)");

    @Spec
    private CommandSpec spec;

    @Mixin
    private ClusterDirOption dir;

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    @Option(
            names = "--strict",
            fallbackValue = EnvironmentDefaults.FLAG_VALUE,
            description = "Also report different JDKs, a missing size limit and enabled guests.")
    private boolean strict;

    @Override
    public Integer call() {
        ClusterDirectory directory = dir.clusterDirectory();
        ClusterConfig cluster = StatusCollector.configToQuery(directory);
        ClusterHealth health = collectStatus(directory, cluster);
        long era = cluster.era().number();
        if (health.replicas().stream().anyMatch(probe -> probe.isOfLaterEra(era))) {
            cluster = StatusCollector.discoverConfig(directory, cluster);
            health = StatusCollector.collect(directory, cluster);
        }
        List<Finding> findings = new ArrayList<>(health.findings());
        localDifferences(directory, health).ifPresent(text -> findings.replaceAll(each -> withDifferences(each, text)));
        checkStoppedReplicas(directory, cluster, health, findings);
        if (!cluster.charter().exists() && Files.exists(directory.droppedCharterMarker())) {
            findings.add(CharterChecks.dropped(directory.droppedCharterMarker()));
        }
        checkRisks(cluster, health, findings);
        Optional<PrimarySuggestion> suggestion = PrimarySuggestion.of(cluster, health.replicas());
        Optional<LaggingLevel> lagging = LaggingLevel.of(cluster, health.replicas());
        PrintWriter out = spec.commandLine().getOut();
        if (json) {
            ObjectNode document = toJson(health, findings);
            suggestion.ifPresent(best -> document.putObject("suggestedPrimary")
                    .put("replica", best.replica())
                    .put("millis", best.millis())
                    .put("currentMillis", best.currentMillis()));
            lagging.ifPresent(level -> level.addTo(document));
            Json.print(out, document);
        } else {
            print(out, directory, health, findings);
            lagging.ifPresent(level -> level.print(out, directory));
            if (suggestion.isPresent()) {
                printSuggestion(out, directory, cluster, suggestion.get());
            }
        }
        out.flush();
        if (health.replicas().stream().allMatch(probe -> probe.report() == null)) {
            return Exit.UNREACHABLE;
        }
        return findings.isEmpty() ? Exit.OK : Exit.NEGATIVE_RESULT;
    }

    private static void checkStoppedReplicas(
            ClusterDirectory directory, ClusterConfig cluster, ClusterHealth health, List<Finding> findings) {
        List<Integer> lostPromises = new ArrayList<>();
        List<Integer> unreadable = new ArrayList<>();
        List<Integer> inaccessible = new ArrayList<>();
        List<Integer> copied = new ArrayList<>();
        for (ProbeResult probe : health.replicas()) {
            if (probe.report() == null && !probe.silent() && directory.hostsReplica(probe.id())) {
                ReplicaFolder folder = ReplicaFolder.of(directory.path(), probe.id());
                Diagnosis.checkDiskSpace(probe.id(), freeBytes(folder)).ifPresent(findings::add);
                LmdbStateStore.copyOnWriteFileSystem(folder.path())
                        .flatMap(type -> Diagnosis.checkCopyOnWrite(probe.id(), type))
                        .ifPresent(findings::add);
                if (new CopyDetector(folder).isCopy()) {
                    copied.add(probe.id());
                }
                findings.addAll(
                        checkDataDirectory(directory, cluster, probe.id(), lostPromises, unreadable, inaccessible));
            }
        }
        Set<Integer> doubtful = new LinkedHashSet<>(lostPromises);
        doubtful.addAll(unreadable);
        doubtful.addAll(copied);
        // Without any other damage, the likely cause is that the wrong user runs this command.
        if (!doubtful.isEmpty()) {
            doubtful.addAll(inaccessible);
        }
        // No replica may then rejoin until a remount or a confirmed move has shown that enough journals are intact.
        boolean tooMany = doubtful.size() > cluster.quorum().faulty();
        copied.forEach(id -> findings.add(copiedFinding(directory, cluster, id, tooMany)));
        if (tooMany || !lostPromises.isEmpty()) {
            findings.add(journalsLostFinding(directory, cluster, tooMany ? List.copyOf(doubtful) : lostPromises));
        }
    }

    private void checkRisks(ClusterConfig cluster, ClusterHealth health, List<Finding> findings) {
        findings.addAll(RiskChecks.of(cluster.quorum(), health.replicas()));
        Optional<Finding> platforms = StrictChecks.platforms(cluster.quorum(), health.replicas());
        if (strict) {
            platforms.ifPresent(findings::add);
            StrictChecks.sizeLimit(cluster.quorum(), health.replicas()).ifPresent(findings::add);
            StrictChecks.guestService(cluster.quorum(), health.replicas()).ifPresent(findings::add);
        } else {
            PrintWriter err = spec.commandLine().getErr();
            platforms.ifPresent(risk -> err.println("Warning: " + risk.what() + " " + risk.how() + " " + risk.todo()));
        }
    }

    /** Reads the differing calls and keys from a local replica's directory, because a status contains no user data. */
    private static Optional<String> localDifferences(ClusterDirectory directory, ClusterHealth health) {
        boolean isDisputed = health.replicas().stream().anyMatch(ProbeResult::reportsDifferentOutcome);
        for (ProbeResult probe : health.replicas()) {
            Path file = ReplicaFolder.of(directory.path(), probe.id()).divergence();
            try {
                if ((probe.reportsDivergentOutcome() || (isDisputed && probe.reportsRunning()))
                        && Files.isReadable(file)) {
                    String text = Files.readString(file).strip().replaceAll("[^ -~]", " ");
                    return Optional.of(" Replica " + probe.id() + " has compared the outcomes. " + text);
                }
            } catch (IOException e) {
                return Optional.of(" Cannot read the differences: " + e + ".");
            }
        }
        return Optional.empty();
    }

    private static Finding withDifferences(Finding finding, String text) {
        return List.of(Finding.Kind.STATES_DIFFER.name(), Finding.Kind.REPLICA_DISAGREES.name())
                        .contains(finding.code())
                ? new Finding(finding.code(), finding.blocks(), finding.what(), finding.how() + text, finding.todo())
                : finding;
    }

    private static ClusterHealth collectStatus(ClusterDirectory directory, ClusterConfig cluster) {
        return StatusCollector.tryCollect(directory, cluster)
                .or(() -> stoppedLocalReplicas(directory, cluster))
                .orElseThrow(() -> StatusCollector.noQuerySourceError(directory));
    }

    /**
     * Reports the stopped local replicas. This is the fallback if there is no key or running replica to query the
     * cluster with.
     */
    private static Optional<ClusterHealth> stoppedLocalReplicas(ClusterDirectory directory, ClusterConfig cluster) {
        List<ProbeResult> localResults = cluster.replicas().stream()
                .filter(replica -> directory.hostsReplica(replica.id()))
                .map(replica -> ProbeResult.unreachable(replica.id(), replica.address(), "it does not run"))
                .toList();
        List<Finding> findings = localResults.stream()
                .map(probe -> unreachableLocalReplica(probe.id(), ReplicaFolder.of(directory.path(), probe.id())))
                .toList();
        String headline =
                "It is unknown whether the cluster serves: there is no client's key here to ask the others with.";
        return localResults.isEmpty()
                ? Optional.empty()
                : Optional.of(new ClusterHealth(-1, headline, findings, localResults));
    }

    private static Finding unreachableLocalReplica(int id, ReplicaFolder folder) {
        Finding.Summary summary = Finding.Kind.REPLICA_UNREACHABLE.summary(id);
        if (!Files.isReadable(folder.path())) {
            return new Finding(
                    false,
                    summary,
                    "It may be running, but this user cannot read " + folder.path() + ".",
                    "Run pbft doctor as the replica's user.");
        }
        if (isInUse(folder)) {
            return new Finding(
                    false,
                    summary,
                    "A process has locked its journal but does not respond. It is starting, paused or overloaded.",
                    "Read its log. If it is paused, resume it with kill -CONT PID. Do not start a second copy.");
        }
        return new Finding(
                false,
                summary,
                "It does not run on this machine.",
                "Read the end of its log, and start it as its usual user with: pbft replica --dir D --id " + id + "."
                        + Diagnosis.SERVICE_HINT);
    }

    private static boolean isInUse(ReplicaFolder folder) {
        try {
            DirectoryLock.acquireForInspection(folder.journal(), "the journal").close();
            return false;
        } catch (StorageFailure e) {
            // The check of the data directory reports any other failure.
            return e.isInUse();
        }
    }

    /** Up to f replicas that lost their journals can rejoin from their peers. With more than f, rejoining is unsafe. */
    private static Finding journalsLostFinding(
            ClusterDirectory directory, ClusterConfig cluster, List<Integer> replicas) {
        if (replicas.size() > cluster.quorum().faulty()) {
            return new Finding(
                    true,
                    Finding.Kind.TOO_MANY_JOURNALS_LOST.summary(),
                    "The journals of replicas " + replicas + " are missing, corrupt, unreadable or copied, but the"
                            + " cluster tolerates only " + cluster.quorum().faulty() + ".",
                    "Start none of them with --rejoin, because acknowledged writes could be lost. Put their journals"
                            + " back if you still have them, and remount the volumes of unreadable ones. If a"
                            + " directory was copied after its replica's last stop, run 'pbft confirm-move' on it."
                            + " Otherwise, create a new cluster from a backup: "
                            + (cluster.charter().exists() ? "pbft genesis build --backup" : "pbft restore"));
        }
        return new Finding(
                false,
                Finding.Kind.JOURNAL_LOST.summary(replicas),
                "Their journals are missing or corrupt.",
                "This command cannot check the journals on other machines, so first run it on the machine of every"
                        + " stopped replica. If the cluster has lost more than "
                        + cluster.quorum().faulty()
                        + " in total, including unreadable or copied ones and those of rejoining replicas,"
                        + " do not rejoin, because acknowledged"
                        + " writes could be lost. Otherwise, rejoin these replicas one at a time, while all"
                        + " their peers are running: "
                        + replicas.stream()
                                .map(id -> "pbft provision --dir " + directory.path() + " --id " + id + " --rejoin")
                                .collect(Collectors.joining("; "))
                        + ". Then start each one as usual.");
    }

    private static Finding copiedFinding(ClusterDirectory directory, ClusterConfig cluster, int id, boolean tooMany) {
        CopyDetector detector = new CopyDetector(ReplicaFolder.of(directory.path(), id));
        return new Finding(
                false,
                Finding.Kind.DATA_DIRECTORY_COPIED.summary(id),
                "Its journal.mark is missing, or lacks the inode and birth time that the replica recorded.",
                tooMany
                        ? "Follow the finding on lost journals."
                        : detector.remedy(id, cluster.quorum().faulty()));
    }

    private static long freeBytes(ReplicaFolder replicaFolder) {
        try {
            return Files.getFileStore(replicaFolder.path()).getUsableSpace();
        } catch (IOException e) {
            // The directory is on another machine or is unreadable.
            return -1;
        }
    }

    /**
     * Checks a local replica's directory for problems that could prevent it from starting.
     *
     * @param lostPromises receives the replica's ID if it has lost journaled votes
     * @param unreadable receives the ID if read errors hide whether it has
     * @param inaccessible receives the ID if the inspection fails, unless the journal is intact
     */
    private static List<Finding> checkDataDirectory(
            ClusterDirectory directory,
            ClusterConfig cluster,
            int id,
            List<Integer> lostPromises,
            List<Integer> unreadable,
            List<Integer> inaccessible) {
        ReplicaFolder replicaFolder = ReplicaFolder.of(directory.path(), id);
        try {
            List<Finding> lockedKey = checkKey(cluster, id, replicaFolder);
            DirectoryInspection found = DirectoryInspection.of(cluster, id, replicaFolder);
            if (found.corruptions().isEmpty()) {
                return lockedKey;
            }
            if (found.journal().unreadable()) {
                unreadable.add(id);
                return List.of(new Finding(
                        false,
                        Finding.Kind.DATA_DIRECTORY_UNUSABLE.summary(id),
                        found.journal().problems().get(0) + ".",
                        "If the error persists after a remount, the journal is lost. Then follow \"Recover from a lost"
                                + " disk or journal\" in docs/how-to/troubleshoot.md."));
            }
            if (found.isConfigMismatch(id, replicaFolder)) {
                return List.of(new Finding(
                        false,
                        Finding.Kind.CONFIG_MISMATCH.summary(id),
                        "Its journal is intact, but cannot be verified with " + directory.configFile() + ".",
                        DirectoryInspection.configMismatchAdvice(replicaFolder) + "."));
            }
            if (found.promisesLost()) {
                lostPromises.add(id);
            }
            return List.of(new Finding(
                    false,
                    Finding.Kind.DATA_CORRUPT.summary(id),
                    String.join("; ", found.corruptions()) + ".",
                    found.promisesLost()
                            ? "Check the disk's health, and follow the finding on lost journals."
                            : "Start it as usual. It then requests the corrupt data from its peers."));
        } catch (StorageFailure | ConfigException | KeyFiles.KeyFileException e) {
            if (e instanceof StorageFailure storage && storage.isInUse()) {
                // The replica's process is alive, so the earlier findings already cover it.
                return List.of();
            }
            if (!hasIntactJournal(replicaFolder)) {
                inaccessible.add(id);
            }
            return List.of(new Finding(
                    false,
                    Finding.Kind.DATA_DIRECTORY_UNUSABLE.summary(id),
                    e.getMessage() + ".",
                    "Run pbft doctor as the replica's user, who must own all files in " + replicaFolder.path()
                            + ". If the error remains, correct the file that it names."));
        }
    }

    /** A missing passphrase does not end the inspection, because often only the replica's service manager has it. */
    private static List<Finding> checkKey(ClusterConfig cluster, int id, ReplicaFolder folder) {
        try {
            KeyFiles.passphraseOf(folder.key());
        } catch (KeyFiles.KeyFileException e) {
            return List.of(new Finding(
                    false,
                    Finding.Kind.DATA_DIRECTORY_UNUSABLE.summary(id),
                    e.getMessage() + ".",
                    "Only the key is unchecked. Make sure that the replica starts with the key's passphrase."));
        }
        DirectoryInspection.requireKey(cluster, id, folder);
        return List.of();
    }

    private static boolean hasIntactJournal(ReplicaFolder folder) {
        try {
            return DirectoryMarkers.hasNeverStarted(folder)
                    || (SegmentJournal.exists(folder.path())
                            && !SegmentJournal.inspect(folder.path()).votesLost());
        } catch (StorageFailure e) {
            return e.isInUse();
        }
    }

    private static ObjectNode toJson(ClusterHealth health, List<Finding> findings) {
        ObjectNode document = Json.object();
        document.put("ok", findings.isEmpty());
        document.put("headline", health.headline());
        document.putPOJO("margin", health.margin());
        ArrayNode list = document.putArray("findings");
        for (Finding finding : findings) {
            list.addObject()
                    .put("code", finding.code())
                    .put("blocks", finding.blocks())
                    .put("what", finding.what())
                    .put("how", finding.how())
                    .put("todo", finding.todo());
        }
        return document;
    }

    /** A suggestion is not a finding, because it must not change the exit code of a healthy cluster. */
    private static void printSuggestion(
            PrintWriter out, ClusterDirectory directory, ClusterConfig cluster, PrimarySuggestion best) {
        out.println();
        out.println("SUGGESTION  Writes would be faster with replica " + best.replica() + " as the primary.");
        out.println("  evidence   By the measured round trips, a write would take about " + best.millis()
                + " ms instead of " + best.currentMillis() + " ms, if clients are spread evenly over the sites.");
        out.println("  command    pbft params set --dir " + directory.path() + " preferredPrimary=" + best.replica()
                + (cluster.charter().exists() ? " --propose FILE" : ""));
    }

    /** Fills in the directory, except in a command for a replica whose data is elsewhere. */
    static String withDirectory(String remedy, ClusterDirectory directory) {
        return DIR_PLACEHOLDER.matcher(remedy).replaceAll(found -> {
            String id = found.group(1);
            boolean isHere = id == null || directory.hostsReplica(Integer.parseInt(id));
            return isHere ? Matcher.quoteReplacement("--dir " + directory.path()) : found.group();
        });
    }

    private static void print(
            PrintWriter out, ClusterDirectory directory, ClusterHealth health, List<Finding> findings) {
        out.println(health.headline());
        Optional.ofNullable(health.margin()).ifPresent(margin -> margin.notes().forEach(out::println));
        for (Finding finding : findings) {
            out.println();
            out.println(
                    (finding.blocks() ? "BLOCKED  " : "ATTENTION  ") + finding.what() + " [" + finding.code() + "]");
            out.println("  evidence   " + finding.how());
            out.println("  remedy     " + withDirectory(finding.todo(), directory));
        }
        if (findings.isEmpty()) {
            boolean hasNotes =
                    health.margin() != null && !health.margin().notes().isEmpty();
            out.println(
                    hasNotes
                            ? "There is no finding, but not all votes are confirmed."
                            : "The checks found no problem.");
        }
    }
}

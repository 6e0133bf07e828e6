package io.pbft.cli.ledger;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.audit.ledger.HeadAudit;
import io.pbft.cli.backup.BackupCheck;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Predecessor;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.Genesis;
import io.pbft.protocol.ledger.LedgerEntry;
import io.pbft.protocol.ledger.LedgerHead;
import io.pbft.protocol.membership.RecoveredBatches;
import io.pbft.replica.ledger.GenesisCheck;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.LedgerException;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Option;

/** Connects the ledger of a successor to the ledger of the cluster that it continues. */
public final class PredecessorOptions {
    @Option(
            names = "--predecessor-ledger",
            paramLabel = "DIR|URL",
            description = "For a successor: check that it continues this copy of the old ledger, and that the"
                    + " threshold of that ledger's last charter approved it.")
    private Optional<String> location = Optional.empty();

    @Option(
            names = "--predecessor-genesis",
            paramLabel = "FILE",
            description = "The genesis of the old ledger, from a source that you trust.")
    private Optional<Path> genesisFile = Optional.empty();

    /** The sentences and the JSON fields that describe the predecessor. Both are empty if the cluster has none. */
    public record Report(List<String> lines, ObjectNode fields) {}

    /** @throws CliException if the old ledger was given and does not lead to {@code genesis} */
    public Report check(ClusterConfig genesis) throws Exception {
        if (location.isPresent() != genesisFile.isPresent()) {
            throw CliException.usage("specify both --predecessor-ledger and --predecessor-genesis");
        }
        Report report = new Report(new ArrayList<>(), Json.object());
        genesis.era().predecessor().ifPresent(old -> {
            report.lines().add("The genesis names its predecessor: " + old.describe() + ".");
            ObjectNode fields = report.fields()
                    .putObject("predecessor")
                    .put("clusterId", old.clusterId().toHex())
                    .put("seq", old.checkpoint().seq())
                    .put("lastSeq", old.lastSeq())
                    .put("checked", location.isPresent());
            BackupCheck.addBatchesToJson(fields, "recovered", old.recovered().executed());
            BackupCheck.addBatchesToJson(fields, "omitted", old.recovered().omitted());
            if (!old.recovered().omitted().isEmpty()) {
                report.lines()
                        .add("Note: the founders left out "
                                + RecoveredBatches.describe(old.recovered().omitted())
                                + ", which the old journals held.");
            }
            old.checkpoint()
                    .ledger()
                    .ifPresent(head -> fields.put("entries", head.size())
                            .put("root", head.root().toHex()));
            if (location.isEmpty()) {
                report.lines().add("To check that claim, pass --predecessor-ledger and --predecessor-genesis.");
            }
        });
        try {
            return location.isEmpty() ? report : LedgerOptions.reportFailures(() -> connect(genesis, report));
        } catch (CliException e) {
            throw e.exitCode() == Exit.NEGATIVE_RESULT
                    ? CliException.failed("cannot confirm the predecessor: " + e.getMessage())
                    : e;
        }
    }

    private Report connect(ClusterConfig genesis, Report report) {
        SignatureScheme scheme = Ed25519.accelerated();
        ClusterConfig oldGenesis = ClusterConfig.read(genesisFile.orElseThrow(), scheme);
        Predecessor old = genesis.era()
                .predecessor()
                .filter(named -> named.clusterId().equals(oldGenesis.clusterId())
                        && named.checkpoint().ledger().isPresent())
                .orElseThrow(() -> CliException.failed(
                        "--genesis continues no ledger of the cluster in " + genesisFile.orElseThrow()));
        List<String> missing = Genesis.missingApprovals(genesis, old.approvals(), scheme);
        if (!missing.isEmpty()) {
            throw CliException.failed("--genesis lacks the approvals of " + missing
                    + ". Pass the cluster.json that 'pbft genesis install' wrote");
        }
        LedgerReader reader = new LedgerReader(LedgerOptions.open(location.orElseThrow()));
        LedgerReader.VerifiedHead head = GenesisCheck.verifiedHead(reader, oldGenesis, scheme);
        HeadAudit.checkExtends(reader, oldGenesis, scheme, head.certificate(), old.checkpoint());
        // The comparison skips the signatures of a head whose era the copy has not reached.
        ClusterConfig signers =
                LedgerReader.await(reader.newestEra(oldGenesis, scheme, HeadFrames.era(old.checkpoint())));
        HeadFrames.verify(old.checkpoint(), signers, scheme, "--genesis", 0);
        // The last charter counts, because former members could found a successor from a backup of their own time.
        Charter charter = lastConfig(reader, head, scheme).charter();
        List<String> approvers = Genesis.continuing(charter, genesis.charter());
        if (!charter.exists() || approvers.size() < charter.threshold()) {
            throw CliException.failed("the old ledger's last charter requires " + charter.threshold()
                    + " approvals, but only " + approvers + " founded the successor with their keys in that charter");
        }
        ObjectNode fields = report.fields().withObjectProperty("predecessor");
        approvers.forEach(fields.putArray("approvedBy")::add);
        report.lines()
                .add("The old ledger contains that head, and " + String.join(", ", approvers)
                        + " approved the successor, which meets the old threshold of " + charter.threshold() + ".");
        compareRecoveredEntries(reader, head.tree(), old, report);
        return report;
    }

    /** The old ledger may have certified some of the batches that the founders took from the journals, or other ones. */
    private static void compareRecoveredEntries(LedgerReader reader, LedgerHead head, Predecessor old, Report report) {
        List<LedgerEntry> recovered = old.recovered().entries();
        long first = HeadFrames.tree(old.checkpoint()).size();
        long join = first;
        for (LedgerEntry entry : recovered) {
            if (join >= head.size()
                    || !LedgerReader.await(reader.verifiedRecords(join, join + 1, head))
                            .get(0)
                            .entry()
                            .equals(entry)) {
                break;
            }
            join++;
        }
        long later = head.size() - join;
        long uncertified = recovered.size() - (join - first);
        report.fields()
                .withObjectProperty("predecessor")
                .put("sharedEntries", join)
                .put("uncertifiedEntries", uncertified)
                .put("laterEntries", later);
        report.lines()
                .add("The successor has the effects of the first " + countEntries(join) + " of the old ledger"
                        + (uncertified == 0
                                ? "."
                                : ", and of " + countEntries(uncertified)
                                        + " from the journals that this copy does not certify."));
        report.lines()
                .add(
                        later == 0
                                ? "This copy of the old ledger has no certified entries after the backup."
                                : "Note: the old ledger has " + countEntries(later)
                                        + " after the backup, whose effects the successor lacks.");
    }

    private static String countEntries(long count) {
        return count + (count == 1 ? " entry" : " entries");
    }

    /** A copy that ends at an era boundary may have the proof of the next era, but is also complete without it. */
    private static ClusterConfig lastConfig(
            LedgerReader reader, LedgerReader.VerifiedHead head, SignatureScheme scheme) {
        long nextEra = head.config().era().number() + 1;
        try {
            return LedgerReader.await(reader.newestEra(head.config(), scheme, nextEra));
        } catch (LedgerException e) {
            if (e.problem().cause() != LedgerException.Cause.MISSING) {
                throw e;
            }
            return head.config();
        }
    }
}

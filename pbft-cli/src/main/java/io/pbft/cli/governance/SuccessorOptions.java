package io.pbft.cli.governance;

import io.pbft.cli.backup.JournalCoverage;
import io.pbft.cli.backup.JournalOptions;
import io.pbft.cli.backup.SuccessorState;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.governance.Descriptor;
import io.pbft.protocol.governance.Identities;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.membership.ParameterValues;
import io.pbft.replica.core.replicated.StoredSettings;
import io.pbft.support.CliException;
import io.pbft.support.cluster.KnownEras;
import io.pbft.support.text.Phrases;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** The files with which a founder builds or checks the genesis of a successor. */
final class SuccessorOptions {
    static final String ADVICE = "Pass the backup as --backup, and the old genesis as --predecessor-genesis";

    /** The builder's clock may be slightly ahead. */
    private static final Duration CLOCK_SKEW_MAX = Duration.ofHours(1);

    @Option(
            names = "--backup",
            paramLabel = "FILE",
            description = "For the genesis of a successor: the backup that it continues. The current directory"
                    + " needs space for a temporary copy of the state.")
    private Optional<Path> backup = Optional.empty();

    @Option(
            names = "--predecessor-genesis",
            paramLabel = "FILE",
            description = "Verify the backup against your own copy of the old genesis or cluster.json.")
    private Optional<Path> oldGenesis = Optional.empty();

    @Mixin
    private JournalOptions journal;

    @Spec
    private CommandSpec spec;

    boolean isPresent() {
        return backup.isPresent() || oldGenesis.isPresent();
    }

    /** Verifies the backup, and derives the initial state for the founders of {@code genesis}. */
    SuccessorState derive(ClusterConfig genesis) {
        if (backup.isEmpty() || oldGenesis.isEmpty()) {
            throw CliException.usage("cannot verify the backup. " + ADVICE);
        }
        SuccessorState.Sources sources = new SuccessorState.Sources(
                backup.get(), journal, spec.commandLine().getErr());
        return SuccessorState.verify(sources, KnownEras.read(oldGenesis.get()), genesis, Path.of("."));
    }

    /** Reads the genesis of a successor, and checks it against the backup. */
    Signable read(Path file, OrganizationDirectory own) {
        ClusterConfig genesis = Documents.genesis(file, TextBlock.read(file, TextBlock.Kind.GENESIS));
        requireSuccessor(genesis);
        SuccessorState state = derive(genesis);
        ReviewText review = review(genesis, state);
        JournalCoverage coverage = state.coverage();
        own.findDescriptor()
                .map(Descriptor::name)
                .flatMap(state.inheritance().lastConfig().charter()::organization)
                .map(Organization::replicas)
                .filter(ids -> coverage.unnamed() == 0 && !coverage.replicas().containsAll(ids))
                .ifPresent(ids -> review.risk("The backups lack a complete journal of your replicas " + ids
                        + ", so the genesis could conceal a write. If their disks still exist, back them up and add"
                        + " the files with --other-backup."));
        return Signable.of(genesis, own, review, Optional.empty());
    }

    static void requireSuccessor(ClusterConfig genesis) {
        if (genesis.era().predecessor().isEmpty()) {
            throw CliException.failed("cannot use a backup, because this genesis founds an empty cluster");
        }
    }

    ReviewText review(ClusterConfig genesis, SuccessorState state) {
        EraConfig old = state.inheritance().lastConfig();
        if (old.parameters().hasLedger() && !genesis.parameters().hasLedger()) {
            throw CliException.failed("cannot use the genesis, because a successor must keep the ledger enabled");
        }
        Instant built = Instant.ofEpochMilli(state.predecessor().foundedMillis());
        if (built.isAfter(Instant.now().plus(CLOCK_SKEW_MAX))) {
            throw CliException.failed("cannot use the genesis, because it is dated " + built + ". Check the clocks");
        }
        Instant taken = Instant.ofEpochMilli(state.backupMillis());
        ReviewText text = Signable.describe(genesis, List.of());
        text.line("Verified backup");
        text.value(
                "agreed time",
                taken + ", "
                        + Phrases.pluralize(
                                Duration.between(taken, Instant.now()).toHours(), "hour") + " ago");
        text.value("its charter", old.charter().threshold() + " of " + ReviewText.names(old.charter()));
        StoredSettings.jarsIn(state.inheritance().entries().getOrDefault(StoredSettings.KEY, Optional.empty()))
                .forEach(jar -> text.value("service", jar.describe()));
        int[] before = ParameterValues.toArray(old.parameters());
        int[] after = ParameterValues.toArray(genesis.parameters());
        for (int i = 0; i < before.length; i++) {
            if (before[i] != after[i]) {
                text.value(
                        "parameter", ParameterValues.names().get(i) + " changes from " + before[i] + " to " + after[i]);
            }
        }
        text.note("Everything after the backup is undone, including revocations and expulsions. Stop the old"
                + " replicas for good, and approve only one successor.");
        state.warnings().forEach(text::risk);
        if (state.coverage().isUpToDate()) {
            text.risk(state.coverage().describeMissingJournals());
        }
        for (String name : state.inheritance().leaving()) {
            text.risk(name + " is expelled, because no founder has its name and approval key. Its clients are"
                    + " revoked, and a new organization of that name inherits nothing without a vote.");
        }
        Identities identities = state.inheritance().identities();
        for (Organization founder : genesis.charter().organizations()) {
            text.value("identity", identities.of(founder.name()) + " for " + founder.name());
        }
        state.inheritance()
                .droppedProposal()
                .ifPresent(digest ->
                        text.risk("The accepted proposal " + digest.toHex() + " was still waiting, and is dropped."));
        if (old.recovery().isEnabled()) {
            text.note("Proactive recovery is disabled until a proposal enables it with new recovery keys.");
        }
        if (built.plus(CLOCK_SKEW_MAX).isBefore(taken)) {
            text.risk("The genesis is dated before its backup, so the successor may reuse sequence numbers and etcd"
                    + " revisions. Check the builder's clock.");
        }
        KnownEras.read(oldGenesis.orElseThrow()).configs().stream()
                .filter(known -> known.era().base().seq()
                        > state.predecessor().checkpoint().seq())
                .max(Comparator.comparingLong(known -> known.era().number()))
                .ifPresent(known ->
                        text.risk("The backup predates era " + known.era().number() + ", whose charter is "
                                + known.charter().threshold() + " of " + ReviewText.names(known.charter())
                                + ". Retired replica keys could have forged it. Use a later backup if there is one."));
        return text;
    }
}

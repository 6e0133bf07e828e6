package io.pbft.cli.governance;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.client.admin.AdminClient;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Proposal;
import io.pbft.replica.server.files.DurableFile;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the proposal that a directory last saw waiting, until {@code pbft member wait} has reported its outcome. Replicas do
 * not list dropped proposals, so that command could otherwise not distinguish a dropped change from a completed one.
 */
public record AwaitedProposal(ClusterDirectory directory) {
    private static final Logger LOG = LoggerFactory.getLogger(AwaitedProposal.class);

    private Path file() {
        return directory.path().resolve("awaited.proposal");
    }

    public static Proposal read(Path file) {
        return TextBlock.read(file, TextBlock.Kind.PROPOSAL, Proposal::decode);
    }

    public Optional<Proposal> find() {
        return Optional.of(file()).filter(Files::exists).map(AwaitedProposal::read);
    }

    /** Stores a waiting proposal, unless it has replaced the stored one, whose cancellation must be reported first. */
    public void observe(Proposal waiting) {
        if (find().filter(stored -> stored.charterId().equals(waiting.charterId()))
                .isEmpty()) {
            set(Optional.of(waiting));
        }
    }

    /** Replaces or deletes the stored proposal. A failure is only logged, so that the directory may be read-only. */
    public void set(Optional<Proposal> proposal) {
        try {
            if (proposal.isPresent()) {
                String text =
                        new TextBlock(TextBlock.Kind.PROPOSAL, proposal.get().encode()).format();
                DurableFile.write(file(), text.getBytes(StandardCharsets.US_ASCII));
            } else {
                Files.deleteIfExists(file());
            }
        } catch (IOException | StorageFailure e) {
            LOG.warn("Cannot update {}, so pass the proposal to 'pbft member wait': {}", file(), e.getMessage());
        }
    }

    /** Returns the accepted proposal that the submission of {@code proposal} would cancel now. */
    static Optional<Proposal> cancelledBy(AdminClient admin, Proposal proposal) {
        return proposal.kind() != Action.Kind.ERA
                ? Optional.empty()
                : admin.waitingProposal()
                        .filter(waiting ->
                                !waiting.equals(proposal) && waiting.charterId().equals(proposal.charterId()));
    }
}

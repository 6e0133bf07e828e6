package io.pbft.cli.ledger;

import io.pbft.audit.ledger.HeadAudit;
import io.pbft.audit.ledger.LedgerCredentials;
import io.pbft.audit.ledger.Verdict;
import io.pbft.cli.cluster.HeadFile;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.ledger.GenesisCheck;
import io.pbft.replica.ledger.LedgerException;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.location.LedgerLocation;
import io.pbft.support.CliException;
import io.pbft.support.text.TerminalText;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The copy that a command reads, and the files that the user trusts. */
public final class LedgerOptions {
    @Parameters(
            index = "0",
            paramLabel = "DIR|URL",
            description = "A copy of the ledger: a directory such as replica-0/ledger, or the URL of an observer or"
                    + " a file server.")
    private String location;

    @Option(
            names = "--genesis",
            paramLabel = "FILE",
            required = true,
            description = "The cluster's genesis or first cluster.json, from a source that you trust.")
    private Path genesisFile;

    @Option(
            names = "--head",
            paramLabel = "FILE",
            description = "A head that you obtained independently. The copy must extend it.")
    private Optional<Path> headFile = Optional.empty();

    public static LedgerSource open(String location) {
        try {
            return LedgerLocation.open(location, url -> new LedgerCredentials(System.getenv(), url));
        } catch (IllegalArgumentException e) {
            throw CliException.usage("cannot open the ledger: " + e.getMessage(), e);
        }
    }

    /** Runs a command's work, and reports an invalid or unreachable copy with the matching exit code. */
    static <T> T reportFailures(Callable<T> work) throws Exception {
        try {
            return work.call();
        } catch (LedgerException e) {
            LedgerException.Cause cause = e.problem().cause();
            String start = cause == LedgerException.Cause.ALTERED
                    ? "cannot use this copy of the ledger, because it is forged or corrupt: "
                    : "cannot check this copy of the ledger: ";
            throw CliException.failed(start + TerminalText.escapeLine("" + e.problem()) + ". " + Verdict.advice(cause));
        } catch (UncheckedIOException e) {
            throw CliException.unreachable(TerminalText.escapeLine("" + e.getMessage()), e);
        }
    }

    LedgerSource source() {
        return open(location);
    }

    ClusterConfig genesis(SignatureScheme scheme) {
        return ClusterConfig.read(genesisFile, scheme);
    }

    Optional<CheckpointCertificate> knownHead() {
        return headFile.map(HeadFile::read);
    }

    /** Verifies the copy's newest head, and that it extends {@code --head}. */
    LedgerReader.VerifiedHead verifiedHead(LedgerReader reader, ClusterConfig genesis, SignatureScheme scheme) {
        Optional<CheckpointCertificate> known = knownHead();
        LedgerReader.VerifiedHead head = GenesisCheck.verifiedHead(reader, genesis, scheme);
        known.ifPresent(older -> HeadAudit.checkExtends(reader, genesis, scheme, head.certificate(), older));
        return head;
    }
}

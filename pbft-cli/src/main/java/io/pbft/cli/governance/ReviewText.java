package io.pbft.cli.governance;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.cli.support.RiskOptions;
import io.pbft.client.admin.internal.review.AsciiText;
import io.pbft.client.admin.internal.review.Review;
import io.pbft.crypto.Digest;
import io.pbft.crypto.io.WholeFiles;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.Identities;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.service.JarVersion;
import io.pbft.support.CliException;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** Collects the description that a reviewer reads. It prints only ASCII, so no value can hide or imitate other text. */
final class ReviewText {
    private static final int TRIAL_BYTES_MAX = 16 << 20;

    private final List<String> lines = new ArrayList<>();
    private final Set<String> notes = new LinkedHashSet<>();
    private final List<JarVersion> jars = new ArrayList<>();
    private final Set<String> risks = new LinkedHashSet<>();
    private String digestHex = "";
    private String clusterHex = "";

    /** Adds the line that identifies the reviewed content. */
    void title(String label, Digest digest) {
        digestHex = digest.toHex();
        line(label + " " + digestHex);
    }

    void cluster(Digest id) {
        clusterHex = id.toHex();
        value("cluster", clusterHex);
    }

    boolean hasDigest(String hex) {
        return digestHex.equalsIgnoreCase(hex);
    }

    void line(String text) {
        lines.add(text);
    }

    void value(String label, Object value) {
        line(String.format(Locale.ROOT, "  %-13s %s", label, value));
    }

    /** Adds a changed value, with both forms below each other so that they are easy to compare. */
    void change(String subject, Object before, Object after) {
        line(subject + (before.equals(after) ? " (unchanged)" : ""));
        value("before", before);
        value("after", after);
    }

    void access(Rights rights) {
        value(
                "access",
                (rights.readOnly() ? "reads " : "reads and writes ")
                        + (rights.prefixes().isEmpty() ? "all keys" : "keys with these prefixes")
                        + (rights.operations().isEmpty() ? "" : ", but only through these operations"));
        rights.prefixes().forEach(prefix -> value("prefix", AsciiText.quote(prefix)));
        rights.operations().forEach(name -> value("operation", name));
    }

    /** States a usual consequence of an action. A note never stops a command. */
    void note(String text) {
        notes.add(text);
    }

    /** Warns about a probable mistake, which unlike the usual consequences of an action needs a confirmation. */
    void risk(String text) {
        risks.add(text);
    }

    void add(Review review) {
        notes.addAll(review.explanations());
        notes.addAll(review.notes());
        review.risks().forEach(risk -> risks.add(risk.text()));
    }

    List<String> risks() {
        return risks.stream().map(AsciiText::escape).toList();
    }

    /** Adds a jar's digest in the form of sha256sum. */
    void jar(JarVersion jar) {
        jars.add(jar);
        value("sha256", jar.digest().toHex());
    }

    /** Adds the indexes and faults from the reviewer's own trial, because a review has no data and runs no code. */
    ReviewText addTrial(Optional<Path> file) {
        if (file.isEmpty()) {
            return this;
        }
        JsonNode trial;
        try {
            trial = new ObjectMapper().readTree(WholeFiles.read(file.get(), TRIAL_BYTES_MAX));
        } catch (IOException e) {
            throw CliException.usage(
                    "--trial: cannot read " + file.get() + ". Pass the output of 'pbft service try --json'", e);
        }
        if (jars.stream()
                .noneMatch(
                        jar -> jar.digest().toHex().equals(trial.path("sha256").asText()))) {
            throw CliException.failed("cannot use " + file.get() + ", because it is not the trial of a jar that the"
                    + " document names. Run 'pbft service try --json' with that jar");
        }
        if (!trial.path("clusterId").asText().equals(clusterHex)) {
            note("The trial did not use the data of this cluster.");
        } else if (jars.size() == 1 && trial.at("/services/0/indexes").isArray()) {
            notes.remove(Review.UNTRIED);
            notes.remove(Review.UNIQUE_INDEX);
        }
        if (trial.findValues("refusesWrites").stream().anyMatch(JsonNode::asBoolean)) {
            note(Review.UNIQUE_INDEX);
        }
        line("Trial at sequence number " + trial.path("seq").asLong());
        value("cluster", trial.path("clusterId").asText());
        trial.at("/services/0/indexes")
                .forEach(index -> value("index", index.path("summary").asText()));
        trial.path("faults")
                .forEach(fault ->
                        note("The trial failed: " + fault.path("message").asText()));
        return this;
    }

    /** Lists each organization with its keys and replicas. */
    void organizations(EraConfig config, Optional<Identities> identities) {
        for (Organization organization : config.charter().organizations()) {
            line("Organization " + organization.name());
            identities.ifPresent(all -> value("identity", all.of(organization.name())));
            value("approval key", organization.approvalKey());
            value("operator key", organization.operatorKey());
            config.replicas().stream()
                    .filter(replica -> organization.replicas().contains(replica.id()))
                    .forEach(replica -> value("replica " + replica.id(), describe(replica)));
        }
    }

    /** States who can decide and how many faults the cluster tolerates. */
    void outcome(EraConfig config) {
        Charter charter = config.charter();
        int count = charter.organizations().size();
        Quorum quorum = new Quorum(config.replicas().size());
        line("Result");
        value("approvals", charter.threshold() + " of " + count + ": " + names(charter));
        value("replicas", quorum.replicas() + ", of which f = " + quorum.faulty() + " may be faulty");
    }

    void print(PrintWriter out) {
        lines.forEach(line -> out.println(AsciiText.escape(line)));
        notes.stream()
                .filter(note -> !risks.contains(note))
                .forEach(note -> out.println("Note: " + AsciiText.escape(note)));
        risks().forEach(risk -> out.println("Warning: " + risk));
        out.flush();
    }

    /** Prints the text, and returns if its risks are accepted. */
    void confirm(RiskOptions options, PrintWriter out) {
        print(out);
        options.confirmReviewed(risks());
    }

    static String names(Charter charter) {
        return charter.organizations().stream().map(Organization::name).collect(Collectors.joining(", "));
    }

    static String describe(ReplicaInfo replica) {
        return replica.address() + " with key " + replica.publicKey();
    }
}

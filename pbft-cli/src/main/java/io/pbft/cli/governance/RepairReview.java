package io.pbft.cli.governance;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.support.InputFile;
import io.pbft.client.admin.internal.review.AsciiText;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.ledger.LedgerFrontier;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.PreparedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.repair.KeptState;
import io.pbft.protocol.repair.Repair;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.protocol.service.Service;
import io.pbft.replica.core.replicated.StoredSettings;
import io.pbft.replica.core.replicated.SystemEntry;
import io.pbft.replica.recovery.RepairEvidence;
import io.pbft.replica.recovery.ReplicaHistory;
import io.pbft.support.CliException;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintWriter;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** Describes a repair, and compares its kept state with the states of the reviewer's own replicas. Single use. */
final class RepairReview {
    /** Leaves ample room for a kept state, two copies of a full log, and their outcomes. */
    private static final int FILE_BYTES_MAX = 1 << 30;

    private final RepairFile file;
    private final Repair repair;
    private final ReviewText text = new ReviewText();
    private Optional<String> obstacle = Optional.empty();
    private boolean compared;

    RepairReview(RepairFile file, List<ReplicaHistory> replicas) {
        this.file = file;
        this.repair = file.repair();
        text.title("Repair with digest", repair.digest());
        text.value("stable", "checkpoint " + repair.baseSeq() + " of era " + repair.era());
        repair.kept()
                .ifPresent(kept ->
                        text.value("keeps", "the state " + kept.root().toHex() + " at sequence number " + kept.seq()));
        text.value("survives", "every batch up to sequence number " + (repair.firstDroppedSeq() - 1));
        text.value("suspends", repair.service().isEmpty() ? "no service" : "the service " + repair.service());
        text.value("resumes", "after sequence number " + repair.resumeSeq());
        text.note(
                repair.service().isEmpty()
                        ? "No service is suspended, so the cluster may stop again until you install a corrected"
                                + " build. Keep the current build until the cluster has resumed."
                        : "Operations and queries of " + repair.service()
                                + " fail until its next jar is activated. If it is not a pinned jar, nothing is"
                                + " suspended.");
        describePermission();
        listDropped();
        for (ReplicaHistory replica : replicas) {
            String refusal = "Replica " + replica.id() + " cannot accept this repair, because ";
            String onLoss = repair.permittedLoss() == Repair.Loss.KNOWN ? "The repair loses data, because " : refusal;
            replica.acceptance().problem(file).ifPresent(problem -> text.risk(refusal + problem + "."));
            replica.loss(file).ifPresent(loss -> text.risk(onLoss + loss + "."));
            if (replica.acceptance().needsEveryMember(repair)) {
                text.note("Every replica must apply this repair, because any of them"
                        + " may have acknowledged a dropped batch.");
            }
            if (replica.repeatsChangedBatch(repair)) {
                text.note("A surviving batch had a different outcome when it was executed again. If that happens in the"
                        + " repair, it completes only with permission to lose acknowledged results.");
            }
            repair.kept().ifPresent(kept -> compare(kept, replica));
        }
        if (repair.kept().isPresent()) {
            text.note("If replicas were restarted after their states diverged, the kept state may contradict earlier"
                    + " replies in ways that this review cannot list.");
        }
        if (isUnverified()) {
            text.note("The kept state is unverified, because no replica in this directory has a checkpoint to"
                    + " compare it with. It could contain any change, also to the charter.");
        }
    }

    /** Returns whether the file starts like a repair. A pipe can be read only once, so it never counts as one. */
    static boolean isRepair(Path path) {
        if (!Files.isRegularFile(path)) {
            return false;
        }
        try (InputStream in = Files.newInputStream(path)) {
            return Bytes.wrap(in.readNBytes(RepairFile.MAGIC.size())).equals(RepairFile.MAGIC);
        } catch (IOException e) {
            return false;
        }
    }

    static RepairFile read(Path path, ClusterConfig cluster) {
        try {
            RepairFile file = RepairFile.decode(Bytes.wrap(new InputFile(path).readAll(FILE_BYTES_MAX)));
            if (!file.repair().clusterId().equals(cluster.clusterId())) {
                throw CliException.failed("cannot use " + path + ", because it repairs a different cluster");
            }
            return file;
        } catch (MalformedMessage e) {
            throw TextBlock.error(path, AsciiText.escape(String.valueOf(e.getMessage())) + ". Ask for a new copy");
        }
    }

    /** @param reviewedElsewhere whether the signer names the digest of a review on a replica's machine */
    static Signable signable(Path path, ClusterDirectory directory, boolean reviewedElsewhere) {
        ClusterConfig cluster = directory.readNewestConfig();
        RepairFile file = read(path, cluster);
        List<ReplicaHistory> replicas = LocalReplica.ids(directory).stream()
                .map(id -> LocalReplica.read(directory, id).history())
                .toList();
        RepairReview review = new RepairReview(file, replicas);
        String remedy = replicas.isEmpty()
                ? "Run 'pbft proposal show' on your replica's machine, and pass the digest of that review as"
                        + " --digest if it has verified the state"
                : "Ask for a repair that keeps a checkpoint which your replica has signed too";
        boolean isWaived = reviewedElsewhere && replicas.isEmpty();
        Optional<String> obstacle = review.obstacle.or(() -> Optional.of("its kept state is unverified. " + remedy)
                .filter(any -> review.isUnverified() && !isWaived));
        byte[] payload = file.repair().signingPayload();
        return new Signable(
                review.text,
                Bytes.wrap(payload),
                cluster.charter(),
                signers(cluster),
                obstacle,
                approval -> Documents.approval(payload, approval));
    }

    static List<PublicKey> signers(ClusterConfig cluster) {
        return cluster.charter().exists()
                ? cluster.charter().organizations().stream()
                        .map(Organization::approvalKey)
                        .toList()
                : cluster.administrators().keys();
    }

    /** Prints the review, and fails if the kept state changes more than a service can. */
    void printAndCheck(PrintWriter out) {
        text.print(out);
        obstacle.ifPresent(reason -> {
            throw CliException.failed("cannot use the repair, because " + reason);
        });
    }

    private boolean isUnverified() {
        return repair.kept().isPresent() && !compared;
    }

    private void describePermission() {
        text.value(
                "may lose",
                switch (repair.permittedLoss()) {
                    case NONE -> "no result that a replica knows to be acknowledged";
                    case UNKNOWN -> "acknowledged results that only an absent replica knows of";
                    case KNOWN -> "any acknowledged result after the stable checkpoint";
                });
        if (repair.permittedLoss() != Repair.Loss.NONE) {
            text.risk("Your approval permits the loss of acknowledged results.");
        }
    }

    private void listDropped() {
        if (!file.dropped().isEmpty()) {
            text.line("Dropped operations. A client that is still waiting sends them again, and any earlier reply"
                    + " is void. Do not resubmit them, because both copies could execute");
        }
        for (PreparedBatch dropped : file.dropped()) {
            if (dropped.batch().requests().isEmpty()) {
                text.value("seq " + dropped.certificate().seq(), "due timers, which fire later");
            }
            for (Signed<Request> signed : dropped.batch().requests()) {
                Request request = signed.statement();
                text.value(
                        "seq " + dropped.certificate().seq(),
                        describe(request.client(), request.epoch(), request.firstNumber())
                                + (request.lastNumber() > request.firstNumber() ? " to " + request.lastNumber() : ""));
            }
        }
    }

    private static String describe(int client, long session, long number) {
        return client == FiredTimer.CLIENT
                ? "a timer"
                : "client " + client + ", session " + session + ", operation " + number;
    }

    private void compare(KeptState kept, ReplicaHistory replica) {
        Optional<Checkpoint> vote = replica.signed().stream()
                .filter(each -> each.seq() == kept.seq())
                .findFirst();
        KeptState own = vote.flatMap(signed -> replica.states().changes(signed, file.base()))
                .orElse(null);
        if (own == null) {
            return;
        }
        compared = true;
        if (!entriesLeadTo(kept, replica)) {
            refuse("its ledger entries do not lead to its kept state");
        }
        if (own.equals(kept)) {
            text.line("Replica " + replica.id() + " has the kept state");
            return;
        }
        text.line("Differences from the state of replica " + replica.id()
                + ", whose replies to clients they may contradict");
        RepairEvidence.differingKeys(kept.application(), own.application()).forEach(key -> describeKey(key, kept, own));
        RepairEvidence.differingKeys(kept.system(), own.system()).forEach(key -> {
            Optional<Bytes> unchanged =
                    kept.system().containsKey(key) && own.system().containsKey(key)
                            ? Optional.empty()
                            : replica.states().systemEntry(file.base(), key);
            describeSystemKey(
                    key,
                    kept.system().getOrDefault(key, unchanged),
                    own.system().getOrDefault(key, unchanged));
        });
        Optional<List<RepairFile.KeptEntry>> entries = replica.entries(vote.orElseThrow(), file.base());
        entries.ifPresent(this::compareEntries);
        if (entries.isEmpty() || !replica.cluster().parameters().hasLedger()) {
            text.note("Replica " + replica.id()
                    + " has no ledger of this state, so only the results that it still caches are compared.");
        }
    }

    /** The approvals cover the entries only through the frontier, so a file could show the reviewer different ones. */
    private boolean entriesLeadTo(KeptState kept, ReplicaHistory replica) {
        Bytes key = SystemEntry.LEDGER_FRONTIER.key();
        LedgerFrontier base = replica.states()
                .systemEntry(file.base(), key)
                .map(LedgerFrontier::decode)
                .orElse(LedgerFrontier.EMPTY);
        LedgerFrontier reached = base;
        for (RepairFile.KeptEntry next : file.keptEntries()) {
            reached = reached.append(next.entry().leafHash());
        }
        return kept.system().getOrDefault(key, Optional.of(base.encode())).equals(Optional.of(reached.encode()));
    }

    private void describeKey(Bytes key, KeptState kept, KeptState own) {
        text.value(
                "key",
                AsciiText.quote(key) + " is " + describeValue(kept, key) + " instead of " + describeValue(own, key));
        if (repair.service().isEmpty() || !key.startsWith(Service.prefix(repair.service()))) {
            text.note("The kept state differs outside the suspended service. Only a bundle or timer that calls"
                    + " the service can cause that.");
        }
    }

    private static String describeValue(KeptState state, Bytes key) {
        return state.application().containsKey(key)
                ? state.application()
                        .getOrDefault(key, Optional.empty())
                        .map(AsciiText::quote)
                        .orElse("deleted")
                : "unchanged";
    }

    /** A service affects only results, events, timers and sizes. All correct replicas agree on the other system entries. */
    private void describeSystemKey(Bytes key, Optional<Bytes> kept, Optional<Bytes> own) {
        if (SystemEntry.REPLY.matches(key) && kept.isPresent() && own.isPresent()) {
            ByteBuffer fields = SystemEntry.REPLY.suffix(key).asReadOnlyBuffer();
            text.value("cached result", describe(fields.getInt(), fields.getLong(), fields.getLong()));
        } else if (SystemEntry.EVENT_BLOCK.matches(key) || SystemEntry.EVICTED_EVENTS.matches(key)) {
            text.note(
                    "The kept state has different events, so a watcher may have received events that no longer exist.");
        } else if ((SystemEntry.QUOTA.matches(key) || SystemEntry.NEXT_TIMER.matches(key))
                && kept.map(Bytes::size).equals(own.map(Bytes::size))) {
            text.value(
                    SystemEntry.QUOTA.matches(key) ? "quota" : "next timer",
                    key.toHex() + " is " + kept.map(Bytes::toHex).orElse("absent") + " instead of "
                            + own.map(Bytes::toHex).orElse("absent"));
        } else if (SystemEntry.SETTINGS.matches(key) && withoutSize(kept).equals(withoutSize(own))) {
            text.line("  the recorded size of the state");
        } else if (!SystemEntry.LEDGER_FRONTIER.matches(key)) {
            forbid("the system entry " + key.toHex());
        }
    }

    private static Optional<StoredSettings> withoutSize(Optional<Bytes> settings) {
        return settings.map(value -> StoredSettings.decode(value).withoutSize());
    }

    private void compareEntries(List<RepairFile.KeptEntry> own) {
        List<RepairFile.KeptEntry> kept = file.keptEntries();
        if (!withoutOutcomes(kept).equals(withoutOutcomes(own))) {
            forbid("the operations in the ledger");
            return;
        }
        for (int i = 0; i < own.size(); i++) {
            Set<ReplyLeaf> keptLeaves = Set.copyOf(kept.get(i).leaves());
            own.get(i).leaves().stream()
                    .filter(leaf -> !keptLeaves.contains(leaf))
                    .forEach(leaf -> text.value(
                            "result",
                            describe(leaf.client(), leaf.epoch(), leaf.number()) + " at sequence number "
                                    + leaf.seq()));
        }
    }

    private static List<List<Object>> withoutOutcomes(List<RepairFile.KeptEntry> entries) {
        return entries.stream()
                .map(each -> List.<Object>of(
                        each.seq(), each.timeMillis(), each.batch().digest()))
                .toList();
    }

    private void forbid(String subject) {
        refuse("its kept state changes " + subject + ", which a service cannot affect");
    }

    private void refuse(String problem) {
        String reason = problem + ". Keep the state of a different replica";
        text.risk("The repair must not be used, because " + reason + ".");
        obstacle = Optional.of(reason);
    }
}

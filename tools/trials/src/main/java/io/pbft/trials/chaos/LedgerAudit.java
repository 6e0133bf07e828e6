package io.pbft.trials.chaos;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.replica.LedgerStatus;
import io.pbft.replica.server.ReplicaStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** Audits the ledgers at the end of a run, with the commands that an auditor would use. */
final class LedgerAudit {
    private LedgerAudit() {}

    /**
     * Stops the idle replicas once they have certified everything. Then verifies each copy against the genesis and the head
     * of the previous copy, and replays one.
     *
     * @param writes the number of operations that the ledger must at least contain
     * @return a summary
     */
    static String run(Cluster cluster, long writes, Settings settings, Problems problems) throws InterruptedException {
        problems.attempt(() -> cluster.await(
                Violation.Check.LEDGER, "all replicas have certified the same ledger", () -> isCertified(cluster)));
        cluster.members.forEach(member -> member.server.kill());
        Path genesis = cluster.operators.genesisForAudit();
        Path head = settings.work().resolve("head");
        List<String> verified = new ArrayList<>();
        for (Machine member : cluster.members) {
            Operators.Result result =
                    audit("ledger verify --json", member, genesis, head, List.of("--save-head", head));
            problems.attempt(() -> verified.add(judge(member.name, result, writes)));
        }
        Machine newest = cluster.members.get(cluster.members.size() - 1);
        List<?> options = List.of("--work-dir", settings.work(), settings.serviceOption(settings.jars()));
        Operators.Result replay = audit("ledger replay --json", newest, genesis, head, options);
        boolean replayed = problems.attempt(
                () -> judgeReplay(newest.name, replay, settings.repairs().size()));
        return verified.size() + " copies verified and " + (replayed ? "one" : "none") + " replayed"
                + (verified.isEmpty() ? "" : ", " + verified.get(verified.size() - 1));
    }

    private static Operators.Result audit(String command, Machine owner, Path genesis, Path head, List<?> options) {
        return Operators.attempt(
                command,
                owner.folder().ledger(),
                List.of("--genesis", genesis),
                Files.exists(head) ? List.of("--head", head) : List.of(),
                options);
    }

    private static boolean isCertified(Cluster cluster) throws InterruptedException {
        Set<List<Long>> ends = new HashSet<>();
        for (Machine member : cluster.members) {
            Optional<ReplicaStatus> status = member.status();
            LedgerStatus ledger = status.map(ReplicaStatus::ledger).orElse(null);
            if (ledger == null
                    || ledger.hasGaps()
                    || status.get().stableCheckpoint() < status.get().lastExecuted()) {
                return false;
            }
            ends.add(List.of(status.get().lastExecuted(), ledger.entries()));
        }
        return ends.size() == 1;
    }

    static String judge(String owner, Operators.Result verification, long writes) throws IOException {
        requireSuccess(owner, verification);
        JsonNode report = new ObjectMapper().readTree(verification.out());
        long operations = report.path("operations").asLong();
        if (operations < writes) {
            throw new Violation(
                    Violation.Check.LEDGER,
                    "The ledger of " + owner + " has " + operations + " operations, but " + writes
                            + " were acknowledged");
        }
        return operations + " operations up to era " + report.path("era").asLong();
    }

    static void judgeReplay(String owner, Operators.Result replay, int repairs) throws IOException {
        requireSuccess(owner, replay);
        int recorded = new ObjectMapper().readTree(replay.out()).path("repairs").size();
        if (recorded != repairs) {
            throw new Violation(
                    Violation.Check.REPAIR,
                    "The ledger of " + owner + " records " + recorded + " repairs instead of " + repairs);
        }
    }

    private static void requireSuccess(String owner, Operators.Result result) {
        if (result.exit() != 0) {
            String output = (result.out() + " " + result.err()).replaceAll("\\s+", " ");
            throw new Violation(
                    Violation.Check.LEDGER,
                    "The ledger of " + owner + " fails its audit: "
                            + output.substring(0, Math.min(400, output.length())));
        }
    }
}

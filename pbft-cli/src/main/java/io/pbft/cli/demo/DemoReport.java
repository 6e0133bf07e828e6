package io.pbft.cli.demo;

import com.fasterxml.jackson.databind.node.ObjectNode;
import com.google.errorprone.annotations.FormatMethod;
import com.google.errorprone.annotations.FormatString;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.util.List;
import java.util.Locale;
import org.HdrHistogram.Histogram;

/** The results of {@code pbft demo}. */
record DemoReport(
        int replicas,
        int faultyMax,
        int clients,
        LoadSummary loadSummary,
        Misbehavior misbehavior,
        KillResult backupKill,
        KillResult primaryKill,
        FinalState agreement,
        List<Check> checks) {
    /** Throughput and latency of the whole run. */
    record LoadSummary(long operations, double seconds, double medianMillis, double p99Millis, double longestMillis) {
        static LoadSummary of(long operations, double seconds, Histogram latencyMicros) {
            return new LoadSummary(
                    operations,
                    seconds,
                    latencyMicros.getValueAtPercentile(50) / 1e3,
                    latencyMicros.getValueAtPercentile(99) / 1e3,
                    latencyMicros.getMaxValue() / 1e3);
        }
    }

    /**
     * The effect of killing a replica with SIGKILL under load.
     *
     * @param operationsBefore the number of operations completed before the kill
     * @param pauseMillis the longest interval without a completed write while the replica was down
     * @param catchUpMillis the time from the restart until the replica reached the position that its peers had at the
     *     restart
     */
    record KillResult(
            int replica,
            long operationsBefore,
            long viewBefore,
            long viewAfter,
            double pauseMillis,
            long catchUpMillis) {}

    /** The final state of the replicas. */
    record FinalState(long view, long lastExecuted, String stateRoot, boolean allAgree) {}

    /** The result of one correctness check. */
    record Check(String name, String description, boolean passed, String detail) {}

    DemoReport {
        checks = List.copyOf(checks);
    }

    boolean passed() {
        return checks.stream().allMatch(Check::passed);
    }

    ObjectNode toJson() {
        ObjectNode document = Json.object();
        document.put("ok", passed());
        document.put("replicas", replicas);
        document.put("f", faultyMax);
        document.put("clients", clients);
        document.put("operations", loadSummary.operations);
        document.put("seconds", round(loadSummary.seconds));
        document.put("operationsPerSecond", Math.round(loadSummary.operations / loadSummary.seconds));
        document.putObject("latencyMillis")
                .put("median", round(loadSummary.medianMillis))
                .put("p99", round(loadSummary.p99Millis))
                .put("longest", round(loadSummary.longestMillis));
        var evidence = document.putObject("byzantine")
                .put("replica", Misbehavior.REPLICA)
                .put("outvotedReplies", misbehavior.outvotedReplies())
                .put("viewAfter", misbehavior.view())
                .putArray("evidence");
        misbehavior.evidence().forEach(file -> evidence.add(file.toString()));
        document.set("backupKilled", toJson(backupKill));
        document.set("primaryKilled", toJson(primaryKill));
        document.putObject("agreement")
                .put("view", agreement.view)
                .put("lastExecuted", agreement.lastExecuted)
                .put("stateRoot", agreement.stateRoot)
                .put("all", agreement.allAgree);
        ObjectNode results = document.putObject("checks");
        checks.forEach(check -> results.put(check.name, check.passed));
        var failures = document.putArray("failures");
        checks.stream()
                .filter(check -> !check.passed)
                .forEach(check -> failures.add(check.description + ": " + check.detail));
        return document;
    }

    private static ObjectNode toJson(KillResult kill) {
        return Json.object()
                .put("replica", kill.replica)
                .put("afterOperations", kill.operationsBefore)
                .put("viewBefore", kill.viewBefore)
                .put("viewAfter", kill.viewAfter)
                .put("pauseMillis", round(kill.pauseMillis))
                .put("catchUpMillis", kill.catchUpMillis);
    }

    private static double round(double value) {
        return Math.round(value * 100) / 100.0;
    }

    void print(PrintWriter out) {
        out.println();
        printLine(
                out,
                "load",
                "%,d operations from %d clients in %.1f s (%,d per second), all checked against a" + " model",
                loadSummary.operations,
                clients,
                loadSummary.seconds,
                Math.round(loadSummary.operations / loadSummary.seconds));
        printLine(
                out,
                "latency",
                "median %.1f ms, p99 %.1f ms, max %.0f ms",
                loadSummary.medianMillis,
                loadSummary.p99Millis,
                loadSummary.longestMillis);
        printLine(
                out,
                "forged",
                "clients outvoted %,d signed false results while replica %d was Byzantine",
                misbehavior.outvotedReplies(),
                Misbehavior.REPLICA);
        misbehavior.evidence().forEach(file -> printLine(out, "evidence", "%s", file));
        printLine(
                out,
                "backup",
                "replica %d killed by SIGKILL; clients waited %.0f ms at most; back after %.1f s",
                backupKill.replica,
                backupKill.pauseMillis,
                backupKill.catchUpMillis / 1e3);
        printLine(
                out,
                "primary",
                "replica %d killed by SIGKILL; clients waited %.0f ms, view %d to %d; back after %.1f s",
                primaryKill.replica,
                primaryKill.pauseMillis,
                primaryKill.viewBefore,
                primaryKill.viewAfter,
                primaryKill.catchUpMillis / 1e3);
        printLine(
                out,
                "state",
                "%d replicas, sequence number %,d, root %s",
                replicas,
                agreement.lastExecuted,
                agreement.stateRoot.substring(0, Math.min(16, agreement.stateRoot.length())));
        out.println();
        for (Check check : checks) {
            out.println((check.passed ? "  ok      " : "  FAILED  ")
                    + check.description
                    + (check.passed || check.detail.isEmpty() ? "" : ": " + check.detail));
        }
        out.println();
        out.println(
                passed()
                        ? "All checks passed. Clients accepted no false result, despite forged replies and crashes."
                        : "At least one check failed.");
        out.flush();
    }

    @FormatMethod
    private static void printLine(PrintWriter out, String head, @FormatString String format, Object... values) {
        out.println(String.format(Locale.ROOT, "  %-8s  ", head) + String.format(Locale.ROOT, format, values));
    }
}

package io.pbft.simulator.summary;

import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.simulator.SimResult;
import io.pbft.simulator.check.Check;
import io.pbft.simulator.check.RunCheckers;
import io.pbft.simulator.world.MessageNames;
import io.pbft.simulator.world.Reactions.Kind;
import io.pbft.simulator.world.Reactions.Reaction;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** Summarizes a run in about ten lines, for the terminal and for the HTML report. */
public final class RunSummary {
    /** Of later reactions, a summary shows only the evidence and the last change of the primary. */
    private static final int REACTIONS_MAX = 6;

    /** A node that reacts this much later than the first one is named separately. */
    private static final long LATE_MICROS = 50_000;

    private static final List<MessageType> PHASES = List.of(
            MessageType.REQUEST,
            MessageType.PRE_PREPARE,
            MessageType.PREPARE,
            MessageType.COMMIT,
            MessageType.REPLY,
            MessageType.CHECKPOINT,
            MessageType.VIEW_CHANGE,
            MessageType.NEW_VIEW);

    private record Line(long atMicros, String text) {}

    private RunSummary() {}

    /** Returns the verdict, unless "ok" would hide that the cluster forked or stalled or that a fault was not tested. */
    public static String outcome(SimResult result) {
        RunEvents events = result.runEvents();
        if (result.verdict() != SimResult.Verdict.OK) {
            return result.verdict().label() + " violated";
        } else if (result.isInconclusive()) {
            return "inconclusive";
        } else if (!events.forkedHistories().isEmpty()) {
            return "forked";
        }
        return events.stalled() ? "stalled" : "ok";
    }

    public static String headline(SimResult result) {
        return String.format(
                Locale.ROOT,
                "%s: %d of %d operations answered in %d ms of virtual time%s",
                outcome(result),
                result.replyCount(),
                result.options().operationCount(),
                result.virtualMillis(),
                outcome(result).equals("ok") ? ", and no check failed" : "");
    }

    /** Returns the lines below the headline. */
    public static List<String> details(SimResult result) {
        RunEvents events = result.runEvents();
        List<String> lines = timeline(result);
        events.forkedHistories().forEach(row -> lines.add("    " + row));
        events.faults().stream().filter(fault -> !fault.acted()).forEach(fault -> lines.add(fault.describe()));
        String absent = (has(events, Kind.NEW_PRIMARY) ? "" : "No correct replica entered a new view. ")
                + (has(events, Kind.EVIDENCE) ? "" : "No correct replica stored evidence.");
        addIf(!absent.isEmpty(), absent.strip(), lines);
        lines.addAll(lostGuarantees(result));
        addIf(
                result.verdict() == SimResult.Verdict.OK
                        && !events.stalled()
                        && result.replyCount() < result.options().operationCount(),
                "The other operations were rejected, abandoned when their client restarted or the run ended, or sent"
                        + " by a Byzantine client.",
                lines);
        lines.addAll(events.unchecked());
        if (!result.latenciesMicros().isEmpty()) {
            lines.add(String.format(
                    Locale.ROOT,
                    "Latency of answered operations: median %.1f ms, 99th percentile %.1f ms, maximum %.1f ms",
                    result.latencyMillis(50),
                    result.latencyMillis(99),
                    result.latencyMillis(100)));
        }
        lines.add(messages(result));
        return lines;
    }

    /** Returns a sentence for each assumption of the protocol that the run's options violate. */
    public static List<String> lostGuarantees(SimResult result) {
        List<String> lines = new ArrayList<>();
        addIf(
                result.tooManyFaulty(),
                "More than f = " + result.options().quorum().faulty()
                        + " replicas are faulty, so safety and liveness are not guaranteed.",
                lines);
        addIf(
                RunCheckers.trustsFaultyReplica(result.options()),
                "Clients trust a faulty replica, so their results are not guaranteed.",
                lines);
        addIf(
                result.runEvents().faults().stream()
                        .anyMatch(fault -> fault.acted() && fault.option().startsWith("--break-in")),
                "An attacker has stolen keys of a quorum, so safety depends on their replacement.",
                lines);
        stallCause(result).ifPresent(lines::add);
        return lines;
    }

    /** If the run stalled, names a parameter that is too small for the delays that the options allow. */
    public static Optional<String> stallCause(SimResult result) {
        ProtocolParameters parameters = result.options().parameters();
        long delayMillis = result.options().latencyMaxMicros() / 1_000;
        String limit;
        if (delayMillis >= parameters.clockSkewMillis()) {
            limit = "backups reject PRE-PREPAREs older than clockSkewMillis = " + parameters.clockSkewMillis();
        } else if (2 * delayMillis >= parameters.viewChangeTimeoutMaxMillis()) {
            limit = "timeouts stop growing at viewChangeTimeoutMaxMillis = " + parameters.viewChangeTimeoutMaxMillis();
        } else {
            return Optional.empty();
        }
        return Optional.of("A disk write and a message take up to " + delayMillis + " ms, but " + limit
                        + ". Raise it with --parameters.")
                .filter(cause -> result.runEvents().stalled());
    }

    private static boolean has(RunEvents events, Kind kind) {
        return events.reactions().stream().anyMatch(reaction -> reaction.kind() == kind);
    }

    private static void addIf(boolean condition, String line, List<String> lines) {
        if (condition) {
            lines.add(line);
        }
    }

    private static List<String> timeline(SimResult result) {
        List<Line> lines = new ArrayList<>();
        result.runEvents().faults().stream()
                .filter(RequestedFault::acted)
                .forEach(fault -> lines.add(new Line(fault.count().firstMicros(), fault.describe())));
        List<Reaction> reactions = result.runEvents().reactions();
        int lastNewPrimary = reactions.stream().map(Reaction::kind).toList().lastIndexOf(Kind.NEW_PRIMARY);
        List<Reaction> omitted = new ArrayList<>();
        for (int i = 0; i < reactions.size(); i++) {
            Reaction reaction = reactions.get(i);
            if (i < REACTIONS_MAX || i == lastNewPrimary || reaction.kind() == Kind.EVIDENCE) {
                lines.add(new Line(reaction.atMicros(), describe(reaction)));
            } else {
                omitted.add(reaction);
            }
        }
        if (!omitted.isEmpty()) {
            String rest = omitted.size() == 1 ? "" : "; see --report for " + (omitted.size() - 1) + " more";
            lines.add(new Line(omitted.get(0).atMicros(), describe(omitted.get(0)) + rest));
        }
        Set<Check> shown = EnumSet.noneOf(Check.class);
        result.violations().stream()
                .filter(found -> shown.add(found.check()))
                .forEach(found -> lines.add(
                        new Line(found.atMicros(), "check \"" + found.check().label() + "\" failed: " + found.text())));
        return lines.stream()
                .sorted(Comparator.comparingLong(Line::atMicros))
                .map(line -> String.format(Locale.ROOT, "%6d ms  %s", line.atMicros / 1_000, line.text))
                .collect(Collectors.toCollection(ArrayList::new));
    }

    private static String describe(Reaction reaction) {
        List<NodeId> prompt = new ArrayList<>();
        List<NodeId> late = new ArrayList<>();
        reaction.nodes()
                .forEach((node, micros) -> (micros - reaction.atMicros() > LATE_MICROS ? late : prompt).add(node));
        return names(prompt) + (late.isEmpty() ? "" : " and later " + names(late)) + " " + reaction.action()
                + (reaction.reason().isEmpty() ? "" : " (" + reaction.reason() + ")");
    }

    private static String names(List<NodeId> nodes) {
        String kind = (nodes.get(0).isReplica() ? "replica" : "client") + (nodes.size() == 1 ? "" : "s");
        return nodes.size() > 6
                ? nodes.size() + " " + kind
                : nodes.stream().map(node -> "" + node.index()).collect(Collectors.joining(", ", kind + " ", ""));
    }

    private static String messages(SimResult result) {
        StringBuilder text = new StringBuilder("Messages: ");
        long others = result.messageCount();
        for (MessageType phase : PHASES) {
            long count = result.traffic().entrySet().stream()
                    .filter(sent -> MessageNames.inPaper(sent.getKey()) == phase)
                    .mapToLong(sent -> sent.getValue().messageCount())
                    .sum();
            text.append(count == 0 ? "" : count + " " + MessageNames.of(phase) + ", ");
            others -= count;
        }
        return text.append(others).append(" other").toString();
    }
}

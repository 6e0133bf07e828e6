package io.pbft.audit.ledger;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.replica.ledger.LedgerException.Cause;
import io.pbft.replica.ledger.LedgerException.Problem;
import io.pbft.support.text.Json;
import java.util.List;
import java.util.Locale;

/** The conclusion of an audit. A forger can choose among the failing verdicts, so only {@link #VALID} passes. */
public enum Verdict {
    VALID,
    /** Data contradicts a signature or a certified hash. A corrupt disk has the same effect. */
    FORGED,
    /** A replay computed a different result than the certified one. */
    MISMATCH,
    UNVERIFIABLE;

    public static Verdict of(List<Problem> problems) {
        if (problems.stream().anyMatch(problem -> problem.cause() == Cause.ALTERED)) {
            return FORGED;
        }
        return problems.isEmpty() ? VALID : UNVERIFIABLE;
    }

    /** Starts the JSON document of a command. */
    public ObjectNode document() {
        return Json.object().put("valid", this == VALID).put("verdict", code(this));
    }

    public static void putProblems(ObjectNode document, List<Problem> problems) {
        ArrayNode items = document.putArray("problems");
        for (Problem problem : problems) {
            ObjectNode item = items.addObject().put("cause", code(problem.cause()));
            if (problem.entry() >= 0) {
                item.put("entry", problem.entry());
            }
            if (problem.seq() >= 0) {
                item.put("seq", problem.seq());
            }
            item.put("file", problem.file()).put("offset", problem.offset()).put("description", problem.description());
        }
    }

    private static String code(Enum<?> constant) {
        return constant.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    public static String advice(Cause cause) {
        return switch (cause) {
            case ALTERED -> "Keep this copy as evidence, and compare it with a different one, using pbft ledger blame.";
            case MISSING ->
                "Use a complete copy. To copy a ledger that is still growing, copy the file \"head\" first.";
            case PRUNED -> "Use a copy that has the pruned entries.";
            case OUTDATED -> "Use a newer copy.";
            case WRONG_GENESIS ->
                "Pass the cluster.json with which the cluster was created as --genesis. Administrative commands"
                        + " change that file, but each replica keeps the original as cluster.first.json.";
            case WRONG_HEAD ->
                "Check that your head is intact and belongs to this cluster. If so, the copy has a different chain of"
                        + " eras, and is forged.";
            case UNREACHABLE -> "Retry when the copy is reachable.";
        };
    }
}

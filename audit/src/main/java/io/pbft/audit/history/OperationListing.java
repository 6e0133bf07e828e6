package io.pbft.audit.history;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.replica.ledger.IndexRecord;
import io.pbft.replica.ledger.LedgerBody;
import io.pbft.replica.ledger.replay.ExecutedOperation;
import io.pbft.support.text.Json;
import io.pbft.support.text.Literal;
import io.pbft.support.text.Phrases;
import java.io.PrintWriter;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Prints the operations that {@code pbft ledger show} selects, and keeps track of the facts that the output omits. */
public final class OperationListing {
    public enum Format {
        TEXT,
        TEXT_WITH_HOUSEKEEPING,
        /** Always includes housekeeping, which a field marks. */
        JSON
    }

    private record Line(
            LedgerBody.Operation operation,
            Caller caller,
            DecodedOperation decoded,
            Optional<String> result,
            List<KeyChange> changes) {}

    private final OperationDescriber describer;
    private final OperationFilter filter;
    private final Format format;
    private final boolean hasCharter;

    /** The number of executed operations whose effect is unknown, by service. */
    private final Map<String, Long> opaque = new TreeMap<>();

    private long hidden;
    private boolean lacksReasons;
    private boolean lacksOrganizations;

    public OperationListing(OperationDescriber describer, OperationFilter filter, Format format, boolean hasCharter) {
        this.describer = describer;
        this.filter = filter;
        this.format = format;
        this.hasCharter = hasCharter;
    }

    /** Prints the next operation of the ledger, if it is selected. */
    public void add(PrintWriter out, long entry, LedgerBody.Operation operation, Optional<ExecutedOperation> replayed) {
        if (filter.selectsClient(operation.leaf().client())) {
            select(operation, replayed).ifPresent(line -> {
                if (format == Format.JSON) {
                    printJson(out, entry, line, replayed);
                } else {
                    printText(out, line);
                }
            });
        }
        describer.learnNames(operation);
    }

    /** Prints an entry without results. A repair passes every filter, because it may affect any client or key. */
    public void add(PrintWriter out, IndexRecord record, LedgerBody body) {
        body.operations(record).forEach(operation -> add(out, record.index(), operation, Optional.empty()));
        body.repair().ifPresent(approved -> {
            ObjectNode document = RepairText.toJson(record, approved);
            if (format == Format.JSON) {
                Json.print(out, document);
            } else {
                out.println(RepairText.line(record, approved));
            }
        });
    }

    private Optional<Line> select(LedgerBody.Operation operation, Optional<ExecutedOperation> replayed) {
        ReplyLeaf leaf = operation.leaf();
        DecodedOperation decoded = describer.decode(operation);
        List<KeyChange> changes = replayed.stream()
                .flatMap(executed -> KeyChange.of(executed.writes()).stream())
                .filter(change -> filter.selectsKey(change.key()))
                .toList();
        if (replayed.isEmpty() && leaf.outcome() == Outcome.EXECUTED) {
            decoded.opaqueServices().forEach(service -> opaque.merge(service, 1L, Long::sum));
        }
        if (changes.isEmpty()) {
            if (filter.restrictsKeys() && decoded.keys().stream().noneMatch(filter::overlaps)) {
                return Optional.empty();
            } else if (decoded.housekeeping() && format == Format.TEXT) {
                hidden++;
                return Optional.empty();
            }
        }
        boolean isClient = leaf.client() < Administrators.FIRST_ID;
        Caller caller =
                replayed.filter(executed -> isClient).map(Caller::of).orElseGet(() -> describer.caller(operation));
        if (replayed.isEmpty()) {
            lacksReasons |= leaf.outcome() == Outcome.FAILED;
            lacksOrganizations |=
                    hasCharter && isClient && caller.organization().isEmpty();
        }
        Optional<String> result = describer.result(operation, decoded, replayed.map(ExecutedOperation::result));
        return Optional.of(new Line(operation, caller, decoded, result, changes));
    }

    private static void printText(PrintWriter out, Line line) {
        ReplyLeaf leaf = line.operation().leaf();
        out.println(Instant.ofEpochMilli(leaf.timeMillis()) + "  seq " + leaf.seq() + "  "
                + line.caller().describe() + "  " + leaf.outcome()
                + line.result().map(text -> " (" + text + ")").orElse("") + "  "
                + line.decoded().text().get());
        line.changes().forEach(change -> out.println("    " + change.describe()));
    }

    private static void printJson(PrintWriter out, long entry, Line line, Optional<ExecutedOperation> replayed) {
        LedgerBody.Operation operation = line.operation();
        ReplyLeaf leaf = operation.leaf();
        ObjectNode document = Json.object()
                .put("entry", entry)
                .put("seq", leaf.seq())
                .put("timeMillis", leaf.timeMillis())
                .put("client", leaf.client());
        if (leaf.client() == FiredTimer.CLIENT) {
            document.put("timer", true).put("deadlineMillis", leaf.epoch());
        }
        operation.key().ifPresent(signer -> document.put("clientKey", signer.toString()));
        if (!line.caller().name().isEmpty()) {
            document.put("name", line.caller().name());
        }
        if (!line.caller().organization().isEmpty()) {
            document.put("organization", line.caller().organization());
        }
        document.put("operationHex", operation.bytes().toHex())
                .put("description", line.decoded().text().get())
                .put(
                        "housekeeping",
                        line.decoded().housekeeping() && line.changes().isEmpty())
                .put("outcome", leaf.outcome().name());
        line.result().ifPresent(text -> document.put("result", text));
        document.put("resultDigest", leaf.result().toHex());
        replayed.ifPresent(executed -> {
            ArrayNode changes =
                    document.put("resultHex", executed.result().toHex()).putArray("changes");
            for (KeyChange change : line.changes()) {
                ObjectNode item = changes.addObject().put("service", change.service());
                Json.putTextOrHex(item, "key", change.key());
                item.put("deleted", change.value().isEmpty());
                change.value().ifPresent(value -> Json.putTextOrHex(item, "value", value));
            }
        });
        Json.print(out, document);
    }

    private static String describeService(String service) {
        if (service.equals(DecodedOperation.TIMERS)) {
            return "timers";
        }
        return service.isEmpty() ? "unnamed service" : "service " + Literal.of(service);
    }

    /** Returns a sentence for each kind of omission so far. */
    public List<String> notes(boolean replayed) {
        List<String> notes = new ArrayList<>();
        if (hidden > 0) {
            notes.add("The list omits " + Phrases.pluralize(hidden, "housekeeping operation")
                    + ". Add --all to see them.");
        }
        int withoutReplay = notes.size();
        opaque.forEach((service, count) -> notes.add((filter.restrictsKeys() ? "The list may be incomplete. " : "")
                + "The results and the changed keys of " + Phrases.pluralize(count, "operation") + " of the "
                + describeService(service) + " are unknown."));
        if (lacksReasons) {
            notes.add("The reasons why operations failed are unknown.");
        }
        if (lacksOrganizations) {
            notes.add("The organizations of clients that were registered before the listed range are unknown.");
        }
        if (notes.size() > withoutReplay) {
            notes.add(
                    replayed
                            ? "The replay covers only the operations after the backup. Pass an earlier backup, or none."
                            : "Only a replay shows these facts. Add --replay, and --service for each jar.");
        }
        return notes;
    }
}

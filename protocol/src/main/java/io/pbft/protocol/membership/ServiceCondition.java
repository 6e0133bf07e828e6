package io.pbft.protocol.membership;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.ToLongFunction;

/**
 * A fact about a service that operators should know. It contains no names of timers or keys of rows, because every client
 * can read a replica's status. The constructor restricts the text, because it reaches terminals.
 *
 * @param service the name of the service, which is empty for the unnamed service
 * @param kind one of the constants, the phase of a table's background work, or a kind of a later release
 * @param table the affected table, or an empty string
 * @param count the number of timers, of failed rows or duplicate keys up to 100, of stale indexes, or of processed rows and
 *     index entries
 * @param total the estimated rows and index entries of the whole background work, or 0 if they are unknown
 */
@JsonIgnoreProperties(ignoreUnknown = true)
public record ServiceCondition(String service, String kind, String table, long count, long total) {
    public static final String SUSPENDED = "suspended";
    public static final String FAILED_TIMERS = "failed-timers";
    public static final String HELD_TIMERS = "held-timers";
    public static final String FAILED_ROWS = "failed-rows";
    public static final String STALE_INDEXES = "stale-indexes";
    public static final String DUPLICATE_KEYS = "duplicate-keys";

    /** The code with which replicas reject a call to a suspended service. */
    public static final String SUSPENDED_CODE = "SUSPENDED_BY_REPAIR";

    /** The code with which a table rejects a read of an index until its build ends. */
    public static final String BUILDING_CODE = "INDEX_BUILDING";

    public ServiceCondition {
        if (!(service + kind + table).matches("[!-~]{1,256}")) {
            throw new IllegalArgumentException("the condition of a service is malformed");
        }
    }

    public ServiceCondition(String service, String kind, String table, long count) {
        this(service, kind, table, count, 0);
    }

    /** Returns the conditions that {@code needed} replicas report, each with the highest count and total that this many reach. */
    public static List<ServiceCondition> confirmed(Collection<ServiceReport> reports, int needed) {
        Map<String, List<ServiceCondition>> all = new TreeMap<>();
        for (ServiceReport report : reports) {
            Map<String, ServiceCondition> own = new TreeMap<>();
            report.conditions().forEach(each -> own.put(each.service + " " + each.table + " " + each.kind, each));
            own.forEach((key, each) ->
                    all.computeIfAbsent(key, unused -> new ArrayList<>()).add(each));
        }
        return all.values().stream()
                .filter(same -> same.size() >= needed)
                .map(same -> new ServiceCondition(
                        same.getFirst().service,
                        same.getFirst().kind,
                        same.getFirst().table,
                        reachedBy(needed, same, ServiceCondition::count),
                        reachedBy(needed, same, ServiceCondition::total)))
                .toList();
    }

    private static long reachedBy(int needed, List<ServiceCondition> same, ToLongFunction<ServiceCondition> figure) {
        return same.stream().mapToLong(figure).sorted().toArray()[same.size() - needed];
    }

    /** Returns the name of the service for a message. */
    public String displayName() {
        return service.isEmpty() ? "(unnamed)" : service;
    }

    /** Returns a phrase that follows the name of the service. */
    public String describe() {
        String plural = count == 1 ? "" : "s";
        return switch (kind) {
            case SUSPENDED -> "was suspended by a repair, and rejects all calls";
            case FAILED_TIMERS -> "has " + count + " failed timer" + plural;
            case HELD_TIMERS -> "holds its timers until an index is built";
            case "checking", "building", "converting", "dropping" ->
                "is " + kind + " the table " + table + " (" + count
                        + (total == 0 ? "" : " of about " + Math.max(count, total)) + " rows and index entries so far)";
            case FAILED_ROWS -> "has at least " + count + " failed row" + plural + " in the table " + table;
            case DUPLICATE_KEYS ->
                "has at least " + count + " duplicate key" + plural + " in the unique indexes of the table " + table;
            case STALE_INDEXES ->
                "is correcting a stale index of the table " + table + ", so earlier queries may have omitted rows";
            default -> "reports " + kind;
        };
    }
}

package io.pbft.client;

import io.pbft.client.core.ClientReport;
import io.pbft.protocol.Era;
import java.util.Map;
import java.util.TreeMap;

/** Where a client stands, for whoever watches it: what {@link PbftClient#status} copies. */
public final class ClientStatus {
    private final ClientReport report;

    ClientStatus(ClientReport report) {
        this.report = report;
    }

    /** The view that the client believes the replicas to be in. */
    public long view() {
        return report.view();
    }

    /** Operations and reads that wait to be sent. */
    public int waiting() {
        return report.queued();
    }

    /** Operations and reads that were sent and are not answered yet. */
    public int outstanding() {
        return report.pending() + report.reads();
    }

    /** How often a request was sent again. */
    public long retransmissions() {
        return report.retransmissions();
    }

    /** Reads that had to be ordered, since replicas did not answer them alike. */
    public long orderedReads() {
        return report.readFallbacks();
    }

    /** How much of what replicas sent changed nothing, by reason; only reasons that occurred. */
    public Map<String, Long> ignored() {
        Map<String, Long> byName = new TreeMap<>();
        report.ignored().forEach((reason, count) -> byName.put(reason.name(), count));
        return byName;
    }

    @Override
    public String toString() {
        return "view " + Era.text(view()) + ", " + waiting() + " waiting, " + outstanding() + " outstanding";
    }
}

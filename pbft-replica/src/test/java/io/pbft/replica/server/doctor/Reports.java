package io.pbft.replica.server.doctor;

import io.pbft.replica.server.status.HealthReport;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.replica.votes.VoteReport;
import java.util.List;
import java.util.Map;

/** Adds observations and evidence to a probe result. */
final class Reports {
    private Reports() {}

    static ProbeResult with(ProbeResult seen, VoteReport votes, Map<Integer, String> evidence) {
        HealthReport report = new HealthReport(
                seen.report().status(),
                true,
                "",
                "1",
                0,
                1L << 40,
                List.copyOf(evidence.keySet()),
                null,
                null,
                null,
                null,
                null,
                null,
                null,
                null,
                false,
                votes,
                evidence,
                0,
                false,
                Map.of());
        return ProbeResult.of(seen.id(), seen.address(), report, 0, 2);
    }
}

package io.pbft.replica.server.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.protocol.Quorum;
import io.pbft.replica.server.status.HealthReport;
import io.pbft.replica.server.status.ProbeResult;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

class RiskChecksTest {
    private static ProbeResult probe(int id, String settings) throws IOException {
        String json = "{'status':{'id':" + id + ",'state':'NORMAL'},'settings':{" + settings + "}}";
        HealthReport report = new ObjectMapper().readValue(json.replace('\'', '"'), HealthReport.class);
        return ProbeResult.of(id, "host" + id, report, 0, 2);
    }

    @Test
    void exhaustedBudgetNeedsMoreThanFWitnesses() throws IOException {
        Quorum quorum = new Quorum(4);
        ProbeResult liar = probe(0, "'exhaustedBudgets':['acme','acme','birch','birch']");
        ProbeResult olderRelease = probe(1, "");
        assertThat(RiskChecks.of(quorum, List.of(liar, olderRelease))).isEmpty();

        assertThat(RiskChecks.of(quorum, List.of(liar, olderRelease, probe(2, "'exhaustedBudgets':['acme']"))))
                .extracting(Finding::what)
                .containsExactly("Requests wait, because the ledger budget of acme is used up.");
    }
}

package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.protocol.membership.ServiceReport.Entry;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.support.text.Json;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Compares an activation of version 2 with the reports about version 1. */
class JarRisksTest {
    private static final JarVersion ACTIVE = new JarVersion("bank", 1, Digest.of(Bytes.utf8("1")));
    private static final Action.ChangeJar NEXT =
            new Action.ChangeJar(new JarVersion("bank", 2, Digest.of(Bytes.utf8("2"))), ACTIVE.digest());
    private static final JarRules DEFAULT = JarRules.newest(WorkLimits.DEFAULT);
    private static final JarRules CUSTOM = new JarRules(new WorkLimits(50_000_000, 100), 5, false);

    private static List<String> risks(Action.ChangeJar change, JarRules... claims) {
        List<ServiceReport> reports = Stream.of(claims)
                .map(rules -> new ServiceReport(
                        List.of(Entry.of(ACTIVE)),
                        List.of(),
                        true,
                        List.of(),
                        List.of(),
                        Map.of("bank", rules),
                        List.of()))
                .toList();
        return JarRisks.of(change, JarRisks.save(reports, new Quorum(4), Json.object()));
    }

    @Test
    void omittedOptionsAreNamedEvenIfOneReplicaHidesThem() {
        assertThat(risks(NEXT, DEFAULT, CUSTOM, CUSTOM).toString())
                .contains("--max-steps 50000000", "--max-depth 100", "--no-confirm-outcomes");
    }

    @Test
    void repeatedOptionsAndTheFirstConfirmationAreNoRisk() {
        JarRules levelFour = JarRules.atLevel(4, WorkLimits.DEFAULT);

        assertThat(risks(NEXT.withLimits(CUSTOM.limits()).withoutConfirmation(), CUSTOM, CUSTOM))
                .isEmpty();
        assertThat(risks(NEXT, levelFour, levelFour)).isEmpty();
    }

    @Test
    void disabledConfirmationAndUnknownRulesAreRisks() {
        assertThat(risks(NEXT.withLimits(WorkLimits.DEFAULT).withoutConfirmation(), DEFAULT, DEFAULT))
                .anyMatch(risk -> risk.contains("lose acknowledged writes"));
        assertThat(risks(NEXT)).anyMatch(risk -> risk.contains("pbft config"));
    }

    @Test
    void omittedMinimumPriceIsARisk() {
        JarRules priced = new JarRules(WorkLimits.DEFAULT, 6, true, 65_536);

        assertThat(risks(NEXT, priced, priced)).singleElement().asString().contains("--min-steps 65536");
        assertThat(risks(NEXT.withMinSteps(65_536), priced, priced)).isEmpty();
    }
}

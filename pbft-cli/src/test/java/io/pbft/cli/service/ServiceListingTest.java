package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.Quorum;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.protocol.membership.ServiceReport.Entry;
import java.util.List;
import org.junit.jupiter.api.Test;

class ServiceListingTest {
    private static final Entry BANK = new Entry("bank", 1, ServiceReport.PINNED, "ab".repeat(32));

    @Test
    void oneReplicaCannotInventAServiceIfTheOthersReportNone() {
        ServiceReport claim = new ServiceReport(List.of(BANK), List.of(), true);
        ServiceReport empty = new ServiceReport(List.of(), List.of(), true);

        assertThat(ServiceListing.of(List.of(claim, empty, empty, empty), new Quorum(4)))
                .isEmpty();
        assertThat(ServiceListing.of(List.of(claim, claim, empty, empty), new Quorum(4)))
                .containsExactly(BANK);
    }
}

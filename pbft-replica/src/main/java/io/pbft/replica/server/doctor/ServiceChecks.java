package io.pbft.replica.server.doctor;

import io.pbft.protocol.Quorum;
import io.pbft.protocol.membership.ServiceCondition;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.replica.server.doctor.Finding.Kind;
import io.pbft.replica.server.status.ProbeResult;
import java.util.List;
import java.util.stream.Stream;

/** Reports the problems of services on which f + 1 replicas agree. */
final class ServiceChecks {
    private ServiceChecks() {}

    static List<Finding> of(Quorum quorum, List<ProbeResult> running) {
        List<ServiceReport> reports =
                running.stream().map(seen -> Diagnosis.status(seen).services()).toList();
        return ServiceCondition.confirmed(reports, quorum.weak()).stream()
                .flatMap(ServiceChecks::check)
                .toList();
    }

    private static Stream<Finding> check(ServiceCondition condition) {
        return switch (condition.kind()) {
            case ServiceCondition.SUSPENDED ->
                finding(Kind.SERVICE_SUSPENDED, condition, "Activate a corrected version. Its timers wait until then.");
            case ServiceCondition.FAILED_TIMERS ->
                finding(
                        Kind.TIMERS_FAILED,
                        condition,
                        "Find the timers with pbft timer list, and their errors in a replica's log. Then activate a"
                                + " corrected version, which fires them again.");
            case ServiceCondition.FAILED_ROWS ->
                finding(
                        Kind.ROWS_FAILED,
                        condition,
                        "Search a replica's log for \"failed row\". Replace or delete these rows, or activate a"
                                + " corrected version.");
            default -> Stream.empty();
        };
    }

    private static Stream<Finding> finding(Kind kind, ServiceCondition condition, String remedy) {
        return Stream.of(
                new Finding(false, kind.summary(condition.displayName()), "It " + condition.describe() + ".", remedy));
    }
}

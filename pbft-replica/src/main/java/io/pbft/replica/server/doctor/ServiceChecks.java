package io.pbft.replica.server.doctor;

import io.pbft.protocol.Quorum;
import io.pbft.protocol.membership.ServiceCondition;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.replica.server.doctor.Finding.Kind;
import io.pbft.replica.server.status.ProbeResult;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/** Reports the problems of services on which f + 1 replicas agree. */
final class ServiceChecks {
    private ServiceChecks() {}

    static List<Finding> of(Quorum quorum, List<ProbeResult> running) {
        List<ServiceReport> reports = running.stream()
                .map(probe -> Diagnosis.status(probe).services())
                .toList();
        List<ServiceCondition> conditions = ServiceCondition.confirmed(reports, quorum.weak());
        List<ServiceReport.Entry> needed = ServiceReport.confirmed(reports, quorum.weak()).stream()
                .filter(service -> service.kind().equals(ServiceReport.PINNED)
                        && !conditions.contains(
                                new ServiceCondition(service.name(), ServiceCondition.SUSPENDED, "", 0)))
                .toList();
        return Stream.concat(
                        conditions.stream().flatMap(ServiceChecks::check),
                        running.stream()
                                .flatMap(probe -> Stream.concat(
                                        checkClassPath(probe, reports, quorum.weak()), checkJars(probe, needed))))
                .toList();
    }

    /** A replica that is ahead of its peers no longer reports the jar that it has replaced or retired. */
    private static Stream<Finding> checkJars(ProbeResult probe, List<ServiceReport.Entry> needed) {
        ServiceReport own = Diagnosis.status(probe).services();
        return needed.stream()
                .filter(jar -> !own.jars().contains(jar))
                .filter(jar -> own.active().stream()
                        .noneMatch(now ->
                                now.name().equals(jar.name()) && now.version() >= jar.version() && !now.equals(jar)))
                .map(jar -> new Finding(
                        false,
                        Kind.SERVICE_MISMATCH.summary(probe.id()),
                        "It lacks or cannot start the jar with " + jar.describe() + ", and will halt when it needs it.",
                        "Read its log. Put the jar in its --service directory, or add that option."));
    }

    private static Stream<Finding> checkClassPath(ProbeResult probe, List<ServiceReport> reports, int needed) {
        Set<String> own = Set.copyOf(Diagnosis.status(probe).services().classPath());
        List<Set<String>> known = reports.stream()
                .map(report -> Set.copyOf(report.classPath()))
                .filter(names -> !names.isEmpty())
                .toList();
        Set<String> differing = new TreeSet<>();
        known.forEach(differing::addAll);
        differing.removeIf(name -> needed
                > known.stream()
                        .filter(other -> other.contains(name) != own.contains(name))
                        .count());
        // A pinned jar replaces the service of the same name.
        ServiceReport.confirmed(reports, needed).stream()
                .filter(service -> service.toJarVersion().isPresent())
                .forEach(service -> differing.remove(service.name()));
        if (own.isEmpty() || differing.isEmpty()) {
            return Stream.empty();
        }
        return Stream.of(new Finding(
                false,
                Kind.SERVICE_MISMATCH.summary(probe.id()),
                "Only some replicas have the services " + differing + ", so a call to them can cause a divergence.",
                "Start all replicas with the same services before a client calls these."));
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
                        "Replace or delete these rows, or activate a corrected version. At the debug level, a replica"
                                + " logs the first failed row.");
            default -> Stream.empty();
        };
    }

    private static Stream<Finding> finding(Kind kind, ServiceCondition condition, String remedy) {
        return Stream.of(
                new Finding(false, kind.summary(condition.displayName()), "It " + condition.describe() + ".", remedy));
    }
}

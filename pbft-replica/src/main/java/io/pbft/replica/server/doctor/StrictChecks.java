package io.pbft.replica.server.doctor;

import io.pbft.protocol.Quorum;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.replica.server.status.ProbeResult;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Finds the choices that {@code pbft doctor --strict} reports, because they are harmless in some clusters. */
public final class StrictChecks {
    private StrictChecks() {}

    /** Compares the JDKs if the cluster runs a jar. The reports cannot be verified, so the finding blames no replica. */
    public static Optional<Finding> platforms(Quorum quorum, List<ProbeResult> probes) {
        List<ServiceReport> reports = new ArrayList<>();
        Map<String, List<Integer>> replicas = new TreeMap<>();
        for (ProbeResult probe : probes) {
            ServiceReport report = probe.report() == null
                    ? ServiceReport.NONE
                    : probe.report().status().services();
            reports.add(report);
            replicas.computeIfAbsent(report.platform(), platform -> new ArrayList<>())
                    .add(probe.id());
        }
        replicas.remove("");
        boolean runsJar = ServiceReport.confirmed(reports, quorum.weak()).stream()
                .anyMatch(service -> !service.sha256().isEmpty());
        return !runsJar || replicas.size() < 2
                ? Optional.empty()
                : Optional.of(new Finding(
                        false,
                        Finding.Kind.JAVA_MISMATCH.summary(),
                        replicas.entrySet().stream()
                                .map(group -> "Replicas " + group.getValue() + " report " + group.getKey() + ".")
                                .collect(Collectors.joining(" ")),
                        "Install the same JDK on all replicas, unless no service uses regional time zones, localized"
                                + " text or the text of a double."));
    }

    public static Optional<Finding> sizeLimit(Quorum quorum, List<ProbeResult> probes) {
        long witnesses = probes.stream()
                .flatMap(probe -> Stream.ofNullable(probe.report()))
                .filter(report -> report.settings().limitBytes() == 0)
                .count();
        return witnesses < quorum.weak()
                ? Optional.empty()
                : Optional.of(new Finding(
                        false,
                        Finding.Kind.NO_SIZE_LIMIT.summary(),
                        "A client without a quota can fill the disks, which halts every replica.",
                        "Choose a size well below a third of the smallest disk, and run: pbft limit --dir D SIZE"));
    }

    public static Optional<Finding> guestService(Quorum quorum, List<ProbeResult> probes) {
        // Version 1 behaves as if the service did not exist.
        long witnesses = probes.stream()
                .flatMap(probe -> Stream.ofNullable(probe.report()))
                .filter(report -> report.settings().guestsEnabled()
                        && report.status().services().active().stream()
                                .anyMatch(service -> service.name().equals("guest") && service.version() > 1))
                .count();
        return witnesses < quorum.weak()
                ? Optional.empty()
                : Optional.of(new Finding(
                        false,
                        Finding.Kind.GUESTS_ENABLED.summary(),
                        "Client 0 can run programs that occupy the CPU, heap and disk of every replica.",
                        "Unless 'pbft guest status' lists guests, run: pbft service disable --dir D guest"));
    }
}

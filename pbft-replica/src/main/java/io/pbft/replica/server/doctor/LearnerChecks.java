package io.pbft.replica.server.doctor;

import io.pbft.protocol.Quorum;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.protocol.service.JarVersion;
import io.pbft.replica.core.Concern;
import io.pbft.replica.server.doctor.Finding.Kind;
import io.pbft.replica.server.status.ProbeResult;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Reports the learners that the cluster is waiting for, from facts on which f + 1 members agree. */
public final class LearnerChecks {
    private LearnerChecks() {}

    public static List<Finding> of(Quorum quorum, List<ProbeResult> probes) {
        List<ProbeResult> running = Diagnosis.running(probes);
        List<List<Integer>> awaited = running.stream()
                .map(probe -> probe.concerns(Concern.Kind.AWAITED).stream()
                        .map(Concern::replica)
                        .toList())
                .toList();
        return confirmed(quorum, awaited)
                .sorted()
                .map(id -> check(quorum, running, id))
                .toList();
    }

    private static Finding check(Quorum quorum, List<ProbeResult> running, int id) {
        List<List<ServiceReport.Entry>> halts = running.stream()
                .flatMap(probe -> Stream.ofNullable(
                        Objects.requireNonNull(probe.report()).haltedLearners().get(id)))
                .toList();
        String cancel = " To cancel the addition, run: pbft member remove --dir D " + id;
        if (halts.size() < quorum.weak()) {
            return new Finding(
                    false,
                    Kind.LEARNER_NOT_READY.summary(id),
                    "It was added as a learner and has not yet reported that it is ready.",
                    "Start it on its machine: pbft replica --dir D --id " + id + "." + Diagnosis.SERVICE_HINT
                            + " If it is already running, read its log for the progress." + cancel);
        }
        String jars = confirmed(quorum, halts)
                .map(jar -> " It lacks or cannot start the jar with " + jar.describe() + ".")
                .collect(Collectors.joining());
        return new Finding(
                false,
                Kind.REPLICA_HALTED.summary(id),
                "It is joining, and has reported the halt to the members." + jars,
                "Read the cause in its log. If a jar is missing, put it in the replica's --service directory, or"
                        + " restart the replica with that option." + cancel);
    }

    /** No correct report exceeds the limit, which keeps a faulty one from making the quadratic comparison slow. */
    private static <T> Stream<T> confirmed(Quorum quorum, List<List<T>> reports) {
        List<T> all = reports.stream()
                .flatMap(
                        report -> report.stream().limit(JarVersion.SERVICES_MAX).distinct())
                .toList();
        return all.stream().distinct().filter(each -> Collections.frequency(all, each) >= quorum.weak());
    }
}

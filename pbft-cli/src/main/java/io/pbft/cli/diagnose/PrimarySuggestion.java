package io.pbft.cli.diagnose;

import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.membership.Members;
import io.pbft.replica.server.status.HealthReport;
import io.pbft.replica.server.status.ProbeResult;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.IntToDoubleFunction;
import java.util.stream.IntStream;

/**
 * The primary with which writes would be fastest, estimated from the round trips between the replicas.
 *
 * <p>A link counts with the higher of the values that its two ends report, so a faulty replica cannot appear closer
 * than it is. It can appear more distant, but the estimate omits the f slowest client sites, as each phase omits the
 * slowest votes.
 *
 * @param millis the mean network delay of a write if {@code replica} is the primary
 * @param currentMillis the same delay with the preferred primary, or with the current one if none is preferred
 */
public record PrimarySuggestion(int replica, long millis, long currentMillis) {
    private static final int GAIN_MILLIS_MIN = 10;
    private static final int GAIN_PERCENT_MIN = 10;

    /** Returns empty if a measurement is missing or the gain is small. */
    public static Optional<PrimarySuggestion> of(ClusterConfig cluster, List<ProbeResult> probes) {
        Members members = cluster.era().members();
        Map<Integer, Map<Integer, Integer>> roundTrips = new TreeMap<>();
        List<Long> views = new ArrayList<>();
        for (ProbeResult probe : probes) {
            HealthReport report = probe.report();
            if (report != null && members.has(probe.id())) {
                roundTrips.put(probe.id(), report.roundTripMillis());
                views.add(report.status().view());
            }
        }
        if (roundTrips.size() < members.ids().size()) {
            return Optional.empty();
        }
        Collections.sort(views);
        int preferred = cluster.parameters().preferredPrimary();
        return of(roundTrips, members.has(preferred) ? preferred : members.primary(views.get(views.size() / 2)));
    }

    /** @param roundTrips the round trips that each member reports to its peers */
    static Optional<PrimarySuggestion> of(Map<Integer, Map<Integer, Integer>> roundTrips, int primary) {
        List<Integer> ids = List.copyOf(roundTrips.keySet());
        double[][] delays = new double[ids.size()][ids.size()];
        for (int from = 0; from < ids.size(); from++) {
            for (int to = 0; to < ids.size(); to++) {
                Integer millis =
                        Objects.requireNonNull(roundTrips.get(ids.get(from))).get(ids.get(to));
                if (from != to) {
                    if (millis == null) {
                        return Optional.empty();
                    }
                    delays[from][to] = Math.max(delays[from][to], millis / 2.0);
                    delays[to][from] = delays[from][to];
                }
            }
        }
        long current = writeMillis(delays, ids.indexOf(primary));
        long gainMin = Math.max(GAIN_MILLIS_MIN, current * GAIN_PERCENT_MIN / 100);
        return IntStream.range(0, ids.size())
                .mapToObj(i -> new PrimarySuggestion(ids.get(i), writeMillis(delays, i), current))
                .min(Comparator.comparingLong(PrimarySuggestion::millis))
                .filter(best -> current - best.millis() >= gainMin);
    }

    /** Follows a write through the three phases, for a client at each replica's site. */
    private static long writeMillis(double[][] delays, int primary) {
        int n = delays.length;
        Quorum quorum = new Quorum(n);
        double[] prepared = arrivals(delays, delays[primary], quorum.quorum());
        double[] committed = arrivals(delays, prepared, quorum.quorum());
        double[] replied = arrivals(delays, committed, quorum.weak());
        double[] totals = sorted(n, site -> delays[site][primary] + replied[site]);
        return Math.round(
                Arrays.stream(totals, 0, n - quorum.faulty()).average().orElseThrow());
    }

    /** Returns when each site has {@code count} messages, if each replica broadcasts one at the given time. */
    private static double[] arrivals(double[][] delays, double[] sent, int count) {
        return Arrays.stream(delays)
                .mapToDouble(toSite -> sorted(sent.length, from -> sent[from] + toSite[from])[count - 1])
                .toArray();
    }

    private static double[] sorted(int n, IntToDoubleFunction value) {
        return IntStream.range(0, n).mapToDouble(value).sorted().toArray();
    }
}

package io.pbft.benchmarks.compare;

import io.pbft.benchmarks.compare.WorkloadCell.Distance;
import io.pbft.benchmarks.compare.WorkloadCell.Operation;
import io.pbft.benchmarks.sites.Link;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of {@code compare} that place the servers at distant sites. */
final class SiteOptions {
    private static final int PRESET_ROUND_TRIP_MILLIS = 80;
    private static final int PRESET_LONG_ROUND_TRIP_MILLIS = 150;

    /** Operations start often enough that the longest wait is that of the whole outage. */
    private static final int CUT_OFF_RATE = 100;

    @Option(
            names = "--round-trip",
            paramLabel = "MS",
            description = "Run each server at its own site, with this round trip between any two. Requires root.")
    private @Nullable Integer roundTrip;

    @Option(names = "--jitter", paramLabel = "MS", description = "Largest additional delay in each direction (0).")
    private int jitter;

    @Option(
            names = "--loss",
            split = ",",
            paramLabel = "PERCENT",
            description = "Packet loss in each direction. All cells are repeated for each value (0).")
    private @Nullable List<Double> losses;

    @Option(names = "--bandwidth", paramLabel = "MBIT", description = "Mbit/s that each site can send (unlimited).")
    private int bandwidth;

    @Option(
            names = "--client-site",
            paramLabel = "I",
            description = "The client's site. Site 0 has the first primary or leader (2).")
    private @Nullable Integer clientSite;

    @Option(names = "--cut-off", description = "Add a last cell, in which the primary's site is cut off.")
    private boolean cutOff;

    boolean hasRoundTrip() {
        return roundTrip != null;
    }

    /** Places the cells across sites, or returns them unchanged if no round trip was given. */
    List<WorkloadCell> place(List<WorkloadCell> cells, int clients) {
        if (roundTrip == null) {
            if (jitter != 0 || losses != null || bandwidth != 0 || clientSite != null || cutOff) {
                throw new IllegalArgumentException(
                        "--jitter, --loss, --bandwidth, --client-site and --cut-off require --round-trip");
            }
            return cells;
        }
        List<Double> percents = losses == null ? List.of(0.0) : losses;
        List<WorkloadCell> placed = new ArrayList<>();
        for (double loss : percents) {
            Distance distance = distance(roundTrip, loss, false);
            cells.forEach(cell -> placed.add(cell.across(distance)));
        }
        if (cutOff) {
            placed.add(cutOffCell(roundTrip, percents.get(0), clients));
        }
        return placed;
    }

    /** Returns the cells of {@code --preset sites}. */
    List<WorkloadCell> preset(int clients) {
        if (losses != null) {
            throw new IllegalArgumentException("--preset sites chooses the loss of each cell, so omit --loss");
        }
        int millis = roundTrip == null ? PRESET_ROUND_TRIP_MILLIS : roundTrip;
        Distance clean = distance(millis, 0, false);
        Distance lossy = distance(millis, 1, false);
        WorkloadCell fixedRate = WorkloadCell.atRate(Operation.PUT, 100, clients, 1_000);
        WorkloadCell saturated = new WorkloadCell(Operation.PUT, 100, clients, 1_000, 0);
        return List.of(
                saturated.across(clean),
                fixedRate.across(clean),
                new WorkloadCell(Operation.PUT, 100, 1, 1, 0).across(clean),
                fixedRate.across(lossy),
                saturated.across(lossy),
                new WorkloadCell(Operation.PUT, 100_000, 1, 8, 0).across(lossy),
                new WorkloadCell(Operation.MIXED_PUT, 100_000, 1, 32, 0)
                        .across(distance(PRESET_LONG_ROUND_TRIP_MILLIS, 1, false)),
                cutOffCell(millis, 0, clients));
    }

    private WorkloadCell cutOffCell(int millis, double loss, int clients) {
        return WorkloadCell.atRate(Operation.PUT, 100, clients, CUT_OFF_RATE).across(distance(millis, loss, true));
    }

    private Distance distance(int millis, double loss, boolean cut) {
        int site = clientSite == null ? 2 : clientSite;
        if (cut && site == 0) {
            throw new IllegalArgumentException("Site 0 will be cut off, so choose a different --client-site");
        }
        return new Distance(new Link(millis, jitter, loss, bandwidth), site, cut);
    }
}

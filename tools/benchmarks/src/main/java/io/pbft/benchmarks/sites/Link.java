package io.pbft.benchmarks.sites;

import java.math.BigDecimal;

/**
 * The quality of the network between any two sites.
 *
 * @param roundTripMillis the shortest round trip
 * @param jitterMillis the largest random delay that is added in each direction, without reordering packets
 * @param lossPercent the share of packets that is lost in each direction
 * @param megabits the rate at which each site can send to all others together, in Mbit/s, or 0 for no limit
 */
public record Link(int roundTripMillis, int jitterMillis, double lossPercent, int megabits) {
    public Link {
        if (roundTripMillis < 0 || jitterMillis < 0 || megabits < 0 || !(lossPercent >= 0 && lossPercent < 100)) {
            throw new IllegalArgumentException("The round trip, jitter, loss and bandwidth of a link must not be"
                    + " negative, and the loss must be below 100%");
        }
    }

    public String describe() {
        return roundTripMillis + " ms round trip"
                + (jitterMillis > 0 ? ", " + jitterMillis + " ms jitter" : "")
                + (lossPercent > 0
                        ? ", "
                                + BigDecimal.valueOf(lossPercent)
                                        .stripTrailingZeros()
                                        .toPlainString() + "% loss"
                        : "")
                + (megabits > 0 ? ", " + megabits + " Mbit/s" : "");
    }
}

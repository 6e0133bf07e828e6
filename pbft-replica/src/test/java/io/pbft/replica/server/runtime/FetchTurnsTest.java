package io.pbft.replica.server.runtime;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import org.junit.jupiter.api.Test;

/** Whose turn it is on a machine of two processors, in time that the test makes. */
class FetchTurnsTest {
    private static final int PROCESSORS = 2;

    /** What others use of them where they are in need. */
    private static final double OTHERS = 0.55;

    private long now;
    private long used;
    private double busy = 1;
    private double ownPart = Double.NaN;
    private int gaveWay;

    private final FetchTurns turns = new FetchTurns(
            new FetchTurns.Processors() {
                @Override
                public int count() {
                    return PROCESSORS;
                }

                @Override
                public long usedNanos() {
                    return used;
                }

                @Override
                public double busy() {
                    return busy;
                }

                @Override
                public double ownPart() {
                    return ownPart;
                }
            },
            () -> now,
            () -> gaveWay++);

    /** What may be asked for after one more turn's time, in which the process had {@code processors} to itself. */
    private int after(double processors) {
        now += FetchTurns.TURN_NANOS;
        used += (long) (processors * FetchTurns.TURN_NANOS);
        return turns.requestsPerSource(false);
    }

    @Test
    void whatNobodyElseWantsItMayHave() {
        busy = 0.9;
        for (int i = 0; i < 100; i++) {
            assertThat(after(1.5)).isEqualTo(Integer.MAX_VALUE);
        }
        busy = Double.NaN;
        assertThat(after(1.5)).as("a machine that does not tell").isEqualTo(Integer.MAX_VALUE);
        assertThat(gaveWay).isZero();
    }

    /** It is alone in a container that may use half of a processor, and is busy all the time. */
    @Test
    void whereProcessorsAreLimitedItDoesNotTakeItselfForOthers() {
        ownPart = 1;
        for (int i = 0; i < 100; i++) {
            assertThat(after(0.5)).isEqualTo(Integer.MAX_VALUE);
        }
    }

    @Test
    void itsCompilersGiveWayOnceOthersNeedTheProcessors() {
        busy = 0.5;
        after(1);
        assertThat(gaveWay).isZero();
        busy = 1;
        after(1);
        after(1);
        assertThat(gaveWay).isEqualTo(1);
    }

    @Test
    void whileOthersNeedTheProcessorsItHasItsShare() {
        double work = 0;
        int turnsTaken = 0;
        int rounds = 10_000;
        for (int i = 0; i < rounds; i++) {
            int requests = after(work);
            assertThat(requests).isIn(0, FetchTurns.REQUESTS_AT_ONCE);
            turnsTaken += requests;
            work = requests > 0 ? 1 : 0;
        }
        assertThat((double) turnsTaken / rounds)
                .isBetween(0.9 * FetchTurns.SHARE * PROCESSORS, 1.1 * FetchTurns.SHARE * PROCESSORS);
    }

    /** Replicas that wait for each other leave processors idle, and are slower all the same when those are taken. */
    @Test
    void othersAreInNeedAlthoughSomethingIsIdle() {
        assertThat(shareBesideOthers(0)).isCloseTo(FetchTurns.SHARE, within(0.01));
        assertThat(gaveWay).isEqualTo(1);
    }

    @Test
    void whileItInstallsItHasHalfOfWhatIsIdleBesides() {
        double share = shareBesideOthers(FetchTurns.OF_THE_REST);
        double idle = 1 - OTHERS - share;
        assertThat(share).isCloseTo(FetchTurns.SHARE + FetchTurns.OF_THE_REST * idle, within(0.01));
    }

    /** What it uses of all processors when it works with one of them whenever it may. */
    private double shareBesideOthers(double ofTheRest) {
        int rounds = 10_000;
        int turnsTaken = 0;
        boolean works = false;
        for (int i = 0; i < rounds; i++) {
            busy = OTHERS + (works ? 1.0 / PROCESSORS : 0);
            now += FetchTurns.TURN_NANOS;
            used += works ? FetchTurns.TURN_NANOS : 0;
            if (ofTheRest > 0) {
                // The driver's thread comes first.
                turns.installs(false);
            }
            works = turns.requests(ofTheRest) > 0;
            turnsTaken += works ? 1 : 0;
        }
        return (double) turnsTaken / rounds / PROCESSORS;
    }

    @Test
    void oneThatIsBusyWithOtherThingsComesToItNowAndThen() {
        long waited = 0;
        long longest = 0;
        for (int i = 0; i < 1_000; i++) {
            waited = after(1.5) > 0 ? 0 : waited + FetchTurns.TURN_NANOS;
            longest = Math.max(longest, waited);
        }
        assertThat(longest).isPositive().isLessThan(FetchTurns.WAIT_NANOS_MAX);
    }

    @Test
    void whatIsUrgentWaitsForNobody() {
        while (after(1.5) > 0) {
            // Until its share is used up.
        }
        assertThat(turns.requestsPerSource(true)).isEqualTo(Integer.MAX_VALUE);
        turns.await();
        assertThat(turns.requestsPerSource(false)).isZero();
        turns.close();
        turns.await();
    }

    /** It may be busy with the votes of others, who have machines of their own. */
    @Test
    void whatItUsesItselfNobodyElseWants() {
        for (int i = 0; i < 100; i++) {
            assertThat(after(PROCESSORS)).isEqualTo(Integer.MAX_VALUE);
        }
    }
}

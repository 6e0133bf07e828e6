package io.pbft.cli.load;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.pbft.crypto.Bytes;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class KeySpaceTest {
    private static final int SAMPLES = 400_000;

    @Test
    void ascendingSortsTheKeysOfARange() {
        assertThat(IntStream.range(40, 300).mapToObj(KeySpace.keysInAscendingOrder(40, 300)))
                .isEqualTo(IntStream.range(40, 300)
                        .mapToObj(KeySpace::key)
                        .sorted()
                        .toList());
    }

    @ParameterizedTest
    @CsvSource({"UNIFORM, 0, 10", "ZIPFIAN, 0.99, 1", "ZIPFIAN, 0.99, 10", "ZIPFIAN, 0.99, 1000000"})
    void frequenciesFollowTheDistribution(KeySpace.Distribution distribution, double exponent, int keys) {
        KeySpace space = new KeySpace(keys, distribution);
        SplittableRandom random = new SplittableRandom(1);
        int[] counts = new int[keys];
        for (int i = 0; i < SAMPLES; i++) {
            counts[space.nextIndex(random)]++;
        }

        double total = IntStream.rangeClosed(1, keys)
                .mapToDouble(rank -> Math.pow(rank, -exponent))
                .sum();
        for (int rank = 1; rank <= Math.min(keys, 10); rank++) {
            assertThat((double) counts[rank - 1])
                    .as("rank %d", rank)
                    .isCloseTo(SAMPLES * Math.pow(rank, -exponent) / total, withinPercentage(5));
        }
    }

    @Test
    void keysAreDistinctAndEquallyLong() {
        List<Bytes> keys = IntStream.range(0, 10_000).mapToObj(KeySpace::key).toList();

        assertThat(keys.stream().distinct().count()).isEqualTo(10_000);
        assertThat(keys).allMatch(key -> key.size() == KeySpace.KEY_BYTES);
    }
}

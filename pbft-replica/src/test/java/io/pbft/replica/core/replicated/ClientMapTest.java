package io.pbft.replica.core.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.Administrators;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Compares the map with a {@link TreeMap}, because its iteration order affects the replicated state. */
class ClientMapTest {
    private static final int[] IDS = {0, 1, 63, 64, 255, 256, 257, Administrators.FIRST_ID - 1, Administrators.FIRST_ID
    };

    private final ClientMap<Integer> map = new ClientMap<>();

    @Test
    void randomChangesMatchTreeMap() {
        TreeMap<Integer, Integer> expected = new TreeMap<>();
        Random random = new Random(1);
        for (int step = 0; step < 500; step++) {
            int id = IDS[random.nextInt(IDS.length)];
            int value = step;
            if (step % 100 == 99) {
                map.clear();
                expected.clear();
            } else if (random.nextBoolean()) {
                map.remove(id);
                expected.remove(id);
            } else if (random.nextBoolean()) {
                assertThat(map.put(id, value)).isEqualTo(expected.put(id, value));
            } else {
                assertThat(map.getOrCreate(id, () -> value)).isEqualTo(expected.computeIfAbsent(id, k -> value));
            }
            int from = IDS[random.nextInt(IDS.length)];
            assertThat(map.size()).isEqualTo(expected.size());
            assertThat(map.get(from)).isEqualTo(expected.get(from));
            assertThat(map.ceilingId(from))
                    .isEqualTo(Objects.requireNonNullElse(expected.ceilingKey(from), ClientMap.NONE));
            assertThat(List.copyOf(map.values())).isEqualTo(List.copyOf(expected.values()));
            assertThat(map.valuesFrom(from).size())
                    .isEqualTo(expected.tailMap(from).size());
            assertThat(List.copyOf(map.valuesFrom(from)))
                    .isEqualTo(List.copyOf(expected.tailMap(from).values()));
        }
    }

    @Test
    void lookupsAcceptAnyNumber() {
        map.put(7, 1);
        assertThat(map.get(-1)).isNull();
        assertThat(map.get(Integer.MAX_VALUE)).isNull();
        assertThat(map.valuesFrom(Integer.MIN_VALUE)).containsExactly(1);
        assertThat(map.valuesFrom(Integer.MAX_VALUE)).isEmpty();
    }
}

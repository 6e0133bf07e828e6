package io.pbft.benchmarks.features;

import io.pbft.benchmarks.features.Orders.Order;
import java.time.LocalDate;
import java.util.List;
import java.util.SplittableRandom;
import java.util.UUID;
import java.util.stream.Collectors;

/** Generates rows unlike the bank's: keys in random order, a skewed index, and text of varying length and script. */
final class OrderData {
    private static final LocalDate FIRST_DAY = LocalDate.of(2030, 1, 1);

    private static final List<String> WORDS =
            List.of("fragile", "leave", "at", "door", "Rückgebäude", "\"urgent\"", "配達", "звонок", "2nd", "floor");

    private OrderData() {}

    static String id(int row) {
        SplittableRandom random = new SplittableRandom(row);
        return new UUID(random.nextLong(), random.nextLong()).toString();
    }

    static Order order(int row) {
        SplittableRandom random = new SplittableRandom(~row);
        // The customer of rank r has a share of about 1 / r.
        String customer = "c" + (int) Math.pow(1_000_000, random.nextDouble());
        String note = random.ints(random.nextInt(12), 0, WORDS.size())
                .mapToObj(WORDS::get)
                .collect(Collectors.joining(" "));
        return new Order(id(row), customer, random.nextInt(1_000_000), FIRST_DAY.plusDays(random.nextInt(3_650)), note);
    }
}

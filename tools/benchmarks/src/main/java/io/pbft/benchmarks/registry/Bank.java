package io.pbft.benchmarks.registry;

import io.pbft.benchmarks.ServiceJar;
import io.pbft.benchmarks.registry.PlainBank.Open;
import io.pbft.benchmarks.registry.PlainBank.Transfer;
import io.pbft.replica.service.ServiceProvider;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;

/** The jars and the workload of the two banks. Their operations have the same JSON, so one workload serves both. */
enum Bank {
    PLAIN(PlainBank.class),
    RICH(RichBank.class);

    static final String SERVICE = "bank";
    static final int ACCOUNTS = 200_000;

    private static final int ACCOUNTS_PER_OPEN = 500;

    private final Class<? extends ServiceProvider> provider;

    Bank(Class<? extends ServiceProvider> provider) {
        this.provider = provider;
    }

    static List<Open> openings() {
        return IntStream.range(0, ACCOUNTS / ACCOUNTS_PER_OPEN)
                .mapToObj(i -> new Open((long) i * ACCOUNTS_PER_OPEN, ACCOUNTS_PER_OPEN))
                .toList();
    }

    /** Returns a transfer between two different accounts, which are chosen uniformly. */
    static Transfer randomTransfer(RandomGenerator random) {
        int from = random.nextInt(ACCOUNTS);
        return new Transfer(from, (from + random.nextInt(1, ACCOUNTS)) % ACCOUNTS, random.nextInt(1, 100));
    }

    Path writeJar(Path directory) throws IOException {
        return ServiceJar.write(directory.resolve("bank.jar"), SERVICE, 1, provider);
    }
}

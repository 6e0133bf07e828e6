package io.pbft.benchmarks.registry;

import io.pbft.benchmarks.registry.PlainBank.Open;
import io.pbft.benchmarks.registry.PlainBank.Transfer;
import io.pbft.replica.service.ServiceProvider;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;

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
        Path file = directory.resolve("bank.jar");
        try (ZipOutputStream jar = new ZipOutputStream(Files.newOutputStream(file))) {
            jar.putNextEntry(new ZipEntry("META-INF/MANIFEST.MF"));
            jar.write(("Pbft-Service: " + SERVICE + "\nPbft-Service-Version: 1\n").getBytes(StandardCharsets.UTF_8));
            jar.putNextEntry(new ZipEntry("META-INF/services/" + ServiceProvider.class.getName()));
            jar.write(provider.getName().getBytes(StandardCharsets.UTF_8));
            for (Class<?> type : provider.getNestMembers()) {
                String name = type.getName().replace('.', '/') + ".class";
                jar.putNextEntry(new ZipEntry(name));
                try (InputStream code = type.getResourceAsStream("/" + name)) {
                    code.transferTo(jar);
                }
            }
        }
        return file;
    }
}

package io.pbft.benchmarks.fairness;

import io.pbft.protocol.service.Query;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.service.TypedService;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;

/** A correct service whose caller chooses the amount of work. */
public final class SumService extends TypedService {
    /** Adds up {@code count} hash codes, in a loop or in the callback of a stream. */
    public record Sum(int count, boolean inCallback) implements Query<Integer> {}

    public SumService() {
        super("sums");
        onQuery(Sum.class, (sum, view) -> sum(sum));
    }

    private static int sum(Sum sum) {
        return sum.inCallback() ? IntStream.of(sum.count()).map(SumService::loop).sum() : loop(sum.count());
    }

    private static int loop(int count) {
        int total = 0;
        for (int i = 0; i < count; i++) {
            total += ("item-" + i).hashCode();
        }
        return total;
    }

    static void writeJar(Path file) throws IOException {
        try (ZipOutputStream jar = new ZipOutputStream(Files.newOutputStream(file))) {
            jar.putNextEntry(new ZipEntry("META-INF/MANIFEST.MF"));
            jar.write("Pbft-Service: sums\nPbft-Service-Version: 1\n".getBytes(StandardCharsets.UTF_8));
            jar.putNextEntry(new ZipEntry("META-INF/services/" + ServiceProvider.class.getName()));
            jar.write(SumService.class.getName().getBytes(StandardCharsets.UTF_8));
            for (Class<?> type : List.of(SumService.class, Sum.class)) {
                String name = type.getName().replace('.', '/') + ".class";
                jar.putNextEntry(new ZipEntry(name));
                try (InputStream code = type.getResourceAsStream("/" + name)) {
                    code.transferTo(jar);
                }
            }
        }
    }
}

package io.pbft.cli.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.pbft.cli.CommandRun;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.ledger.files.MemoryLedgerFiles;
import io.pbft.support.Exit;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Counts the reads that listing one of 3,650 equal periods of a ledger needs. */
@Tag("slow")
class ShowCostTest {
    private static final int PERIODS = 3_650;
    private static final int ENTRIES_PER_PERIOD = 3;
    private static final int LISTED = 3_000;

    private record Read(String file, int bytes) {}

    private final MemoryLedgerFiles files = new MemoryLedgerFiles();
    private final List<Read> reads = new CopyOnWriteArrayList<>();
    private volatile String corruptFiles = "none";

    private void serve(HttpExchange exchange) throws IOException {
        String file = exchange.getRequestURI().getPath().substring(1);
        String[] range = exchange.getRequestHeaders().getFirst("Range").split("[=-]", -1);
        long offset = Long.parseLong(range[1]);
        byte[] data = files.read(file, offset, (int) (Long.parseLong(range[2]) + 1 - offset))
                .toByteArray();
        reads.add(new Read(file, data.length));
        if (file.startsWith(corruptFiles)) {
            data[15] ^= 1;
        }
        // Like an observer, this server states the file's size. Otherwise, only a further request finds the end.
        String sent = "bytes " + offset + "-" + (offset + data.length - 1) + "/" + files.size(file);
        exchange.getResponseHeaders().add("Content-Range", sent);
        exchange.getResponseHeaders().add("Connection", "close");
        exchange.sendResponseHeaders(data.length == 0 ? 404 : 206, data.length == 0 ? -1 : data.length);
        exchange.getResponseBody().write(data);
        exchange.close();
    }

    private long bytesRead(String prefix) {
        return reads.stream()
                .filter(read -> read.file().startsWith(prefix))
                .mapToLong(Read::bytes)
                .sum();
    }

    @Test
    void onePeriodCostsItsOwnBodiesAndALogarithmicSearch(@TempDir Path temp) throws IOException {
        ExampleLedger ledger = new ExampleLedger(files).addReplica(10, "administrator");
        List<ClusterConfig> eras = new ArrayList<>(List.of(ledger.genesis, ledger.config));
        for (int period = 0; period < PERIODS; period++) {
            for (int i = 0; i < ENTRIES_PER_PERIOD; i++) {
                ledger.put("k", "period " + period);
            }
            if (period % 365 == 0) {
                eras.add(ledger.renewKey(
                                ledger.leaves.get(ledger.leaves.size() - 1).seq() + 1)
                        .config);
            }
        }
        ledger.checkpoint(20_000);
        Path genesis = temp.resolve("genesis.json");
        ledger.genesis.write(genesis);
        Path recent = temp.resolve("recent.json");
        eras.get(10).write(recent);
        HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getByName("127.0.0.1"), 0), 0);
        server.createContext("/", this::serve);
        server.start();
        try {
            String url = "http://127.0.0.1:" + server.getAddress().getPort();
            assertThat(show(url, genesis, ledger).out().lines())
                    .hasSize(ENTRIES_PER_PERIOD)
                    .allMatch(line -> line.endsWith("put \"k\" \"period " + LISTED + "\""));
            // There are two searches of 14 probes, and each probe reads about 14 hashes on either side at most.
            assertThat(reads.size()).isLessThan(2 * 14 * 2 * 14);
            assertThat(bytesRead("bodies")).isLessThan(ENTRIES_PER_PERIOD * 400);
            assertThat(bytesRead("index")).isLessThan(32_000);
            assertThat(bytesRead("heads")).isZero();
            assertThat(reads).filteredOn(read -> read.file().startsWith("eras")).hasSize(11);

            assertThat(show(url, recent, ledger).out().lines()).hasSize(ENTRIES_PER_PERIOD);
            assertThat(reads).filteredOn(read -> read.file().startsWith("eras")).hasSize(1);

            for (String corrupt : List.of("bodies", "index")) {
                corruptFiles = corrupt;
                CommandRun run = show(url, genesis, ledger);
                assertThat(run.exit()).as(run.err()).isEqualTo(Exit.NEGATIVE_RESULT);
                assertThat(run.out()).isEmpty();
            }
        } finally {
            server.stop(0);
        }
    }

    private CommandRun show(String url, Path genesis, ExampleLedger ledger) {
        reads.clear();
        return CommandRun.of(
                "ledger",
                "show",
                url,
                "--genesis",
                genesis,
                "--since",
                start(ledger, LISTED),
                "--until",
                start(ledger, LISTED + 1));
    }

    private static Instant start(ExampleLedger ledger, int period) {
        return Instant.ofEpochMilli(
                ledger.leaves.get(period * ENTRIES_PER_PERIOD).timeMillis());
    }
}

package io.pbft.gateway;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.Receipt;
import io.pbft.protocol.ClusterConfig;
import io.pbft.support.cluster.ClientKey;
import io.pbft.support.cluster.EraHistoryQuery;
import io.pbft.support.cluster.KnownEras;
import io.pbft.transport.DaemonThreads;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Fetches and caches the era transition proofs that lead from a verifier's configuration to a receipt. Thread-safe. */
final class EraProofs implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(EraProofs.class);

    /** Proactive recovery adds eras every day, so an answer cannot always contain the whole history. */
    static final int ERAS_MAX = 256;

    private static final int CACHED_MAX = 16;

    private final ClientConfig config;
    private final PbftClient client;
    private final Path configFile;
    private final Path download;

    /**
     * Downloads run one at a time, because a replica limits the connections of a client. The cache merges equal downloads,
     * so at most {@link #ERAS_MAX} wait for the receipts of one era.
     */
    private final ExecutorService downloads = Executors.newSingleThreadExecutor(DaemonThreads.factory("gateway-eras"));

    private final Map<List<Long>, CompletableFuture<byte[]>> cache = new HashMap<>();

    EraProofs(ClientConfig config, PbftClient client, Path configFile, Path dataDirectory) {
        this.config = config;
        this.client = client;
        this.configFile = configFile;
        this.download = dataDirectory.resolve("download.eras");
    }

    /** Adds the proofs to an answer. The operation has been executed, so a problem is only reported next to the result. */
    CompletableFuture<ObjectNode> addTo(ObjectNode answer, long fromEra, Receipt receipt) {
        long receiptEra = receipt.era();
        if (!receipt.clusterId().equals(config.cluster().clusterId())) {
            answer.put(
                    "erasError",
                    "the receipt is from era " + receiptEra + " of the earlier cluster "
                            + receipt.clusterId().toHex() + ". Verify it with a cluster.json of that cluster and era");
        } else if (receiptEra - fromEra > ERAS_MAX) {
            answer.put(
                    "erasError",
                    "the receipt is from era " + receiptEra + ", and an answer covers at most " + ERAS_MAX
                            + " eras. Set fromEra to the era of a later cluster.json");
        } else if (receiptEra > fromEra) {
            CompletableFuture<byte[]> proofs = fetch(fromEra, receiptEra).copy();
            long millis = config.deadline().toMillis();
            return proofs.orTimeout(millis, TimeUnit.MILLISECONDS).handle((eras, failure) -> {
                if (failure == null) {
                    return answer.put("eras", eras);
                }
                LOG.warn("Cannot fetch the era transition proofs since era {}: {}", fromEra, failure.toString());
                return answer.put("erasError", "cannot fetch the proofs that lead to the receipt's era, " + receiptEra);
            });
        }
        return CompletableFuture.completedFuture(answer);
    }

    private synchronized CompletableFuture<byte[]> fetch(long from, long to) {
        cache.values()
                .removeIf(known -> known.isCompletedExceptionally() || (cache.size() > CACHED_MAX && known.isDone()));
        return cache.computeIfAbsent(
                List.of(from, to), range -> CompletableFuture.supplyAsync(() -> download(from, to), downloads));
    }

    private byte[] download(long from, long to) {
        ClusterConfig current = client.cluster();
        // The proofs are checked as far as a local configuration allows, because a faulty replica could alter them.
        ClusterConfig trusted = KnownEras.loadBeside(configFile, config.cluster())
                .findConfig(from, List.of())
                .orElse(config.cluster().era().number() > from ? config.cluster() : current);
        ClientKey key = new ClientKey(config.clientId(), config.privateKey());
        try {
            if (!EraHistoryQuery.save(download, key, current, trusted, from, to, config.deadline())) {
                throw new IOException("no replica supplied them");
            }
            return Files.readAllBytes(download);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public void close() {
        downloads.shutdownNow();
    }
}

package io.pbft.gateway;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Link;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.proof.EraHistory;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.protocol.proof.EraProofChain.ProofResponse;
import io.pbft.support.cluster.ClientKey;
import io.pbft.support.cluster.EraHistoryQuery;
import io.pbft.support.cluster.KnownEras;
import io.pbft.support.text.Json;
import io.pbft.transport.DaemonThreads;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the era transition proofs that lead from a verifier's era to a later one. Each proof is downloaded once and then
 * stays in memory, so a caller cannot cause work for the replicas by varying its era. Thread-safe.
 */
final class EraProofs implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(EraProofs.class);

    /** Proactive recovery adds eras every day, so a response cannot always contain the whole history. */
    private static final int PAGE_ERAS_MAX = 256;

    /** A link, with the changes of administrators' keys that accompanied it and that its verification may need. */
    private record Transition(Link link, List<Succession> successions) {}

    private final ClientConfig config;
    private final PbftClient client;
    private final Path download;

    /** Downloads run one at a time, because a replica limits the connections of a client. A discarded task times out. */
    private final ExecutorService downloads = new ThreadPoolExecutor(
            1,
            1,
            0,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(Gateway.CONNECTIONS_MAX),
            DaemonThreads.factory("gateway-eras"),
            new ThreadPoolExecutor.DiscardOldestPolicy());

    /** The transition out of each era. */
    private final Map<Long, Transition> transitions = new ConcurrentHashMap<>();

    /** The local configurations and those at which a download ended, by era. Confined to the thread of the downloads. */
    private final NavigableMap<Long, ClusterConfig> trusted = new TreeMap<>();

    EraProofs(ClientConfig config, PbftClient client, Path configFile, Path dataDirectory) {
        this.config = config;
        this.client = client;
        this.download = dataDirectory.resolve("download.eras");
        KnownEras.loadBeside(configFile, config.cluster())
                .configs()
                .forEach(known -> trusted.putIfAbsent(known.era().number(), known));
    }

    /** Returns the page that starts at an era. The future fails if no replica supplies the proofs in time. */
    CompletableFuture<ObjectNode> page(long fromEra) {
        long toEra = Math.clamp(client.cluster().era().number(), fromEra, fromEra + PAGE_ERAS_MAX);
        return fetch(fromEra, toEra)
                .thenApply(eras -> Json.object()
                        .put("fromEra", fromEra)
                        .put("toEra", toEra)
                        .put("eras", eras));
    }

    /**
     * Adds the proofs for a receipt or certificate to its answer. The operation has been executed, so a problem is only
     * reported next to the result.
     */
    CompletableFuture<ObjectNode> addTo(ObjectNode answer, long fromEra, Digest clusterId, long era) {
        if (!clusterId.equals(config.cluster().clusterId())) {
            answer.put(
                    "erasError",
                    "the receipt is from era " + era + " of the earlier cluster " + clusterId.toHex()
                            + ". Verify it with a cluster.json of that cluster and era");
        } else if (era > fromEra) {
            long toEra = Math.min(era, fromEra + PAGE_ERAS_MAX);
            if (toEra < era) {
                answer.put(
                        "erasError",
                        "the answer is from era " + era + ", but its proofs end at era " + toEra
                                + ". Fetch the others from /v1/eras?fromEra=" + toEra);
            }
            return fetch(fromEra, toEra)
                    .thenApply(eras -> answer.put("eras", eras))
                    .exceptionally(_ -> answer.put("erasError", "cannot fetch the proofs that lead to era " + era));
        }
        return CompletableFuture.completedFuture(answer);
    }

    private CompletableFuture<byte[]> fetch(long from, long to) {
        if (LongStream.range(from, to).allMatch(transitions::containsKey)) {
            return CompletableFuture.completedFuture(encode(from, to));
        }
        // A task that has timed out in the queue does not run.
        return CompletableFuture.supplyAsync(() -> downloadAndEncode(from, to), downloads)
                .orTimeout(config.deadline().toMillis(), TimeUnit.MILLISECONDS);
    }

    private byte[] downloadAndEncode(long from, long to) {
        try {
            for (long era = from; era < to; era++) {
                if (!transitions.containsKey(era)) {
                    download(era, to);
                }
            }
        } catch (IOException e) {
            LOG.warn("Cannot fetch the era transition proofs since era {}: {}", from, e.toString());
            throw new UncheckedIOException(e);
        }
        return encode(from, to);
    }

    /** Starts at a trusted configuration if there is an early enough one, because a faulty replica could alter the proofs. */
    private void download(long from, long to) throws IOException {
        ClusterConfig proven = Objects.requireNonNullElse(trusted.floorEntry(from), trusted.firstEntry())
                .getValue();
        long era = Math.min(from, proven.era().number());
        ClientKey key = new ClientKey(config.clientId(), config.privateKey());
        if (!EraHistoryQuery.save(download, key, client.cluster(), proven, era, to, config.deadline())) {
            throw new IOException("no replica supplied them");
        }
        try (DataInputStream in = new DataInputStream(Files.newInputStream(download))) {
            for (var page = EraHistory.read(in); page.isPresent(); page = EraHistory.read(in)) {
                List<Succession> successions = page.get().adminKeyChanges();
                proven = EraProofChain.verifyChain(proven, page.get(), new Ed25519())
                        .provenConfig();
                // A replica may have appended links that are invalid.
                for (Link link : page.get().proofs()) {
                    if (link.plan().plan().era() == era + 1
                            && era < proven.era().number()) {
                        transitions.putIfAbsent(era++, new Transition(link, successions));
                    }
                }
            }
        }
        trusted.putIfAbsent(proven.era().number(), proven);
    }

    /** Encodes an {@link EraHistory}, in which consecutive links share their successions. */
    private byte[] encode(long from, long to) {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (DataOutputStream out = new DataOutputStream(bytes)) {
            List<Link> links = new ArrayList<>();
            for (long era = from; era < to; era++) {
                Transition transition = Objects.requireNonNull(transitions.get(era));
                Transition next = era + 1 < to ? transitions.get(era + 1) : null;
                links.add(transition.link());
                if (next == null || !next.successions().equals(transition.successions())) {
                    for (ProofResponse page : EraHistory.splitIntoPages(links, transition.successions())) {
                        EraHistory.write(out, page);
                    }
                    links.clear();
                }
            }
            EraHistory.writeEnd(out);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return bytes.toByteArray();
    }

    @Override
    public void close() {
        downloads.shutdownNow();
    }
}

package io.pbft.benchmarks.registry;

import io.pbft.client.PbftClient;
import io.pbft.client.service.TypedClient;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.TypedOperations;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.Proxy;
import java.net.URI;
import java.net.URLConnection;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.function.IntFunction;
import java.util.stream.IntStream;

/** Transfers an asset to its owner, or puts the key and value that such a transfer stores. */
record Writes(String route, IntFunction<CompletableFuture<?>> transfer, IntFunction<CompletableFuture<?>> put) {
    static final int ASSETS = 1_000;

    // These three are the client's copy of the example's types.
    record Register(String id) implements Command<Asset> {}

    record Transfer(String id, String to) implements Command<Asset> {}

    record Asset(String id, String owner) {}

    /** Also registers the assets. */
    static Writes fromJava(PbftClient client) {
        TypedClient registry = new TypedClient(client, "registry");
        IntStream.range(0, ASSETS)
                .mapToObj(id -> registry.submit(new Register("a" + id)))
                .toList()
                .forEach(CompletableFuture::join);
        return new Writes(
                "Java", id -> registry.submit(new Transfer("a" + id, "acme")), id -> client.submit(encodePut(id)));
    }

    static Writes throughGateway(int port) {
        System.setProperty("http.maxConnections", Integer.toString(ASSETS));
        Executor threads = Executors.newCachedThreadPool();
        URI kv = URI.create("http://127.0.0.1:" + port + "/v1/operations");
        URI registry = kv.resolve("services/registry/operations");
        IntFunction<Bytes> json = id -> TypedOperations.encode(new Transfer("a" + id, "acme"));
        return new Writes(
                "gateway",
                id -> CompletableFuture.runAsync(() -> post(registry, "application/json", json.apply(id)), threads),
                id -> CompletableFuture.runAsync(() -> post(kv, "application/octet-stream", encodePut(id)), threads));
    }

    private static Bytes encodePut(int id) {
        Bytes value = Bytes.utf8("{\"id\":\"a" + id + "\",\"owner\":\"acme\"}");
        return new KvOperation.Put(Bytes.utf8("assets#a" + id + "#"), value).encode();
    }

    /** Throws if the response has an error status. */
    private static void post(URI uri, String type, Bytes body) {
        try {
            URLConnection connection = uri.toURL().openConnection(Proxy.NO_PROXY);
            connection.setRequestProperty("Content-Type", type);
            connection.setRequestProperty("Idempotency-Key", UUID.randomUUID().toString());
            connection.setDoOutput(true);
            connection.getOutputStream().write(body.toByteArray());
            try (InputStream response = connection.getInputStream()) {
                response.readAllBytes();
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}

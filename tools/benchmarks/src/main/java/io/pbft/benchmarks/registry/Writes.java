package io.pbft.benchmarks.registry;

import io.pbft.client.PbftClient;
import io.pbft.client.service.TypedClient;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.TypedOperations;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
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

    /** Opens the accounts of a bank, and returns its random transfers. */
    static IntFunction<CompletableFuture<?>> ofBank(PbftClient client) {
        TypedClient bank = new TypedClient(client, Bank.SERVICE);
        Bank.openings().forEach(bank::call);
        return caller -> bank.submit(Bank.randomTransfer(ThreadLocalRandom.current()));
    }

    static Writes throughGateway(int port, String token) throws IOException {
        HttpCallers http = HttpCallers.start(port, token);
        IntFunction<Bytes> json = id -> TypedOperations.encode(new Transfer("a" + id, "acme"));
        return new Writes(
                "gateway",
                id -> http.post(id, "/v1/services/registry/operations", "application/json", json.apply(id)),
                id -> http.post(id, "/v1/operations", "application/octet-stream", encodePut(id)));
    }

    private static Bytes encodePut(int id) {
        Bytes value = Bytes.utf8("{\"id\":\"a" + id + "\",\"owner\":\"acme\"}");
        return new KvOperation.Put(Bytes.utf8("assets#a" + id + "#"), value).encode();
    }
}

package io.pbft.trials.chaos;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.benchmarks.Programs;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.UUID;

/** A gateway and an observer at the clients' site. Each stores its data on its own disk. */
final class ClientHosts {
    private static final int GATEWAY_CLIENT = Operators.CLIENTS;
    private static final int OBSERVER_CLIENT = Operators.CLIENTS + 1;
    private static final String OBSERVER_ADDRESS = "127.0.0.1:8080";

    final Host gateway;
    final Host observer;
    final GatewayLoad load;

    private final Settings settings;
    private final Cluster cluster;
    private final String token = UUID.randomUUID().toString();

    /** Registers both clients in the running cluster, but does not start them. */
    ClientHosts(Settings settings, Cluster cluster) throws IOException {
        this.settings = settings;
        this.cluster = cluster;
        this.load = new GatewayLoad(cluster.http, token);
        String tokenFile = "--token-file=" + Files.writeString(settings.work().resolve("token"), token);
        Operators operators = cluster.operators;
        operators.addClient(GATEWAY_CLIENT);
        operators.addClient(OBSERVER_CLIENT, "--observer");
        this.gateway = host(
                "gateway",
                GATEWAY_CLIENT,
                tokenFile,
                "--dir=" + operators.clientDirectory(GATEWAY_CLIENT),
                "--listen=" + GatewayLoad.ADDRESS);
        this.observer = host(
                "observer",
                OBSERVER_CLIENT,
                tokenFile,
                "--key=" + operators.clientDirectory(OBSERVER_CLIENT) + "/client-" + OBSERVER_CLIENT + "/key.pem",
                "--genesis=" + operators.genesisForAudit(),
                "--service=" + settings.jars(),
                "--http=" + OBSERVER_ADDRESS);
    }

    private Host host(String command, int client, String... options) throws IOException {
        Disk disk = Disk.mount(settings.work().resolve("disks").resolve(command), settings.diskBytes());
        Server server = cluster.addClientServer(command);
        List<String> arguments = Programs.commandLine(command, "--client=" + client, "--data=" + data(disk), options);
        return new Host(server, disk, () -> server.start(arguments));
    }

    private static Path data(Disk disk) {
        return disk.root().resolve("data");
    }

    /** The observer serves a key only if its replay of the ledger has reproduced the certified state. */
    void awaitObserver() throws IOException, InterruptedException {
        long written = load.acknowledged();
        URI counter = URI.create("http://" + OBSERVER_ADDRESS + "/key?hex=" + GatewayLoad.COUNTER.toHex());
        cluster.await(Violation.Check.LEDGER, "the observer serves the gateway's writes", () -> {
            Optional<HttpResponse<String>> answer = Machine.get(
                    cluster.http, HttpRequest.newBuilder(counter).header("Authorization", "Bearer " + token));
            return answer.isPresent()
                    && new ObjectMapper()
                                    .readTree(answer.get().body())
                                    .path("value")
                                    .asLong()
                            >= written;
        });
    }

    /** Stops the observer, and verifies its whole copy of the ledger. */
    void auditObserver() throws IOException {
        observer.server().kill();
        Path ledger = data(observer.disk()).resolve("ledger");
        Operators.Result result =
                Operators.attempt("ledger verify --json", ledger, "--genesis", cluster.operators.genesisForAudit());
        LedgerAudit.judge("the observer", result, settings.keys());
    }
}

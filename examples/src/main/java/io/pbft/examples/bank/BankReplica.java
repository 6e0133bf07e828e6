package io.pbft.examples.bank;

import io.pbft.replica.server.ReplicaServer;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Runs replicas of the bank until standard input is closed. Usage: {@code BankReplica DIRECTORY ID...}, with a cluster
 * directory created by {@code pbft init}.
 */
public final class BankReplica {
    private BankReplica() {}

    public static void main(String[] args) throws IOException {
        Path directory = Path.of(args[0]);
        List<ReplicaServer> replicas = new ArrayList<>();
        try {
            for (String id : List.of(args).subList(1, args.length)) {
                replicas.add(ReplicaServer.fromDirectory(directory, Integer.parseInt(id), new BankLedger()));
            }
            System.in.transferTo(OutputStream.nullOutputStream());
        } finally {
            replicas.forEach(ReplicaServer::close);
        }
    }
}

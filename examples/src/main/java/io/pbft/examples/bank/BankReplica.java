package io.pbft.examples.bank;

import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.service.Services;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Embeds replicas of the bank, as an alternative to {@code pbft up --service}. They run until standard input is
 * closed. Usage: {@code BankReplica DIRECTORY ID...}, with a cluster directory created by {@code pbft init}. Java needs
 * the options {@code -XX:+UnlockDiagnosticVMOptions -XX:-ReduceAllocationMerges}.
 */
public final class BankReplica {
    private BankReplica() {}

    public static void main(String[] args) throws IOException {
        Path directory = Path.of(args[0]);
        List<ReplicaServer> replicas = new ArrayList<>();
        try {
            for (String id : List.of(args).subList(1, args.length)) {
                Services services = Services.of(new KvStateMachine()).with("bank", new BankService().create());
                replicas.add(ReplicaServer.fromDirectory(directory, Integer.parseInt(id), services));
            }
            System.in.transferTo(OutputStream.nullOutputStream());
        } finally {
            replicas.forEach(ReplicaServer::close);
        }
    }
}

package io.pbft.trials.guest;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.NativeProvider;
import io.pbft.guest.GuestService;
import io.pbft.guest.cpu.Mapping;
import io.pbft.guest.cpu.Memory;
import io.pbft.guest.machine.GuestMachine;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.ServerOptions;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Runs a replica that corrupts the memory of its Valkey guest on request. For each line of standard input, it flips one
 * bit wherever that text occurs. It exits at the end of the input.
 */
@Command(name = "guest-replica")
public final class BitFlipReplicaCommand implements Callable<Integer> {
    @Option(names = "--dir", required = true)
    private Path dir;

    @Option(names = "--id", required = true)
    private int id;

    public static void main(String[] args) {
        System.exit(new CommandLine(new BitFlipReplicaCommand()).execute(args));
    }

    @Override
    public Integer call() throws Exception {
        NativeProvider.register();
        BitFlipInjector injector = new BitFlipInjector();
        ClusterConfig cluster = ClusterConfig.read(dir.resolve("cluster.json"), new Ed25519());
        // The trial creates a new cluster, which uses only the latest kernel.
        StateMachine services = BuiltInServices.of(cluster, kernel -> injector);
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        try (ReplicaServer server = ReplicaServer.fromDirectory(dir, id, services, ServerOptions.DEFAULT)) {
            System.out.println("READY " + server.adminPort());
            in.lines().forEach(injector.textsToCorrupt::add);
        }
        return 0;
    }

    /** Injects the faults between two operations, on the thread that runs the guest. */
    private static final class BitFlipInjector implements StateMachine {
        final Queue<String> textsToCorrupt = new ConcurrentLinkedQueue<>();
        private final GuestMachine machine = GuestService.create();

        @Override
        public Bytes apply(Operation operation, State state) {
            String text = textsToCorrupt.poll();
            if (text != null) {
                String guest = GuestServer.VALKEY.debianPackage();
                List<Long> addresses = new ArrayList<>();
                // Search a copy of the guest, because reading memory changes its instruction count.
                GuestService.create()
                        .injectFault(guest, operation, state, memory -> findAddresses(memory, text, addresses));
                machine.injectFault(guest, operation, state, memory -> addresses.forEach(memory::flipBit));
            }
            return machine.apply(operation, state);
        }

        private static void findAddresses(Memory memory, String text, List<Long> addresses) {
            byte[] page = new byte[Memory.PAGE_SIZE];
            for (Mapping mapping : memory.mappings(0, Memory.ADDRESS_SPACE_BYTES)) {
                if ((mapping.permissions() & Memory.WRITE) == 0) {
                    continue;
                }
                for (long address = mapping.start(); address < mapping.end(); address += page.length) {
                    memory.read(address, page, 0, page.length);
                    String content = new String(page, StandardCharsets.ISO_8859_1);
                    for (int at = content.indexOf(text); at >= 0; at = content.indexOf(text, at + 1)) {
                        addresses.add(address + at);
                    }
                }
            }
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return machine.query(operation, state);
        }
    }
}

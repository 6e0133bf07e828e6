package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.Rights;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/**
 * Adds clients and rotates their keys while messages are lost and replicas restart. A Byzantine primary orders forged
 * requests, and replaced keys are still used to sign requests. None of these requests may be executed, all replicas
 * must agree, and every genuine request must be executed exactly once.
 */
class RegistryWalkTest {
    private static final int SEEDS = 60;
    private static final int STEPS = 120;
    private static final int LIAR = 0;
    private static final int ADMIN = Administrators.FIRST_ID;

    @Test
    void forgedRequestsAreNeverExecuted() {
        for (int seed = 0; seed < SEEDS; seed++) {
            try {
                new Walk(seed).run();
            } catch (AssertionError | RuntimeException e) {
                throw new AssertionError("seed = " + seed + ": " + e.getMessage(), e);
            }
        }
    }

    /** A client with its key history and its last request number. */
    private static final class Client {
        final List<String> keys = new ArrayList<>();
        long number;
        long since = GenesisRegistry.FIRST_CONFIGURATION_NUMBER;

        String key() {
            return keys.get(keys.size() - 1);
        }
    }

    private static final class Walk {
        private final Random random;
        private final CoreHarness world;
        private final TreeMap<Integer, Client> clients = new TreeMap<>();
        private final double loss;
        private long changes = GenesisRegistry.FIRST_CONFIGURATION_NUMBER;
        private long proposed;

        Walk(int seed) {
            random = new Random(seed);
            loss = random.nextInt(3) * 0.05;
            CoreHarness keys = new CoreHarness(4);
            List<Registration> founders = new ArrayList<>();
            for (int id = 0; id < 3; id++) {
                Client client = new Client();
                client.keys.add("client " + id);
                clients.put(id, client);
                founders.add(registration(id, key(keys, client.key()), GenesisRegistry.FIRST_CONFIGURATION_NUMBER));
            }
            founders.add(registration(ADMIN, key(keys, "admin"), GenesisRegistry.FIRST_CONFIGURATION_NUMBER));
            world = new CoreHarness(4, CoreHarness.PARAMETERS, new GenesisRegistry(1, founders, List.of()));
            world.crash(LIAR);
            world.link = letter -> random.nextDouble() >= loss;
        }

        private static Registration registration(int id, PublicKey key, long number) {
            return new Registration(id, key, "", Rights.ALL, true, number);
        }

        private static Signer signer(CoreHarness world, String seed) {
            return world.scheme.signer(Digest.of(Bytes.utf8(seed)).toBytes());
        }

        private static PublicKey key(CoreHarness world, String seed) {
            return signer(world, seed).publicKey();
        }

        private Signed<Request> request(int client, String key, long number, Bytes operation) {
            return new Sealer(CoreHarness.CLUSTER, NodeId.client(client), signer(world, key))
                    .seal(new Request(client, CoreHarness.EPOCH, 1, number, -1, List.of(operation)))
                    .message();
        }

        private void send(Signed<Request> request) {
            for (int replica = 1; replica < 4; replica++) {
                world.inFlight.add(new CoreHarness.Envelope(request.statement().signer(), replica, request));
            }
        }

        void run() {
            for (int step = 0; step < STEPS; step++) {
                switch (random.nextInt(8)) {
                    case 0, 1, 2 -> ask(anyClient());
                    case 3 -> change();
                    case 4 -> steal(anyClient());
                    case 5 -> lie(anyClient());
                    case 6 -> restartOne();
                    default -> world.tick(1 + random.nextInt(20));
                }
                world.deliver();
            }
            world.link = letter -> true;
            for (int id : clients.keySet()) {
                settle(id);
            }
            world.tick(world.ticks(3_000));
            check();
        }

        private int anyClient() {
            return random.nextInt(clients.size());
        }

        private static String operation(int id, long number) {
            return id + "/" + number;
        }

        private void ask(int id) {
            Client client = clients.get(id);
            client.number++;
            send(request(id, client.key(), client.number, Bytes.utf8(operation(id, client.number))));
        }

        /** Resends the client's requests under its current key until they are executed. */
        private void settle(int id) {
            Client client = clients.get(id);
            for (long number = 1; number <= client.number; number++) {
                for (int round = 0; round < 200 && !isExecuted(operation(id, number)); round++) {
                    send(request(id, client.key(), number, Bytes.utf8(operation(id, number))));
                    world.tick(20);
                }
            }
        }

        private boolean isExecuted(String operation) {
            return world.nodes.stream().skip(1).allMatch(node -> node.executed.contains(operation));
        }

        // Rotates a client's key or adds a client, and retries until some replica has applied the change.
        private void change() {
            boolean fresh = random.nextInt(3) == 0;
            int id = fresh ? clients.size() : anyClient();
            Client client = fresh ? new Client() : clients.get(id);
            String next = "client " + id + " key " + client.keys.size();
            Registration wanted = registration(id, key(world, next), fresh ? 0 : client.since);
            Change.Approved approved = new Change(wanted, world.wallMillis + 3_600_000)
                    .approve(CoreHarness.CLUSTER, List.of(signer(world, "admin")));
            Signed<Request> request =
                    request(ADMIN, "admin", changes, new AdminOperation.ChangeRegistration(approved).encode());
            for (int round = 0; !isServed(id, wanted.key()); round++) {
                assertThat(round).as("the change is eventually applied").isLessThan(1_000);
                send(request);
                world.tick(10);
            }
            changes++;
            client.keys.add(next);
            client.since = changes;
            clients.put(id, client);
        }

        private boolean isServed(int id, PublicKey key) {
            return world.nodes.stream().skip(1).anyMatch(node -> key.equals(node.publishedKeys.get(id)));
        }

        // Sends a forged request that is signed with a replaced key.
        private void steal(int id) {
            Client client = clients.get(id);
            if (client.keys.size() > 1) {
                String old = client.keys.get(random.nextInt(client.keys.size() - 1));
                send(request(id, old, client.number + 1, Bytes.utf8("stolen")));
            }
        }

        // If the Byzantine replica is the primary, it orders a forged request.
        private void lie(int id) {
            long view = world.node(1).report().view();
            if (new Quorum(4).primary(view) != LIAR) {
                return;
            }
            Client client = clients.get(id);
            long number = client.number + random.nextInt(2);
            String signedWith = random.nextBoolean() ? "liar" : client.keys.get(0);
            boolean retired = !signedWith.equals(client.key());
            Signed<Request> forged = request(id, signedWith, Math.max(1, number), Bytes.utf8("forged"));
            if (!retired) {
                return;
            }
            proposed = Math.max(proposed, world.node(1).report().lastExecuted()) + 1;
            Batch batch = new Batch(world.wallMillis, List.of(forged), List.of(key(world, signedWith)));
            for (int backup = 1; backup < 4; backup++) {
                world.receive(backup, LIAR, world.proposedBatch(view, proposed, batch));
            }
        }

        private void restartOne() {
            int id = 1 + random.nextInt(3);
            world.crash(id);
            world.restart(id);
        }

        private void check() {
            List<String> executed = world.node(1).executed;
            assertThat(executed).doesNotContain("stolen", "forged").doesNotHaveDuplicates();
            clients.forEach((id, client) -> {
                for (long number = 1; number <= client.number; number++) {
                    assertThat(executed).contains(operation(id, number));
                }
            });
            for (int replica = 2; replica < 4; replica++) {
                assertThat(world.node(replica).executed).isEqualTo(executed);
                assertThat(world.node(replica).notes(CoreEvent.CHECKPOINT_DIVERGED))
                        .isEmpty();
                assertThat(world.node(replica).publishedKeys).isEqualTo(world.node(1).publishedKeys);
            }
        }
    }
}

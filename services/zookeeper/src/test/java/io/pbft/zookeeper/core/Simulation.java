package io.pbft.zookeeper.core;

import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.tree.internal.ChangeNotice;
import io.pbft.zookeeper.tree.internal.TreeDriver;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.TreeMap;

/**
 * Simulates front ends and their clients in virtual time, with one tree in place of the replicas. Messages have random
 * delays. Front ends can crash, pause or be partitioned, connections can break, and the cluster can lose its quorum.
 */
final class Simulation {
    private static final int TICK_MILLIS = 10;

    private record Step(long at, long order, Runnable action) {}

    final Random random;
    final TreeDriver tree = new TreeDriver();
    final List<Host> hosts = new ArrayList<>();
    final List<SimulatedClient> clients = new ArrayList<>();
    long now = 1_000_000;
    private final PriorityQueue<Step> steps = new PriorityQueue<>(
            (one, other) -> one.at == other.at ? Long.compare(one.order, other.order) : Long.compare(one.at, other.at));
    private long order;
    private long speakers;
    private final boolean hasEvents;
    private long quorumBackAt;

    Simulation(long seed, int frontEnds, int clientCount) {
        random = new Random(seed);
        hasEvents = seed % 2 == 0;
        for (int i = 0; i < frontEnds; i++) {
            hosts.add(new Host(i));
        }
        for (int i = 0; i < clientCount; i++) {
            clients.add(new SimulatedClient(this, i));
        }
    }

    void after(long millis, Runnable action) {
        steps.add(new Step(now + millis, order++, action));
    }

    void run(long millis) {
        long end = now + millis;
        while (!steps.isEmpty() && steps.peek().at <= end) {
            Step next = steps.remove();
            now = Math.max(now, next.at);
            next.action.run();
        }
        now = end;
    }

    private Bytes apply(int client, Bytes operation) {
        Bytes result = tree.apply(client, operation);
        if (hasEvents) {
            tree.notice.ifPresent(notice -> hosts.forEach(host -> {
                long run = host.run;
                after(1L + random.nextInt(20), () -> host.deliverNotice(run, notice));
            }));
        }
        return result;
    }

    /** Makes the cluster unavailable for the given time. */
    void loseQuorum(long millis) {
        quorumBackAt = Math.max(quorumBackAt, now + millis);
    }

    /** A machine that runs one front end and restarts it after a crash. */
    final class Host {
        private final int client;
        private FrontEnd frontEnd;
        private long run;
        private long connections;
        private long awakeAt;
        private long reachableAt;

        /** The open connections by ID. */
        private final TreeMap<Long, SimulatedConnection> wires = new TreeMap<>();

        Host(int client) {
            this.client = client;
            this.frontEnd = begin();
            tick();
        }

        /**
         * Delivers a change notification. Half of the simulations have no notifications, so that polling is tested too.
         */
        private void deliverNotice(long mine, ChangeNotice notice) {
            long wait = Math.max(reachableAt, awakeAt) - now;
            if (wait > 0) {
                after(wait, () -> deliverNotice(mine, notice));
            } else if (run == mine) {
                frontEnd.onTreeChanged(notice);
                frontEnd.processPending(now);
            }
        }

        private FrontEnd begin() {
            run++;
            long mine = run;
            FrontEnd.Settings settings = FrontEndDriver.settings(100 + speakers++, client, Long.MAX_VALUE);
            FrontEnd begun = new FrontEnd(
                    settings,
                    () -> {
                        byte[] password = new byte[16];
                        random.nextBytes(password);
                        return Bytes.wrap(password);
                    },
                    new Effects() {
                        @Override
                        public void send(long connection, ByteBuffer frame) {
                            SimulatedConnection wire = wires.get(connection);
                            if (wire != null) {
                                wire.toClient(frame);
                            }
                        }

                        @Override
                        public void close(long connection) {
                            SimulatedConnection wire = wires.get(connection);
                            if (wire != null) {
                                wire.cut();
                            }
                        }

                        @Override
                        public void abort(long connection) {
                            close(connection);
                        }

                        @Override
                        public void submit(long requestId, Bytes operation) {
                            Host.this.submit(mine, requestId, () -> apply(client, operation));
                        }

                        @Override
                        public void read(long requestId, Bytes operation, boolean upToDate) {
                            Host.this.submit(mine, requestId, () -> tree.query(client, operation));
                        }

                        @Override
                        public void log(String message) {
                            // No test inspects the log.
                        }
                    });
            begun.setSubscribed(hasEvents);
            return begun;
        }

        /** Executes an operation as soon as the cluster is reachable, like a client that retransmits. */
        private void submit(long mine, long requestId, java.util.function.Supplier<Bytes> operation) {
            long millis = 1L + random.nextInt(20);
            after(millis, () -> {
                long wait = Math.max(reachableAt, quorumBackAt) - now;
                if (wait > 0) {
                    after(wait, () -> submit(mine, requestId, operation));
                    return;
                }
                tree.timeMillis = now;
                Bytes result = operation.get();
                after(1L + random.nextInt(20), () -> answer(mine, requestId, result));
            });
        }

        private void answer(long mine, long requestId, Bytes result) {
            long wait = Math.max(reachableAt, awakeAt) - now;
            if (wait > 0) {
                after(wait, () -> answer(mine, requestId, result));
            } else if (run == mine) {
                frontEnd.onResponse(requestId, result, now);
                frontEnd.processPending(now);
            }
        }

        private void tick() {
            if (now >= awakeAt) {
                frontEnd.tick(now);
                frontEnd.processPending(now);
            }
            after(TICK_MILLIS, this::tick);
        }

        void crash() {
            List.copyOf(wires.values()).forEach(SimulatedConnection::cut);
            wires.clear();
            frontEnd = begin();
        }

        void sleep(long millis) {
            awakeAt = now + millis;
        }

        void cutOff(long millis) {
            reachableAt = now + millis;
        }

        SimulatedConnection connect(SimulatedClient zkClient) {
            SimulatedConnection wire = new SimulatedConnection(this, zkClient, ++connections);
            wires.put(wire.number, wire);
            frontEnd.onConnected(wire.number, "127.0.0.1", 50_000, now);
            return wire;
        }
    }

    /** A client connection, which delays frames but preserves their order. */
    final class SimulatedConnection {
        private final Host host;
        private final SimulatedClient zkClient;
        private final long number;
        private final long run;
        private long clientFreeAt;
        private long hostFreeAt;
        private boolean open = true;

        SimulatedConnection(Host host, SimulatedClient zkClient, long number) {
            this.host = host;
            this.zkClient = zkClient;
            this.number = number;
            this.run = host.run;
        }

        boolean isOpen() {
            return open;
        }

        private void toClient(ByteBuffer frame) {
            clientFreeAt = Math.max(clientFreeAt, now + random.nextInt(5));
            byte[] content = new byte[frame.remaining() - Integer.BYTES];
            frame.position(Integer.BYTES).get(content);
            after(clientFreeAt - now, () -> {
                if (zkClient.wire == this) {
                    zkClient.received(content);
                }
            });
        }

        void toHost(ByteBuffer frame) {
            byte[] content = new byte[frame.remaining() - Integer.BYTES];
            frame.position(Integer.BYTES).get(content);
            hostFreeAt = Math.max(Math.max(hostFreeAt, host.awakeAt), now + random.nextInt(5));
            after(hostFreeAt - now, () -> arrive(content));
        }

        private void arrive(byte[] content) {
            if (host.awakeAt > now) {
                after(host.awakeAt - now, () -> arrive(content));
            } else if (open && host.run == run) {
                host.frontEnd.onFrame(number, content, now);
                host.frontEnd.processPending(now);
            }
        }

        /** Breaks the connection and notifies both ends. */
        void cut() {
            if (open) {
                open = false;
                after(random.nextInt(5), () -> zkClient.lost(this));
                after(0, () -> {
                    if (host.run == run) {
                        host.wires.remove(number);
                        host.frontEnd.onDisconnected(number, now);
                    }
                });
            }
        }
    }
}

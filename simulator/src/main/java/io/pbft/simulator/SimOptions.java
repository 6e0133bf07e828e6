package io.pbft.simulator;

import io.pbft.protocol.MessageType;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.simulator.world.Cut;
import io.pbft.simulator.world.Partition;
import io.pbft.simulator.world.Topology;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Everything that a run is made of: the same options give the same run, on every machine. {@link #parse} reads the
 * words of a command line, {@link #toArguments} writes them, and the one undoes the other.
 *
 * @param seed what all chance of the run is drawn from
 * @param spreadBytes from which size on clients spread their requests to all replicas; 0: never
 * @param byzantine the behaviours of each Byzantine replica, and {@code byzantineClients} of each Byzantine client
 * @param atLeastAdministrators see {@link #administrators}
 * @param administratorsAfter the sequence number up to which the cluster is one of version 1, where it has administrators;
 *     {@link GenesisRegistry#NOT_YET}: until the first of them asks
 * @param faults what is done to single replicas, in the order in which it was given
 * @param codec whether every message goes through the real encoding; {@code flip} is the probability with which a byte
 *     of it is spoilt on the way
 * @param removed decisions of chance that are taken out of the run (see {@link io.pbft.simulator.world.FaultPlan})
 * @param only where present, the only faults that chance may bring about: all other decisions are taken out
 */
public record SimOptions(
        long seed,
        int replicas,
        int clients,
        int atLeastAdministrators,
        long administratorsAfter,
        int ops,
        Workload workload,
        long thinkMicros,
        double readShare,
        int spreadBytes,
        SortedMap<Integer, List<BehaviourSpec>> byzantine,
        SortedMap<Integer, List<BehaviourSpec>> byzantineClients,
        Net net,
        List<NodeFault> faults,
        Clocks clocks,
        Disk disk,
        ProtocolParameters parameters,
        boolean realCrypto,
        boolean codec,
        double flip,
        SortedSet<Long> removed,
        Optional<SortedSet<Long>> only,
        Output output) {

    /**
     * The network. Times in virtual microseconds; {@code dropTypes} has the types that are lost more often than others.
     * After {@code gstMicros} nothing is lost and delays keep to the latency.
     */
    public record Net(
            Topology topology,
            long latencyMinMicros,
            long latencyMaxMicros,
            double tail,
            double drop,
            SortedMap<MessageType, Double> dropTypes,
            double duplicate,
            double reorder,
            List<Partition> partitions,
            List<Cut> cuts,
            long gstMicros) {
        public Net {
            dropTypes = Collections.unmodifiableSortedMap(new TreeMap<>(dropTypes));
            partitions = List.copyOf(partitions);
            cuts = List.copyOf(cuts);
        }
    }

    /**
     * How far each replica's clock is ahead, in milliseconds, and how fast every clock may run wrong, in parts per
     * million.
     */
    public record Clocks(SortedMap<Integer, Integer> skewMillis, int driftPpm) {
        public Clocks {
            skewMillis = Collections.unmodifiableSortedMap(new TreeMap<>(skewMillis));
        }
    }

    /** How long a synchronous write takes, in virtual microseconds. */
    public record Disk(long latencyMinMicros, long latencyMaxMicros) {}

    /** What is printed and written. */
    public record Output(boolean json, Optional<String> report, Optional<String> trace, boolean minimize) {}

    public SimOptions {
        byzantine = frozen(byzantine);
        byzantineClients = frozen(byzantineClients);
        faults = List.copyOf(faults);
        removed = Collections.unmodifiableSortedSet(new TreeSet<>(removed));
        only = only.map(ids -> Collections.unmodifiableSortedSet(new TreeSet<>(ids)));
    }

    private static SortedMap<Integer, List<BehaviourSpec>> frozen(SortedMap<Integer, List<BehaviourSpec>> source) {
        SortedMap<Integer, List<BehaviourSpec>> copy = new TreeMap<>();
        source.forEach((node, specs) -> copy.put(node, List.copyOf(specs)));
        return Collections.unmodifiableSortedMap(copy);
    }

    public static SimOptions defaults() {
        return new Builder().build();
    }

    /** @throws OptionError when {@code arguments} are not options of a run */
    public static SimOptions parse(List<String> arguments) {
        return new SimOptionsParser().parse(arguments);
    }

    /** The names of all options, such as {@code --seed}. */
    public static List<String> names() {
        return SimOptionsParser.names();
    }

    public Builder toBuilder() {
        return new Builder(this);
    }

    public Quorum quorum() {
        return new Quorum(replicas);
    }

    /**
     * How many administrators change who may do what; half of them have to agree. 0: nobody does, and all clients are the same
     * from the beginning to the end.
     */
    public int administrators() {
        return faults.stream()
                .filter(fault -> fault.kind().isAdministered())
                .mapToInt(fault -> fault.kind() == NodeFault.Kind.ROTATE_ADMINISTRATOR ? fault.replica() + 1 : 1)
                .reduce(Math.max(atLeastAdministrators, spreadBytes > 0 ? 1 : 0), Math::max);
    }

    /** Clients that are there from the beginning on. */
    public int founders() {
        int founders = 0;
        while (founders < clients && joinsMicros(founders).isEmpty()) {
            founders++;
        }
        return founders;
    }

    /** When a client is added; empty for a founder. Clients are added in the order of their numbers. */
    public OptionalLong joinsMicros(int client) {
        return faults.stream()
                .filter(fault -> fault.kind() == NodeFault.Kind.ADD_CLIENT && fault.replica() <= client)
                .mapToLong(NodeFault::atMicros)
                .max();
    }

    /** Clients that get another key; the one before gets out. */
    public SortedSet<Integer> rotated() {
        SortedSet<Integer> rotated = new TreeSet<>();
        for (NodeFault fault : faults) {
            if (fault.kind() == NodeFault.Kind.ROTATE_CLIENT) {
                rotated.add(fault.replica());
            }
        }
        return rotated;
    }

    /** New replicas that come in the place of others. */
    public int spares() {
        return (int) faults.stream()
                .filter(fault -> fault.kind() == NodeFault.Kind.REPLACE_REPLICA)
                .map(NodeFault::replica)
                .distinct()
                .count();
    }

    /** How many times the replicas go on in another era. */
    public int borders() {
        return (int) faults.stream().filter(fault -> fault.kind().endsEra()).count();
    }

    private boolean isReplaced(int replica) {
        return faults.stream()
                .anyMatch(fault -> fault.kind() == NodeFault.Kind.REPLACE_REPLICA && fault.replica() == replica);
    }

    /** Whether a client is to be served in the end. */
    public boolean isServed(int client) {
        return !happens(NodeFault.Kind.REVOKE_CLIENT, client);
    }

    /** Whether a client gets other rights than all. */
    public boolean isLimited(int client) {
        return happens(NodeFault.Kind.CHANGE_RIGHTS, client);
    }

    private boolean happens(NodeFault.Kind kind, int node) {
        return faults.stream().anyMatch(fault -> fault.kind() == kind && fault.replica() == node);
    }

    /** Replicas that may do anything: the Byzantine ones, and those whose disk is lost or spoilt. */
    public SortedSet<Integer> faulty() {
        SortedSet<Integer> faulty = new TreeSet<>(byzantine.keySet());
        for (NodeFault fault : faults) {
            if (fault.kind().harm().isOfDisk()) {
                faulty.add(fault.replica());
            }
        }
        return faulty;
    }

    /** Replicas that crash and never come back. */
    public SortedSet<Integer> gone() {
        SortedMap<Integer, Long> downSince = new TreeMap<>();
        List<NodeFault> inOrder = new ArrayList<>(faults);
        inOrder.sort((left, right) -> Long.compare(left.atMicros(), right.atMicros()));
        for (NodeFault fault : inOrder) {
            switch (fault.kind().harm()) {
                case DOWN -> downSince.put(fault.replica(), fault.atMicros());
                case UP, DISK_LOST -> downSince.remove(fault.replica());
                case NONE, DISK_SPOILT -> {}
            }
        }
        return new TreeSet<>(downSince.keySet());
    }

    /** Whether {@code replica} has to be up and at work again in the end, whatever happened to it. */
    public boolean recovers(int replica) {
        boolean spoilt = faults.stream()
                .anyMatch(fault -> fault.replica() == replica && fault.kind().harm() == NodeFault.Harm.DISK_SPOILT);
        return !spoilt && !byzantine.containsKey(replica) && !gone().contains(replica) && !isReplaced(replica);
    }

    /** When the last fault is over that is not for ever: from then on the promise of liveness counts. */
    public long quietMicros() {
        long quiet = net.gstMicros();
        for (NodeFault fault : faults) {
            quiet = Math.max(quiet, fault.untilMicros());
        }
        return quiet;
    }

    /** Of a message in a stable network, with the write to the disk that it waits for. */
    public long latencyMaxMicros() {
        return net.latencyMaxMicros()
                + (net.topology() == Topology.WAN5 ? Topology.oneWayMicrosMax() : 0)
                + disk.latencyMaxMicros();
    }

    /** The most clients that any configuration names. */
    public int clientsMax() {
        return most(NodeFault.CLIENTS, clients);
    }

    /** The greatest values that the limits have in any configuration. */
    public ProtocolParameters greatestLimits() {
        Map<String, Integer> fields = ParameterFields.of(parameters);
        fields.replaceAll(this::most);
        return ParameterFields.parameters(fields);
    }

    private int most(String field, int begun) {
        return faults.stream()
                .filter(fault ->
                        fault.kind() == NodeFault.Kind.CONFIGURE || fault.kind() == NodeFault.Kind.CHANGE_PARAMETERS)
                .mapToInt(fault -> fault.settings().getOrDefault(field, 0))
                .reduce(begun, Math::max);
    }

    /** How far the clock of {@code replica} is ahead at {@code micros}, drift apart. */
    public long clockAheadMillis(int replica, long micros) {
        return clocks.skewMillis().getOrDefault(replica, 0) + steppedMillis(NodeFault.Kind.STEP_CLOCK, replica, micros);
    }

    /** How far the clock of {@code client} is ahead at {@code micros}. */
    public long clientClockAheadMillis(int client, long micros) {
        return steppedMillis(NodeFault.Kind.STEP_CLIENT_CLOCK, client, micros);
    }

    private long steppedMillis(NodeFault.Kind kind, int node, long micros) {
        long stepped = 0;
        for (NodeFault fault : faults) {
            if (fault.kind() == kind && fault.replica() == node && fault.atMicros() <= micros) {
                stepped += fault.stepMicros();
            }
        }
        return stepped / 1_000;
    }

    /** The words of a command line that mean these options; what stands at its default is left out. */
    public List<String> toArguments() {
        return SimOptionsParser.write(this);
    }

    /** {@link #toArguments} in one line, fit for a shell. */
    public String toCommandLine() {
        StringBuilder line = new StringBuilder();
        for (String word : toArguments()) {
            line.append(line.length() == 0 ? "" : " ");
            line.append(word.matches("[A-Za-z0-9@%_=:,./+-]+") ? word : "'" + word + "'");
        }
        return line.toString();
    }

    /** The defaults of a simulated cluster: small windows and short timers, so that rare things happen often. */
    public static final ProtocolParameters PARAMETERS =
            new ProtocolParameters(8, 32, 4, 16, 1 << 16, 10, 300, 100, 1_200, 300, 4_000, 100, 2_000, 64, 8, 1 << 20);

    /** Options under construction. NOT thread-safe. */
    public static final class Builder {
        long seed;
        int replicas = 4;
        int clients = 3;
        int administrators;
        long administratorsAfter;
        int ops = 48;
        Workload workload = Workload.KV;
        long thinkMicros = 20_000;
        double readShare = 0.2;
        int spreadBytes;
        SortedMap<Integer, List<BehaviourSpec>> byzantine = new TreeMap<>();
        SortedMap<Integer, List<BehaviourSpec>> byzantineClients = new TreeMap<>();
        Topology topology = Topology.LAN;
        long latencyMinMicros = 200;
        long latencyMaxMicros = 2_000;
        double tail;
        double drop;
        SortedMap<MessageType, Double> dropTypes = new TreeMap<>();
        double duplicate;
        double reorder;
        List<Partition> partitions = new ArrayList<>();
        List<Cut> cuts = new ArrayList<>();
        long gstMicros;
        List<NodeFault> faults = new ArrayList<>();
        SortedMap<Integer, Integer> skewMillis = new TreeMap<>();
        int driftPpm;
        long diskMinMicros = 50;
        long diskMaxMicros = 500;
        ProtocolParameters parameters = PARAMETERS;
        boolean realCrypto;
        boolean codec;
        double flip;
        SortedSet<Long> removed = new TreeSet<>();
        Optional<SortedSet<Long>> only = Optional.empty();
        boolean json;
        Optional<String> report = Optional.empty();
        Optional<String> trace = Optional.empty();
        boolean minimize;

        public Builder() {}

        private Builder(SimOptions options) {
            seed = options.seed;
            replicas = options.replicas;
            clients = options.clients;
            administrators = options.atLeastAdministrators;
            administratorsAfter = options.administratorsAfter;
            ops = options.ops;
            workload = options.workload;
            thinkMicros = options.thinkMicros;
            readShare = options.readShare;
            spreadBytes = options.spreadBytes;
            byzantine.putAll(options.byzantine);
            byzantineClients.putAll(options.byzantineClients);
            topology = options.net.topology;
            latencyMinMicros = options.net.latencyMinMicros;
            latencyMaxMicros = options.net.latencyMaxMicros;
            tail = options.net.tail;
            drop = options.net.drop;
            dropTypes.putAll(options.net.dropTypes);
            duplicate = options.net.duplicate;
            reorder = options.net.reorder;
            partitions.addAll(options.net.partitions);
            cuts.addAll(options.net.cuts);
            gstMicros = options.net.gstMicros;
            faults.addAll(options.faults);
            skewMillis.putAll(options.clocks.skewMillis);
            driftPpm = options.clocks.driftPpm;
            diskMinMicros = options.disk.latencyMinMicros;
            diskMaxMicros = options.disk.latencyMaxMicros;
            parameters = options.parameters;
            realCrypto = options.realCrypto;
            codec = options.codec;
            flip = options.flip;
            removed.addAll(options.removed);
            only = options.only;
            json = options.output.json;
            report = options.output.report;
            trace = options.output.trace;
            minimize = options.output.minimize;
        }

        public Builder seed(long value) {
            seed = value;
            return this;
        }

        public Builder replicas(int value) {
            replicas = value;
            return this;
        }

        public Builder clients(int value) {
            clients = value;
            return this;
        }

        public Builder byzantine(int replica, String behaviours) {
            byzantine.put(replica, BehaviourSpec.parseAll("--byzantine", behaviours, BehaviourSpec.REPLICA));
            return this;
        }

        public Builder fault(NodeFault.Kind kind, int replica, long atMicros) {
            faults.add(new NodeFault(kind, replica, atMicros, atMicros));
            return this;
        }

        /** A fault that {@linkplain NodeFault.Kind#lasts lasts}. */
        public Builder fault(NodeFault.Kind kind, int replica, long fromMicros, long toMicros) {
            faults.add(new NodeFault(kind, replica, fromMicros, toMicros));
            return this;
        }

        /** A fault that needs more to be said: see {@link NodeFault#argument}. */
        public Builder fault(NodeFault.Kind kind, int replica, long atMicros, String argument) {
            faults.add(new NodeFault(kind, replica, atMicros, atMicros, argument));
            return this;
        }

        public Builder pause(int replica, long fromMicros, long toMicros) {
            return fault(NodeFault.Kind.PAUSE, replica, fromMicros, toMicros);
        }

        public SimOptions build() {
            return new SimOptions(
                    seed,
                    replicas,
                    clients,
                    administrators,
                    administratorsAfter,
                    ops,
                    workload,
                    thinkMicros,
                    readShare,
                    spreadBytes,
                    byzantine,
                    byzantineClients,
                    new Net(
                            topology,
                            latencyMinMicros,
                            latencyMaxMicros,
                            tail,
                            drop,
                            dropTypes,
                            duplicate,
                            reorder,
                            partitions,
                            cuts,
                            gstMicros),
                    faults,
                    new Clocks(skewMillis, driftPpm),
                    new Disk(diskMinMicros, diskMaxMicros),
                    parameters,
                    realCrypto,
                    codec,
                    flip,
                    removed,
                    only,
                    new Output(json, report, trace, minimize));
        }
    }
}

package io.pbft.simulator;

import io.pbft.protocol.MessageType;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.simulator.world.LinkCut;
import io.pbft.simulator.world.Partition;
import io.pbft.simulator.world.Topology;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The complete input of a run. The same options produce the same run on every machine. {@link #parse} and {@link
 * #toArguments} convert from and to command-line arguments, and are inverses of each other.
 *
 * @param seed the source of all randomness in the run
 * @param spreadThresholdBytes the size from which clients spread requests to all replicas, or 0 for never
 * @param byzantineReplicas the behaviours of each Byzantine replica
 * @param byzantineClients the behaviours of each Byzantine client
 * @param administratorsMin the value of {@code --administrators}, or 0; see {@link #administratorCount} and {@link
 *     #hasAdministration}
 * @param adminActivationSeq the sequence number up to which the cluster runs protocol version 1, or {@link
 *     GenesisRegistry#NOT_ACTIVATED} to run it until the first administrative request
 * @param faults the scheduled node faults, in the order given
 * @param chosenFeatureLevel if empty, a single run has the newest level and a campaign varies it
 * @param confirmOutcomes whether the built-in workload runs alongside a pinned jar, so that replicas confirm outcomes
 * @param certifiedReads whether the reads that bypass ordering are certified reads instead of fast reads
 * @param useWireCodec whether every message passes through the real wire encoding
 * @param bitFlipRate the probability that a byte of an encoded message is corrupted in transit
 * @param suppressedFaultIds the random faults to suppress (see {@link io.pbft.simulator.world.FaultPlan})
 * @param allowedFaultIds if present, the only random faults that may occur
 */
public record SimOptions(
        long seed,
        int replicas,
        int clients,
        int administratorsMin,
        long adminActivationSeq,
        Parties parties,
        int operationCount,
        Workload workload,
        long thinkTimeMicros,
        double readShare,
        int spreadThresholdBytes,
        SortedMap<Integer, List<BehaviourSpec>> byzantineReplicas,
        SortedMap<Integer, List<BehaviourSpec>> byzantineClients,
        Net net,
        List<NodeFault> faults,
        Clocks clocks,
        Disk disk,
        ProtocolParameters parameters,
        OptionalInt chosenFeatureLevel,
        boolean confirmOutcomes,
        boolean certifiedReads,
        boolean realCrypto,
        boolean useWireCodec,
        double bitFlipRate,
        SortedSet<Long> suppressedFaultIds,
        Optional<SortedSet<Long>> allowedFaultIds,
        Output output) {

    /**
     * The network options, with times in virtual microseconds. {@code dropRateByType} lists message types with a higher loss
     * rate. After {@code gstMicros}, no message is lost and delays stay within the latency range.
     */
    public record Net(
            Topology topology,
            long latencyMinMicros,
            long latencyMaxMicros,
            double tailLatencyRate,
            double dropRate,
            SortedMap<MessageType, Double> dropRateByType,
            double duplicateRate,
            double reorderRate,
            List<Partition> partitions,
            List<LinkCut> linkCuts,
            long gstMicros) {
        public Net {
            dropRateByType = Collections.unmodifiableSortedMap(new TreeMap<>(dropRateByType));
            partitions = List.copyOf(partitions);
            linkCuts = List.copyOf(linkCuts);
        }

        boolean hasFaults() {
            return tailLatencyRate + dropRate + duplicateRate + reorderRate > 0
                    || dropRateByType.size() + partitions.size() + linkCuts.size() > 0;
        }
    }

    /** Each replica's clock offset in milliseconds, and the maximum clock drift in parts per million. */
    public record Clocks(SortedMap<Integer, Integer> skewMillis, int driftPpm) {
        public Clocks {
            skewMillis = Collections.unmodifiableSortedMap(new TreeMap<>(skewMillis));
        }
    }

    /** The latency range of a write with fsync, in virtual microseconds. */
    public record Disk(long latencyMinMicros, long latencyMaxMicros) {}

    /** The output options. */
    public record Output(boolean json, Optional<String> reportFile, Optional<String> traceFile, boolean minimize) {}

    public SimOptions {
        byzantineReplicas = immutableCopy(byzantineReplicas);
        byzantineClients = immutableCopy(byzantineClients);
        faults = List.copyOf(faults);
        suppressedFaultIds = Collections.unmodifiableSortedSet(new TreeSet<>(suppressedFaultIds));
        allowedFaultIds = allowedFaultIds.map(ids -> Collections.unmodifiableSortedSet(new TreeSet<>(ids)));
    }

    private static SortedMap<Integer, List<BehaviourSpec>> immutableCopy(
            SortedMap<Integer, List<BehaviourSpec>> source) {
        SortedMap<Integer, List<BehaviourSpec>> copy = new TreeMap<>();
        source.forEach((node, specs) -> copy.put(node, List.copyOf(specs)));
        return Collections.unmodifiableSortedMap(copy);
    }

    public static SimOptions defaults() {
        return new Builder().build();
    }

    /**
     * Parses command-line arguments.
     *
     * @throws OptionError if {@code arguments} are not valid options for a run
     */
    public static SimOptions parse(List<String> arguments) {
        return new SimOptionsParser().parse(arguments);
    }

    /** The names of all options, such as {@code --seed}. */
    public static List<String> optionNames() {
        return SimOptionsParser.optionNames();
    }

    public Builder toBuilder() {
        return new Builder(this);
    }

    public int featureLevel() {
        return chosenFeatureLevel.orElse(FeatureLevel.NEWEST);
    }

    public Quorum quorum() {
        return new Quorum(replicas);
    }

    /**
     * Returns the number of administrators, half of which must approve a change. Every cluster has at least one. Under a
     * charter, it is 1 for the operator who submits all proposals.
     */
    public int administratorCount() {
        return faults.stream()
                .filter(fault -> fault.kind() == NodeFault.Kind.ROTATE_ADMINISTRATOR)
                .mapToInt(fault -> fault.targetId() + 1)
                .reduce(Math.max(1, administratorsMin), Math::max);
    }

    /** Returns whether an administrator connects to the cluster. If not, the clients and their permissions never change. */
    public boolean hasAdministration() {
        return administratorsMin > 0
                || spreadThresholdBytes > 0
                || !parties.isEmpty()
                || faults.stream().anyMatch(fault -> fault.kind().needsAdministrators());
    }

    /** Returns the number of clients that are registered from the start. */
    public int initialClientCount() {
        int founders = 0;
        while (founders < clients && joinTimeMicros(founders).isEmpty()) {
            founders++;
        }
        return founders;
    }

    /** Returns the time at which a client is added, or empty for an initial client. Clients are added in ID order. */
    OptionalLong joinTimeMicros(int client) {
        return faults.stream()
                .filter(fault -> fault.kind() == NodeFault.Kind.ADD_CLIENT && fault.targetId() <= client)
                .mapToLong(NodeFault::atMicros)
                .max();
    }

    /** Returns the clients whose key is rotated. Their old keys leak. */
    public SortedSet<Integer> rotatedClients() {
        SortedSet<Integer> rotated = new TreeSet<>();
        for (NodeFault fault : faults) {
            if (fault.kind() == NodeFault.Kind.ROTATE_CLIENT) {
                rotated.add(fault.targetId());
            }
        }
        return rotated;
    }

    /** Returns the number of replacement replicas. */
    public int spareReplicaCount() {
        return (int) faults.stream()
                .filter(fault -> fault.kind() == NodeFault.Kind.REPLACE_REPLICA)
                .map(NodeFault::targetId)
                .distinct()
                .count();
    }

    /** Returns the number of era changes. */
    public int eraChangeCount() {
        int enablesRecovery = hasFault(NodeFault.Kind.RECOVER_REPLICA) ? 1 : 0;
        return enablesRecovery
                + (int) faults.stream().filter(fault -> fault.kind().endsEra()).count();
    }

    private boolean isReplaced(int replica) {
        return faults.stream()
                .anyMatch(fault -> fault.kind() == NodeFault.Kind.REPLACE_REPLICA && fault.targetId() == replica);
    }

    /** Returns whether the cluster must still serve the client at the end of the run. */
    boolean mustServeClient(int client) {
        return !hasFaultOn(NodeFault.Kind.REVOKE_CLIENT, client);
    }

    /** Returns whether the client's permissions are restricted, or are changed during the run. */
    boolean hasPermissionChange(int client) {
        return parties.restrictions().containsKey(client) || hasFaultOn(NodeFault.Kind.CHANGE_RIGHTS, client);
    }

    /** Returns whether the run has a fault of this kind. */
    public boolean hasFault(NodeFault.Kind kind) {
        return faults.stream().anyMatch(fault -> fault.kind() == kind);
    }

    /** Returns whether an attacker sends messages in the name of this replica, although its process is correct. */
    public boolean isImpersonated(int replica) {
        return hasFaultOn(NodeFault.Kind.BREAK_IN, replica);
    }

    /** Returns whether {@code replica} runs a wrong version of the service at {@code micros}. */
    public boolean runsWrongVersion(int replica, long micros) {
        return faults.stream()
                .anyMatch(fault -> fault.kind() == NodeFault.Kind.DIVERGE
                        && fault.targetId() == replica
                        && fault.atMicros() <= micros
                        && micros < fault.untilMicros());
    }

    boolean hasFaultOn(NodeFault.Kind kind, int node) {
        return faults.stream().anyMatch(fault -> fault.kind() == kind && fault.targetId() == node);
    }

    /** Returns the replicas that may behave arbitrarily because they are Byzantine or have a lost or corrupt disk. */
    public SortedSet<Integer> faultyReplicas() {
        SortedSet<Integer> faulty = new TreeSet<>(byzantineReplicas.keySet());
        for (NodeFault fault : faults) {
            if (fault.kind().impact().affectsDisk()) {
                faulty.add(fault.targetId());
            }
        }
        return faulty;
    }

    /** Returns the replicas that stop and never restart. */
    public SortedSet<Integer> permanentlyDownReplicas() {
        SortedMap<Integer, Long> downSince = new TreeMap<>();
        List<NodeFault> inOrder = new ArrayList<>(faults);
        inOrder.sort((left, right) -> Long.compare(left.atMicros(), right.atMicros()));
        for (NodeFault fault : inOrder) {
            switch (fault.kind().impact()) {
                case DOWN -> downSince.put(fault.targetId(), fault.atMicros());
                case UP, DISK_LOST -> downSince.remove(fault.targetId());
                case NONE, DISK_CORRUPT -> {}
            }
        }
        return new TreeSet<>(downSince.keySet());
    }

    /** Returns whether {@code replica} must be running and participating at the end of the run. */
    boolean mustBeLiveAtEnd(int replica) {
        boolean isDamaged = faults.stream()
                .anyMatch(
                        fault -> fault.targetId() == replica && fault.kind().impact() == NodeFault.Impact.DISK_CORRUPT);
        return !isDamaged
                && !byzantineReplicas.containsKey(replica)
                && !permanentlyDownReplicas().contains(replica)
                && !isReplaced(replica);
    }

    /** Returns the time at which the last temporary fault ends. The liveness guarantee applies from then on. */
    public long faultsEndMicros() {
        long quiet = net.gstMicros();
        for (NodeFault fault : faults) {
            quiet = Math.max(quiet, fault.untilMicros());
        }
        return quiet;
    }

    /** Returns the maximum latency of a message in a stable network, including the disk write that precedes it. */
    public long latencyMaxMicros() {
        return net.latencyMaxMicros()
                + (net.topology() == Topology.WAN5 ? Topology.oneWayMicrosMax() : 0)
                + disk.latencyMaxMicros();
    }

    /** Returns the largest value of each parameter in any configuration of the run. */
    public ProtocolParameters maxParameters() {
        Map<String, Integer> fields = ParameterFields.toMap(parameters);
        fields.replaceAll(this::maxSetting);
        return ParameterFields.fromMap(fields);
    }

    private int maxSetting(String field, int initial) {
        return faults.stream()
                .filter(fault ->
                        fault.kind() == NodeFault.Kind.CONFIGURE || fault.kind() == NodeFault.Kind.CHANGE_PARAMETERS)
                .mapToInt(fault -> fault.settings().getOrDefault(field, 0))
                .reduce(initial, Math::max);
    }

    /** Returns the clock offset of {@code replica} at {@code micros}, excluding drift. */
    public long clockAheadMillis(int replica, long micros) {
        return clocks.skewMillis().getOrDefault(replica, 0)
                + totalClockStepMillis(NodeFault.Kind.STEP_CLOCK, replica, micros);
    }

    /** Returns the clock offset of {@code client} at {@code micros}. */
    public long clientClockAheadMillis(int client, long micros) {
        return totalClockStepMillis(NodeFault.Kind.STEP_CLIENT_CLOCK, client, micros);
    }

    private long totalClockStepMillis(NodeFault.Kind kind, int node, long micros) {
        long stepped = 0;
        for (NodeFault fault : faults) {
            if (fault.kind() == kind && fault.targetId() == node && fault.atMicros() <= micros) {
                stepped += fault.clockStepMicros();
            }
        }
        return stepped / 1_000;
    }

    /** Returns the equivalent command-line arguments, omitting options that have their default value. */
    public List<String> toArguments() {
        return SimOptionsParser.toArguments(this);
    }

    /** Returns {@link #toArguments} as one line, quoted for a shell. */
    public String toCommandLine() {
        StringBuilder line = new StringBuilder();
        for (String word : toArguments()) {
            line.append(line.length() == 0 ? "" : " ");
            line.append(OptionText.quote(word));
        }
        return line.toString();
    }

    /** Returns the names of the users' attacks among the behaviours. */
    public List<String> userAttacks() {
        return byzantineReplicas.values().stream()
                .flatMap(List::stream)
                .filter(BehaviourSpec::isUserAttack)
                .map(BehaviourSpec::name)
                .distinct()
                .toList();
    }

    /** The default parameters of a simulated cluster. Small windows and short timeouts make rare events frequent. */
    public static final ProtocolParameters DEFAULT_PARAMETERS = new ProtocolParameters(
            8,
            32,
            4,
            16,
            1 << 16,
            10,
            300,
            100,
            1_200,
            300,
            4_000,
            100,
            2_000,
            64,
            8,
            1 << 20,
            0,
            0,
            ProtocolParameters.NO_PREFERRED_PRIMARY);

    /** Builds {@link SimOptions}. Not thread-safe. */
    public static final class Builder {
        long seed;
        int replicas = 4;
        int clients = 3;
        int administrators;
        long adminActivationSeq;
        Parties parties = Parties.NONE;
        int operationCount = 48;
        Workload workload = Workload.KV;
        long thinkTimeMicros = 20_000;
        double readShare = 0.2;
        int spreadThresholdBytes;
        SortedMap<Integer, List<BehaviourSpec>> byzantineReplicas = new TreeMap<>();
        SortedMap<Integer, List<BehaviourSpec>> byzantineClients = new TreeMap<>();
        Topology topology = Topology.LAN;
        long latencyMinMicros = 200;
        long latencyMaxMicros = 2_000;
        double tailLatencyRate;
        double dropRate;
        SortedMap<MessageType, Double> dropRateByType = new TreeMap<>();
        double duplicateRate;
        double reorderRate;
        List<Partition> partitions = new ArrayList<>();
        List<LinkCut> linkCuts = new ArrayList<>();
        long gstMicros;
        List<NodeFault> faults = new ArrayList<>();
        SortedMap<Integer, Integer> skewMillis = new TreeMap<>();
        int driftPpm;
        long diskMinMicros = 50;
        long diskMaxMicros = 500;
        ProtocolParameters parameters = DEFAULT_PARAMETERS;
        OptionalInt featureLevel = OptionalInt.empty();
        boolean confirmOutcomes;
        boolean certifiedReads;
        boolean realCrypto;
        boolean useWireCodec;
        double bitFlipRate;
        SortedSet<Long> suppressedFaultIds = new TreeSet<>();
        Optional<SortedSet<Long>> allowedFaultIds = Optional.empty();
        boolean json;
        Optional<String> reportFile = Optional.empty();
        Optional<String> traceFile = Optional.empty();
        boolean minimize;

        Builder() {}

        private Builder(SimOptions options) {
            seed = options.seed;
            replicas = options.replicas;
            clients = options.clients;
            administrators = options.administratorsMin;
            adminActivationSeq = options.adminActivationSeq;
            parties = options.parties;
            operationCount = options.operationCount;
            workload = options.workload;
            thinkTimeMicros = options.thinkTimeMicros;
            readShare = options.readShare;
            spreadThresholdBytes = options.spreadThresholdBytes;
            byzantineReplicas.putAll(options.byzantineReplicas);
            byzantineClients.putAll(options.byzantineClients);
            topology = options.net.topology;
            latencyMinMicros = options.net.latencyMinMicros;
            latencyMaxMicros = options.net.latencyMaxMicros;
            tailLatencyRate = options.net.tailLatencyRate;
            dropRate = options.net.dropRate;
            dropRateByType.putAll(options.net.dropRateByType);
            duplicateRate = options.net.duplicateRate;
            reorderRate = options.net.reorderRate;
            partitions.addAll(options.net.partitions);
            linkCuts.addAll(options.net.linkCuts);
            gstMicros = options.net.gstMicros;
            faults.addAll(options.faults);
            skewMillis.putAll(options.clocks.skewMillis);
            driftPpm = options.clocks.driftPpm;
            diskMinMicros = options.disk.latencyMinMicros;
            diskMaxMicros = options.disk.latencyMaxMicros;
            parameters = options.parameters;
            featureLevel = options.chosenFeatureLevel;
            confirmOutcomes = options.confirmOutcomes;
            certifiedReads = options.certifiedReads;
            realCrypto = options.realCrypto;
            useWireCodec = options.useWireCodec;
            bitFlipRate = options.bitFlipRate;
            suppressedFaultIds.addAll(options.suppressedFaultIds);
            allowedFaultIds = options.allowedFaultIds;
            json = options.output.json;
            reportFile = options.output.reportFile;
            traceFile = options.output.traceFile;
            minimize = options.output.minimize;
        }

        Builder seed(long value) {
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

        public Builder parameters(ProtocolParameters value) {
            parameters = value;
            return this;
        }

        Builder byzantine(int replica, String behaviours) {
            byzantineReplicas.put(
                    replica, BehaviourSpec.parseAll("--byzantine", behaviours, BehaviourSpec.REPLICA_BEHAVIOURS));
            return this;
        }

        public Builder addFault(NodeFault.Kind kind, int replica, long atMicros) {
            faults.add(new NodeFault(kind, replica, atMicros, atMicros));
            return this;
        }

        /** Adds a fault that {@linkplain NodeFault.Kind#hasDuration has a duration}. */
        Builder addFault(NodeFault.Kind kind, int replica, long fromMicros, long toMicros) {
            faults.add(new NodeFault(kind, replica, fromMicros, toMicros));
            return this;
        }

        /** Adds a fault with an {@linkplain NodeFault#argument argument}. */
        Builder addFault(NodeFault.Kind kind, int replica, long atMicros, String argument) {
            faults.add(new NodeFault(kind, replica, atMicros, atMicros, argument));
            return this;
        }

        Builder addPause(int replica, long fromMicros, long toMicros) {
            return addFault(NodeFault.Kind.PAUSE, replica, fromMicros, toMicros);
        }

        public SimOptions build() {
            return new SimOptions(
                    seed,
                    replicas,
                    clients,
                    administrators,
                    adminActivationSeq,
                    parties,
                    operationCount,
                    workload,
                    thinkTimeMicros,
                    readShare,
                    spreadThresholdBytes,
                    byzantineReplicas,
                    byzantineClients,
                    new Net(
                            topology,
                            latencyMinMicros,
                            latencyMaxMicros,
                            tailLatencyRate,
                            dropRate,
                            dropRateByType,
                            duplicateRate,
                            reorderRate,
                            partitions,
                            linkCuts,
                            gstMicros),
                    faults,
                    new Clocks(skewMillis, driftPpm),
                    new Disk(diskMinMicros, diskMaxMicros),
                    parameters,
                    featureLevel,
                    confirmOutcomes,
                    certifiedReads,
                    realCrypto,
                    useWireCodec,
                    bitFlipRate,
                    suppressedFaultIds,
                    allowedFaultIds,
                    new Output(json, reportFile, traceFile, minimize));
        }
    }
}

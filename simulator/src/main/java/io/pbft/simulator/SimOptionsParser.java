package io.pbft.simulator;

import io.pbft.protocol.Limits;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.simulator.world.LinkCut;
import io.pbft.simulator.world.Partition;
import io.pbft.simulator.world.Topology;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * Converts between command-line arguments and {@link SimOptions}. An instance parses one command line. Not thread-safe.
 */
final class SimOptionsParser {
    static final int OPS_MAX = 10_000_000;

    /** The default time at which an unreliable network stabilizes (the global stabilization time, GST). */
    static final long GST_DEFAULT_MICROS = 2_000_000;

    private final SimOptions.Builder options = new SimOptions.Builder();
    private final List<String> parameterSettings = new ArrayList<>();
    private boolean hasExplicitGst;

    /** The value of {@code --administrators-after} that activates administrators on their first request. */
    private static final String ACTIVATE_ON_REQUEST = "asked";

    /** The options that take no value. */
    private static final List<String> SWITCHES =
            List.of("--json", "--minimize", "--codec", "--confirm-outcomes", "--certified-reads");

    /** The options that take a value, in addition to those of {@link NodeFault.Kind}. */
    private static final List<String> VALUE_OPTIONS = List.of(
            "--seed",
            "--replicas",
            "--clients",
            "--administrators",
            "--administrators-after",
            "--organizations",
            Parties.RESTRICT_OPTION,
            "--ops",
            "--workload",
            "--think",
            "--read-share",
            "--spread",
            "--byzantine",
            "--byzantine-client",
            "--latency",
            "--tail",
            "--topology",
            "--drop",
            "--drop-type",
            "--duplicate",
            "--reorder",
            "--partition",
            "--cut",
            "--gst",
            "--clock-skew",
            "--clock-drift",
            "--disk-latency",
            "--crypto",
            "--flip",
            "--parameters",
            "--feature-level",
            "--without",
            "--only",
            "--report",
            "--trace");

    /** Returns the names of all options. */
    static List<String> optionNames() {
        Stream<String> faults = Arrays.stream(NodeFault.Kind.values()).map(NodeFault.Kind::option);
        return Stream.of(VALUE_OPTIONS.stream(), faults, SWITCHES.stream())
                .flatMap(names -> names)
                .toList();
    }

    SimOptions parse(List<String> arguments) {
        List<Map.Entry<String, String>> pairs = splitIntoOptionPairs(arguments);
        // Parse the sizes first, because replica and client IDs in other options are validated against them.
        pairs.forEach(pair -> parseParties(pair.getKey(), pair.getValue()));
        options.clients = Math.max(options.clients, options.parties.clientsMin());
        for (Map.Entry<String, String> pair : pairs) {
            switch (pair.getKey()) {
                case "--replicas" ->
                    options.replicas = OptionText.parseInt(
                            "--replicas", pair.getValue(), Limits.REPLICAS_MIN, Limits.REPLICAS_MAX);
                case "--clients" ->
                    options.clients = OptionText.parseInt("--clients", pair.getValue(), 1, NodeFault.CLIENTS_MAX);
                default -> {}
            }
        }
        for (Map.Entry<String, String> pair : pairs) {
            parseOption(pair.getKey(), pair.getValue());
        }
        if (!parameterSettings.isEmpty()) {
            // Fields constrain each other, so only the merged values are validated.
            options.parameters = parseParameters("--parameters", String.join(",", parameterSettings));
        }
        checkParties();
        if (!hasExplicitGst) {
            options.gstMicros = options.partitions.stream()
                    .mapToLong(Partition::toMicros)
                    .max()
                    .orElse(0);
            options.gstMicros = Math.max(
                    options.gstMicros,
                    options.linkCuts.stream().mapToLong(LinkCut::toMicros).max().orElse(0));
            if (options.dropRate > 0 || options.tailLatencyRate > 0 || !options.dropRateByType.isEmpty()) {
                options.gstMicros = Math.max(options.gstMicros, GST_DEFAULT_MICROS);
            } else if (options.gstMicros == 0 && (options.duplicateRate > 0 || options.reorderRate > 0)) {
                options.gstMicros = GST_DEFAULT_MICROS;
            }
        }
        return options.build();
    }

    private void parseParties(String name, String value) {
        try {
            if (name.equals("--organizations")) {
                options.parties = options.parties.withOrganizations(List.of(value.split(",", -1)));
            } else if (name.equals(Parties.RESTRICT_OPTION)) {
                options.parties = options.parties.parseRestriction(value);
            }
        } catch (OptionError e) {
            throw e;
        } catch (IllegalArgumentException e) {
            throw new OptionError(name, String.valueOf(e.getMessage()));
        }
    }

    private void checkParties() {
        if (!options.parties.restrictions().tailMap(options.clients).isEmpty()) {
            throw new OptionError(Parties.RESTRICT_OPTION, "names a client that does not exist; increase --clients");
        }
        if (options.adminActivationSeq != 0 && !options.parties.isEmpty()) {
            throw new OptionError("--administrators-after", "cannot be combined with organizations or restrictions");
        }
        if (options.parties.hasCharter()) {
            if (options.administrators > 0 || options.featureLevel.isPresent()) {
                String option = options.administrators > 0 ? "--administrators" : "--feature-level";
                throw new OptionError(option, "cannot be combined with --organizations");
            }
            for (NodeFault fault : options.faults) {
                if (!fault.kind().worksUnderCharter()) {
                    throw new OptionError(fault.kind().option(), "cannot be combined with --organizations");
                }
            }
        }
    }

    static List<Map.Entry<String, String>> splitIntoOptionPairs(List<String> arguments) {
        List<Map.Entry<String, String>> pairs = new ArrayList<>();
        for (int i = 0; i < arguments.size(); i++) {
            String word = arguments.get(i);
            int equals = word.indexOf('=');
            if (SWITCHES.contains(word)) {
                pairs.add(Map.entry(word, ""));
            } else if (!optionNames().contains(equals > 0 ? word.substring(0, equals) : word)) {
                throw unknownOption(word, equals > 0 ? word.substring(0, equals) : word);
            } else if (equals > 0) {
                pairs.add(Map.entry(word.substring(0, equals), word.substring(equals + 1)));
            } else if (i + 1 < arguments.size()) {
                pairs.add(Map.entry(word, arguments.get(++i)));
            } else {
                throw new OptionError(word, "a value is missing");
            }
        }
        return pairs;
    }

    private static OptionError unknownOption(String word, String name) {
        String intended = switch (name.replaceFirst("^-+", "")) {
            case "n", "f", "nodes" -> "--replicas";
            case "c" -> "--clients";
            case "s" -> "--seed";
            case "b", "faulty" -> "--byzantine";
            case "operations", "requests" -> "--ops";
            case "loss" -> "--drop";
            case "kill" -> "--crash";
            default -> name;
        };
        List<String> known = new ArrayList<>(optionNames());
        // The command line interface handles these.
        known.addAll(List.of("--service", "--help", "campaign", "attack", "scale"));
        return new OptionError(
                word,
                "is not an option of a simulated run"
                        + Spelling.suggestion(intended, known).orElse(". See pbft sim --help"));
    }

    private void parseOption(String name, String value) {
        Optional<NodeFault.Kind> fault = NodeFault.Kind.of(name);
        if (fault.isPresent()) {
            int nodes = fault.get().targetCount(options.replicas, options.clients);
            options.faults.add(NodeFault.parse(fault.get(), value, nodes));
            return;
        }
        switch (name) {
            case "--replicas", "--clients", "--organizations", Parties.RESTRICT_OPTION -> {}
            case "--seed" -> options.seed = OptionText.parseSeed(name, value);
            case "--administrators" ->
                options.administrators = OptionText.parseInt(name, value, 0, NodeFault.ADMINISTRATORS_MAX);
            case "--administrators-after" ->
                options.adminActivationSeq = value.equals(ACTIVATE_ON_REQUEST)
                        ? GenesisRegistry.NOT_ACTIVATED
                        : OptionText.parseInt(name, value, 0, OPS_MAX);
            case "--ops" -> options.operationCount = OptionText.parseInt(name, value, 0, OPS_MAX);
            case "--workload" -> options.workload = enumValue(name, value, Workload.values());
            case "--think" -> options.thinkTimeMicros = OptionText.parseMicros(name, value);
            case "--read-share" -> options.readShare = OptionText.probability(name, value);
            case "--spread" ->
                options.spreadThresholdBytes = OptionText.parseInt(name, value, 0, Limits.REQUEST_BYTES_MAX);
            case "--byzantine" -> parseByzantine(name, value);
            case "--byzantine-client" -> parseByzantineClient(name, value);
            case "--clock-skew" -> parseClockSkew(name, value);
            case "--clock-drift" -> options.driftPpm = OptionText.parseInt(name, value, 0, 100_000);
            case "--disk-latency" -> {
                long[] interval = OptionText.interval(name, value);
                options.diskMinMicros = interval[0];
                options.diskMaxMicros = interval[1];
            }
            case "--crypto" -> options.realCrypto = enumValue(name, value, Crypto.values()) == Crypto.REAL;
            case "--confirm-outcomes" -> options.confirmOutcomes = true;
            case "--certified-reads" -> options.certifiedReads = true;
            case "--codec" -> options.useWireCodec = true;
            case "--flip" -> {
                options.bitFlipRate = OptionText.probability(name, value);
                options.useWireCodec = true;
            }
            case "--parameters" -> parameterSettings.add(value);
            case "--feature-level" ->
                options.featureLevel =
                        OptionalInt.of(OptionText.parseInt(name, value, FeatureLevel.BASE, FeatureLevel.NEWEST));
            case "--without" -> options.suppressedFaultIds.addAll(faultIds(name, value));
            case "--only" -> {
                SortedSet<Long> faultIds = new TreeSet<>(options.allowedFaultIds.orElse(new TreeSet<>()));
                faultIds.addAll(value.equals("none") ? new TreeSet<>() : faultIds(name, value));
                options.allowedFaultIds = Optional.of(faultIds);
            }
            case "--json" -> options.json = true;
            case "--minimize" -> options.minimize = true;
            case "--report" -> options.reportFile = Optional.of(value);
            case "--trace" -> options.traceFile = Optional.of(value);
            default -> parseNetOption(name, value);
        }
    }

    private enum Crypto {
        FAST,
        REAL
    }

    private void parseNetOption(String name, String value) {
        switch (name) {
            case "--latency" -> {
                long[] interval = OptionText.interval(name, value);
                options.latencyMinMicros = interval[0];
                options.latencyMaxMicros = interval[1];
            }
            case "--tail" -> options.tailLatencyRate = OptionText.probability(name, value);
            case "--drop" -> options.dropRate = OptionText.probability(name, value);
            case "--drop-type" -> {
                int equals = equals(name, value, "TYPE=PROBABILITY");
                MessageType type = enumValue(name, value.substring(0, equals), MessageType.values());
                options.dropRateByType.put(type, OptionText.probability(name, value.substring(equals + 1)));
            }
            case "--duplicate" -> options.duplicateRate = OptionText.probability(name, value);
            case "--reorder" -> options.reorderRate = OptionText.probability(name, value);
            case "--partition" -> {
                int colon = indexOfColon(name, value, "FROM..TO:{0,1}|{2,3}");
                long[] interval = OptionText.interval(name, value.substring(0, colon));
                List<SortedSet<Integer>> groups = OptionText.groups(name, value.substring(colon + 1), options.replicas);
                options.partitions.add(new Partition(interval[0], interval[1], groups));
            }
            case "--cut" -> parseCut(name, value);
            case "--gst" -> {
                options.gstMicros = OptionText.parseMicros(name, value);
                hasExplicitGst = true;
            }
            case "--topology" -> options.topology = enumValue(name, value, Topology.values());
            default -> throw new OptionError(name, "is not an option of a simulated run");
        }
    }

    private void parseCut(String name, String value) {
        int colon = indexOfColon(name, value, "FROM..TO:A>B[:TYPE,...]");
        long[] interval = OptionText.interval(name, value.substring(0, colon));
        String[] parts = value.substring(colon + 1).split(":", 2);
        String link = parts[0];
        int arrow = link.indexOf('>');
        if (arrow < 0) {
            throw new OptionError(name, "FROM..TO:A>B with two replicas A and B", value);
        }
        int from = OptionText.parseInt(name, link.substring(0, arrow), 0, options.replicas - 1);
        int to = OptionText.parseInt(name, link.substring(arrow + 1), 0, options.replicas - 1);
        List<MessageType> types = Stream.of(parts)
                .skip(1)
                .flatMap(names -> Stream.of(names.split(",", -1)))
                .map(type -> enumValue(name, type, MessageType.values()))
                .toList();
        options.linkCuts.add(new LinkCut(interval[0], interval[1], from, to, types));
    }

    private static int indexOfColon(String name, String value, String form) {
        int colon = value.indexOf(':');
        if (colon < 0) {
            throw new OptionError(name, form, value);
        }
        return colon;
    }

    private void parseByzantine(String name, String value) {
        int equals = equals(name, value, "REPLICA=BEHAVIOUR[:ARGUMENT][,BEHAVIOUR...]");
        int replica = OptionText.parseInt(name, value.substring(0, equals), 0, options.replicas - 1);
        List<BehaviourSpec> specs = new ArrayList<>(options.byzantineReplicas.getOrDefault(replica, List.of()));
        specs.addAll(BehaviourSpec.parseAll(name, value.substring(equals + 1), BehaviourSpec.REPLICA_BEHAVIOURS));
        options.byzantineReplicas.put(replica, specs);
    }

    private void parseByzantineClient(String name, String value) {
        int equals = equals(name, value, "CLIENT=BEHAVIOUR[,BEHAVIOUR...]");
        int client = OptionText.parseInt(name, value.substring(0, equals), 0, options.clients - 1);
        List<BehaviourSpec> specs = new ArrayList<>(options.byzantineClients.getOrDefault(client, List.of()));
        specs.addAll(BehaviourSpec.parseAll(name, value.substring(equals + 1), BehaviourSpec.CLIENT_BEHAVIOURS));
        options.byzantineClients.put(client, specs);
    }

    private static int equals(String name, String value, String form) {
        int equals = value.indexOf('=');
        if (equals < 0) {
            throw new OptionError(name, form, value);
        }
        return equals;
    }

    private void parseClockSkew(String name, String value) {
        int equals = equals(name, value, "REPLICA=MILLISECONDS");
        int replica = OptionText.parseInt(name, value.substring(0, equals), 0, options.replicas - 1);
        String millis = value.substring(equals + 1);
        boolean behind = millis.startsWith("-");
        int skew = OptionText.parseInt(name, behind ? millis.substring(1) : millis, 0, 3_600_000);
        options.skewMillis.put(replica, behind ? -skew : skew);
    }

    private static SortedSet<Long> faultIds(String name, String value) {
        SortedSet<Long> ids = new TreeSet<>();
        for (String id : value.split(",", -1)) {
            if (!id.matches("[0-9a-f]{1,16}")) {
                throw new OptionError(name, "comma-separated fault IDs in hexadecimal", value);
            }
            ids.add(Long.parseUnsignedLong(id, 16));
        }
        return ids;
    }

    private static <E extends Enum<E>> E enumValue(String name, String value, E[] words) {
        List<String> known =
                Arrays.stream(words).map(SimOptionsParser::enumValue).toList();
        return words[known.indexOf(Spelling.resolve(name, value, "one of", known))];
    }

    private static String enumValue(Enum<?> value) {
        return value.name().toLowerCase(Locale.ROOT);
    }

    /** Parses overrides of the default parameters, for example {@code checkpointInterval=8,window=32}. */
    private static ProtocolParameters parseParameters(String name, String value) {
        Map<String, Integer> fields = ParameterFields.toMap(SimOptions.DEFAULT_PARAMETERS);
        for (String field : value.split(",", -1)) {
            int equals = equals(name, field, "FIELD=NUMBER[,FIELD=NUMBER...]");
            String key = Spelling.resolve(name, field.substring(0, equals), "one of the fields", fields.keySet());
            fields.put(key, OptionText.parseInt(name, field.substring(equals + 1), 0, ParameterFields.VALUE_MAX));
        }
        try {
            return ParameterFields.fromMap(fields);
        } catch (IllegalArgumentException e) {
            throw new OptionError(name, String.valueOf(e.getMessage()));
        }
    }

    /** Formats options as command-line arguments. This is the inverse of {@link #parse}. */
    static List<String> toArguments(SimOptions options) {
        SimOptions defaults = SimOptions.defaults();
        ArgumentList words = new ArgumentList();
        words.add("--seed", options.seed());
        words.addUnlessDefault("--replicas", options.replicas(), defaults.replicas());
        words.addUnlessDefault(
                "--clients",
                options.clients(),
                Math.max(defaults.clients(), options.parties().clientsMin()));
        words.words.addAll(options.parties().toArguments());
        words.addUnlessDefault("--administrators", options.administratorsMin(), defaults.administratorsMin());
        words.addUnlessDefault(
                "--administrators-after",
                options.adminActivationSeq() == GenesisRegistry.NOT_ACTIVATED
                        ? ACTIVATE_ON_REQUEST
                        : options.adminActivationSeq(),
                defaults.adminActivationSeq());
        words.addUnlessDefault("--ops", options.operationCount(), defaults.operationCount());
        words.addUnlessDefault("--workload", enumValue(options.workload()), enumValue(defaults.workload()));
        words.addUnlessDefault(
                "--think",
                OptionText.formatTime(options.thinkTimeMicros()),
                OptionText.formatTime(defaults.thinkTimeMicros()));
        words.addProbability("--read-share", options.readShare(), defaults.readShare());
        words.addUnlessDefault("--spread", options.spreadThresholdBytes(), defaults.spreadThresholdBytes());
        options.byzantineReplicas()
                .forEach((node, specs) -> words.add("--byzantine", node + "=" + joinBehaviours(specs)));
        options.byzantineClients()
                .forEach((node, specs) -> words.add("--byzantine-client", node + "=" + joinBehaviours(specs)));
        writeNet(options.net(), defaults.net(), words);
        for (NodeFault fault : options.faults()) {
            words.add(fault.kind().option(), fault);
        }
        options.clocks().skewMillis().forEach((node, millis) -> words.add("--clock-skew", node + "=" + millis));
        words.addUnlessDefault(
                "--clock-drift", options.clocks().driftPpm(), defaults.clocks().driftPpm());
        SimOptions.Disk disk = options.disk();
        words.addUnlessDefault(
                "--disk-latency",
                OptionText.interval(disk.latencyMinMicros(), disk.latencyMaxMicros()),
                OptionText.interval(
                        defaults.disk().latencyMinMicros(), defaults.disk().latencyMaxMicros()));
        writeParameters(options.parameters(), words);
        options.chosenFeatureLevel().ifPresent(level -> words.add("--feature-level", level));
        words.addSwitch("--confirm-outcomes", options.confirmOutcomes());
        words.addSwitch("--certified-reads", options.certifiedReads());
        words.addUnlessDefault("--crypto", options.realCrypto() ? "real" : "fast", "fast");
        words.addSwitch("--codec", options.useWireCodec());
        words.addProbability("--flip", options.bitFlipRate(), 0);
        if (!options.suppressedFaultIds().isEmpty()) {
            words.add("--without", faultIds(options.suppressedFaultIds()));
        }
        options.allowedFaultIds()
                .ifPresent(faultIds -> words.add("--only", faultIds.isEmpty() ? "none" : faultIds(faultIds)));
        words.addSwitch("--json", options.output().json());
        options.output().reportFile().ifPresent(file -> words.add("--report", file));
        options.output().traceFile().ifPresent(file -> words.add("--trace", file));
        words.addSwitch("--minimize", options.output().minimize());
        return List.copyOf(words.words);
    }

    private static void writeNet(SimOptions.Net net, SimOptions.Net defaults, ArgumentList words) {
        words.addUnlessDefault("--topology", enumValue(net.topology()), enumValue(defaults.topology()));
        words.addUnlessDefault(
                "--latency",
                OptionText.interval(net.latencyMinMicros(), net.latencyMaxMicros()),
                OptionText.interval(defaults.latencyMinMicros(), defaults.latencyMaxMicros()));
        words.addProbability("--tail", net.tailLatencyRate(), 0);
        words.addProbability("--drop", net.dropRate(), 0);
        net.dropRateByType()
                .forEach((type, p) -> words.add("--drop-type", enumValue(type) + "=" + OptionText.probability(p)));
        words.addProbability("--duplicate", net.duplicateRate(), 0);
        words.addProbability("--reorder", net.reorderRate(), 0);
        net.partitions().forEach(partition -> words.add("--partition", partition));
        net.linkCuts().forEach(cut -> words.add("--cut", cut));
        words.add("--gst", OptionText.formatTime(net.gstMicros()));
    }

    private static void writeParameters(ProtocolParameters parameters, ArgumentList words) {
        Map<String, Integer> defaults = ParameterFields.toMap(SimOptions.DEFAULT_PARAMETERS);
        List<String> changed = new ArrayList<>();
        ParameterFields.toMap(parameters).forEach((field, value) -> {
            if (!value.equals(defaults.get(field))) {
                changed.add(field + "=" + value);
            }
        });
        if (!changed.isEmpty()) {
            words.add("--parameters", String.join(",", changed));
        }
    }

    private static String faultIds(SortedSet<Long> ids) {
        return String.join(",", ids.stream().map(Long::toHexString).toList());
    }

    private static String joinBehaviours(List<BehaviourSpec> specs) {
        return String.join(",", specs.stream().map(BehaviourSpec::toString).toList());
    }

    private static final class ArgumentList {
        private final List<String> words = new ArrayList<>();

        void add(String name, Object value) {
            words.add(name);
            words.add(value.toString());
        }

        void addUnlessDefault(String name, Object value, Object standard) {
            if (!value.equals(standard)) {
                add(name, value);
            }
        }

        void addProbability(String name, double value, double standard) {
            if (value != standard) {
                add(name, OptionText.probability(value));
            }
        }

        void addSwitch(String name, boolean on) {
            if (on) {
                words.add(name);
            }
        }
    }
}

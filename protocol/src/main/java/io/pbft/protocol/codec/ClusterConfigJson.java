package io.pbft.protocol.codec;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ClientInfo;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.Era;
import io.pbft.protocol.Limits;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.membership.ClusterConfigRules;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.membership.ParameterValues;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.service.JarVersion;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Converts between {@code cluster.json} and {@link ClusterConfig}. It avoids data binding because every error must name
 * the path, the expected value and the actual value, and because unknown and duplicate fields must be rejected.
 */
public final class ClusterConfigJson {
    private static final ObjectMapper MAPPER = new ObjectMapper().enable(SerializationFeature.INDENT_OUTPUT);

    /** Exceeds the depth of any valid configuration and prevents a stack overflow. */
    private static final int DEPTH_MAX = 16;

    private final String file;
    private final SignatureScheme scheme;

    public ClusterConfigJson(String file, SignatureScheme scheme) {
        this.file = file;
        this.scheme = scheme;
    }

    public ClusterConfig parse(byte[] json) {
        JsonNode root = parseTree(json);
        checkKnownFields(
                "",
                root,
                "clusterId",
                "replicas",
                "clients",
                "parameters",
                "administrators",
                "era",
                "charter",
                "services",
                "predecessor",
                "initialState");
        Digest clusterId = parseDigest("clusterId", requireField("", root, "clusterId"));
        List<ReplicaInfo> replicas = new ArrayList<>();
        List<JsonNode> replicaNodes = requireArray("replicas", requireField("", root, "replicas"), Limits.REPLICAS_MAX);
        for (int i = 0; i < replicaNodes.size(); i++) {
            replicas.add(parseReplica("replicas[" + i + "]", replicaNodes.get(i)));
        }
        List<ClientInfo> clients = new ArrayList<>();
        List<JsonNode> clientNodes = requireArray("clients", requireField("", root, "clients"), Limits.CLIENTS_MAX);
        for (int i = 0; i < clientNodes.size(); i++) {
            clients.add(parseClient("clients[" + i + "]", clientNodes.get(i)));
        }
        JsonNode parameterNode = root.get("parameters");
        ProtocolParameters parameters =
                parameterNode == null ? ProtocolParameters.DEFAULT : parseParameters("parameters", parameterNode);
        Administrators administrators = parseAdministrators("administrators", root.get("administrators"));
        JsonNode eraNode = root.get("era");
        ClusterConfigRules.check(file, replicas, clients, parameters, administrators, eraNode != null);
        Era era = eraNode == null ? Era.first(clusterId, replicas.size()) : parseEra("era", eraNode, replicas);
        if (root.has("charter")) {
            if (administrators.exist()) {
                throw new ConfigException(file, "administrators", "expected none, because the cluster has a charter");
            }
            era = era.withCharter(new CharterJson(this, file).parse(root.get("charter"), replicas, parameters));
        }
        if (root.has("services")) {
            era = era.withGenesisJars(parseJars("services", root.get("services")));
        }
        if (root.has("predecessor")) {
            era = era.withPredecessor(PredecessorJson.parse(this, file, root.get("predecessor")));
        }
        if (root.has("initialState")) {
            era = parseInitialState("initialState", root.get("initialState"), era);
        }
        ClusterConfigRules.checkCharter(file, clusterId, replicas, parameters, era);
        return new ClusterConfig(clusterId, replicas, clients, parameters, administrators, era);
    }

    private Era parseInitialState(String path, JsonNode node, Era era) {
        checkKnownFields(path, node, "seq", "root");
        JsonNode seq = requireField(path, node, "seq");
        if (era.number() > 0 || era.charter().exists()) {
            throw new ConfigException(file, path, "expected only in era 0 of a cluster without a charter");
        }
        if (!seq.isIntegralNumber() || seq.longValue() < 1) {
            throw mismatchException(childPath(path, "seq"), "a sequence number from 1 on", seq);
        }
        return era.withInitialState(
                seq.longValue(), parseDigest(childPath(path, "root"), requireField(path, node, "root")));
    }

    private List<JarVersion> parseJars(String path, JsonNode list) {
        List<JarVersion> jars = new ArrayList<>();
        for (JsonNode jar : requireArray(path, list, JarVersion.SERVICES_MAX)) {
            String at = path + "[" + jars.size() + "]";
            checkKnownFields(at, jar, "name", "version", "sha256");
            try {
                jars.add(new JarVersion(
                        requireText(childPath(at, "name"), requireField(at, jar, "name"), "a name"),
                        intField(at, jar, "version"),
                        parseDigest(childPath(at, "sha256"), requireField(at, jar, "sha256"))));
            } catch (IllegalArgumentException e) {
                throw new ConfigException(file, at, String.valueOf(e.getMessage()));
            }
        }
        return jars;
    }

    private Era parseEra(String path, JsonNode node, List<ReplicaInfo> replicas) {
        checkKnownFields(path, node, "number", "id", "base", "root", "leader", "recovery");
        JsonNode baseNode = requireField(path, node, "base");
        if (!baseNode.isIntegralNumber()) {
            throw mismatchException(childPath(path, "base"), "a sequence number", baseNode);
        }
        long base = baseNode.longValue();
        int number = intField(path, node, "number");
        if (number < 1 || base < 1) {
            throw new ConfigException(
                    file, path, "expected an era from 1 on with a base from 1 on, found " + number + " and " + base);
        }
        Digest root = parseDigest(childPath(path, "root"), requireField(path, node, "root"));
        Digest id = parseDigest(childPath(path, "id"), requireField(path, node, "id"));
        Members members = new Members(replicas.stream().map(ReplicaInfo::id).toList());
        try {
            RecoveryPolicy recovery = parseRecovery(childPath(path, "recovery"), node.get("recovery"));
            recovery.checkAgents(replicas);
            return new Era(
                    number,
                    id,
                    new CheckpointCertificate(base, root, List.of()),
                    members,
                    intField(path, node, "leader"),
                    recovery);
        } catch (IllegalArgumentException e) {
            throw new ConfigException(file, path, String.valueOf(e.getMessage()));
        }
    }

    private RecoveryPolicy parseRecovery(String path, @Nullable JsonNode node) {
        if (node == null) {
            return RecoveryPolicy.NONE;
        }
        checkKnownFields(path, node, "periodSeconds", "keyLifetimeSeconds", "agents");
        List<RecoveryPolicy.Agent> agents = new ArrayList<>();
        for (JsonNode agent :
                requireArray(childPath(path, "agents"), requireField(path, node, "agents"), Limits.REPLICAS_MAX)) {
            String at = path + ".agents[" + agents.size() + "]";
            checkKnownFields(at, agent, "replica", "publicKey", "renewedMillis");
            JsonNode renewed = requireField(at, agent, "renewedMillis");
            if (!renewed.isIntegralNumber()) {
                throw mismatchException(childPath(at, "renewedMillis"), "milliseconds since 1970", renewed);
            }
            agents.add(new RecoveryPolicy.Agent(
                    intField(at, agent, "replica"), publicKeyField(at, agent), renewed.longValue()));
        }
        return new RecoveryPolicy(
                intField(path, node, "periodSeconds"), intField(path, node, "keyLifetimeSeconds"), agents);
    }

    // Parsing text into a tree

    private JsonNode parseTree(byte[] json) {
        try (JsonParser parser = new JsonFactory().createParser(json)) {
            if (parser.nextToken() == null) {
                throw new ConfigException(file, "", "expected a JSON object, found nothing");
            }
            JsonNode root = parseValue(parser, "", 0);
            if (parser.nextToken() != null) {
                throw new ConfigException(file, "", "expected the end after the JSON object" + lineSuffix(parser));
            }
            return root;
        } catch (JsonProcessingException e) {
            throw new ConfigException(
                    file,
                    "",
                    "expected JSON, found a mistake in line " + e.getLocation().getLineNr() + ", column "
                            + e.getLocation().getColumnNr() + ": " + e.getOriginalMessage());
        } catch (IOException e) {
            throw new ConfigException(file, "", "expected JSON in UTF-8: " + e.getMessage());
        }
    }

    private static String lineSuffix(JsonParser parser) {
        return " (line " + parser.currentLocation().getLineNr() + ")";
    }

    private JsonNode parseValue(JsonParser parser, String path, int depth) throws IOException {
        if (depth > DEPTH_MAX) {
            throw new ConfigException(file, path, "expected at most " + DEPTH_MAX + " levels of nesting");
        }
        JsonToken token = parser.currentToken();
        if (token == JsonToken.START_OBJECT) {
            ObjectNode object = JsonNodeFactory.instance.objectNode();
            while (parser.nextToken() != JsonToken.END_OBJECT) {
                String name = parser.currentName();
                String child = childPath(path, name);
                if (object.has(name)) {
                    throw new ConfigException(file, child, "expected once, found again" + lineSuffix(parser));
                }
                parser.nextToken();
                object.set(name, parseValue(parser, child, depth + 1));
            }
            return object;
        }
        if (token == JsonToken.START_ARRAY) {
            ArrayNode array = JsonNodeFactory.instance.arrayNode();
            while (parser.nextToken() != JsonToken.END_ARRAY) {
                array.add(parseValue(parser, path + "[" + array.size() + "]", depth + 1));
            }
            return array;
        }
        return parseScalar(parser, token);
    }

    /** Converts a scalar. Non-integer numbers appear only in error messages, so they retain their original text. */
    private static JsonNode parseScalar(JsonParser parser, JsonToken token) throws IOException {
        JsonNodeFactory nodes = JsonNodeFactory.instance;
        return switch (token) {
            case VALUE_STRING -> nodes.textNode(parser.getText());
            case VALUE_NUMBER_INT, VALUE_NUMBER_FLOAT -> parseNumber(parser.getText());
            case VALUE_TRUE -> nodes.booleanNode(true);
            case VALUE_FALSE -> nodes.booleanNode(false);
            default -> nodes.nullNode();
        };
    }

    private static JsonNode parseNumber(String text) {
        try {
            return JsonNodeFactory.instance.numberNode(Integer.parseInt(text));
        } catch (NumberFormatException e) {
            return isLong(text)
                    ? JsonNodeFactory.instance.numberNode(Long.parseLong(text))
                    : JsonNodeFactory.instance.pojoNode(new InvalidNumber(text));
        }
    }

    private static boolean isLong(String text) {
        return text.matches("-?\\d{1,18}");
    }

    /** A number that is not an integer or is too large. */
    private record InvalidNumber(String text) {
        @Override
        public String toString() {
            return text;
        }
    }

    // Converting the tree into values

    private static String childPath(String path, String name) {
        return path.isEmpty() ? name : path + "." + name;
    }

    /** Checks that {@code node} is an object with no fields other than {@code names}. */
    void checkKnownFields(String path, JsonNode node, String... names) {
        if (!node.isObject()) {
            throw mismatchException(path, "a JSON object", node);
        }
        node.fieldNames().forEachRemaining(name -> {
            if (!Arrays.asList(names).contains(name)) {
                throw new ConfigException(
                        file, childPath(path, name), "unknown field; expected one of " + String.join(", ", names));
            }
        });
    }

    JsonNode requireField(String path, JsonNode node, String name) {
        JsonNode child = node.get(name);
        if (child == null) {
            throw new ConfigException(file, childPath(path, name), "expected, but it is missing");
        }
        return child;
    }

    List<JsonNode> requireArray(String path, JsonNode node, int max) {
        if (!node.isArray()) {
            throw mismatchException(path, "a list", node);
        }
        if (node.size() > max) {
            throw new ConfigException(file, path, "expected at most " + max + " of them, found " + node.size());
        }
        List<JsonNode> elements = new ArrayList<>(node.size());
        node.forEach(elements::add);
        return elements;
    }

    private ReplicaInfo parseReplica(String path, JsonNode node) {
        checkKnownFields(path, node, "id", "host", "port", "publicKey");
        return new ReplicaInfo(
                intField(path, node, "id"),
                requireText(childPath(path, "host"), requireField(path, node, "host"), "a host name or an IP address"),
                intField(path, node, "port"),
                publicKeyField(path, node));
    }

    private ClientInfo parseClient(String path, JsonNode node) {
        checkKnownFields(path, node, "id", "publicKey");
        return new ClientInfo(intField(path, node, "id"), publicKeyField(path, node));
    }

    private Administrators parseAdministrators(String path, @Nullable JsonNode node) {
        if (node == null) {
            return Administrators.NONE;
        }
        checkKnownFields(path, node, "needed", "publicKeys", "configuration");
        String list = childPath(path, "publicKeys");
        List<PublicKey> keys = new ArrayList<>();
        for (JsonNode key : requireArray(list, requireField(path, node, "publicKeys"), Administrators.MAX)) {
            keys.add(parsePublicKey(list + "[" + keys.size() + "]", key));
        }
        try {
            int configuration = node.has("configuration") ? intField(path, node, "configuration") : 1;
            return new Administrators(intField(path, node, "needed"), keys, configuration);
        } catch (IllegalArgumentException e) {
            throw new ConfigException(file, path, String.valueOf(e.getMessage()));
        }
    }

    int intField(String path, JsonNode node, String name) {
        JsonNode child = requireField(path, node, name);
        if (!child.isInt()) {
            throw mismatchException(childPath(path, name), "a whole number from -2147483648 to 2147483647", child);
        }
        return child.intValue();
    }

    String requireText(String path, JsonNode node, String expected) {
        if (!node.isTextual()) {
            throw mismatchException(path, expected, node);
        }
        return node.textValue();
    }

    Digest parseDigest(String path, JsonNode node) {
        String expected = "64 hexadecimal digits";
        String hex = requireText(path, node, expected);
        try {
            return Digest.fromHex(hex);
        } catch (IllegalArgumentException e) {
            throw mismatchException(path, expected, node);
        }
    }

    private PublicKey publicKeyField(String path, JsonNode node) {
        return parsePublicKey(childPath(path, "publicKey"), requireField(path, node, "publicKey"));
    }

    PublicKey parsePublicKey(String at, JsonNode child) {
        String expected = "a public key of 64 hexadecimal digits";
        String hex = requireText(at, child, expected);
        Bytes encoded;
        try {
            encoded = Bytes.fromHex(hex);
        } catch (IllegalArgumentException e) {
            throw mismatchException(at, expected, child);
        }
        if (encoded.size() != PublicKey.SIZE) {
            throw mismatchException(at, expected, child);
        }
        try {
            return scheme.publicKey(encoded);
        } catch (IllegalArgumentException e) {
            throw new ConfigException(file, at, "expected a public key that can be trusted: " + e.getMessage());
        }
    }

    private ProtocolParameters parseParameters(String path, JsonNode node) {
        List<String> names = ParameterValues.names();
        checkKnownFields(path, node, names.toArray(String[]::new));
        int[] values = ParameterValues.toArray(ProtocolParameters.DEFAULT);
        for (int i = 0; i < values.length; i++) {
            values[i] = node.has(names.get(i)) ? intField(path, node, names.get(i)) : values[i];
        }
        try {
            return ParameterValues.fromArray(values);
        } catch (IllegalArgumentException e) {
            // The message starts with the field name and a colon; see ProtocolParameters.
            String[] fieldAndProblem = String.valueOf(e.getMessage()).split(": ", 2);
            throw new ConfigException(
                    file, childPath(path, fieldAndProblem[0]), fieldAndProblem[fieldAndProblem.length - 1]);
        }
    }

    ConfigException mismatchException(String path, String expected, JsonNode found) {
        return new ConfigException(file, path, "expected " + expected + ", found " + describe(found));
    }

    private static String describe(JsonNode node) {
        if (node.isObject()) {
            return "an object";
        }
        if (node.isArray()) {
            return "a list";
        }
        String text = node.isTextual() ? "\"" + node.textValue() + "\"" : node.asText();
        return text.length() <= 100 ? text : text.substring(0, 100) + "... (" + text.length() + " characters)";
    }

    // Writing JSON

    private static void write(RecoveryPolicy policy, ObjectNode node) {
        node.put("periodSeconds", policy.periodSeconds()).put("keyLifetimeSeconds", policy.keyLifetimeSeconds());
        ArrayNode agents = node.putArray("agents");
        for (RecoveryPolicy.Agent agent : policy.agents()) {
            agents.addObject()
                    .put("replica", agent.replica())
                    .put("publicKey", agent.key().encoded().toHex())
                    .put("renewedMillis", agent.renewedMillis());
        }
    }

    public static String write(ClusterConfig config) {
        ObjectNode root = JsonNodeFactory.instance.objectNode();
        root.put("clusterId", config.clusterId().toHex());
        ArrayNode replicas = root.putArray("replicas");
        for (ReplicaInfo replica : config.replicas()) {
            replicas.addObject()
                    .put("id", replica.id())
                    .put("host", replica.host())
                    .put("port", replica.port())
                    .put("publicKey", replica.publicKey().encoded().toHex());
        }
        ArrayNode clients = root.putArray("clients");
        for (ClientInfo client : config.clients()) {
            clients.addObject()
                    .put("id", client.id())
                    .put("publicKey", client.publicKey().encoded().toHex());
        }
        ObjectNode parameters = root.putObject("parameters");
        int[] values = ParameterValues.toArray(config.parameters());
        int[] unset = ParameterValues.toArray(ProtocolParameters.DEFAULT);
        for (int i = 0; i < values.length; i++) {
            String name = ParameterValues.names().get(i);
            // Earlier builds reject a file that contains these fields.
            if (!List.of("eventBytesMax", "ledger", "preferredPrimary").contains(name) || values[i] != unset[i]) {
                parameters.put(name, values[i]);
            }
        }
        if (config.charter().exists()) {
            CharterJson.write(config, root.putObject("charter"));
        } else if (config.administrators().exist()) {
            ObjectNode administrators = root.putObject("administrators");
            administrators.put("needed", config.administrators().needed());
            ArrayNode keys = administrators.putArray("publicKeys");
            config.administrators().keys().forEach(key -> keys.add(key.encoded().toHex()));
            if (config.administrators().configuration() > 1) {
                administrators.put("configuration", config.administrators().configuration());
            }
        }
        for (JarVersion jar : config.era().genesisJars()) {
            root.withArrayProperty("services")
                    .addObject()
                    .put("name", jar.service())
                    .put("version", jar.version())
                    .put("sha256", jar.digest().toHex());
        }
        config.era().predecessor().ifPresent(old -> PredecessorJson.write(old, root.putObject("predecessor")));
        if (config.era().hasInitialState()) {
            CheckpointCertificate base = config.era().base();
            root.putObject("initialState")
                    .put("seq", base.seq())
                    .put("root", base.state().toHex());
        }
        if (config.era().number() > 0) {
            Era era = config.era();
            root.putObject("era")
                    .put("number", era.number())
                    .put("id", era.id().toHex())
                    .put("base", era.base().seq())
                    .put("root", era.base().state().toHex())
                    .put("leader", era.leader());
            if (era.recovery().isEnabled()) {
                write(era.recovery(), root.withObjectProperty("era").putObject("recovery"));
            }
        }
        try {
            return MAPPER.writeValueAsString(root) + "\n";
        } catch (JsonProcessingException e) {
            throw new IllegalStateException("a tree of text and numbers can be written", e);
        }
    }
}

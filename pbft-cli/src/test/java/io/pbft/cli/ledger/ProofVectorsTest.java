package io.pbft.cli.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.ledger.proof.ProofException;
import io.pbft.replica.ledger.proof.ProofFile;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the published test vectors through both verifiers. {@code -Dvectors.rewrite} generates the vectors again. */
@Tag("slow")
class ProofVectorsTest {
    private static final Path EXAMPLES = Path.of("..", "examples");
    private static final Path PUBLISHED = EXAMPLES.resolve("ledger-vectors");
    private static final ObjectMapper JSON = new ObjectMapper();

    @BeforeAll
    static void rewriteIfRequested() throws IOException {
        if (System.getProperty("vectors.rewrite") != null) {
            ProofVectors.write(PUBLISHED);
        }
    }

    private static List<JsonNode> vectors() throws IOException {
        return JSON.readerFor(JsonNode.class)
                .<JsonNode>readValues(Files.readString(PUBLISHED.resolve("vectors.jsonl")))
                .readAll();
    }

    @Test
    void javaVerifierPassesThePublishedVectors() throws IOException {
        assertThat(vectors()).hasSizeGreaterThan(40).allSatisfy(vector -> {
            ObjectNode result = (ObjectNode) ProofVectors.verify(PUBLISHED, vector);
            assertThat(result.remove("valid")).as(result.toString()).isEqualTo(vector.get("valid"));
            if (vector.get("valid").asBoolean()) {
                assertThat(result).isEqualTo(vector.get("contents"));
            } else {
                assertThat(result.get("reason").asText())
                        .contains(vector.get("reason").asText());
            }
        });
    }

    @Test
    void pythonVerifierPassesThePublishedVectors() throws Exception {
        for (JsonNode vector : vectors()) {
            List<String> arguments = new ArrayList<>(
                    List.of(ProofVectors.file(PUBLISHED, vector, "genesis").toString()));
            if (vector.has("head")) {
                arguments.addAll(List.of(
                        "--head", ProofVectors.file(PUBLISHED, vector, "head").toString()));
            }
            arguments.add(ProofVectors.file(PUBLISHED, vector, "proof").toString());
            String line = python(arguments).get(0);
            if (vector.get("valid").asBoolean()) {
                assertThat(JSON.readTree(line)).as(vector.toString()).isEqualTo(vector.get("contents"));
            } else {
                assertThat(line).as(vector.toString()).startsWith(vector.has("needsApprovalCheck") ? "{" : "not valid");
            }
        }
    }

    @Test
    void bothVerifiersRejectChangedBytes(@TempDir Path directory) throws Exception {
        Path genesisFile = PUBLISHED.resolve("genesis.json");
        ClusterConfig genesis = ClusterConfig.read(genesisFile, ExampleLedger.SCHEME);
        SplittableRandom random = new SplittableRandom(1);
        List<String> arguments = new ArrayList<>(List.of(genesisFile.toString()));
        for (String name : List.of("inclusion", "consistency", "key-present")) {
            byte[] proof = Files.readAllBytes(PUBLISHED.resolve(name + ".proof"));
            // A different key with a similar hash would turn the file into a correct proof of that key's absence.
            int key = new String(proof, StandardCharsets.ISO_8859_1).indexOf("\0\0\0\bgreeting") + Integer.BYTES;
            for (int i = 0; i < proof.length; i += 4) {
                if (name.startsWith("key") && i >= key && i < key + "greeting".length()) {
                    continue;
                }
                byte[] changed = proof.clone();
                changed[i] ^= (byte) (1 << random.nextInt(8));
                assertThat(isValid(genesis, changed)).as(name + ", byte " + i).isFalse();
                arguments.add(Files.write(directory.resolve(name + i), changed).toString());
            }
        }
        assertThat(python(arguments)).hasSize(arguments.size() - 1).allMatch(line -> line.startsWith("not valid"));
    }

    private static boolean isValid(ClusterConfig genesis, byte[] proof) throws IOException {
        try {
            ProofFile.verify(genesis, ExampleLedger.SCHEME, new ByteArrayInputStream(proof), Optional.empty());
            return true;
        } catch (ProofException e) {
            return false;
        }
    }

    private static List<String> python(List<String> arguments) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(
                List.of("python3", "-B", EXAMPLES.resolve("verify_ledger.py").toString()));
        command.addAll(arguments);
        Process process;
        try {
            process = new ProcessBuilder(command).redirectErrorStream(true).start();
        } catch (IOException e) {
            return Assumptions.abort("python3 is not installed, so the Python verifier was not tested");
        }
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor()).as(output).isEqualTo(output.contains("not valid") ? 1 : 0);
        return output.lines().toList();
    }
}

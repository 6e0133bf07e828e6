package io.pbft.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.client.PbftClient;
import io.pbft.client.core.ClientReport;
import io.pbft.replica.StateMachine;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.ClassVisitor;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.MethodVisitor;
import org.objectweb.asm.Opcodes;

/**
 * Checks that programs written against any release still compile and link. If this test fails, restore the old signature and
 * add the new one alongside it.
 */
class ApiTest {
    private static final Pattern ROW = Pattern.compile("^\\| `(?<package>io\\.pbft[\\w.]*)` \\|");
    private static final Pattern IMPORT =
            Pattern.compile("^import (?:static )?(io\\.pbft\\.[a-z.]+[A-Z]\\w+)", Pattern.MULTILINE);

    static List<String> releases() {
        return ApiRecord.RELEASES;
    }

    @ParameterizedTest
    @MethodSource("releases")
    void releasedApiIsUnchanged(String release) throws IOException {
        assertThat(ApiComparison.breaks(ApiRecord.recorded(release), ApiRecord.todaysClasses()))
                .isEmpty();
    }

    /** An entry that is misspelled, or whose module is not on the class path, would never reach a baseline. */
    @Test
    void everyListedPackageExists() throws IOException {
        Set<String> found = ApiRecord.promised(ApiRecord.todaysClasses());
        for (String name : PublicApi.PACKAGES) {
            assertThat(found).as(name).anyMatch(type -> type.matches(Pattern.quote(name) + "\\.[^.]+"));
        }
    }

    @Test
    void markingAReleasedTypeOrMemberAsInternalIsDetected() throws IOException {
        Set<String> marks =
                Set.of("io/pbft/replica/Releases", "io/pbft/crypto/Bytes.EMPTY", "io/pbft/crypto/Bytes.size()I");
        Map<String, byte[]> classes = ApiRecord.todaysClasses();
        for (String file : List.of("io/pbft/replica/Releases.class", "io/pbft/crypto/Bytes.class")) {
            classes.put(file, ApiRecord.mark(classes.get(file), marks));
        }
        assertThat(ApiComparison.breaks(ApiRecord.recorded("0.5.0"), classes))
                .containsExactlyInAnyOrder(
                        "io.pbft.replica.Releases: MARKED_INTERNAL",
                        "io.pbft.crypto.Bytes.EMPTY: FIELD_REMOVED",
                        "io.pbft.crypto.Bytes.size(): METHOD_REMOVED");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "io.pbft.replica.Releases",
                "io.pbft.protocol.Emitted",
                "io.pbft.protocol.Era",
                "io.pbft.spring.PbftProperties",
                "io.pbft.micrometer.ReplicaMetrics",
                "io.pbft.testing.TestCluster",
                "io.pbft.zookeeper.ZookeeperFrontEnd"
            })
    @Tag("slow")
    void removalOfATypeAddedInTheSecondReleaseIsDetected(String type) throws IOException {
        Map<String, byte[]> classes = ApiRecord.todaysClasses();
        classes.remove(type.replace('.', '/') + ".class");
        assertThat(ApiComparison.breaks(ApiRecord.recorded("0.2.0"), classes)).contains(type + ": CLASS_REMOVED");
    }

    @Test
    void documentationListsTheCheckedPackages() throws IOException {
        assertThat(Files.readAllLines(Path.of("../..", "docs", "reference", "compatibility.md")).stream()
                        .map(ROW::matcher)
                        .filter(Matcher::find)
                        .map(row -> row.group("package")))
                .containsExactlyInAnyOrderElementsOf(PublicApi.PACKAGES);
    }

    @Test
    void examplesUseOnlyThePublicApi() throws IOException {
        Set<String> used = new TreeSet<>();
        Path examples = Path.of("../..", "examples", "src");
        for (Path shown :
                List.of(examples.resolve("main"), examples.resolve("modular"), Path.of("../..", "README.md"))) {
            try (Stream<Path> files = Files.walk(shown)) {
                for (Path file : files.filter(Files::isRegularFile).toList()) {
                    Matcher imports = IMPORT.matcher(Files.readString(file));
                    while (imports.find()) {
                        used.add(imports.group(1));
                    }
                }
            }
        }
        used.removeIf(type -> type.startsWith("io.pbft.examples."));
        assertThat(used)
                .contains("io.pbft.testing.TestCluster")
                .isSubsetOf(ApiRecord.promised(ApiRecord.todaysClasses()));
    }

    @Test
    void removedMethodIsDetected() throws IOException {
        assertThat(breaksWith(PbftClient.class, new Change() {
                    @Override
                    public MethodVisitor visitMethod(
                            int access, String name, String type, String signature, String[] exceptions) {
                        return name.equals("query")
                                ? null
                                : super.visitMethod(access, name, type, signature, exceptions);
                    }
                }))
                .containsExactly("io.pbft.client.PbftClient.query(io.pbft.crypto.Bytes, io.pbft.client.ReadMode): "
                        + "METHOD_REMOVED");
    }

    @Test
    void addedAbstractMethodIsDetected() throws IOException {
        assertThat(breaksWith(StateMachine.class, new Change() {
                    @Override
                    public void visitEnd() {
                        super.visitMethod(Opcodes.ACC_PUBLIC | Opcodes.ACC_ABSTRACT, "isReady", "()Z", null, null);
                        super.visitEnd();
                    }
                }))
                .contains("io.pbft.replica.StateMachine.isReady(): METHOD_ADDED_TO_INTERFACE");
    }

    @Test
    void inaccessibleSignatureTypeIsDetected() throws IOException {
        assertThat(breaksWith(ClientReport.class, new Change() {
                    @Override
                    public void visit(
                            int version, int access, String name, String signature, String parent, String[] parents) {
                        super.visit(version, access & ~Opcodes.ACC_PUBLIC, name, signature, parent, parents);
                    }
                }))
                .containsExactly("io.pbft.client.core.ClientReport: CLASS_LESS_ACCESSIBLE");
    }

    /** A transformation of a class file. */
    private abstract static class Change extends ClassVisitor {
        Change() {
            super(Opcodes.ASM9, new ClassWriter(0));
        }
    }

    private static List<String> breaksWith(Class<?> type, Change change) throws IOException {
        Map<String, byte[]> classes = ApiRecord.todaysClasses();
        classes.computeIfPresent(type.getName().replace('.', '/') + ".class", (file, bytes) -> {
            new ClassReader(bytes).accept(change, 0);
            return ((ClassWriter) change.getDelegate()).toByteArray();
        });
        return ApiComparison.breaks(ApiRecord.recorded("0.1.0"), classes);
    }
}

package io.pbft.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.client.PbftClient;
import io.pbft.client.ReadMode;
import io.pbft.client.Reply;
import io.pbft.client.core.ClientReport;
import io.pbft.crypto.Bytes;
import io.pbft.replica.StateMachine;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.tree.ClassNode;

/** Checks that programs written against the previous release still compile and link, and that all stored jars link. */
class ApiTest {
    private static final Pattern ROW = Pattern.compile("^\\| `(?<package>io\\.pbft[\\w.]*)` \\|");
    private static final Pattern IMPORT =
            Pattern.compile("^import (?:static )?(io\\.pbft\\.[a-z.]+[A-Z]\\w+)", Pattern.MULTILINE);

    /** If this test fails, restore the old signature and add the new one alongside it, or announce the break. */
    @Test
    void releasedApiChangesOnlyAsAnnounced() throws IOException {
        assertThat(ApiComparison.breaks(ApiRecord.baseline(), ApiRecord.todaysClasses()))
                .containsExactlyInAnyOrderElementsOf(announcedBreaks());
    }

    /** A missing method fails only the operation that calls it, so it would change the results of a stored jar unnoticed. */
    @Test
    void noBreakAffectsStoredJars() throws IOException {
        assertThat(announcedBreaks()).noneMatch(PublicApi::isForJars);
    }

    private static List<String> announcedBreaks() throws IOException {
        return Files.readAllLines(Path.of("releases", "api-breaks.txt")).stream()
                .filter(line -> !line.startsWith("#"))
                .toList();
    }

    /** An entry that is misspelled, or whose module is not on the class path, would never reach a baseline. */
    @Test
    void everyListedPackageExists() throws IOException {
        Set<String> found =
                ApiRecord.promised(ApiRecord.unmarkApiForJars(ApiRecord.todaysClasses(), ApiRecord.baseline()));
        for (String name : PublicApi.PACKAGES) {
            assertThat(found).as(name).anyMatch(type -> type.matches(Pattern.quote(name) + "\\.[^.]+"));
        }
    }

    @Test
    void markingAReleasedTypeOrMemberAsInternalIsDetected() throws IOException {
        Map<String, byte[]> classes = ApiRecord.todaysClasses();
        change(classes, ReadMode.class, type -> type.visitAnnotation(PublicApi.INTERNAL, false));
        change(
                classes,
                Reply.class,
                type -> type.methods.stream()
                        .filter(method -> method.name.equals("result"))
                        .forEach(method -> method.visitAnnotation(PublicApi.INTERNAL, false)));
        assertThat(newBreaks(classes))
                .containsExactlyInAnyOrder(
                        "io.pbft.client.ReadMode: MARKED_INTERNAL", "io.pbft.client.Reply.result(): METHOD_REMOVED");
    }

    @Test
    void apiForJarsIsCheckedDespiteItsMarksAlsoInTheNextBaseline() throws IOException {
        Map<String, byte[]> classes = ApiRecord.todaysClasses();
        change(classes, Bytes.class, type -> {
            type.visitAnnotation(PublicApi.INTERNAL, false);
            type.methods.forEach(method -> method.visitAnnotation(PublicApi.INTERNAL, false));
        });
        Map<String, byte[]> next =
                ApiRecord.signatures(ApiRecord.unmarkApiForJars(classes, ApiRecord.baseline()), Set.of());
        change(classes, Bytes.class, type -> type.methods.removeIf(method -> method.name.equals("size")));
        assertThat(newBreaks(classes))
                .containsExactly("io.pbft.crypto.Bytes.size(): METHOD_REMOVED")
                .isEqualTo(ApiComparison.breaks(next, classes));
    }

    @Test
    void removedTypeIsDetected() throws IOException {
        Map<String, byte[]> classes = ApiRecord.todaysClasses();
        classes.remove("io/pbft/spring/PbftProperties.class");
        assertThat(newBreaks(classes)).contains("io.pbft.spring.PbftProperties: CLASS_REMOVED");
    }

    @Test
    void documentationListsThePackagesThatHaveApi() throws IOException {
        Set<String> packages = ApiRecord.promised(ApiRecord.todaysClasses()).stream()
                .map(type -> type.substring(0, type.lastIndexOf('.')))
                .collect(Collectors.toSet());
        assertThat(Files.readAllLines(Path.of("../..", "docs", "reference", "compatibility.md")).stream()
                        .map(ROW::matcher)
                        .filter(Matcher::find)
                        .map(row -> row.group("package")))
                .containsExactlyInAnyOrderElementsOf(packages);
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
        assertThat(breaksWith(PbftClient.class, type -> type.methods.removeIf(method -> method.name.equals("query"))))
                .contains("io.pbft.client.PbftClient.query(io.pbft.crypto.Bytes, io.pbft.client.ReadMode): "
                        + "METHOD_REMOVED");
    }

    @Test
    void addedAbstractMethodIsDetected() throws IOException {
        int access = Opcodes.ACC_PUBLIC | Opcodes.ACC_ABSTRACT;
        assertThat(breaksWith(StateMachine.class, type -> type.visitMethod(access, "isReady", "()Z", null, null)))
                .contains("io.pbft.replica.StateMachine.isReady(): METHOD_ADDED_TO_INTERFACE");
    }

    @Test
    void inaccessibleSignatureTypeIsDetected() throws IOException {
        assertThat(breaksWith(ClientReport.class, type -> type.access &= ~Opcodes.ACC_PUBLIC))
                .containsExactly("io.pbft.client.core.ClientReport: CLASS_LESS_ACCESSIBLE");
    }

    private static List<String> breaksWith(Class<?> type, Consumer<ClassNode> change) throws IOException {
        Map<String, byte[]> classes = ApiRecord.todaysClasses();
        change(classes, type, change);
        return newBreaks(classes);
    }

    private static void change(Map<String, byte[]> classes, Class<?> type, Consumer<ClassNode> change) {
        ClassNode node = PublicApi.parse(classes.get(ApiRecord.fileOf(type.getName())));
        change.accept(node);
        classes.put(ApiRecord.fileOf(type.getName()), ApiRecord.write(node));
    }

    private static List<String> newBreaks(Map<String, byte[]> classes) throws IOException {
        List<String> breaks = new ArrayList<>(ApiComparison.breaks(ApiRecord.baseline(), classes));
        breaks.removeAll(announcedBreaks());
        return breaks;
    }
}

package io.pbft.compatibility;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.replica.host.legacy.NewApi;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.objectweb.asm.tree.ClassNode;

/** Checks the lists of the API that each feature level adds, which replicas hide from a jar of a lower level. */
class NewApiTest {
    private static final Path DIRECTORY = Path.of("../../pbft-replica/src/main/resources/io/pbft/replica/host/legacy");

    /** A list decides which calls of a stored jar fail, so a change would alter replicated results. */
    @ParameterizedTest
    @CsvSource({
        "new-api.txt, 15e36627c9e1094a3ac6956388c94747e22c448da53908dde370bd4717253827",
        "new-api-5.txt, 33fc65a9c31fccc187d2c9a533a6159350da144fdfeeeca4d02caf21a2056fb1",
        "new-api-6.txt, 238d039c87539298376ffa428ebac1cd21f21948ffaabcc4524f525e654c94e4",
        "new-api-7.txt, 34c21c2b525d9e9b9a4fde9ae85e135788aece8e4758cf6d6f03c148ea010097"
    })
    void listOfAReleasedLevelIsFrozen(String file, String sha256) throws Exception {
        byte[] text = (String.join("\n", Files.readAllLines(DIRECTORY.resolve(file))) + "\n").getBytes(UTF_8);
        assertThat(MessageDigest.getInstance("SHA-256").digest(text))
                .asHexString()
                .isEqualToIgnoringCase(sha256);
    }

    /** Returns the API for jars that the previous release lacks, in the format of the lists. */
    private static Set<String> addedApiForJars() throws IOException {
        Map<String, byte[]> released = ApiRecord.baseline();
        Map<String, byte[]> today = ApiRecord.unmarkApiForJars(ApiRecord.todaysClasses(), released);
        Set<String> names = new TreeSet<>();
        for (String type :
                ApiRecord.promised(today).stream().filter(PublicApi::isForJars).toList()) {
            String owner = type.replace('.', '/');
            if (released.containsKey(owner + ".class")) {
                Set<String> added = members(owner, today, true);
                added.removeAll(members(owner, released, false));
                added.forEach(member -> names.add(owner + "." + member));
            } else {
                names.add(owner);
            }
        }
        // Every class has inherited these.
        names.removeIf(
                name -> name.matches(".*\\.(toString \\(\\).*|hashCode \\(\\)I|equals \\(Ljava/lang/Object;\\)Z)"));
        return names;
    }

    /** A jar that used newer API would fail on a replica of the previous release, unless a new level hides that API. */
    @Test
    void apiForJarsGrowsOnlyWithAFeatureLevel() throws IOException {
        List<String> hidden = FeatureLevel.NEWEST > ApiRecord.PREVIOUS.generation()
                ? Files.readAllLines(DIRECTORY.resolve("new-api-" + FeatureLevel.NEWEST + ".txt"))
                : List.of();
        assertThat(addedApiForJars()).containsExactlyElementsOf(hidden);
    }

    @Test
    void everyLevelHasItsList() {
        assertThat(NewApi.hiddenAt(FeatureLevel.BASE))
                .map(NewApi::level)
                .isEqualTo(FeatureLevel.SUPPORTED.subList(1, FeatureLevel.SUPPORTED.size()));
    }

    /** Returns the members that a type declares or inherits from a type of pbft. */
    private static Set<String> members(String owner, Map<String, byte[]> classes, boolean onlyApi) {
        Set<String> members = new TreeSet<>();
        byte[] classFile = classes.get(owner + ".class");
        if (classFile != null) {
            ClassNode type = PublicApi.parse(classFile);
            type.fields.stream()
                    .filter(field -> !onlyApi || PublicApi.promisesMember(field.access, field.invisibleAnnotations))
                    .forEach(field -> members.add(field.name + " " + field.desc));
            type.methods.stream()
                    .filter(method -> !onlyApi || PublicApi.promisesMember(method.access, method.invisibleAnnotations))
                    .forEach(method -> members.add(method.name + " " + method.desc));
            Stream.concat(Stream.of(type.superName), type.interfaces.stream())
                    .forEach(parent -> members.addAll(members(parent, classes, onlyApi)));
        }
        return members;
    }
}

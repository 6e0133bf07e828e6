package io.pbft.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.replica.legacy.NewApi;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.objectweb.asm.tree.ClassNode;

/** Generates the lists of the API that earlier releases lack, which replicas hide from a jar of a lower feature level. */
class NewApiTest {
    private static final Path DIRECTORY = Path.of("../../pbft-replica/src/main/resources/io/pbft/replica/legacy");

    @ParameterizedTest
    @CsvSource({"0.5.0, new-api.txt", "0.6.0, new-api-5.txt", "0.7.0, new-api-6.txt"})
    void replicasKnowAllApiThatAReleaseLacks(String release, String file) throws IOException {
        Path list = DIRECTORY.resolve(file);
        Set<String> names = addedSince(release);
        if (Boolean.getBoolean("docs.rewrite")) {
            Files.write(list, names);
        }
        assertThat(Files.readAllLines(list))
                .as("%s is stale; run this test with -Ddocs.rewrite", list)
                .containsExactlyElementsOf(names);
    }

    private static Set<String> addedSince(String release) throws IOException {
        Map<String, byte[]> released = ApiRecord.recorded(release);
        Map<String, byte[]> today = ApiRecord.todaysClasses();
        Set<String> names = new TreeSet<>();
        for (String type : ApiRecord.promised(today)) {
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
        // Release 0.5.0 has this class, although its baseline omits it.
        names.removeIf(name -> name.startsWith("io/pbft/protocol/MalformedMessage"));
        return names;
    }

    /** A jar that used newer API would fail on a replica of release 0.8.0, although both builds support its level. */
    @Test
    void apiOfTheNewestLevelIsFrozen() throws IOException {
        assertThat(addedSince("0.8.0")).isEmpty();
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

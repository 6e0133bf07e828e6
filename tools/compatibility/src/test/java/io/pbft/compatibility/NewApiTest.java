package io.pbft.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.objectweb.asm.tree.ClassNode;

/** Generates the list of the API that release 0.5.0 lacks, which replicas hide from a jar without work limits. */
class NewApiTest {
    private static final Path LIST =
            Path.of("../../pbft-replica/src/main/resources/io/pbft/replica/limits/new-api.txt");

    @Test
    void replicasKnowAllApiThatRelease050Lacks() throws IOException {
        Map<String, byte[]> released = ApiRecord.recorded("0.5.0");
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
        if (Boolean.getBoolean("docs.rewrite")) {
            Files.writeString(LIST, String.join("\n", names) + "\n");
        }
        assertThat(Files.readAllLines(LIST))
                .as("%s is stale; run this test with -Ddocs.rewrite", LIST)
                .containsExactlyElementsOf(names);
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

package io.pbft.replica.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/**
 * Checks that every input and effect has a branch. Java 17 cannot switch over a sealed type, so the compiler does not
 * report a missing branch, and the replica would halt when the type first occurs.
 */
class DispatchTest {
    @Test
    void replicaHasABranchForEveryInput() throws IOException {
        assertThat(typesWithoutBranch(Input.class, method("core/engine/Replica.java", "public void step(")))
                .isEmpty();
    }

    @Test
    void driverHasABranchForEveryEffect() throws IOException {
        assertThat(typesWithoutBranch(Effect.class, method("driver/ReplicaDriver.java", "private void executeEffect(")))
                .isEmpty();
    }

    @Test
    void conditionalBranchAndLongerNameDoNotCount() {
        String code = "if (e instanceof Effect.Send s && s.to().isClient()) {"
                + "} else if (e instanceof Effect.SendReplies r) {";

        assertThat(typesWithoutBranch(Effect.class, code)).contains("Send").doesNotContain("SendReplies");
    }

    private static List<String> typesWithoutBranch(Class<?> sealed, String code) {
        return Arrays.stream(sealed.getPermittedSubclasses())
                .map(Class::getSimpleName)
                .filter(name -> !Pattern.compile(
                                "if \\(\\w+ instanceof " + sealed.getSimpleName() + "\\." + name + "( \\w+)?\\) \\{")
                        .matcher(code)
                        .find())
                .toList();
    }

    /** Returns the source of the method that is declared at the outermost level of a class. */
    private static String method(String file, String declaration) throws IOException {
        String source = Files.readString(Path.of("src/main/java/io/pbft/replica", file));
        int start = source.indexOf("\n    " + declaration);
        assertThat(start).as("position of %s in %s", declaration, file).isPositive();
        return source.substring(start, source.indexOf("\n    }\n", start));
    }
}

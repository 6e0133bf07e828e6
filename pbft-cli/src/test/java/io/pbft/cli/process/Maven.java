package io.pbft.cli.process;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Runs the Maven of this build as on a fresh machine, but offline, and without a change to the user's repository. */
final class Maven {
    private Maven() {}

    /**
     * Returns the start of a shell command. The user's repository stands in for Maven Central, so a project can use only the
     * versions that this build has resolved.
     */
    static String withEmptyRepository(Path temp) throws IOException {
        String home = System.getProperty("maven.home");
        String central = System.getProperty("localRepository", System.getProperty("user.home") + "/.m2/repository");
        Path settings = Files.writeString(temp.resolve("settings.xml"), """
                <settings>
                  <localRepository>%s</localRepository>
                  <mirrors><mirror><id>copy</id><mirrorOf>central</mirrorOf><url>%s</url></mirror></mirrors>
                </settings>
                """.formatted(
                        temp.resolve("repository"), Path.of(central).toUri()));
        return "JAVA_HOME='" + System.getProperty("java.home") + "' '"
                + (home == null ? "mvn" : Path.of(home, "bin", "mvn"))
                + "' -B -ntp -o -Daether.offline.protocols=file -DargLine=-XX:TieredStopAtLevel=1 -s '" + settings
                + "' "
                // A local repository need not keep checksums, and Maven would print a stack trace for each missing one.
                + "-Dorg.slf4j.simpleLogger.log.org.eclipse.aether=error ";
    }
}

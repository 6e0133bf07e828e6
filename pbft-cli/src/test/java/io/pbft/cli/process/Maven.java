package io.pbft.cli.process;

import java.nio.file.Path;

/** Runs the Maven of this build offline, so that a test downloads nothing into the user's repository. */
final class Maven {
    private Maven() {}

    /** Returns the start of a shell command. The build has already resolved the plugins, if their versions are the same. */
    static String command() {
        String home = System.getProperty("maven.home");
        String repository = System.getProperty("localRepository");
        return "JAVA_HOME='" + System.getProperty("java.home") + "' '"
                + (home == null ? "mvn" : Path.of(home, "bin", "mvn"))
                + "' -B -o -DargLine=-XX:TieredStopAtLevel=1 "
                + (repository == null ? "" : "'-Dmaven.repo.local=" + repository + "' ");
    }
}

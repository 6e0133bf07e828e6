package io.pbft.benchmarks.programs;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * A package tool on the PATH.
 *
 * @param remedy the advice to print if the tool is missing
 */
record Tool(String name, String remedy) {
    private static final String NEEDS_DEBIAN = "Run this trial on Debian or in a Debian container.";

    static final Tool APT_GET = new Tool("apt-get", NEEDS_DEBIAN);
    static final Tool DPKG = new Tool("dpkg", NEEDS_DEBIAN);
    static final Tool TAR = new Tool("tar", NEEDS_DEBIAN);
    static final Tool MAVEN = new Tool("mvn", "Install Maven on the PATH.");
    static final Tool NPM = new Tool("npm", "Install Node.js and npm on the PATH.");
    static final Tool MICROMAMBA =
            new Tool("micromamba", "This trial needs programs from conda-forge. Install micromamba on the PATH.");

    /** Runs the tool to completion and returns its output. */
    String run(Path directory, List<String> arguments) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of(name));
        command.addAll(arguments);
        Process process;
        try {
            process = new ProcessBuilder(command)
                    .directory(directory.toFile())
                    .redirectErrorStream(true)
                    .start();
        } catch (IOException e) {
            throw new IOException("Cannot start " + name + ". " + remedy, e);
        }
        process.getOutputStream().close();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        if (process.waitFor() != 0) {
            throw new IOException(
                    String.join(" ", command) + " failed with exit code " + process.exitValue() + ":\n" + output);
        }
        return output;
    }
}

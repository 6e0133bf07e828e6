package io.pbft.benchmarks.programs;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * A package tool on the PATH.
 *
 * @param adviceIfMissing the advice to print if the tool is missing
 */
record PackageTool(String name, String adviceIfMissing) {
    private static final String NEEDS_DEBIAN = "Run this trial on Debian or in a Debian container.";

    static final PackageTool APT_GET = new PackageTool("apt-get", NEEDS_DEBIAN);
    static final PackageTool DPKG = new PackageTool("dpkg", NEEDS_DEBIAN);
    static final PackageTool TAR = new PackageTool("tar", NEEDS_DEBIAN);
    static final PackageTool MAVEN = new PackageTool("mvn", "Install Maven on the PATH.");
    static final PackageTool NPM = new PackageTool("npm", "Install Node.js and npm on the PATH.");
    static final PackageTool MICROMAMBA = new PackageTool(
            "micromamba", "This trial needs programs from conda-forge. Install micromamba on the PATH.");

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
            throw new IOException("Cannot start " + name + ". " + adviceIfMissing, e);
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

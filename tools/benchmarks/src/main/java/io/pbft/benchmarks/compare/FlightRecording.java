package io.pbft.benchmarks.compare;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** A Java Flight Recorder recording of a running server. */
record FlightRecording(long pid, Path file) {
    void start() throws IOException, InterruptedException {
        jcmd("JFR.start", "name=compare", "settings=profile");
    }

    void stop() throws IOException, InterruptedException {
        jcmd("JFR.stop", "name=compare", "filename=\"" + file.toAbsolutePath() + "\"");
    }

    private void jcmd(String... arguments) throws IOException, InterruptedException {
        String jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd").toString();
        List<String> command = new ArrayList<>(List.of(jcmd, Long.toString(pid)));
        command.addAll(List.of(arguments));
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        if (process.waitFor() != 0) {
            throw new IOException("Cannot record process " + pid + ": " + output);
        }
    }
}

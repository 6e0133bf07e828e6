package io.pbft.cli;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import jdk.jfr.Recording;
import jdk.jfr.consumer.RecordedEvent;
import jdk.jfr.consumer.RecordingFile;

/** Observes the calls of {@code FileChannel.force} with the JDK's flight recorder. */
public final class Fsyncs {
    private Fsyncs() {}

    public interface Work {
        void run() throws Exception;
    }

    /** Returns the files and directories that {@code work} syncs on this thread, in order. */
    public static List<Path> during(Work work) throws Exception {
        Path dump = Files.createTempFile("fsyncs", ".jfr");
        try (Recording recording = new Recording()) {
            recording.enable("jdk.FileForce").withoutThreshold();
            recording.start();
            work.run();
            recording.stop();
            recording.dump(dump);
            return RecordingFile.readAllEvents(dump).stream()
                    .filter(event -> event.getThread()
                            .getJavaName()
                            .equals(Thread.currentThread().getName()))
                    .sorted(Comparator.comparing(RecordedEvent::getStartTime))
                    .map(event -> Path.of(event.getString("path")))
                    .toList();
        } finally {
            Files.delete(dump);
        }
    }
}

package io.pbft.simulator.model;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.crypto.io.WholeFiles;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.message.Batch;
import io.pbft.replica.core.Config;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The trace of a replica across all its processes. It has a header line with the cluster parameters, followed by one
 * JSON line per step. Each line reaches the operating system before the corresponding message is sent, so killing the
 * process cannot lose a step that a peer has observed.
 */
public final class TraceFile implements Consumer<ModelStep>, AutoCloseable {
    /**
     * The cluster parameters that the checker needs.
     *
     * @param era the era in which the trace starts and to which the parameters apply
     */
    record Header(int replicas, int interval, int window, long era) {}

    /** Reports content that {@code pbft replica --trace} cannot have written. */
    public static final class TraceException extends RuntimeException {
        private static final long serialVersionUID = 1;

        TraceException(String message) {
            super(message);
        }
    }

    private static final ObjectMapper JSON = new ObjectMapper();

    private static final Logger LOG = LoggerFactory.getLogger(TraceFile.class);

    private final Path file;
    private final OutputStream out;
    private boolean writeFailed;

    /** Opens {@code file}, appending to it if it exists. */
    TraceFile(Path file, Config config) throws IOException {
        this.file = file;
        boolean begins = !Files.exists(file) || Files.size(file) == 0;
        out = Files.newOutputStream(file, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        if (begins) {
            ProtocolParameters parameters = config.parameters();
            write(new Header(
                    config.quorum().replicas(),
                    parameters.checkpointInterval(),
                    parameters.window(),
                    config.era().number()));
        }
    }

    @Override
    public void accept(ModelStep step) {
        write(step);
    }

    private void write(Object line) {
        if (writeFailed) {
            return;
        }
        try {
            out.write((JSON.writeValueAsString(line) + "\n").getBytes(StandardCharsets.UTF_8));
        } catch (IOException e) {
            // Tracing is only a diagnostic aid, so a failure must not stop the replica.
            writeFailed = true;
            LOG.warn("Cannot write trace {}, so it is incomplete and cannot be checked: {}", file, e.toString());
        }
    }

    @Override
    public void close() throws IOException {
        out.close();
    }

    /**
     * Checks the traces of one cluster together. A replica without a trace is treated as Byzantine.
     *
     * @throws TraceException if a file is not a trace, or the files belong to different clusters
     */
    public static MergedTraceCheck.Result check(List<Path> files) throws IOException {
        Map<Integer, List<ModelStep>> traces = new TreeMap<>();
        Header cluster = null;
        for (Path file : files) {
            if (Files.size(file) > WholeFiles.HEAP_BYTES_MAX) {
                throw new TraceException(
                        "cannot check " + file + ", because it is larger than a third of the Java heap."
                                + " Raise the heap, for example with PBFT_JAVA_OPTS=-Xmx4g");
            }
            List<String> lines = Files.readAllLines(file);
            if (lines.isEmpty()) {
                throw new TraceException(file + " is empty; expected what 'pbft replica --trace' writes");
            }
            Header header = parse(file, 1, lines.get(0), Header.class);
            if (cluster != null && cluster.era() == header.era() && !cluster.equals(header)) {
                throw new TraceException(
                        file + " is of another cluster than " + files.get(0) + ": " + header + " and " + cluster);
            }
            cluster = cluster == null || header.era() < cluster.era() ? header : cluster;
            List<ModelStep> steps = new ArrayList<>();
            for (int i = 1; i < lines.size(); i++) {
                steps.add(parse(file, i + 1, lines.get(i), ModelStep.class));
            }
            if (!steps.isEmpty() && traces.putIfAbsent(steps.get(0).by(), steps) != null) {
                throw new TraceException(
                        file + " is a second trace of replica " + steps.get(0).by() + "; give one for each");
            }
        }
        if (cluster == null) {
            throw new TraceException("no trace was given");
        }
        EraModels model = new EraModels(
                cluster.replicas(),
                cluster.interval(),
                cluster.window(),
                StepRecorder.batchId(Batch.NULL.digest()),
                membersWithoutTrace(traces, cluster.replicas()));
        return MergedTraceCheck.check(model, traces);
    }

    /** Returns the past and present members that have no trace. */
    private static Set<Integer> membersWithoutTrace(Map<Integer, List<ModelStep>> traces, int replicas) {
        Set<Integer> members = new HashSet<>(Members.initial(replicas).ids());
        for (List<ModelStep> steps : traces.values()) {
            for (ModelStep step : steps) {
                if (step instanceof ModelStep.EnterEra cross) {
                    members.addAll(cross.members());
                }
            }
        }
        members.removeAll(traces.keySet());
        return members;
    }

    private static <T> T parse(Path file, int line, String text, Class<T> type) {
        try {
            return JSON.readValue(text, type);
        } catch (JsonProcessingException e) {
            throw new TraceException(
                    file + ", line " + line + ": expected a step as 'pbft replica --trace' writes it, found "
                            + (text.length() > 80 ? text.substring(0, 80) + "..." : text));
        }
    }
}

package io.pbft.cli.sim;

import io.pbft.simulator.model.MergedTraceCheck;
import io.pbft.simulator.model.TraceFile;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft trace}: checks recorded replica traces against the protocol model. */
@Command(
        name = "trace",
        description = {
            "Check replica traces against the protocol model.",
            "Record traces with 'pbft replica --trace FILE'. A replica without a trace is treated as"
                    + " Byzantine. If the model rejects a step, prints the first such step of each replica and"
                    + " exits with 1."
        },
        footer = {"Example:", "  pbft trace trace-0 trace-1 trace-2 trace-3"})
public final class TraceCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Parameters(arity = "1..*", paramLabel = "FILE", description = "The traces of one cluster, one for each replica.")
    private List<Path> files;

    @Override
    public Integer call() {
        MergedTraceCheck.Result result = check();
        PrintWriter out = spec.commandLine().getOut();
        if (result.isValid()) {
            out.println("the model allows all " + result.steps() + " steps");
        } else {
            out.println("the model allows " + result.steps() + " steps, but rejects the following:");
            result.violatedInvariant().ifPresent(out::println);
            result.rejected().forEach(out::println);
        }
        out.flush();
        return result.isValid() ? Exit.OK : Exit.NEGATIVE_RESULT;
    }

    private MergedTraceCheck.Result check() {
        try {
            return TraceFile.check(files);
        } catch (NoSuchFileException e) {
            throw CliException.usage("there is no trace " + e.getFile() + "; start a replica with --trace FILE", e);
        } catch (IOException | TraceFile.TraceException e) {
            throw CliException.usage(String.valueOf(e.getMessage()), e);
        }
    }
}

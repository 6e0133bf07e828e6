package io.pbft.cli.support;

import java.util.List;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** A command that only groups subcommands. If it runs without one, it fails with a usage error that lists them. */
public abstract class CommandGroup implements Runnable {
    @Spec
    private CommandSpec spec;

    @Override
    public final void run() {
        List<String> names = List.copyOf(spec.subcommands().keySet());
        int last = names.size() - 1;
        String earlier = last == 0 ? "" : String.join(", ", names.subList(0, last)) + " or ";
        throw new ParameterException(spec.commandLine(), "missing command: expected " + earlier + names.get(last));
    }
}

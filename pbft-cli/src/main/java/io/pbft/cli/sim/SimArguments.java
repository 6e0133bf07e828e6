package io.pbft.cli.sim;

import io.pbft.cli.support.CliException;
import io.pbft.simulator.OptionError;
import java.util.List;
import java.util.function.Function;

/** Passes command-line arguments to the simulator's own parsers. */
public final class SimArguments {
    private SimArguments() {}

    /** Parses simulator options and converts their errors into usage errors. */
    public static <T> T parse(Function<List<String>, T> parser, List<String> words) {
        try {
            return parser.apply(words);
        } catch (OptionError e) {
            throw CliException.usage(String.valueOf(e.getMessage()), e);
        } catch (IllegalArgumentException e) {
            throw CliException.usage("invalid combination of options: " + e.getMessage(), e);
        }
    }
}

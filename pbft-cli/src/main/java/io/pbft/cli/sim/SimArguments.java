package io.pbft.cli.sim;

import io.pbft.simulator.OptionError;
import io.pbft.simulator.world.Topology;
import io.pbft.support.CliException;
import io.pbft.support.text.ArgumentBytes;
import java.util.List;
import java.util.function.Function;

/** Passes command-line arguments to the simulator's own parsers. */
public final class SimArguments {
    private SimArguments() {}

    static Topology parseTopology(String text) {
        return switch (text) {
            case "lan" -> Topology.LAN;
            case "wan5" -> Topology.WAN5;
            default -> throw CliException.usage("--topology: expected lan or wan5, found " + text);
        };
    }

    /** Parses simulator options and converts their errors into usage errors. */
    public static <T> T parse(Function<List<String>, T> parser, List<String> words) {
        try {
            return parser.apply(words.stream().map(ArgumentBytes::unescapeDash).toList());
        } catch (OptionError e) {
            throw CliException.usage(String.valueOf(e.getMessage()), e);
        } catch (IllegalArgumentException e) {
            throw CliException.usage("invalid combination of options: " + e.getMessage(), e);
        }
    }
}

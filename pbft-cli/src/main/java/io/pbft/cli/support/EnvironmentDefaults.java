package io.pbft.cli.support;

import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.IDefaultValueProvider;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.OptionSpec;

/**
 * Supplies option defaults from environment variables, for example {@code PBFT_DIR} for {@code --dir}. Command-line
 * options take precedence.
 */
public final class EnvironmentDefaults implements IDefaultValueProvider {
    /** The fallback value for a flag that has a variable. Without it, picocli would invert the variable's value. */
    public static final String FLAG_VALUE = "true";

    private static final Set<String> SUPPORTED_OPTIONS =
            Set.of("--dir", "--id", "--client", "--timeout", "--listen", "--admin", "--pack", "--log-format");

    private final UnaryOperator<@Nullable String> variables;

    public EnvironmentDefaults(UnaryOperator<@Nullable String> variables) {
        this.variables = variables;
    }

    @Override
    public @Nullable String defaultValue(ArgSpec argument) {
        // Only a replica takes a list of files. For other commands, --service has a different meaning.
        if (argument instanceof OptionSpec service && service.longestName().equals("--service")) {
            boolean jars =
                    service.isMultiValue() && List.of(service.auxiliaryTypes()).contains(Path.class);
            return jars ? variable("PBFT_SERVICE") : null;
        }
        if (argument instanceof OptionSpec flag && flag.longestName().equals("--strict")) {
            String value = variable("PBFT_STRICT");
            return value == null || value.equals("0") || value.equalsIgnoreCase("false") ? null : FLAG_VALUE;
        }
        if (!(argument instanceof OptionSpec option) || !SUPPORTED_OPTIONS.contains(option.longestName())) {
            return null;
        }
        // This option is a key file for administrative commands, but an HTTP address for a replica.
        if (option.longestName().equals("--admin")
                && List.of(option.auxiliaryTypes()).contains(Path.class)) {
            return variable("PBFT_ADMIN_KEY");
        }
        return variable(
                "PBFT" + option.longestName().substring(1).replace('-', '_').toUpperCase(Locale.ROOT));
    }

    private @Nullable String variable(String name) {
        String value = variables.apply(name);
        return value == null || value.isEmpty() ? null : value;
    }
}

package io.pbft.cli.governance;

import io.pbft.cli.support.CommandResult;
import io.pbft.support.CliException;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** A command that builds a list of actions, passes it to an {@link Authority}, and returns a result to print. */
public abstract class ChangeCommand implements Callable<Integer> {
    @Spec
    protected CommandSpec spec;

    @Mixin
    protected ProposeOptions proposal;

    private @Nullable Authority authority;

    protected abstract CommandResult run();

    protected abstract Authority chooseAuthority();

    /** Chooses the authority on the first call, so that a command can reject its arguments before it reads any file. */
    protected final Authority authority() {
        if (authority == null) {
            authority = chooseAuthority();
        }
        return authority;
    }

    @Override
    public final Integer call() {
        try {
            return run().print(spec.commandLine().getOut(), proposal.isSet("--json"));
        } catch (IllegalArgumentException e) {
            // The constructors of the actions validate the values that the user has typed.
            throw CliException.usage("cannot make this change: " + e.getMessage(), e);
        } finally {
            if (authority != null) {
                authority.close();
            }
        }
    }
}

package io.pbft.cli.governance;

import io.pbft.cli.cluster.ClusterDirOption;
import io.pbft.cli.support.CommandResult;
import io.pbft.protocol.governance.Action;
import java.util.List;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** A command whose change exists only under a charter, so that it always writes a proposal. */
public abstract class ProposingCommand extends ChangeCommand {
    @Mixin
    ClusterDirOption dir;

    @Option(names = "--json", description = "Print one JSON document.")
    boolean json;

    protected abstract List<Action> actions();

    @Override
    protected final Authority chooseAuthority() {
        return new ProposalAuthority(proposal);
    }

    @Override
    protected final CommandResult run() {
        List<Action> actions = actions();
        return authority().submit(actions, _ -> {
            throw new IllegalStateException("writing a proposal has no outcome");
        });
    }
}

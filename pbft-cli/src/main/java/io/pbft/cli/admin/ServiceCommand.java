package io.pbft.cli.admin;

import io.pbft.cli.cluster.ServiceNames;
import io.pbft.cli.gateway.OpenApiCommand;
import io.pbft.cli.governance.AppendOption;
import io.pbft.cli.service.NewProjectCommand;
import io.pbft.cli.support.CommandGroup;
import io.pbft.cli.support.CommandResult;
import io.pbft.client.admin.internal.SettingsQueries;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.governance.Action;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code pbft service}. */
@Command(
        name = "service",
        description = "Create, try, activate or retire your own service, or disable or enable a built-in one.",
        subcommands = {
            NewProjectCommand.class,
            ServiceJarCommand.Activate.class,
            ServiceJarCommand.Retire.class,
            OpenApiCommand.class,
            ServiceCommand.Disable.class,
            ServiceCommand.Enable.class
        })
public final class ServiceCommand extends CommandGroup {
    abstract static class ToggleCommand extends AdminCommand {
        @Mixin
        AppendOption append;

        @Parameters(index = "0", paramLabel = "NAME", description = "The service: zookeeper, etcd or guest.")
        private String name;

        CommandResult setEnabled(boolean enabled) {
            BuiltInService service = ServiceNames.parse("NAME", name);
            Action change = SettingsQueries.withService(authority().settings(), service, enabled);
            return authority()
                    .submit(
                            List.of(change),
                            _ -> results()
                                    .settings(new SettingsQueries(authority().connection()).read()));
        }
    }

    @Command(
            name = "disable",
            description = {
                "Make all replicas reject the requests of a service without running its code.",
                "The service keeps its data. Any clients that still use it fail immediately."
            },
            footer = {"Examples:", "  pbft service disable --dir D guest"})
    static final class Disable extends ToggleCommand {
        @Override
        protected CommandResult run() {
            return setEnabled(false);
        }
    }

    @Command(
            name = "enable",
            description = "Enable a service that was disabled, or that 'pbft init --services' omitted.",
            footer = {"Examples:", "  pbft service enable --dir D guest"})
    static final class Enable extends ToggleCommand {
        @Override
        protected CommandResult run() {
            return setEnabled(true);
        }
    }
}

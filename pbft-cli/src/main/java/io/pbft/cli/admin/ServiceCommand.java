package io.pbft.cli.admin;

import io.pbft.cli.cluster.ServiceNames;
import io.pbft.cli.gateway.OpenApiCommand;
import io.pbft.cli.governance.AppendOption;
import io.pbft.cli.governance.ProposeOptions;
import io.pbft.cli.service.NewProjectCommand;
import io.pbft.cli.support.CommandGroup;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.governance.Action;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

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
    abstract static class ToggleCommand implements Callable<Integer> {
        @Spec
        private CommandSpec spec;

        @Mixin
        private AdminOptions options;

        @Mixin
        private ProposeOptions proposal;

        @Mixin
        private AppendOption append;

        @Parameters(index = "0", paramLabel = "NAME", description = "The service: zookeeper, etcd or guest.")
        private String name;

        int setEnabled(boolean enabled) {
            BuiltInService service = ServiceNames.parse("NAME", name);
            if (proposal.isRequested()) {
                return append.writeSettings(proposal, before -> {
                    Set<BuiltInService> disabled = Stream.of(BuiltInService.values())
                            .filter(each -> each == service
                                    ? !enabled
                                    : before.disabled().contains(each))
                            .collect(Collectors.toSet());
                    return new Action.ChangeSettings(before.revision(), before.limitBytes(), disabled);
                });
            }
            return SettingsReport.applyAndPrint(
                    settings -> settings.setServiceEnabled(service, enabled, options.dryRun()),
                    options,
                    spec.commandLine().getOut());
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
        public Integer call() {
            return setEnabled(false);
        }
    }

    @Command(
            name = "enable",
            description = "Enable a service that was disabled, or that 'pbft init --services' omitted.",
            footer = {"Examples:", "  pbft service enable --dir D guest"})
    static final class Enable extends ToggleCommand {
        @Override
        public Integer call() {
            return setEnabled(true);
        }
    }
}

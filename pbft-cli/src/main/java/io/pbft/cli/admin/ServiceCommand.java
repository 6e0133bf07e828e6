package io.pbft.cli.admin;

import io.pbft.cli.cluster.ServiceNames;
import io.pbft.cli.support.CommandGroup;
import io.pbft.protocol.BuiltInService;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft service}. */
@Command(
        name = "service",
        description = "Disable or enable a built-in service.",
        subcommands = {ServiceCommand.Disable.class, ServiceCommand.Enable.class})
public final class ServiceCommand extends CommandGroup {
    private abstract static class ToggleCommand implements Callable<Integer> {
        @Spec
        private CommandSpec spec;

        @Mixin
        private AdminOptions options;

        @Parameters(index = "0", paramLabel = "NAME", description = "The service: zookeeper, etcd or guest.")
        private String name;

        int setEnabled(boolean enabled) {
            BuiltInService service = ServiceNames.parse("NAME", name);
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

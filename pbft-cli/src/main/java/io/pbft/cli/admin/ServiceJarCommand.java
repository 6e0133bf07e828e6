package io.pbft.cli.admin;

import io.pbft.cli.service.WorkLimitOptions;
import io.pbft.cli.support.CommandResult;
import io.pbft.client.admin.internal.JarManager;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.membership.JarRules;
import io.pbft.replica.host.HostedJar;
import io.pbft.support.CliException;
import io.pbft.support.jar.ServiceFiles;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code pbft service activate} and {@code pbft service retire}. */
abstract class ServiceJarCommand extends AdminCommand {
    final JarManager jars() {
        return new JarManager(authority().connection());
    }

    @Command(
            name = "activate",
            description = {
                "Add a service, or upgrade it to its next version, by the digest of a pinned jar.",
                "The command neither runs nor uploads the jar. Each operator puts it where their"
                        + " replica's --service finds it."
                        + " An activation cannot be undone."
            },
            footer = {
                "Examples:",
                "  pbft service activate --dir D bank-2.jar",
                "  pbft service activate --dir D bank-2.jar --propose change.proposal"
            })
    static final class Activate extends ServiceJarCommand {
        @Parameters(
                index = "0",
                paramLabel = "JAR",
                description = "The jar, whose manifest names the service and version.")
        private Path file;

        @Mixin
        private WorkLimitOptions limitOptions;

        @Option(
                names = "--no-confirm-outcomes",
                description = "Reply before a quorum has confirmed each outcome of this version, which saves one"
                        + " message delay. If the jar is not deterministic, acknowledged writes can be lost."
                        + " Only at feature levels 5 and 6.")
        private boolean unconfirmed;

        @Option(
                names = "--min-steps",
                paramLabel = "N",
                description = "Charge each call at least N of a batch's 8388608 steps (default: the active"
                        + " version's price, or 0). This shortens"
                        + " the delay that an expensive client causes, but lowers the throughput."
                        + " Needs feature level 6.")
        private Optional<Integer> minSteps = Optional.empty();

        @Override
        protected CommandResult run() {
            minSteps.ifPresent(price -> CliException.checkRange("--min-steps", price, 0, JarRules.MIN_STEPS_MAX));
            HostedJar jar = ServiceFiles.readPinned(file);
            Action.ChangeJar change = withOptions(limitOptions.applyTo(jars().activation(jar.version()), jar));
            return authority()
                    .submit(List.of(change), List.of(file), _ -> results().jar(change));
        }

        private Action.ChangeJar withOptions(Action.ChangeJar inherited) {
            int price = minSteps.orElse(inherited.minSteps());
            Action.ChangeJar change = price > 0
                    ? inherited.withMinSteps(price)
                    : new Action.ChangeJar(inherited.next(), inherited.replaced(), inherited.limits());
            return unconfirmed ? change.withoutConfirmation() : change;
        }
    }

    @Command(
            name = "retire",
            description = {
                "Make all replicas reject the requests of your own service, so that they no longer need its jar.",
                "The service keeps its data and timers. Only a jar with its next version can bring it back."
            },
            footer = {"Example:", "  pbft service retire --dir D bank"})
    static final class Retire extends ServiceJarCommand {
        @Parameters(index = "0", paramLabel = "NAME", description = "The service.")
        private String name;

        @Override
        protected CommandResult run() {
            Action.ChangeJar change = jars().retirement(name);
            return authority().submit(List.of(change), _ -> results().jar(change));
        }
    }
}

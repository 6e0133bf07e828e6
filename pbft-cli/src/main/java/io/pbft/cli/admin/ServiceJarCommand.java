package io.pbft.cli.admin;

import io.pbft.cli.governance.ChangeReview;
import io.pbft.cli.governance.ProposeOptions;
import io.pbft.cli.service.ServiceListing;
import io.pbft.cli.service.WorkLimitOptions;
import io.pbft.client.admin.internal.JarManager;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.replica.host.HostedJar;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.jar.ServiceFiles;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.Function;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft service activate} and {@code pbft service retire}. */
abstract class ServiceJarCommand implements Callable<Integer> {
    @Spec
    CommandSpec spec;

    @Mixin
    private AdminOptions options;

    @Mixin
    ProposeOptions proposal;

    int run(Function<JarManager, Action.ChangeJar> builder, List<Path> jars) {
        if (proposal.isRequested()) {
            return proposal.write(admin -> List.of(builder.apply(new JarManager(admin.connection()))), jars);
        }
        ServiceReport.Entry result;
        try (AdminSession session = options.connect()) {
            JarManager changes = new JarManager(session);
            Action.ChangeJar change = builder.apply(changes);
            ChangeReview.confirm(session, List.of(change), jars, proposal.risks());
            changes.apply(change, options.dryRun());
            result = ServiceReport.Entry.of(change.next());
        }
        PrintWriter out = spec.commandLine().getOut();
        if (options.json()) {
            Json.print(out, ServiceListing.toJson(result).put("changed", !options.dryRun()));
        } else {
            out.println(
                    options.dryRun()
                            ? "The change is possible. Nothing was changed."
                            : ServiceListing.describe(result));
        }
        return Exit.OK;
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
        public Integer call() {
            minSteps.ifPresent(price -> CliException.checkRange("--min-steps", price, 0, JarRules.MIN_STEPS_MAX));
            HostedJar jar = ServiceFiles.readPinned(file);
            return run(jars -> withOptions(limitOptions.applyTo(jars.activation(jar.version()), jar)), List.of(file));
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
        public Integer call() {
            return run(jars -> jars.retirement(name), List.of());
        }
    }
}

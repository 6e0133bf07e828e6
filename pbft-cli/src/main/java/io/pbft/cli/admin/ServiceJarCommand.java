package io.pbft.cli.admin;

import io.pbft.audit.determinism.JarScan;
import io.pbft.cli.governance.ProposeOptions;
import io.pbft.cli.service.JarRisks;
import io.pbft.cli.service.ServiceListing;
import io.pbft.cli.service.WorkLimitOptions;
import io.pbft.client.admin.AdminClient;
import io.pbft.client.admin.internal.JarManager;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.host.HostedJar;
import io.pbft.replica.host.legacy.NewApi;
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

    int run(Function<AdminClient, Action> proposed, Function<JarManager, Action.ChangeJar> direct) {
        if (proposal.isRequested()) {
            return proposal.write(admin -> List.of(proposed.apply(admin)));
        }
        ServiceReport.Entry result;
        try (AdminSession session = options.connect()) {
            JarManager changes = new JarManager(session);
            Action.ChangeJar change = direct.apply(changes);
            Quorum quorum = session.activeConfig(session.eraStatus()).quorum();
            proposal.risks().confirm(JarRisks.of(change, JarRisks.save(changes.reports(), quorum, Json.object())));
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
                description = "Charge each call at least N of a batch's 8388608 steps (default: 0). This shortens"
                        + " the delay that an expensive client causes, but lowers the throughput."
                        + " Needs feature level 6.")
        private int minSteps;

        private Action.ChangeJar withOptions(HostedJar jar, int level, Action.ChangeJar plain) {
            Action.ChangeJar priced = minSteps > 0 ? plain.withMinSteps(minSteps) : plain;
            Action.ChangeJar change = unconfirmed ? priced.withoutConfirmation() : priced;
            return requireApi(jar, level, JarManager.requireSupported(change, level));
        }

        private static Action.ChangeJar requireApi(HostedJar jar, int level, Action.ChangeJar change) {
            for (NewApi api : NewApi.hiddenAt(level)) {
                jar.firstUseOfNewApi(api).ifPresent(use -> {
                    throw CliException.failed("cannot activate the jar, because " + use + " needs feature level "
                            + api.level() + ". Upgrade all replicas, and run 'pbft upgrade activate --service"
                            + " pbft-features=" + api.level() + "' first");
                });
            }
            return change;
        }

        @Override
        int run(Function<AdminClient, Action> proposed, Function<JarManager, Action.ChangeJar> direct) {
            return super.run(
                    admin -> scan(admin.featureLevel(), proposed.apply(admin)),
                    changes -> scan(changes.featureLevel(), direct.apply(changes)));
        }

        private <A extends Action> A scan(int level, A change) {
            proposal.risks()
                    .confirm(JarScan.review(file, level, spec.commandLine().getErr()));
            return change;
        }

        @Override
        public Integer call() {
            if (minSteps < 0 || minSteps > JarRules.MIN_STEPS_MAX) {
                throw CliException.usage("--min-steps must be 0 to " + JarRules.MIN_STEPS_MAX + ", found " + minSteps);
            }
            HostedJar pinned = ServiceFiles.readPinned(file);
            JarVersion jar = pinned.version();
            Optional<WorkLimits> limits = limitOptions.forJar(pinned);
            if (unconfirmed || minSteps > 0) {
                WorkLimits named = limits.orElse(WorkLimits.DEFAULT);
                return run(
                        admin -> withOptions(
                                pinned,
                                admin.featureLevel(),
                                admin.jarActivation(jar).withLimits(named)),
                        changes -> withOptions(
                                pinned,
                                changes.featureLevel(),
                                changes.activation(jar).withLimits(named)));
            }
            if (limits.isPresent()) {
                return run(
                        admin -> requireApi(pinned, admin.featureLevel(), admin.jarActivation(jar, limits.get())),
                        changes -> requireApi(pinned, changes.featureLevel(), changes.activation(jar, limits.get())));
            }
            return run(
                    admin -> warnOfOldRules(admin.featureLevel(), admin.jarActivation(jar)),
                    changes -> warnOfOldRules(changes.featureLevel(), changes.activation(jar)));
        }

        private Action.ChangeJar warnOfOldRules(int level, Action.ChangeJar change) {
            int needed = Feature.WORK_LIMITS.level();
            if (level < needed) {
                String risk = "below feature level " + needed + ", this version gets no work limits, and"
                        + " replicas ignore its Multi-Release attribute and any @Nullable that it does not bundle."
                        + " See 'pbft upgrade activate'.";
                proposal.risks().confirm(List.of(risk));
            }
            return change;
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
            return run(admin -> admin.retirement(name), changes -> changes.retirement(name));
        }
    }
}

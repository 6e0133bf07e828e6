package io.pbft.cli.admin;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.PublicKeyConverter;
import io.pbft.cli.governance.ProposeOptions;
import io.pbft.cli.governance.StallRisks;
import io.pbft.cli.text.Durations;
import io.pbft.client.admin.internal.Reconfiguration;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.membership.KeyRenewal;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;
import picocli.CommandLine.TypeConversionException;

/** The subcommands of {@code pbft recover} that administrators sign. */
public final class RecoveryPolicyCommand {
    private RecoveryPolicyCommand() {}

    /** {@code pbft recover enable}. */
    @Command(
            name = "enable",
            description = {
                "Register recovery keys and set the schedule of proactive recovery.",
                "Repeat the command to replace a recovery key or change a setting. Omitted values stay as they are."
            },
            footer = {
                "Example:",
                "  pbft recover enable --dir D --period 24h \\",
                "      --agent 0=KEY --agent 1=KEY --agent 2=KEY --agent 3=KEY"
            })
    public static final class Enable implements Callable<Integer> {
        private static final int DEFAULT_PERIOD_SECONDS = 86_400;

        @Spec
        private CommandSpec spec;

        @Mixin
        private AdminOptions options;

        @Mixin
        private ProposeOptions proposal;

        @Option(
                names = "--agent",
                paramLabel = "I=KEY",
                description =
                        "Register the key that 'pbft recover init' printed for replica I. Every member needs one.")
        private Map<Integer, String> agentKeys = new TreeMap<>();

        @Option(
                names = "--period",
                paramLabel = "TIME",
                description = "Recover every replica once in this time (initially 24h).")
        private @Nullable String period;

        @Option(
                names = "--key-lifetime",
                paramLabel = "TIME",
                description = "Make clients ignore replica keys that are older than this, which must be at "
                        + "least two periods. This protects clients that were offline, but stops all "
                        + "clients if recoveries stall for that long. With 0, keys never expire (initially "
                        + "0).")
        private @Nullable String keyLifetime;

        @Option(
                names = "--prune-history",
                description = "Remove old key renewals from the replicated state from now on, as a new cluster "
                        + "always does.")
        private boolean pruneHistory;

        @Override
        public Integer call() {
            if (proposal.isRequested()) {
                return proposal.write(admin -> actions(admin.config()));
            }
            try (AdminSession session = options.connect()) {
                Reconfiguration change =
                        session.reconfiguration(spec.commandLine().getErr());
                RecoveryPolicy policy = buildPolicy(change.currentConfig(), change.recoveryPolicy());
                int replicas = change.currentConfig().replicas().size();
                List<String> before = StallRisks.of(change.recoveryPolicy(), replicas);
                proposal.risks().confirm(StallRisks.added(before, StallRisks.of(policy, replicas)));
                if (pruneHistory && !options.dryRun()) {
                    session.upgradeService(KeyRenewal.PRUNING_SERVICE, 1, 2);
                }
                return apply(change, policy, options, spec.commandLine().getOut());
            }
        }

        private static int seconds(String option, String text, String least) {
            return Math.toIntExact(Durations.parse(option, text, least, "9999d").toSeconds());
        }

        private List<Action> actions(ClusterConfig cluster) {
            if (pruneHistory) {
                throw CliException.usage(
                        "--prune-history is unnecessary, because a cluster with a charter always prunes. Omit it");
            }
            RecoveryPolicy policy = buildPolicy(cluster, cluster.era().recovery());
            List<Action> actions = new ArrayList<>(
                    List.of(new Action.SetRecovery(policy.periodSeconds(), policy.keyLifetimeSeconds())));
            policy.agents().stream()
                    .filter(agent -> agentKeys.containsKey(agent.replica()))
                    .forEach(agent -> actions.add(new Action.SetRecoveryAgent(agent.replica(), agent.key())));
            return actions;
        }

        private RecoveryPolicy buildPolicy(ClusterConfig cluster, RecoveryPolicy before) {
            for (int id : agentKeys.keySet()) {
                if (cluster.replica(id).isEmpty()) {
                    throw CliException.usage("--agent: there is no replica " + id + "; expected "
                            + ClusterDirectory.formatReplicaIds(cluster));
                }
            }
            // An organization without an agent must not prevent its peers from replacing a stolen recovery key.
            boolean needsAll = !cluster.charter().exists() || !before.isEnabled();
            List<RecoveryPolicy.Agent> agents = cluster.replicas().stream()
                    .filter(replica -> needsAll
                            || agentKeys.containsKey(replica.id())
                            || before.agent(replica.id()).isPresent())
                    .map(replica -> buildAgent(replica.id(), before))
                    .toList();
            int periodBefore = before.isEnabled() ? before.periodSeconds() : DEFAULT_PERIOD_SECONDS;
            try {
                RecoveryPolicy policy = new RecoveryPolicy(
                        period == null ? periodBefore : seconds("--period", period, "1s"),
                        keyLifetime == null ? before.keyLifetimeSeconds() : seconds("--key-lifetime", keyLifetime, "0"),
                        agents);
                policy.checkAgents(cluster.replicas());
                return policy;
            } catch (IllegalArgumentException e) {
                throw CliException.usage(String.valueOf(e.getMessage()), e);
            }
        }

        /** A replaced recovery key inherits the age, because the replica's own key has not become any younger. */
        private RecoveryPolicy.Agent buildAgent(int id, RecoveryPolicy before) {
            String key = agentKeys.get(id);
            if (key == null) {
                return before.agent(id)
                        .orElseThrow(() -> CliException.usage("replica " + id
                                + " has no recovery key. Run 'pbft recover init' on its machine, and add --agent " + id
                                + "=KEY"));
            }
            long renewed =
                    before.agent(id).map(RecoveryPolicy.Agent::renewedMillis).orElseGet(System::currentTimeMillis);
            try {
                return new RecoveryPolicy.Agent(id, new PublicKeyConverter().convert(key), renewed);
            } catch (TypeConversionException e) {
                throw CliException.usage("--agent " + id + ": " + e.getMessage(), e);
            }
        }
    }

    /** {@code pbft recover disable}. */
    @Command(
            name = "disable",
            description = "Revoke all recovery keys. The replicas keep their present keys, which no longer expire.",
            footer = {"Example:", "  pbft recover disable --dir D"})
    public static final class Disable implements Callable<Integer> {
        @Spec
        private CommandSpec spec;

        @Mixin
        private AdminOptions options;

        @Mixin
        private ProposeOptions proposal;

        @Override
        public Integer call() {
            if (proposal.isRequested()) {
                return proposal.writeEvenIfStalled(() -> List.of(new Action.SetRecovery(0, 0)));
            }
            try (AdminSession session = options.connect()) {
                Reconfiguration change =
                        session.reconfiguration(spec.commandLine().getErr());
                return apply(
                        change, RecoveryPolicy.NONE, options, spec.commandLine().getOut());
            }
        }
    }

    private static int apply(Reconfiguration change, RecoveryPolicy policy, AdminOptions options, PrintWriter out) {
        boolean differs = !policy.equals(change.recoveryPolicy());
        change.setRecoveryPolicy(policy);
        ClusterConfig cluster = change.currentConfig();
        if (options.dryRun()) {
            change.dryRun(cluster.replicas(), cluster.parameters());
        } else if (differs) {
            change.applyAndAwaitEra(cluster.replicas(), cluster.parameters());
        }
        if (options.json()) {
            Json.print(
                    out,
                    Json.object()
                            .put("dryRun", options.dryRun())
                            .put("periodSeconds", policy.periodSeconds())
                            .put("keyLifetimeSeconds", policy.keyLifetimeSeconds()));
        } else {
            out.println("Proactive recovery " + (options.dryRun() ? "would be" : "is")
                    + (policy.isEnabled()
                            ? " enabled, with a period of " + policy.periodSeconds() + " s."
                            : " disabled."));
        }
        return Exit.OK;
    }
}

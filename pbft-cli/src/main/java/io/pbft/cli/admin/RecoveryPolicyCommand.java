package io.pbft.cli.admin;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.PublicKeyConverter;
import io.pbft.cli.support.CommandResult;
import io.pbft.cli.text.Durations;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.membership.KeyRenewal;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.support.CliException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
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
    public static final class Enable extends AdminCommand {
        private static final int DEFAULT_PERIOD_SECONDS = 86_400;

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
        protected CommandResult run() {
            ClusterConfig cluster = authority().cluster();
            List<Action> actions = new ArrayList<>();
            if (pruneHistory) {
                if (cluster.charter().exists()) {
                    throw CliException.usage(
                            "--prune-history is unnecessary, because a cluster with a charter always prunes. Omit it");
                }
                actions.add(authority()
                        .withText(KeyRenewal.PRUNING_SERVICE, name -> new Action.ActivateService(name, 1, 2)));
            }
            RecoveryPolicy policy = buildPolicy(cluster, cluster.era().recovery());
            Action.SetRecovery schedule = new Action.SetRecovery(policy.periodSeconds(), policy.keyLifetimeSeconds());
            actions.add(schedule);
            policy.agents().stream()
                    .filter(agent -> agentKeys.containsKey(agent.replica()))
                    .forEach(agent -> actions.add(new Action.SetRecoveryAgent(agent.replica(), agent.key())));
            return authority().submit(actions, _ -> results().recovery(schedule));
        }

        private static int seconds(String option, String text, String least) {
            return Math.toIntExact(Durations.parse(option, text, least, "9999d").toSeconds());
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

        /** The action for a new key has no time, so the agent's is 0. */
        private RecoveryPolicy.Agent buildAgent(int id, RecoveryPolicy before) {
            String key = agentKeys.get(id);
            if (key == null) {
                return before.agent(id)
                        .orElseThrow(() -> CliException.usage("replica " + id
                                + " has no recovery key. Run 'pbft recover init' on its machine, and add --agent " + id
                                + "=KEY"));
            }
            try {
                return new RecoveryPolicy.Agent(id, new PublicKeyConverter().convert(key), 0);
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
    public static final class Disable extends AdminCommand {
        @Override
        protected CommandResult run() {
            Action.SetRecovery disabled = new Action.SetRecovery(0, 0);
            return authority().submit(List.of(disabled), _ -> results().recovery(disabled));
        }
    }
}

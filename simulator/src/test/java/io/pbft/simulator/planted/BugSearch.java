package io.pbft.simulator.planted;

import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.simulator.BatchBudgetScenario;
import io.pbft.simulator.CharterScenario;
import io.pbft.simulator.ClientLoadScenario;
import io.pbft.simulator.ConfirmationDelay;
import io.pbft.simulator.JarChangeScenario;
import io.pbft.simulator.LedgerBudgetScenario;
import io.pbft.simulator.LogBindingScenario;
import io.pbft.simulator.NodeFault;
import io.pbft.simulator.OutcomeScenario;
import io.pbft.simulator.OverloadScenario;
import io.pbft.simulator.PauseScenario;
import io.pbft.simulator.RejoinScenario;
import io.pbft.simulator.RepairScenario;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.SimResult;
import io.pbft.simulator.Simulation;
import io.pbft.simulator.SwarmGenerator;
import io.pbft.simulator.attack.AttackPlan;
import io.pbft.simulator.attack.AttackRun;
import io.pbft.simulator.check.ViolationCollector;
import io.pbft.simulator.junit.HeldTimerScenario;
import io.pbft.simulator.junit.RolloutScenario;
import io.pbft.simulator.junit.TimerScenario;
import io.pbft.simulator.world.Topology;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongFunction;
import java.util.regex.Pattern;

/**
 * Runs seeds with the default fault mix. {@link MutatedClassLoader} loads this class separately for each bug, so its
 * interface uses only JDK types. It maps a seed to the first violation, as {@code CHECK: TEXT}, or to an empty string
 * if the run passed.
 */
public final class BugSearch implements LongFunction<String> {
    private static final String EXACTLY = "exactly";

    private final SimOptions base;
    private final List<String> words;
    private final boolean exactly;
    private final boolean charter;
    private final boolean rollout;
    private final boolean budget;
    private final boolean timers;
    private final boolean work;
    private final boolean repair;
    private final boolean outcomes;
    private final boolean exclusion;
    private final boolean jarChange;
    private final boolean pause;
    private final boolean hold;
    private final boolean pace;
    private final boolean rejoin;
    private final boolean clientLoad;
    private final boolean overload;
    private final boolean binding;
    private final AttackPlan attack;
    private final int attackSeconds;
    private final Pattern aim;

    /**
     * Creates a seed runner.
     *
     * @param options the command-line options that all runs share. If they include the word {@code exactly},
     *     no faults or parameters are generated. The word {@code charter} selects {@link CharterScenario}, {@code rollout}
     *     selects the service of {@link RolloutScenario}, {@code budget} selects {@link LedgerBudgetScenario},
     *     {@code timers} selects the service of {@link TimerScenario}, which {@code rollout} then upgrades,
     *     {@code work} selects {@link BatchBudgetScenario},
     *     {@code repair} selects {@link RepairScenario}, {@code outcomes} selects {@link OutcomeScenario},
     *     {@code exclusion} selects {@link ConfirmationDelay}, {@code jar-change} selects {@link JarChangeScenario},
     *     {@code pause} selects {@link PauseScenario}, {@code hold} or {@code pace} selects {@link HeldTimerScenario},
     *     {@code rejoin} selects {@link RejoinScenario}, {@code client-load} selects {@link ClientLoadScenario},
     *     {@code overload} selects {@link OverloadScenario}, {@code binding} selects {@link LogBindingScenario}, and
     *     {@code attack} runs the {@link AttackPlan} after it, for the seconds after that or ten minutes
     * @param aim a regular expression; runs whose command line does not match it are skipped
     */
    public BugSearch(String options, String aim) {
        this.aim = Pattern.compile(aim, Pattern.CASE_INSENSITIVE);
        words = new ArrayList<>(List.of(options.split(" ")));
        exactly = words.remove(EXACTLY);
        charter = words.remove("charter");
        rollout = words.remove("rollout");
        budget = words.remove("budget");
        timers = words.remove("timers");
        work = words.remove("work");
        repair = words.remove("repair");
        outcomes = words.remove("outcomes");
        exclusion = words.remove("exclusion");
        jarChange = words.remove("jar-change");
        pause = words.remove("pause");
        hold = words.remove("hold");
        pace = words.remove("pace");
        rejoin = words.remove("rejoin");
        clientLoad = words.remove("client-load");
        overload = words.remove("overload");
        binding = words.remove("binding");
        if ((rollout || timers) && !words.contains("--organizations")) {
            // A campaign does not vary the level of a user's service either.
            words.addAll(List.of("--feature-level", Integer.toString(FeatureLevel.NEWEST)));
        }
        int attackIndex = words.indexOf("attack");
        attack = attackIndex < 0 ? null : AttackPlan.parse(words.get(attackIndex + 1));
        attackSeconds =
                attack != null && words.size() > attackIndex + 2 ? Integer.parseInt(words.get(attackIndex + 2)) : 600;
        base = SimOptions.parse(attack == null ? words : List.of());
    }

    private List<String> withSeed(long seed) {
        List<String> all = new ArrayList<>(words);
        all.addAll(List.of("--seed", Long.toString(seed)));
        return all;
    }

    @Override
    public String apply(long seed) {
        if (attack != null) {
            AttackRun run = AttackRun.of(attack, Topology.LAN, attackSeconds);
            return run.passed() ? "" : "latency: " + run;
        }
        if (budget) {
            return LedgerBudgetScenario.firstViolation(seed);
        }
        if (work) {
            return BatchBudgetScenario.firstViolation(seed);
        }
        if (repair) {
            return RepairScenario.firstViolation(seed);
        }
        if (outcomes) {
            return OutcomeScenario.firstViolation(seed, base.featureLevel());
        }
        if (exclusion) {
            return ConfirmationDelay.firstViolation(seed);
        }
        if (hold) {
            return HeldTimerScenario.firstViolation(seed);
        }
        if (pace) {
            return HeldTimerScenario.firstPaceViolation(seed);
        }
        if (rejoin) {
            return RejoinScenario.firstViolation(seed);
        }
        if (clientLoad) {
            return ClientLoadScenario.firstViolation(seed);
        }
        if (overload) {
            return OverloadScenario.firstViolation(seed);
        }
        if (binding) {
            return LogBindingScenario.firstViolation(seed);
        }
        if (pause) {
            return PauseScenario.firstViolation(seed);
        }
        if (jarChange) {
            return JarChangeScenario.firstViolation(seed);
        }
        if (charter) {
            return CharterScenario.firstViolation(seed);
        }
        SimOptions options = exactly ? SimOptions.parse(withSeed(seed)) : SwarmGenerator.generateMoreThanF(seed, base);
        // A bug's options add Byzantine replicas to the generated faults. Skip runs that then exceed f.
        boolean tooMany = !exactly
                && !base.byzantineReplicas().isEmpty()
                && options.faultyReplicas().size() > options.quorum().faulty();
        // The replay cannot predict the results of a user's service under a quota.
        boolean isUncheckable = (rollout || timers) && options.hasFault(NodeFault.Kind.SET_QUOTA);
        if (tooMany || isUncheckable || !aim.matcher(options.toCommandLine()).find()) {
            return "";
        }
        SimResult result = timers
                ? (rollout ? TimerScenario.runWithUpgrade(options) : TimerScenario.run(options))
                : rollout ? RolloutScenario.run(options) : Simulation.run(options, false);
        if (result.verdict() == SimResult.Verdict.OK) {
            return "";
        }
        ViolationCollector.Violation first = result.violations().get(0);
        return first.check().label() + ": " + first.text();
    }
}

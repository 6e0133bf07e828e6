package io.pbft.simulator;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.VersionedService;
import io.pbft.replica.host.limits.WorkBudget;
import io.pbft.replica.limits.CallWork;
import io.pbft.simulator.node.World;
import io.pbft.simulator.workload.Application;
import io.pbft.simulator.workload.Call;
import io.pbft.simulator.workload.Specification;
import io.pbft.simulator.workload.UnusedJarApplication;
import java.util.List;
import java.util.Optional;

/** The built-in workload with expensive operations, whose local steps differ between replicas. */
public record BatchBudgetScenario(Application inner) implements Application {
    static SimOptions options(long seed) {
        return SwarmGenerator.generateMoreThanF(
                seed, SimOptions.parse(List.of("--feature-level", "5", "--think", "0")));
    }

    static SimResult run(SimOptions options) {
        Application builtIn = new World(options, false).application();
        Application expensive = builtIn instanceof UnusedJarApplication confirming
                ? new UnusedJarApplication(new BatchBudgetScenario(confirming.inner()))
                : new BatchBudgetScenario(builtIn);
        return Simulation.run(options, false, random -> expensive);
    }

    /** Runs a seed with generated faults, and returns its first violation or an empty string. */
    public static String firstViolation(long seed) {
        return run(options(seed)).violations().stream()
                .map(first -> first.check().label() + ": " + first.text())
                .findFirst()
                .orElse("");
    }

    private record Expensive(StateMachine inner, long localSteps) implements StateMachine {
        @Override
        public Bytes apply(Operation operation, State state) {
            CallWork.ofThisThread().addAgreed(operation.payload().size() % 3 * WorkBudget.STEPS);
            CallWork.ofThisThread().addAccess(8 * localSteps);
            return inner.apply(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return inner.query(operation, state);
        }

        @Override
        public List<VersionedService> versionedServices() {
            return inner.versionedServices();
        }
    }

    @Override
    public StateMachine newMachine(String node, boolean correct) {
        return new Expensive(inner.newMachine(node, correct), node.hashCode() % 2 == 0 ? 3_000_000 : 5_000_000);
    }

    @Override
    public Call generateCall(long number) {
        return inner.generateCall(number);
    }

    @Override
    public boolean isFastRead(long number) {
        return inner.isFastRead(number);
    }

    @Override
    public Optional<Specification> specification() {
        return inner.specification();
    }
}

package io.pbft.trials.proactive;

import io.pbft.benchmarks.programs.JvmCpuTime;
import io.pbft.cli.load.ProcessUsage;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** Attributes the CPU time of an interval to the restarted replica, the other replicas, the agents and the load. */
final class CpuMeter {
    private record Seconds(double total, double compiling) {
        static final Seconds NONE = new Seconds(0, 0);

        Seconds plus(Seconds other) {
            return new Seconds(total + other.total, compiling + other.compiling);
        }

        @Override
        public String toString() {
            return String.format(Locale.ROOT, "%.1f (JIT %.1f)", total, compiling);
        }
    }

    private final List<RecoveringHost> hosts;
    private final Map<Long, Seconds> used = new HashMap<>();

    CpuMeter(List<RecoveringHost> hosts) {
        this.hosts = hosts;
    }

    /** Describes the interval since the previous call. It omits the last moments of a replica that was stopped. */
    String describeInterval() {
        Seconds restarted = Seconds.NONE;
        Seconds others = Seconds.NONE;
        Seconds agents = Seconds.NONE;
        for (RecoveringHost host : hosts) {
            long replica = host.replicaPid();
            if (used.containsKey(replica)) {
                others = others.plus(describeInterval(replica));
            } else {
                restarted = restarted.plus(describeInterval(replica));
            }
            agents = agents.plus(describeInterval(host.agentPid()));
        }
        return "CPU seconds: restarted replica " + restarted + ", other replicas " + others + ", agents " + agents
                + ", load " + describeInterval(ProcessHandle.current().pid());
    }

    private Seconds describeInterval(long pid) {
        Seconds before = used.getOrDefault(pid, Seconds.NONE);
        Seconds now = new Seconds(ProcessUsage.of(pid).cpuSeconds(), JvmCpuTime.compilerSeconds(pid));
        used.put(pid, now);
        return new Seconds(now.total - before.total, now.compiling - before.compiling);
    }
}

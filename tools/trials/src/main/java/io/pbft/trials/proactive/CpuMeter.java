package io.pbft.trials.proactive;

import io.pbft.benchmarks.programs.JvmCpuTime;
import io.pbft.cli.load.ProcessUsage;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** Attributes the CPU time of an interval to the restarted replica, the other replicas, the agents and the load. */
final class CpuMeter {
    private record CpuSeconds(double total, double compiling) {
        static final CpuSeconds NONE = new CpuSeconds(0, 0);

        CpuSeconds plus(CpuSeconds other) {
            return new CpuSeconds(total + other.total, compiling + other.compiling);
        }

        @Override
        public String toString() {
            return String.format(Locale.ROOT, "%.1f (JIT %.1f)", total, compiling);
        }
    }

    private final List<RecoveringHost> hosts;
    private final Map<Long, CpuSeconds> lastSampleByPid = new HashMap<>();

    CpuMeter(List<RecoveringHost> hosts) {
        this.hosts = hosts;
    }

    /** Describes the interval since the previous call. It omits the last moments of a replica that was stopped. */
    String describeInterval() {
        CpuSeconds restarted = CpuSeconds.NONE;
        CpuSeconds others = CpuSeconds.NONE;
        CpuSeconds agents = CpuSeconds.NONE;
        for (RecoveringHost host : hosts) {
            long replica = host.replicaPid();
            if (lastSampleByPid.containsKey(replica)) {
                others = others.plus(describeInterval(replica));
            } else {
                restarted = restarted.plus(describeInterval(replica));
            }
            agents = agents.plus(describeInterval(host.agentPid()));
        }
        return "CPU seconds: restarted replica " + restarted + ", other replicas " + others + ", agents " + agents
                + ", load " + describeInterval(ProcessHandle.current().pid());
    }

    private CpuSeconds describeInterval(long pid) {
        CpuSeconds before = lastSampleByPid.getOrDefault(pid, CpuSeconds.NONE);
        CpuSeconds now = new CpuSeconds(ProcessUsage.of(pid).cpuSeconds(), JvmCpuTime.compilerSeconds(pid));
        lastSampleByPid.put(pid, now);
        return new CpuSeconds(now.total - before.total, now.compiling - before.compiling);
    }
}

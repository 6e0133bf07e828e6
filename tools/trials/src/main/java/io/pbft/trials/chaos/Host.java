package io.pbft.trials.chaos;

import io.pbft.benchmarks.programs.Poll;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** A server and its disk, which lose their power together. */
record Host(Server server, Disk disk, Problems.Step start) {
    void cutPower() throws IOException, InterruptedException {
        cutPower(List.of(this), List.of(), () -> true);
    }

    /**
     * Cuts the power of several hosts at the same moment. Afterwards, their processes are dead, and their disks are mounted
     * again without the writes that were still in the page cache.
     *
     * @param commands further processes that use these disks
     * @param probe inspects the files at the moment of the cut, while all processes are frozen
     * @return the result of the probe
     */
    static boolean cutPower(List<Host> hosts, List<Process> commands, Poll.Condition probe)
            throws IOException, InterruptedException {
        List<Long> running = new ArrayList<>();
        commands.stream().filter(Process::isAlive).forEach(command -> running.add(command.pid()));
        hosts.stream().filter(host -> host.server.isAlive()).forEach(host -> running.add(host.server.pid()));
        // A running process would react to the errors of its disk, which it cannot do in a real power cut.
        running.forEach(Linux::freeze);
        for (long pid : running) {
            while (!isFrozenOrDead(pid)) {
                Thread.sleep(1);
            }
        }
        boolean result = probe.holds();
        for (Host host : hosts) {
            host.disk.shutDown();
        }
        commands.forEach(command -> command.destroyForcibly().onExit().join());
        for (Host host : hosts) {
            host.server.kill();
            host.disk.remount();
        }
        return result;
    }

    private static boolean isFrozenOrDead(long pid) {
        try {
            return Files.readString(Path.of("/proc/" + pid + "/status")).matches("(?s).*\nState:\\s+[TZ].*");
        } catch (IOException e) {
            return true;
        }
    }
}

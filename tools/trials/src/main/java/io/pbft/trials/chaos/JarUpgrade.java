package io.pbft.trials.chaos;

import io.pbft.benchmarks.Programs;
import io.pbft.benchmarks.compare.Subprocess;
import io.pbft.benchmarks.programs.Poll;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.replica.service.PinnedJar;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/** Upgrades the registry example from version 1 to version 2 as the tutorial does, with one organization that is late. */
final class JarUpgrade {
    final VersionCheck versions = new VersionCheck();

    private final Settings settings;
    private final Cluster cluster;

    JarUpgrade(Settings settings, Cluster cluster) {
        this.settings = settings;
        this.cluster = cluster;
    }

    void buildJars() throws IOException {
        Path build = Path.of(Subprocess.launcherPath()).resolveSibling("examples/registry/build");
        Programs.run(build, 1, settings.jar(1));
        Programs.run(build, 2, settings.jar(2));
    }

    void review() throws IOException, InterruptedException {
        awaitResult(1);
        cluster.operators.tryJar(settings.jar(2), cluster.longLived());
    }

    void activateWithout(Machine late) throws IOException, InterruptedException {
        List<Machine> punctual = cluster.operators.without(late);
        cluster.distribute(settings.jar(2), punctual, Violation.Check.UPGRADE);
        // The submission requires all remaining replicas to serve, which they do only after the view change.
        awaitResult(1);
        cluster.awaitReady(punctual);
        versions.onProposing();
        cluster.operators.activate(settings.jar(2), punctual);
        versions.onActivated();
        cluster.replaceActiveJar(settings.jar(1), settings.jar(2));
    }

    /** Installs the jar only after the running replica has reported that it is missing. */
    void installLate(Machine late) throws IOException, InterruptedException {
        String digest = newJar().sha256();
        await(
                late.name + " names the missing jar",
                () -> late.server.logSinceStart().contains(digest));
        late.install(settings.jar(2));
    }

    /** Checks that version 2 serves requests, and that every member runs it. */
    void checkComplete() throws IOException, InterruptedException {
        awaitResult(2);
        ServiceReport.Entry jar = newJar();
        for (Machine member : cluster.members) {
            await(
                    member.name + " runs the new jar",
                    () -> member.services().active().contains(jar));
        }
    }

    String describe() {
        return "version 1 rejected " + versions.resultsOf(1) + " pledges, and version 2 executed "
                + versions.resultsOf(2);
    }

    private void awaitResult(int version) throws IOException, InterruptedException {
        long before = versions.resultsOf(version);
        await("version " + version + " serves a request", () -> versions.resultsOf(version) > before);
    }

    private void await(String claim, Poll.Condition condition) throws IOException, InterruptedException {
        cluster.await(Violation.Check.UPGRADE, claim, condition);
    }

    private ServiceReport.Entry newJar() throws IOException {
        return ServiceReport.Entry.of(PinnedJar.read(settings.jar(2)).version());
    }
}

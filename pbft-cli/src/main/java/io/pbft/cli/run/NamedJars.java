package io.pbft.cli.run;

import io.pbft.protocol.service.JarVersion;
import io.pbft.support.CliException;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * The pinned jars that the user has passed to {@code pbft up}. Replicas run only the jars that the cluster has activated,
 * and keep copies of them, so after a rebuild they would continue with the old code.
 *
 * @param files the jars that were named as files
 * @param all these jars, and those in the directories that were named
 */
record NamedJars(List<JarVersion> files, List<JarVersion> all) {
    /** @throws CliException if a different build has taken the place of an active jar */
    void requireNoRebuild(List<JarVersion> active) {
        for (JarVersion jar : active) {
            Optional<JarVersion> rebuilt = findRebuild(files, jar).or(() -> findRebuild(all, jar));
            if (rebuilt.isPresent()) {
                throw CliException.usage("--service: cannot run this build of " + jar.describe()
                        + ", because the cluster has activated a different one and would keep running it."
                        + " The active jar"
                        + " has sha256 " + jar.digest().toHex() + ", and yours has "
                        + rebuilt.get().digest().toHex() + ". Either start a new cluster in a different --dir, or keep"
                        + " the data: build the jar as version " + (jar.version() + 1)
                        + ", start with that jar, and run 'pbft service activate'");
            }
        }
    }

    /** Further builds may lie next to the active one, because an audit also needs the jars that the cluster has refused. */
    private static Optional<JarVersion> findRebuild(List<JarVersion> named, JarVersion active) {
        return active.isRetired() || named.contains(active)
                ? Optional.empty()
                : named.stream()
                        .filter(jar -> jar.service().equals(active.service()) && jar.version() == active.version())
                        .findFirst();
    }

    /** Returns a note for each jar that awaits its activation, for which the replicas must already be running. */
    List<String> notes(List<JarVersion> active) {
        return all.stream()
                .filter(jar -> JarVersion.find(active, jar.service())
                        .map(running -> running.version() < jar.version())
                        .orElse(true))
                .sorted(Comparator.comparing(JarVersion::service).thenComparingInt(JarVersion::version))
                .map(jar -> "Note: The cluster runs " + jar.describe() + " only after 'pbft service activate'.")
                .distinct()
                .toList();
    }
}

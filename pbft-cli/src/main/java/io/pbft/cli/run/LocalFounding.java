package io.pbft.cli.run;

import io.pbft.checkpoint.io.Directories;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.support.CommandRunner;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.governance.Descriptor;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.wire.Addresses;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.jar.ServiceFiles;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Founds a {@link LocalConsortium} by running the commands of each founder. */
record LocalFounding(LocalConsortium consortium, CommandRunner commands) {
    /** Founds the cluster. A failure removes the new files, because they would block the next attempt. */
    void found(List<String> names, ClusterDirectory.Layout layout, List<Path> jars) throws IOException {
        Set<String> files = requireUsable(names);
        // This fails if a concurrent founding came first, whose files must not be removed.
        Path mail = Files.createDirectory(
                DurableFiles.createDirectories(consortium.path()).resolve("mail"));
        try {
            runFounders(names, layout, jars, mail);
        } catch (IOException | RuntimeException e) {
            for (String file : files) {
                Directories.delete(consortium.path().resolve(file));
            }
            throw e;
        }
    }

    /** Divides the replicas evenly among the organizations, and lets a majority of them approve changes. */
    private void runFounders(List<String> names, ClusterDirectory.Layout layout, List<Path> jars, Path mail)
            throws IOException {
        DurableFiles.createDirectories(consortium.jars());
        List<String> build = new ArrayList<>(List.of(
                "--accept-risks",
                "--threshold=" + (names.size() / 2 + 1),
                "--services=" + layout.services().toOption(),
                "--parameter=ledger=" + layout.parameters().ledger()));
        for (Path jar : jars) {
            // The digest in the name keeps a later build with the same file name from replacing this jar.
            JarVersion version = ServiceFiles.readPinned(jar).version();
            Path copy = consortium
                    .jars()
                    .resolve(version.service() + "-" + version.digest().toHex() + ".jar");
            DurableFiles.create(copy, Files.readAllBytes(jar));
            build.add("--service=" + copy);
        }
        List<InetSocketAddress> addresses = layout.replicaAddresses();
        for (int i = 0; i < names.size(); i++) {
            List<String> create = new ArrayList<>(List.of(dirOption(names.get(i)), "--name=" + names.get(i)));
            addresses
                    .subList(i * addresses.size() / names.size(), (i + 1) * addresses.size() / names.size())
                    .forEach(address -> create.add("--replica=" + Addresses.format(address)));
            build.add(save(mail.resolve(names.get(i) + ".org"), run("org create", create)));
        }
        String genesis = save(mail.resolve("genesis"), run("genesis build", build));
        String approvals = save(
                mail.resolve("genesis.approvals"),
                names.stream()
                        .map(name -> run("genesis approve", List.of(dirOption(name), "--accept-risks", genesis)))
                        .collect(Collectors.joining()));
        for (String name : names) {
            run("genesis install", List.of(dirOption(name), genesis, approvals));
            ClusterDirectory.createKeyDirectory(consortium.unregisteredClient(name), new SecureRandom());
        }
        DurableFiles.create(
                consortium.genesisFile(),
                Files.readAllBytes(consortium.directoryOf(names.get(0)).configFile()));
        DurableFiles.create(consortium.marker(), new byte[0]);
    }

    /** Returns the names that a founding needs in the directory, none of which exists yet. */
    private Set<String> requireUsable(List<String> names) {
        CliException.checkRange("--organizations", names.size(), 1, Administrators.MAX);
        PublicKey placeholder = ClusterDirectory.placeholderKey();
        Set<String> files = new TreeSet<>(List.of("cluster.json", "genesis.json", "jars", "mail"));
        for (String name : names) {
            try {
                if (!files.add(new Descriptor(name, placeholder, placeholder, List.of()).name())) {
                    throw CliException.usage("--organizations: the name " + name + " is reserved. Change it");
                }
            } catch (IllegalArgumentException e) {
                throw CliException.usage("--organizations: " + e.getMessage(), e);
            }
        }
        List<String> existing = files.stream()
                .filter(file -> Files.exists(consortium.path().resolve(file), LinkOption.NOFOLLOW_LINKS))
                .toList();
        if (!existing.isEmpty()) {
            throw CliException.usage("cannot found a cluster in " + consortium.path() + ", because it already contains "
                    + String.join(", ", existing) + ". Choose a different --dir");
        }
        return files;
    }

    private String dirOption(String name) {
        return "--dir=" + consortium.directoryOf(name).path();
    }

    private static String save(Path file, String text) throws IOException {
        return Files.writeString(file, text).toAbsolutePath().toString();
    }

    private String run(String command, List<String> arguments) {
        StringWriter out = new StringWriter();
        StringWriter err = new StringWriter();
        String[] words =
                Stream.concat(Stream.of(command.split(" ")), arguments.stream()).toArray(String[]::new);
        if (commands.run(new PrintWriter(out), new PrintWriter(err), words) != Exit.OK) {
            throw CliException.usage("cannot found the cluster, because 'pbft " + command + "' failed: " + err);
        }
        return out.toString();
    }
}

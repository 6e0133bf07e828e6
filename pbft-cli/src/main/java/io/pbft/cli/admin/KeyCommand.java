package io.pbft.cli.admin;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.cluster.ClusterDirOption;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.KeyReplacement;
import io.pbft.cli.cluster.PublicKeyConverter;
import io.pbft.cli.cluster.UnassignedKeyStore;
import io.pbft.cli.governance.OrganizationDirectory;
import io.pbft.cli.governance.SignedKey;
import io.pbft.cli.support.CommandGroup;
import io.pbft.client.ClientConfig;
import io.pbft.client.admin.internal.PollingBackoff;
import io.pbft.crypto.Digest;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.governance.Descriptor;
import io.pbft.protocol.governance.Organization;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft key}. */
@Command(
        name = "key",
        description = "Generate, install and rotate keys.",
        subcommands = {KeyCommand.Generate.class, KeyCommand.Install.class, KeyRotateCommand.class})
public final class KeyCommand extends CommandGroup {
    /** {@code pbft key generate}. */
    @Command(
            name = "generate",
            description = {
                "Generate a private key on this machine and print its public key.",
                "Pass the public key to init, member add, member replace, client add or key rotate with --public-key."
                        + " The private key stays in D. Run this as the user that will use the key."
            },
            footer = {
                "Examples:",
                "  pbft key generate --dir D              for a new replica, or any client",
                "  pbft key generate --dir D replica-2    the next key of an existing replica"
            })
    static final class Generate implements Callable<Integer> {
        @Spec
        private CommandSpec spec;

        @Mixin
        private ClusterDirOption dir;

        @Parameters(
                arity = "0..1",
                paramLabel = "replica-I",
                description = "Generate the next key of this replica. Repeating the command prints the same key.")
        private @Nullable String replicaName;

        @Option(names = "--out", paramLabel = "FILE", description = "Also write the public key to a new PEM file.")
        private Optional<Path> publicKeyFile = Optional.empty();

        @Option(
                names = "--client-of",
                paramLabel = "ORG",
                description =
                        "Print a signed key, which this organization can register under its grant with --signed-key.")
        private Optional<String> owner = Optional.empty();

        @Option(names = "--json", description = "Print one JSON document.")
        private boolean json;

        @Override
        public Integer call() {
            if (publicKeyFile.filter(Files::exists).isPresent()) {
                throw CliException.usage(
                        "--out: " + publicKeyFile.get() + " already exists; choose a different file name");
            }
            if (owner.isPresent() && (replicaName != null || !owner.get().matches("[a-z][a-z0-9-]{0,31}"))) {
                throw CliException.usage("--client-of: expected the name of an organization, and no replica");
            }
            Optional<Digest> clusterId =
                    owner.map(any -> dir.clusterDirectory().readNewestConfig().clusterId());
            PublicKey key = replicaName == null ? generateUnassignedKey() : nextReplicaKey(replicaName);
            publicKeyFile.ifPresent(file -> KeyFiles.writePublic(file, key));
            Path keyFile = new UnassignedKeyStore(dir.clusterDirectory().path()).file(key);
            Optional<String> signed = clusterId.map(
                    id -> SignedKey.of(keyFile, id, owner.orElseThrow()).toString());
            if (json) {
                ObjectNode document = Json.object().put("publicKey", key.toString());
                signed.ifPresent(text -> document.put("signedKey", text));
                Json.print(spec.commandLine().getOut(), document);
            } else {
                spec.commandLine().getOut().println(signed.orElse(key.toString()));
            }
            return Exit.OK;
        }

        private PublicKey nextReplicaKey(String name) {
            if (!name.matches("replica-[0-9]{1,5}")) {
                throw CliException.usage("expected replica-I, found \"" + name
                        + "\"; omit the name to generate a key for a client, an administrator or a new replica");
            }
            ReplicaFolder replica =
                    new ReplicaFolder(dir.clusterDirectory().path().resolve(name));
            if (!Files.exists(replica.key())) {
                throw CliException.usage("cannot generate the next key of " + name + ": " + replica.key()
                        + " does not exist. Run this on the replica's machine, or omit the name for a new replica"
                        + " or a lost key");
            }
            return KeyReplacement.of(replica).prepare();
        }

        private PublicKey generateUnassignedKey() {
            UnassignedKeyStore keys =
                    new UnassignedKeyStore(dir.clusterDirectory().path());
            try {
                return keys.generate();
            } catch (IOException e) {
                throw CliException.usage(
                        "cannot create " + keys.directory() + ": " + Phrases.describeFileError(e)
                                + "; --dir must name a writable directory",
                        e);
            }
        }
    }

    /** {@code pbft key install}. */
    @Command(
            name = "install",
            description = {
                "Move keys from 'pbft key generate' to the directories of the nodes that D/cluster.json lists for"
                        + " them, replacing their previous keys.",
                "Without a charter, first copy the operator's current cluster.json to D. A new replica installs"
                        + " its key when it starts with --pack."
            },
            footer = {"Example:", "  pbft key install --dir D     prints the node's name, such as client-3"})
    static final class Install implements Callable<Integer> {
        @Spec
        private CommandSpec spec;

        @Mixin
        private ClusterDirOption dir;

        @Parameters(
                arity = "0..1",
                paramLabel = "NODE",
                description = "In a cluster with a charter, client-J installs the key of that client, and operator"
                        + " installs the organization's new keys. This needs no current cluster.json.")
        private @Nullable String nodeName;

        @Option(
                names = "--public-key",
                paramLabel = "KEY",
                converter = PublicKeyConverter.class,
                description = "Install only this key, if D has several new ones.")
        private Optional<PublicKey> chosenKey = Optional.empty();

        @Option(names = "--json", description = "Print one JSON document.")
        private boolean json;

        @Override
        public Integer call() {
            ClusterDirectory directory = dir.clusterDirectory();
            UnassignedKeyStore keys = new UnassignedKeyStore(directory.path());
            List<PublicKey> candidates = keys.list().stream()
                    .filter(key -> chosenKey.orElse(key).equals(key))
                    .toList();
            ClusterConfig known = directory.readNewestConfig();
            if (nodeName != null
                    && !(nodeName.matches("client-(0|[1-9][0-9]{0,4})|operator")
                            && known.charter().exists())) {
                throw CliException.usage("NODE: expected client-J or operator, in a cluster with a charter");
            }
            Map<Path, PublicKey> nodes;
            if (nodeName != null && !nodeName.equals("operator")) {
                nodes = Map.of(
                        directory.path().resolve(nodeName),
                        clientKey(directory.path().resolve(nodeName), candidates));
            } else {
                if (known.charter().exists()
                        && !keysByNodeDirectory(directory, candidates).values().containsAll(candidates)) {
                    updateConfig(
                            new OrganizationDirectory(directory),
                            candidates.stream().map(keys::file).toList());
                }
                nodes = keysByNodeDirectory(directory, candidates);
                nodes.values().retainAll(candidates);
                List<PublicKey> current = directory.readNewestConfig().charter().keys();
                nodes.forEach((node, key) -> requireReplaceable(node.resolve(ClientConfig.KEY_FILE), key, current));
            }
            if (nodes.isEmpty() && known.charter().exists()) {
                String problem = "nothing to install: no key in " + keys.directory() + " is in use as of era "
                        + directory.readNewestConfig().era().number()
                        + ". Retry when the proposal has taken effect. If the"
                        + " replicas are unreachable from here, copy a current cluster.json first. For a client,"
                        + " run 'pbft key install client-J', and for a new replica 'pbft org join'";
                throw nodeName == null ? CliException.failed(problem) : CliException.usage(problem);
            }
            if (nodes.isEmpty()) {
                throw CliException.failed("nothing to install: no key in " + keys.directory()
                        + " belongs to a client or an administrator in " + directory.configFile()
                        + ". Register the public key, then copy the operator's cluster.json here."
                        + " For a new replica, start it with --pack instead");
            }
            nodes.forEach((node, key) -> {
                try {
                    keys.install(key, node);
                } catch (IOException e) {
                    throw CliException.usage(
                            "cannot install the key in " + node + ": " + Phrases.describeFileError(e), e);
                }
            });
            print(nodes.keySet().stream()
                    .map(node -> String.valueOf(node.getFileName()))
                    .toList());
            return Exit.OK;
        }

        /** The submitter of its own operator key's rotation cannot wait for the new era, so this command does. */
        private void updateConfig(OrganizationDirectory own, List<Path> keyFiles) {
            List<PublicKey> keys =
                    keyFiles.stream().map(UnassignedKeyStore::publicKeyOf).toList();
            PollingBackoff poll = new PollingBackoff("interrupted while waiting for the new keys to take effect");
            boolean listed;
            do {
                listed = own.discover(keyFiles).charter().keys().stream().anyMatch(keys::contains);
            } while (!listed && nodeName != null && poll.awaitNextAttempt(ClientConfig.DEADLINE));
        }

        private static void requireReplaceable(Path file, PublicKey next, List<PublicKey> current) {
            // This fails for a key with a different passphrase, which must not be mistaken for a corrupt one.
            KeyFiles.passphraseOf(file);
            try {
                PublicKey present = UnassignedKeyStore.publicKeyOf(file);
                if (!present.equals(next) && current.contains(present)) {
                    throw CliException.failed("cannot replace " + file + ", because the charter still lists it."
                            + " The new key " + next + " belongs to a different organization."
                            + " Select your own key with --public-key. Nothing was changed");
                }
            } catch (KeyFiles.KeyFileException e) {
                // A lost or corrupt key is the usual reason for a replacement.
            }
        }

        private static PublicKey clientKey(Path client, List<PublicKey> candidates) {
            if (candidates.size() != 1) {
                throw CliException.usage("expected one key from 'pbft key generate', found " + candidates.size()
                        + ". Check --dir, and select the registered key with --public-key");
            }
            Path present = client.resolve(ClientConfig.KEY_FILE);
            if (Files.exists(present)) {
                throw CliException.usage(present + " already exists. After a rotation, move it away");
            }
            return candidates.get(0);
        }

        /** Replicas count only if their directory exists, because a new replica needs more than a key. */
        private static Map<Path, PublicKey> keysByNodeDirectory(ClusterDirectory directory, List<PublicKey> keys) {
            ClusterConfig cluster = directory.readNewestConfig();
            Map<Path, PublicKey> nodes = new LinkedHashMap<>();
            cluster.clients().forEach(client -> nodes.put(directory.clientDirectory(client.id()), client.publicKey()));
            List<PublicKey> administrators = cluster.administrators().keys();
            for (int i = 0; i < administrators.size() && !cluster.charter().exists(); i++) {
                nodes.put(directory.adminDirectory(i), administrators.get(i));
            }
            // A key that a proposal has assigned to a different organization must not overwrite one of ours.
            Optional<String> ownName =
                    new OrganizationDirectory(directory).findDescriptor().map(Descriptor::name);
            for (Organization each : cluster.charter().organizations()) {
                if (ownName.map(each.name()::equals)
                        .orElse(keys.contains(each.approvalKey()) || keys.contains(each.operatorKey()))) {
                    nodes.put(directory.approvalDirectory(), each.approvalKey());
                    nodes.put(directory.operatorDirectory(), each.operatorKey());
                }
            }
            cluster.replicas().stream()
                    .filter(replica -> Files.isDirectory(directory.replicaDirectory(replica.id())))
                    .forEach(replica -> nodes.put(directory.replicaDirectory(replica.id()), replica.publicKey()));
            return nodes;
        }

        private void print(List<String> names) {
            PrintWriter out = spec.commandLine().getOut();
            if (json) {
                ObjectNode document = Json.object();
                ArrayNode installed = document.putArray("installed");
                names.forEach(installed::add);
                Json.print(out, document);
            } else {
                names.forEach(out::println);
            }
        }
    }
}

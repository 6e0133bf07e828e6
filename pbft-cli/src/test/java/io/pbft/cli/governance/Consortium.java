package io.pbft.cli.governance;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.CommandRun;
import io.pbft.cli.PbftProcess;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.KeyFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The organizations of a test. Each has one directory, and they exchange files only through a shared mail directory. Commands
 * run in this JVM, unless they need a clock in the past.
 */
final class Consortium implements AutoCloseable {
    private static final String HSM = "pkcs11-tool --module /usr/lib/softhsm/libsofthsm2.so --token-label test ";
    private static final String ACCEPT_RISKS = "--accept-risks";

    /** The place of an approval key. */
    enum Custody {
        FILE,
        SSH_AGENT,
        SOFT_HSM
    }

    private final Path root;
    private final Map<String, Custody> custody = new HashMap<>();
    private final Map<String, PbftProcess> replicas = new HashMap<>();
    private final List<PbftProcess> processes = new ArrayList<>();
    private final StringBuilder transcript = new StringBuilder();
    private final Map<String, String> ownerBySecret = new HashMap<>();
    private final Set<Path> acceptedFiles = new HashSet<>();
    private int days;
    private int files;

    Consortium(Path root) throws IOException {
        this.root = root;
        Files.createDirectories(root.resolve("mail"));
    }

    Path home(String org) {
        return root.resolve(org);
    }

    Path dir(String org) {
        return home(org).resolve("cluster");
    }

    Path newMail() {
        return root.resolve("mail").resolve("file-" + files++);
    }

    Path mail(String text) throws IOException {
        return Files.writeString(newMail(), text);
    }

    /** Shifts the clocks of the replicas from the real time. */
    void setClocks(int daysFromNow) throws IOException {
        days = daysFromNow;
        Path next = Files.writeString(root.resolve("clock.new"), String.format(Locale.ROOT, "%+dd\n", days));
        Files.move(next, root.resolve("clock"), StandardCopyOption.ATOMIC_MOVE);
    }

    private String shiftedClock() {
        return "export LD_PRELOAD=\"$(faketime -m -f +0 printenv LD_PRELOAD)\" FAKETIME_TIMESTAMP_FILE='"
                + root.resolve("clock")
                + "' FAKETIME_CACHE_DURATION=1 FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_FORCE_MONOTONIC_FIX=0";
    }

    /** Runs a command in an organization's directory. Lists among the arguments are expanded. */
    CommandRun attempt(String org, String command, Object... arguments) throws Exception {
        List<Object> words = new ArrayList<>(List.of(command.split(" ")));
        for (Object argument : arguments) {
            words.addAll(argument instanceof List<?> list ? list : List.of(argument));
        }
        if (!words.contains("--dir") && !command.startsWith("genesis build")) {
            words.addAll(List.of("--dir", dir(org)));
        }
        CommandRun run;
        if (days >= 0) {
            run = CommandRun.of(words.toArray());
        } else {
            try (PbftProcess process = PbftProcess.startAfter(shiftedClock(), words.toArray())) {
                PbftProcess.Result result = process.result();
                run = new CommandRun(result.exit(), result.out(), result.err());
            }
        }
        transcript.append(run.out()).append(run.err());
        System.out.println(Instant.now() + " " + org + ": " + command + ": " + run.exit());
        return run;
    }

    String run(String org, String command, Object... arguments) throws Exception {
        CommandRun run = attempt(org, command, arguments);
        assertThat(run.exit())
                .as("%s: %s: %s%s", org, command, run.out(), run.err())
                .isZero();
        return run.out().strip();
    }

    /** Runs a command that must fail, and returns its error message. */
    String fail(String org, String command, Object... arguments) throws Exception {
        CommandRun run = attempt(org, command, arguments);
        assertThat(run.exit()).as("%s: %s: %s", org, command, run.out()).isNotZero();
        assertThat(run.err()).doesNotContain("This is a defect");
        return run.err();
    }

    /**
     * Creates organizations with one replica each, and has them approve and install a genesis, which the first one builds.
     *
     * @param options the options of {@code genesis build}, which the arguments continue
     * @return the genesis, followed by its approvals
     */
    List<Path> found(List<String> founders, List<Integer> ports, String options, Object... arguments) throws Exception {
        List<Path> descriptors = new ArrayList<>();
        for (String org : founders) {
            descriptors.add(create(org, ports.get(descriptors.size()), Custody.FILE));
        }
        Path genesis = mail(run(founders.get(0), "genesis build " + options, List.of(arguments), descriptors));
        recordAcceptance(genesis, options);
        List<Path> files = new ArrayList<>(List.of(genesis));
        files.addAll(approve("genesis", genesis, founders.toArray(String[]::new)));
        for (String org : founders) {
            run(org, "genesis install", files);
        }
        return files;
    }

    /** Creates an organization with one replica, and mails its descriptor. */
    Path create(String org, int port, Custody place) throws Exception {
        custody.put(org, place);
        Files.createDirectories(home(org));
        String create = "org create --name " + org + " --replica 127.0.0.1:" + port;
        if (place == Custody.SOFT_HSM) {
            shell(
                    org,
                    "mkdir tokens; echo \"directories.tokendir = $PWD/tokens\" > softhsm2.conf; "
                            + "softhsm2-util --init-token --free --label test --pin 1234 --so-pin 5678; "
                            + HSM
                            + "--login --pin 1234 --keypairgen --key-type EC:edwards25519 --id 01 --usage-sign |"
                            + " grep 'never extractable'; "
                            + HSM + "--read-object --type pubkey --id 01 -o approval.pub");
            return signWithHsm(
                    org, mail(run(org, create, "--approval-key", home(org).resolve("approval.pub"))));
        }
        if (place == Custody.SSH_AGENT) {
            processes.add(PbftProcess.shell("cd '" + home(org) + "'; exec ssh-agent -D -a agent.sock >&2"));
            processes.get(processes.size() - 1).awaitErr(line -> line.contains("Agent pid"));
            shell(
                    org,
                    "ssh-keygen -q -t ed25519 -N '' -f approval; SSH_AUTH_SOCK=agent.sock ssh-add approval;"
                            + " rm approval");
        }
        return mail(run(org, create, keyOptions(org)));
    }

    /** The path of a socket is limited to about 100 bytes, so it is relative. */
    List<Object> keyOptions(String org) {
        Path socket = Path.of("").toAbsolutePath().relativize(home(org).resolve("agent.sock"));
        return custody.get(org) == Custody.SSH_AGENT ? List.of("--agent", socket) : List.of();
    }

    private Path signWithHsm(String org, Path file) throws Exception {
        Files.deleteIfExists(home(org).resolve("payload"));
        run(org, "proposal payload", acceptance(file), file, home(org).resolve("payload"));
        shell(org, HSM + "--login --pin 1234 --sign --mechanism EDDSA --id 01 -i payload -o signature");
        return mail(
                run(org, "proposal attach", acceptance(file), file, home(org).resolve("signature")));
    }

    void shell(String org, String script) throws Exception {
        try (PbftProcess process = PbftProcess.shell(
                "set -e; cd '" + home(org) + "'; export SOFTHSM2_CONF=$PWD/softhsm2.conf; " + script)) {
            assertThat(process.result().exit()).as(process.err()).isZero();
        }
    }

    /** Has each organization approve a file, and mails the approvals. */
    List<Path> approve(String group, Path file, String... orgs) throws Exception {
        List<Path> approvals = new ArrayList<>();
        for (String org : orgs) {
            approvals.add(
                    custody.get(org) == Custody.SOFT_HSM
                            ? signWithHsm(org, file)
                            : mail(run(org, group + " approve", acceptance(file), file, keyOptions(org))));
        }
        return approvals;
    }

    Path propose(String org, String command, Object... arguments) throws Exception {
        Path file = newMail();
        run(org, command, List.of(arguments), "--propose", file);
        recordAcceptance(file, command);
        return file;
    }

    /** The approvers and the submitter accept the risks of a file only if the command that created it did. */
    void recordAcceptance(Path file, String command) {
        if (command.contains(ACCEPT_RISKS)) {
            acceptedFiles.add(file);
        }
    }

    private List<String> acceptance(Path file) {
        return acceptedFiles.contains(file) ? List.of(ACCEPT_RISKS) : List.of();
    }

    /** Has the organizations approve a proposal, and the first one submit it. */
    String pass(Path proposal, String... orgs) throws Exception {
        return run(orgs[0], "proposal submit", acceptance(proposal), proposal, approve("proposal", proposal, orgs));
    }

    /** Starts a replica without waiting for it. It replaces any earlier process of that name. */
    void start(String name, Path dir, int id, Object... options) throws IOException {
        stop(name);
        List<Object> words = new ArrayList<>(List.of("replica", "--dir", dir, "--id", id));
        words.addAll(List.of(options));
        replicas.put(name, PbftProcess.startAfter(shiftedClock(), words.toArray()));
        processes.add(replicas.get(name));
    }

    void stop(String name) {
        Optional.ofNullable(replicas.remove(name)).ifPresent(PbftProcess::close);
    }

    PbftProcess replica(String name) {
        return replicas.get(name);
    }

    /** Records the present private keys, so that keys which are later replaced are searched for too. */
    void recordPrivateKeys() throws IOException {
        for (Path file : allFiles()) {
            if (file.toString().endsWith(".pem")) {
                Bytes key = KeyFiles.readPrivate(file);
                String pem =
                        KeyFiles.privatePem(key).lines().skip(1).findFirst().orElseThrow();
                for (String form :
                        List.of(pem, key.toHex(), new String(key.toByteArray(), StandardCharsets.ISO_8859_1))) {
                    ownerBySecret.putIfAbsent(
                            form, root.relativize(file).getName(0).toString());
                }
            }
        }
    }

    /** Searches all output, the mail and the other organizations' files for each private key, in three encodings. */
    void assertPrivateKeysStayedHome() throws IOException {
        recordPrivateKeys();
        assertThat(ownerBySecret).isNotEmpty().doesNotContainValue("mail");
        processes.forEach(process -> transcript.append(process.err()));
        assertHasOnlyKeysOf("", transcript.toString(), "the output");
        for (Path file : allFiles()) {
            assertHasOnlyKeysOf(
                    root.relativize(file).getName(0).toString(),
                    Files.readString(file, StandardCharsets.ISO_8859_1),
                    file.toString());
        }
    }

    private void assertHasOnlyKeysOf(String org, String text, String place) {
        String unwrapped = text.replace("\n", "");
        ownerBySecret.forEach((secret, owner) -> assertThat(
                        !owner.equals(org) && (text.contains(secret) || unwrapped.contains(secret)))
                .as("a private key of %s is in %s", owner, place)
                .isFalse());
    }

    /** Omits the large files with which a replica reserves disk space. */
    private List<Path> allFiles() throws IOException {
        try (Stream<Path> all = Files.walk(root)) {
            return all.filter(Files::isRegularFile)
                    .filter(file -> !file.getFileName().toString().startsWith("reserve-"))
                    .toList();
        }
    }

    @Override
    public void close() {
        processes.forEach(PbftProcess::close);
        processes.forEach(process -> System.out.println(process.err()));
        processes.clear();
    }
}

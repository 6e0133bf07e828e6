package io.pbft.cli.governance;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.PbftProcess;
import io.pbft.cli.Replicas;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.ReplicaPack;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.net.FreePorts;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs the administrative commands with {@code --propose} against replicas in this JVM.  */
@Tag("slow")
@Timeout(PbftProcess.TIMEOUT_SECONDS)
class ProposingCommandsTest {
    @AutoClose
    private static final Replicas REPLICAS = new Replicas();

    private static final List<Integer> PORTS = FreePorts.reserveOn("127.0.0.1", 7);
    private static Consortium orgs;
    private static List<Object> approvedGenesis;

    /** Acme can approve alone, and generates the keys of all replicas on a separate machine. */
    @BeforeAll
    static void found(@TempDir Path temp) throws Exception {
        orgs = new Consortium(temp);
        StringBuilder create = new StringBuilder("org create --name acme");
        for (int port : PORTS.subList(0, 4)) {
            create.append(" --replica 127.0.0.1:" + port + " --public-key " + orgs.run("machine", "key generate"));
        }
        Path genesis = orgs.mail(orgs.run(
                "acme",
                "genesis build --accept-risks --threshold 1 --parameter ledger=1",
                orgs.mail(orgs.run("acme", create.toString()))));
        approvedGenesis = List.of(genesis, orgs.mail(orgs.run("acme", "genesis approve --accept-risks", genesis)));
        orgs.run("acme", "genesis install", approvedGenesis);
        for (int id = 0; id < 4; id++) {
            Path pack = new ClusterDirectory(orgs.dir("acme")).publicPackFile(id);
            start("machine", ReplicaPack.unpackIfAbsent(pack, new ClusterDirectory(orgs.dir("machine"))));
        }
        pass("client add --accept-risks --name shop --public-key " + ClusterDirectory.placeholderKey());
    }

    private static void start(String org, int id) {
        REPLICAS.start(orgs.dir(org), id, new KvStateMachine());
    }

    private static String pass(String command) throws Exception {
        return orgs.pass(orgs.propose("acme", command), "acme");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            member replace 1 --accept-risks --port 9 --public-key KEY | Remove replica 1 of acme .* Add .* 127.0.0.1:9
            member move 1 --host b.example             | after b.example:
            key rotate replica-1 --public-key KEY --force | Set the key of replica 1 of acme before \\w+ after KEY
            key rotate client-0 --public-key KEY       | Change client 0 to owner acme name "shop" key KEY
            recover disable                            | after disabled
            timer cancel 0 rent                        | Cancel the timer "rent" of client 0
            """)
    void dryRunDescribesTheProposalWithoutWritingIt(String command, String expected) throws Exception {
        String key = ClusterDirectory.placeholderKey().toString();
        Path file = orgs.newMail();
        assertThat(orgs.run("acme", command.replace("KEY", key) + " --dry-run --propose", file)
                        .replaceAll("\\s+", " "))
                .containsPattern(expected.replace("KEY", key));
        assertThat(file).doesNotExist();
    }

    @Test
    void settingsAndQuotasChangeAndAppearInLaterReviews() throws Exception {
        pass("limit 1GiB");
        pass("service enable guest");
        pass("client quota 0 1KiB");
        assertThat(orgs.run("acme", "config"))
                .contains("limit: 1073741824 bytes", "disabled services: zookeeper, etcd", "owned by acme");
        assertThat(orgs.run("acme", "limit none --propose", orgs.newMail())).contains("1,073,741,824 bytes");
        assertThat(orgs.run("acme", "client quota 0 none --propose", orgs.newMail()))
                .contains("\"shop\"", "1,024 bytes");
        assertThat(orgs.run("acme", "config --at 2")).contains("created by a change to client-0");
        assertThat(orgs.attempt("acme", "doctor").out()).contains("ORGANIZATION_EXCEEDS_F", "SINGLE_APPROVER");
    }

    @Test
    void replicaIsAddedCancelledAddedAgainAndRemoved() throws Exception {
        String add = "member add --accept-risks --host 127.0.0.1 --port " + PORTS.get(4) + " --public-key ";
        pass(add + ClusterDirectory.placeholderKey());
        pass("member cancel");
        assertThat(orgs.run("acme", "config")).doesNotContain("joining");

        Path addition = orgs.propose("acme", add + orgs.run("acme", "key generate"));
        orgs.pass(addition, "acme");
        orgs.run("acme", "org join", addition);
        start("acme", 4);
        assertThat(orgs.run("acme", "member wait")).contains("[0, 1, 2, 3, 4]");

        REPLICAS.stop(4);
        assertThat(removalWarning())
                .contains("replica 4 does not report its ledger", "data directory of replica 1")
                .doesNotContain("could lose ledger entries");
        pass("member remove 4 --accept-risks");
        assertThat(orgs.run("acme", "config")).doesNotContain("replica-4");
    }

    @Test
    void newcomerJoinsFromTheGenesisWithTheIdOfAFormerMember() throws Exception {
        int port = 5;
        for (String org : List.of("birch", "cedar")) {
            orgs.run(org, "genesis install", approvedGenesis);
            Path descriptor = orgs.create(org, PORTS.get(port++), Consortium.Custody.FILE);
            Path admission = orgs.propose("acme", "org admit --accept-risks", descriptor);
            orgs.pass(admission, "acme");
            orgs.run(org, "org join", admission);
            start(org, 4);
            assertThat(orgs.run("acme", "member wait")).contains("[0, 1, 2, 3, 4]");

            REPLICAS.stop(4);
            pass("org expel " + org);
        }
    }

    @Test
    void operatorReplacesItsOwnKeyWithoutAnotherCopyOfTheConfiguration() throws Exception {
        String key = orgs.run("acme", "key generate");
        assertThat(pass("org rotate acme --operator-key " + key)).contains("pbft key install operator");
        assertThat(orgs.run("acme", "key install operator")).isEqualTo("operator");
        assertThat(orgs.run("acme", "config")).containsPattern("operator key +" + key);
    }

    private static String removalWarning() throws Exception {
        return orgs.run("acme", "member remove 1 --accept-risks --dry-run --propose", orgs.newMail());
    }
}

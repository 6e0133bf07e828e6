package io.pbft.cli.ledger;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.pbft.audit.ledger.LedgerCredentials;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.TestToken;
import io.pbft.crypto.Bytes;
import io.pbft.replica.ledger.files.DiskLedgerFiles;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.Exit;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Reads a ledger from a private bucket of MinIO, which checks every signature. curl uploads the files. */
@Tag("slow")
class PrivateBucketIT {
    private static final String ROOT = "owner:owner-secret";
    private static final String READ_ONLY = "{\"Version\":\"2012-10-17\",\"Statement\":[{\"Effect\":\"Allow\","
            + "\"Action\":[\"s3:GetObject\"],\"Resource\":[\"arn:aws:s3:::audit/*\"]}]}";

    private final List<Integer> ports = FreePorts.reserveOn("127.0.0.1", 2);
    private final String server = "http://127.0.0.1:" + ports.get(0);

    /** The directory's name has the characters that URL encoders treat differently. */
    private final String url = server + "/audit/a%20b%2Bc~d%2A%3D%C3%A9";

    @TempDir
    private Path temp;

    @Test
    @SuppressWarnings("try")
    void auditorAndObserverReadWithSignedRequests() throws Exception {
        assumeTrue(shell("command -v minio && command -v curl").exit() == 0, "minio or curl is not installed");
        ExampleLedger ledger = new ExampleLedger(new DiskLedgerFiles(temp.resolve("copy")));
        ledger.directory.putGenesis(Bytes.utf8(ledger.genesis.toJson()));
        Path genesis = Files.writeString(temp.resolve("genesis.json"), ledger.genesis.toJson());
        ledger.put("a", "1").put("b", "2").checkpoint(10);
        try (PbftProcess minio = startMinio()) {
            Eventually.holds(
                    "MinIO creates the bucket",
                    () -> curl("s3", "-X PUT " + server + "/audit").exit() == 0);
            upload();
            CommandRun anonymous = CommandRun.of("ledger", "verify", url, "--genesis", genesis);
            assertThat(anonymous.exit()).isEqualTo(Exit.UNREACHABLE);
            assertThat(anonymous.err()).contains("HTTP status 403", LedgerCredentials.FILE_VARIABLE);

            setKey(ROOT.replace(':', ' '));
            try (PbftProcess audit = start("ledger", "verify", url, "--genesis", genesis)) {
                assertThat(audit.result().out()).as(audit.err()).contains("The ledger is valid");
            }

            setKey("owner hunter2");
            String http = "127.0.0.1:" + ports.get(1);
            try (PbftProcess observer = start(
                    "observer", "--data", temp.resolve("data"), "--genesis", genesis, "--from", url, "--http", http)) {
                String status = "curl -q -s --noproxy '*' -H '" + TestToken.HEADER + "' http://" + http + "/status";
                Eventually.holds(
                        "the key is rejected", () -> shell(status).out().contains("SignatureDoesNotMatch"));
                assertThat(shell(status).out() + observer.err()).doesNotContain("hunter2");

                setKey(temporaryKey());
                Eventually.holds("the head is copied", () -> shell(status).out().contains("\"seq\":10,"));
                assertThat(CommandRun.of("ledger", "verify", temp.resolve("data/ledger"), "--genesis", genesis)
                                .out())
                        .contains("The ledger is valid");
            }
        }
    }

    private PbftProcess startMinio() throws IOException {
        return PbftProcess.shell("exec env -i PATH=\"$PATH\" HOME='" + temp + "' MINIO_UPDATE=off MINIO_BROWSER=off"
                + " MINIO_CALLHOME_ENABLE=off MINIO_ROOT_USER=owner MINIO_ROOT_PASSWORD=owner-secret"
                + " minio server --quiet --address 127.0.0.1:" + ports.get(0) + " '" + temp.resolve("minio") + "'");
    }

    private void upload() throws IOException {
        Path copy = temp.resolve("copy");
        try (Stream<Path> files = Files.walk(copy)) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                String unsignedBody = "-H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' -T '" + file + "' ";
                PbftProcess.Result put = curl("s3", unsignedBody + url + "/" + copy.relativize(file));
                assertThat(put.exit()).as("%s", put).isZero();
            }
        }
    }

    /** Returns a key with a session token, which may read objects but not list them. */
    private String temporaryKey() {
        String xml = curl(
                        "sts",
                        "-d 'Action=AssumeRole&Version=2011-06-15' --data-urlencode 'Policy=" + READ_ONLY + "' "
                                + server + "/")
                .out();
        assertThat(xml).contains("<SessionToken>");
        return xml.replaceFirst(
                "(?s).*<AccessKeyId>(.*?)<.*<SecretAccessKey>(.*?)<.*<SessionToken>(.*?)<.*", "$1 $2 $3");
    }

    private void setKey(String key) throws IOException {
        Path next = Files.writeString(temp.resolve("next"), server + "/audit s3 us-east-1 " + key);
        Files.move(next, temp.resolve("credentials"), StandardCopyOption.ATOMIC_MOVE);
    }

    private PbftProcess start(Object... words) throws IOException {
        return PbftProcess.startAfter(
                "export " + LedgerCredentials.FILE_VARIABLE + "='" + temp.resolve("credentials") + "'", words);
    }

    private static PbftProcess.Result curl(String service, String arguments) {
        return shell("curl -q -sS --fail-with-body --noproxy '*' --aws-sigv4 aws:amz:us-east-1:" + service + " -u "
                + ROOT + " " + arguments);
    }

    private static PbftProcess.Result shell(String script) {
        try (PbftProcess process = PbftProcess.shell(script)) {
            return process.result();
        } catch (Exception e) {
            throw new IllegalStateException(script, e);
        }
    }
}

package io.pbft.cli.released;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.backup.JournalOptions;
import io.pbft.cli.backup.SuccessorState;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.governance.Genesis;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.cluster.KnownEras;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintWriter;
import java.io.Writer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;

/**
 * Checks that the disks of released clusters keep yielding the same repairs and successor, because organizations may derive them
 * with different releases. Never regenerate the expected values.
 */
@Tag("slow")
class RecordedRecoveryTest {
    @TempDir
    private Path temp;

    private Path unpack(String release) throws IOException {
        ReleasedArchive.unpack("/repair-" + release + ".zip", temp);
        boolean isOlder = release.equals("0.6.0");
        ReleasedArchive.movePorts(temp, isOlder ? 29_200 : 29_600, FreePorts.reserveOn("127.0.0.1", 4));
        return temp.resolve(isOlder ? "c" : "repair/c");
    }

    @ParameterizedTest
    @CsvSource({
        "0.6.0, --keep=false, fbd20de975957b8ec59c2373f572ef3250eaf4014ced1027c32e4e7a22a26deb",
        "0.6.0, --id 3, 46a848ee58fef47f2c67c4dda52c036a990d943eb8e34bfe10e1259d84991677",
        "0.6.0, --id 1 --allow-loss, 87a0a438ea7c7d430f98270311d9e7c9d2719f6b10ed75e084f7101b8c6b1c9b",
        "0.7.0, --keep=false, a79bed23b9804815659854fde3c9a2de8486e622b9effcb74082753fe9960216",
        "0.7.0, --id 3, 62db61ac16fb6183a8ad0b26b2cb06bde85b37bb10c90fda5994561e25ee522a",
        "0.7.0, --id 1 --allow-loss, a6b7d9aacd2bae7e96591c14e34122151b1f75d606567d31d589366f5e059fa2"
    })
    void repairFileIsUnchanged(String release, String options, String digest) throws IOException {
        Path file = temp.resolve("new.repair");
        Stream<Object> command = Stream.of("repair", "prepare", "--dir", unpack(release), file);

        ClusterFixture.run(Stream.concat(command, Stream.of(options.split(" "))).toArray());

        assertThat(Digest.of(Files.readAllBytes(file)).toHex()).isEqualTo(digest);
    }

    /** Repeats the steps of {@code pbft genesis build} with the founders and the time of the recorded genesis. */
    @Test
    void successorGenesisIsUnchanged() throws IOException {
        ReleasedArchive.unpack("/version-7.zip", temp);
        byte[] json = recordedGenesis();
        ClusterConfig recorded = ClusterConfig.parse("genesis", json, new Ed25519());
        JournalOptions options = CommandLine.populateCommand(
                new JournalOptions(),
                "--other-backup=" + temp.resolve("stopped-1.backup"),
                "--other-backup=" + temp.resolve("stopped-2.backup"),
                "--replay-service=" + temp.resolve("jars"));
        SuccessorState.Sources sources = new SuccessorState.Sources(
                temp.resolve("stopped-0.backup"), options, new PrintWriter(Writer.nullWriter()));

        SuccessorState state =
                SuccessorState.verify(sources, KnownEras.read(temp.resolve("genesis.json")), recorded, temp);
        ClusterConfig built =
                Genesis.succeed(recorded, state.inheritance().lastConfig().parameters(), state.predecessor());

        // A genesis that this release builds has a later generation, which is the last byte of its ID.
        String id = built.clusterId().toHex();
        String earlier = built.toJson()
                .replace(id, id.substring(0, 62) + recorded.clusterId().toHex().substring(62));
        assertThat(Json.parse(earlier).toString()).isEqualTo(new String(json, StandardCharsets.UTF_8));
    }

    /** Returns the content of the text block, without its checksum. */
    private byte[] recordedGenesis() throws IOException {
        try (InputStream in = getClass().getResourceAsStream("/successor-of-version-7.txt")) {
            String hex = new String(in.readAllBytes(), StandardCharsets.UTF_8).replaceAll("-.*|\\s", "");
            return HexFormat.of().parseHex(hex, 0, hex.length() - 8);
        }
    }

    @Test
    void everyCommandNoticesTheJournalOfAPeer() throws IOException {
        Path dir = unpack("0.7.0");
        for (String name : List.of("journal", "journal.mark")) {
            Files.move(dir.resolve("replica-3/" + name), temp.resolve(name));
            Files.move(dir.resolve("replica-2/" + name), dir.resolve("replica-3/" + name));
        }

        assertThat(List.of(
                        CommandRun.of("inspect", "--dir", dir, "--id", 3),
                        CommandRun.of("backup", "--dir", dir, "--id", 3, temp.resolve("new.backup")),
                        CommandRun.of("repair", "prepare", "--dir", dir, "--id", 3, temp.resolve("new.repair"))))
                .allSatisfy(run -> assertThat(run.out() + run.err()).contains("replica-2's, not this replica's own"));
    }

    @Test
    void inspectBlamesAnEditedConfigurationInsteadOfTheJournal() throws IOException {
        Path dir = unpack("0.7.0");
        Path file = dir.resolve("cluster.json");
        String id = ClusterConfig.read(file, new Ed25519()).clusterId().toHex();
        Files.writeString(file, Files.readString(file).replace(id, "0000" + id.substring(4)));

        CommandRun run = CommandRun.of("inspect", "--dir", dir, "--id", 3);

        assertThat(run.err()).contains("is intact, but cannot be verified with", "Do not use --rejoin");
        assertThat(run.out()).isEmpty();
    }
}

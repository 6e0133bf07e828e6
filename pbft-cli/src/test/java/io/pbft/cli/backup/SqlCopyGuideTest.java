package io.pbft.cli.backup;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.Replicas;
import io.pbft.client.ClientConfig;
import io.pbft.client.EventsEndedException;
import io.pbft.client.Follower;
import io.pbft.client.PbftClient;
import io.pbft.client.PbftException;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.Place;
import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.TypedOperations;
import io.pbft.replica.Releases;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.service.Services;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.Table;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Follows the guide to a SQL copy, with an export that is taken while a client writes. */
@Tag("slow")
@Timeout(120)
class SqlCopyGuideTest {
    private static final String BALANCE = "12345678901234567890.1";

    record Account(String id, BigDecimal balance, Optional<String> note) {}

    record Changed(String id, Optional<Account> row) {}

    /** Every fourth write deletes the row that the write before it has added. */
    record Write(int number) implements Command<Boolean> {}

    private static final Table<String, Account> ACCOUNTS =
            Table.of("accounts", Account.class, String.class, Account::id);

    private static final class Bank extends TypedService {
        Bank() {
            super("bank", ACCOUNTS);
            onCommand(Write.class, (write, tx) -> {
                int number = write.number();
                String id = Integer.toString(number % 4 == 3 ? number - 1 : number);
                if (ACCOUNTS.delete(tx, id).isEmpty()) {
                    ACCOUNTS.put(
                            tx,
                            new Account(
                                    id,
                                    new BigDecimal(BALANCE),
                                    Optional.of("odd").filter(note -> number % 2 == 1)));
                }
                tx.emit("accounts", new Changed(id, ACCOUNTS.get(tx, id)));
                return true;
            });
        }
    }

    private static Releases releases() {
        return Releases.of("bank", 1, new Bank().create())
                .with(2, new Bank().create(), state -> ACCOUNTS.delete(state, "0"));
    }

    /** The sequence number of each write. */
    private final List<Long> writes = new CopyOnWriteArrayList<>();

    private volatile int writesMax = 20_000;

    @TempDir
    private Path dir;

    @Test
    void copyContinuesFromTheExportWithoutAGapOrADuplicateUntilAMigration() throws Exception {
        String guide = Files.readString(Path.of("../docs/how-to/export-a-table.md"));
        String mirror = guide.split("```(python)?", -1)[1];
        NewCluster.local(4).in(dir);
        try (Replicas replicas = new Replicas();
                PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            replicas.startFour(dir, () -> Services.of(new KvStateMachine()).with("bank", releases()));
            CompletableFuture<Void> load = CompletableFuture.runAsync(() -> {
                while (writes.size() < writesMax) {
                    writes.add(
                            client.call(Service.prefix("bank").concat(TypedOperations.encode(new Write(writes.size()))))
                                    .seq());
                }
            });
            Eventually.holds("the table has rows", () -> writes.size() > 8);
            Path rows = dir.resolve("rows");
            String position = run(
                            "export",
                            "--dir",
                            dir,
                            "--service=bank",
                            "--table=accounts",
                            "--out",
                            rows,
                            "--print-position")
                    .strip();
            writesMax = writes.size() / 4 * 4 + 40;
            load.join();

            python(Files.readString(rows), mirror, position);
            int exported = (int) writes.stream()
                    .filter(seq -> seq <= Long.parseLong(position))
                    .count();
            assertCopyHas(exported);
            for (int events : List.of(5, writes.size() - exported - 5)) {
                String after = select("place FROM position").get(0);
                python(
                        run(
                                "watch",
                                "--dir",
                                dir,
                                "--service=bank",
                                "accounts",
                                "--json",
                                "--after",
                                after,
                                "--limit",
                                events),
                        mirror);
            }
            assertCopyHas(writes.size());
            assertMigrationEndsTheCopy(client);
        }
    }

    private void assertMigrationEndsTheCopy(PbftClient client) throws Exception {
        String position = select("place FROM position").get(0);
        CompletableFuture<Object> bank = firstCallback(client, Service.prefix("bank"), position);
        CompletableFuture<Object> other = firstCallback(client, Bytes.utf8("other"), position);

        run("upgrade", "activate", "--dir", dir, "--service=bank=2", "--accept-risks");
        client.call(Service.prefix("bank").concat(TypedOperations.encode(new Write(writes.size()))));
        run("put", "--dir", dir, "other", "value");

        assertThat(other.get()).isInstanceOf(Emitted.class);
        EventsEndedException end = (EventsEndedException) bank.get();
        assertThat(end.reason()).isEqualTo(EventsEndedException.Reason.GONE);
        CommandRun watch = CommandRun.of("watch", "--dir", dir, "--service=bank", "accounts", "--after", position);
        assertThat(watch.exit()).isEqualTo(1);
        assertThat(watch.out()).isEmpty();
        assertThat(watch.err()).contains("migration", "--after " + end.place());
        assertThat(run("watch", "--dir", dir, "--service=bank", "--after", end.place(), "--limit=1"))
                .contains("\"id\":\"" + writes.size());
    }

    /** Returns the first event of a watch, or the cause of its end. */
    private static CompletableFuture<Object> firstCallback(PbftClient client, Bytes prefix, String after) {
        CompletableFuture<Object> first = new CompletableFuture<>();
        Follower<Emitted> follower = new Follower<>() {
            @Override
            public void onEvents(List<Emitted> events) {
                first.complete(events.getFirst());
            }

            @Override
            public void onEnd(PbftException cause) {
                first.complete(cause);
            }
        };
        client.follow(prefix, Place.parse(after), follower).sync().join();
        return first;
    }

    private void assertCopyHas(int count) throws Exception {
        assertThat(select("* FROM accounts ORDER BY id + 0"))
                .isEqualTo(IntStream.range(0, count)
                        .filter(id -> id % 4 < 2 || (id % 4 == 2 && id == count - 1))
                        .mapToObj(id -> id + " " + BALANCE + (id % 2 == 1 ? " odd" : " None"))
                        .toList());
    }

    private List<String> select(String query) throws Exception {
        return python(
                "",
                "import sqlite3\nfor row in sqlite3.connect('bank.db').execute('SELECT " + query + "'): print(*row)");
    }

    private List<String> python(String input, String... programAndArguments) throws Exception {
        List<String> command = new ArrayList<>(List.of("python3", "-c"));
        command.addAll(List.of(programAndArguments));
        Process process = new ProcessBuilder(command)
                .directory(dir.toFile())
                .redirectInput(Files.writeString(dir.resolve("input"), input).toFile())
                .redirectErrorStream(true)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor()).as(output).isZero();
        return output.lines().toList();
    }
}

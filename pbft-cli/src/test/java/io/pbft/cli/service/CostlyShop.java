package io.pbft.cli.service;

import io.pbft.checkpoint.State;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Page;
import io.pbft.protocol.service.Query;
import io.pbft.replica.service.Transaction;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.Table;
import java.math.BigDecimal;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A correct service to which clients can send costly input. */
public final class CostlyShop extends TypedService {
    enum Kind {
        ADDED
    }

    record Cell(int x, int y) {}

    record Row(int id, List<String> texts, List<Instant> times, List<BigDecimal> amounts) {}

    record Changed(Kind kind) {}

    record Add(Row row) implements Command<Integer> {}

    record Rows() implements Query<Page<Row>> {}

    record Distinct(List<Cell> cells) implements Query<Long> {}

    record Run(String task, int count) implements Command<List<String>> {}

    record Older(Set<List<Integer>> set, Map<BigDecimal, BigDecimal> map) {}

    record Decode(String json) implements Query<Integer> {}

    record Fail(String how) implements Command<String> {}

    record Upload(String name) implements Query<String> {
        Upload {
            fail(name);
        }
    }

    private static final Table<Integer, Row> ROWS = Table.of("rows", Row.class, Integer.class, Row::id);

    public CostlyShop() {
        super("shop", ROWS);
        onCommand(Add.class, (add, tx) -> ROWS.put(tx, add.row()).id());
        onQuery(Rows.class, (rows, view) -> ROWS.rows().page(view, Optional.empty(), 100));
        onQuery(Distinct.class, (all, view) -> all.cells().stream().distinct().count());
        onQuery(Decode.class, (text, view) -> decode(text.json()).set().size());
        onCommand(Run.class, CostlyShop::run);
        onTimer(Row.class, (row, tx) -> {});
        onCommand(Fail.class, (command, tx) -> fail(command.how()));
        onQuery(Upload.class, (upload, view) -> upload.name());
        onTimer(Fail.class, (timer, tx) -> fail(timer.how()));
    }

    @Override
    public void migrate(State state) {
        fail("directly");
    }

    private static String fail(String how) {
        try {
            return Stream.of(how, how)
                    .collect(Collectors.toMap(key -> key, key -> new Object()))
                    .toString();
        } catch (IllegalStateException e) {
            throw switch (how) {
                case "wrapped" -> new IllegalArgumentException(e);
                case "quoted" -> new IllegalArgumentException("failed: " + e.getMessage(), new RuntimeException(e));
                case "explained" -> new IllegalArgumentException("names must differ", e);
                case "cold" -> new IllegalArgumentException("failed: x", new NullPointerException("x"));
                case "compiled" -> new IllegalArgumentException("failed: null", new NullPointerException());
                default -> e;
            };
        }
    }

    private static Older decode(String json) {
        return Format.canonicalJson(Older.class).decode(Bytes.utf8(json));
    }

    private static List<String> run(Run run, Transaction tx) {
        List<String> texts = Collections.nCopies(run.count(), "x".repeat(99_995) + (char) 0xE9);
        Row large = new Row(0, texts, List.of(), List.of());
        switch (run.task()) {
            case "row" -> ROWS.put(tx, large);
            case "event" -> tx.emit("key", large);
            case "timer" -> tx.setTimer("name", tx.now(), large);
            case "fail later" -> tx.setTimer("name", tx.now(), new Fail("directly"));
            case "status" -> {
                return List.of(tx.timers().status("name").toString());
            }
            case "older" -> Format.canonicalJson(Row.class).encode(large);
            case "read" -> texts.forEach(text -> ROWS.require(tx, 0));
            case "announce" -> {
                texts.forEach(text -> ROWS.get(tx, 0));
                tx.emit("key", new Changed(Kind.ADDED));
            }
            default -> {
                return texts;
            }
        }
        return List.of();
    }
}

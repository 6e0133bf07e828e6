package io.pbft.cli.gateway;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Query;
import io.pbft.protocol.service.Rejection;
import io.pbft.replica.service.TypedService;
import java.time.DayOfWeek;
import java.time.OffsetDateTime;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** A typed service with many kinds of components. */
public final class Agenda extends TypedService {
    sealed interface Rule {}

    record Weekly(Set<DayOfWeek> days) implements Rule {}

    record Except(Rule rule, Map<String, Long> weeks) implements Rule {}

    record Entry(String title, OffsetDateTime due, Optional<Rule> rule) {}

    record Add(String title, OffsetDateTime due, Optional<Rule> rule) implements Command<Entry> {}

    record Remove(String title) implements Command<Void> {}

    record Find(String title) implements Query<Optional<Entry>> {}

    record Titles() implements Query<List<String>> {}

    private static final Format<Entry> ENTRY = Format.exactJson(Entry.class);

    public Agenda() {
        super("agenda");
        onCommand(Add.class, (add, tx) -> {
            Entry entry = new Entry(add.title(), add.due(), add.rule());
            tx.put(Bytes.utf8(add.title()), ENTRY.encode(entry));
            return entry;
        });
        onCommand(Remove.class, (remove, tx) -> {
            if (!tx.delete(Bytes.utf8(remove.title()))) {
                throw new Rejection("NO_ENTRY", "there is no entry " + remove.title());
            }
            return null;
        });
        onQuery(Find.class, (find, view) -> view.get(Bytes.utf8(find.title())).map(ENTRY::decode));
        onQuery(
                Titles.class,
                (titles, view) -> view.scan(Bytes.EMPTY, Bytes.EMPTY, 100).stream()
                        .map(entry -> entry.key().toUtf8())
                        .toList());
    }
}

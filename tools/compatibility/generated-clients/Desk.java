import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Page;
import io.pbft.protocol.service.Query;
import io.pbft.replica.service.TypedService;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetTime;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The service of the generated clients. The script builds version 2 by uncommenting the code after each "v2". */
public final class Desk extends TypedService {
    sealed interface Payment {}

    record Cash() implements Payment {}

    record Card(String number) implements Payment {}

    record Terms(
            Instant issued,
            LocalDate due,
            LocalDateTime reminder,
            LocalTime closing,
            OffsetTime opening,
            Duration grace,
            short days,
            Map<Integer, BigDecimal> fees,
            Optional<BigDecimal> discount) {}

    record Bill(BigDecimal amount, BigInteger units, Payment payment, Terms terms /* v2 , Optional<String> note */) {}

    record Issue(BigDecimal amount, BigInteger units, Payment payment, Terms terms) implements Command<Bill> {}

    record Clear() implements Command<Void> {}

    record Find() implements Query<Optional<Bill>> {}

    record Bills() implements Query<Page<Bill>> {}

    record Names() implements Query<Page<String>> {}

    private static final Bytes KEY = Bytes.utf8("bill");
    private static final Format<Bill> BILL = Format.exactJson(Bill.class);

    public Desk() {
        super("desk");
        onCommand(Issue.class, (in, tx) -> {
            Bill bill = new Bill(in.amount(), in.units(), in.payment(), in.terms() /* v2 , Optional.of("new") */);
            tx.put(KEY, BILL.encode(bill));
            return bill;
        });
        onCommand(Clear.class, (clear, tx) -> {
            require(tx.delete(KEY), "NO_BILL", "there is no bill");
            return null;
        });
        onQuery(Find.class, (find, view) -> view.get(KEY).map(BILL::decode));
        onQuery(Bills.class, (bills, view) ->
                new Page<>(view.get(KEY).map(BILL::decode).stream().toList(), Optional.empty()));
        onQuery(Names.class, (names, view) -> new Page<>(List.of("bill"), Optional.of("more")));
    }
}

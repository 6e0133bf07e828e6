package io.pbft.benchmarks.registry;

import io.pbft.protocol.service.Command;
import io.pbft.replica.service.Transaction;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.Index;
import io.pbft.replica.table.Table;
import java.time.Instant;
import java.util.List;

/** Has the operations of {@link PlainBank}, but its rows also contain an enum, a time, a list and a nested record. */
public final class RichBank extends TypedService {
    public enum Status {
        ACTIVE,
        FROZEN
    }

    public record Address(String street, String city, int postcode) {}

    public record Account(
            long id, String owner, long balance, Status status, Instant updated, List<String> tags, Address address) {
        Account plus(long amount, Instant now) {
            return new Account(id, owner, balance + amount, status, now, tags, address);
        }
    }

    public record Open(long first, int count) implements Command<Integer> {}

    public record Transfer(long from, long to, long amount) implements Command<Long> {}

    private static final Index<Account> BY_OWNER = Index.of("owner", String.class, Account::owner);
    private static final Table<Long, Account> ACCOUNTS =
            Table.of("accounts", Account.class, Long.class, Account::id, BY_OWNER);

    public RichBank() {
        super("bank", ACCOUNTS);
        onCommand(Open.class, RichBank::open);
        onCommand(Transfer.class, RichBank::transfer);
    }

    private static Integer open(Open open, Transaction tx) {
        List<String> tags = List.of("retail", "verified");
        for (long id = open.first(); id < open.first() + open.count(); id++) {
            Address address = new Address(id % 200 + " Main Street", "Springfield", 10_000 + (int) (id % 90_000));
            ACCOUNTS.insert(tx, new Account(id, "owner-" + id / 4, 1_000_000, Status.ACTIVE, tx.now(), tags, address));
        }
        return open.count();
    }

    private static Long transfer(Transfer transfer, Transaction tx) {
        require(transfer.amount() > 0 && transfer.from() != transfer.to(), "INVALID", "the transfer has no effect");
        Account from = ACCOUNTS.require(tx, transfer.from());
        Account to = ACCOUNTS.require(tx, transfer.to());
        require(from.status() == Status.ACTIVE && to.status() == Status.ACTIVE, "FROZEN", "an account is frozen");
        require(from.balance() >= transfer.amount(), "INSUFFICIENT_FUNDS", "the balance is too low");
        ACCOUNTS.put(tx, from.plus(-transfer.amount(), tx.now()));
        ACCOUNTS.put(tx, to.plus(transfer.amount(), tx.now()));
        return from.balance() - transfer.amount();
    }
}

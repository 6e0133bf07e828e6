package io.pbft.benchmarks.registry;

import io.pbft.protocol.service.Command;
import io.pbft.replica.service.Transaction;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.Index;
import io.pbft.replica.table.Table;

/** A bank with one table and one index, which the benchmark packs into a pinned jar. */
public final class PlainBank extends TypedService {
    public record Account(long id, String owner, long balance) {}

    /** Opens consecutive accounts, and returns their number. */
    public record Open(long first, int count) implements Command<Integer> {}

    /** Returns the sender's new balance. */
    public record Transfer(long from, long to, long amount) implements Command<Long> {}

    private static final Index<Account> BY_OWNER = Index.of("owner", String.class, Account::owner);
    private static final Table<Long, Account> ACCOUNTS =
            Table.of("accounts", Account.class, Long.class, Account::id, BY_OWNER);

    public PlainBank() {
        super("bank", ACCOUNTS);
        onCommand(Open.class, PlainBank::open);
        onCommand(Transfer.class, PlainBank::transfer);
    }

    private static Integer open(Open open, Transaction tx) {
        for (long id = open.first(); id < open.first() + open.count(); id++) {
            ACCOUNTS.insert(tx, new Account(id, "owner-" + id / 4, 1_000_000));
        }
        return open.count();
    }

    private static Long transfer(Transfer transfer, Transaction tx) {
        require(transfer.amount() > 0 && transfer.from() != transfer.to(), "INVALID", "the transfer has no effect");
        Account from = ACCOUNTS.require(tx, transfer.from());
        Account to = ACCOUNTS.require(tx, transfer.to());
        require(from.balance() >= transfer.amount(), "INSUFFICIENT_FUNDS", "the balance is too low");
        ACCOUNTS.put(tx, new Account(from.id(), from.owner(), from.balance() - transfer.amount()));
        ACCOUNTS.put(tx, new Account(to.id(), to.owner(), to.balance() + transfer.amount()));
        return from.balance() - transfer.amount();
    }
}

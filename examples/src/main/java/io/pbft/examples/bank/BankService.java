package io.pbft.examples.bank;

import io.pbft.protocol.service.TypedOperation;
import io.pbft.replica.service.Transaction;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.Index;
import io.pbft.replica.table.Table;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.random.RandomGenerator;

/** A bank whose accounts cannot be overdrawn, with escrows that return their money unless the payer releases them in time. */
public final class BankService extends TypedService implements BankApi {
    public record Escrow(String id, String from, String to, long amount, Instant deadline) {}

    static final Index<Account> BY_OWNER = Index.of("owner", String.class, Account::owner);
    static final Table<String, Account> ACCOUNTS =
            Table.of("accounts", Account.class, String.class, Account::id, BY_OWNER);
    static final Table<String, Escrow> ESCROWS = Table.of("escrows", Escrow.class, String.class, Escrow::id);

    public record Expire(String id) {}

    public BankService() {
        super("bank", ACCOUNTS, ESCROWS);
        onCommand(Open.class, BankService::open);
        onCommand(Transfer.class, BankService::transfer);
        onCommand(Hold.class, BankService::hold);
        onCommand(Release.class, BankService::release);
        onTimer(Expire.class, BankService::expire);
        onQuery(Get.class, (get, view) -> ACCOUNTS.require(view, get.id()));
        onQuery(
                ListAccounts.class,
                (list, view) -> ACCOUNTS.rowsBy(BY_OWNER, list.owner()).page(view, list.cursor(), 50));
    }

    private static Account open(Open open, Transaction tx) {
        requireAmount(open.amount());
        return ACCOUNTS.insert(tx, new Account(open.id(), tx.caller(), open.amount()));
    }

    private static Account transfer(Transfer transfer, Transaction tx) {
        debit(tx, transfer.from(), transfer.amount());
        add(tx, transfer.to(), transfer.amount());
        return ACCOUNTS.require(tx, transfer.from());
    }

    private static void debit(Transaction tx, String id, long amount) {
        requireAmount(amount);
        requireOwner(tx, id);
        require(add(tx, id, -amount).balance() >= 0, "INSUFFICIENT_FUNDS", id + " has too little");
    }

    private static Account add(Transaction tx, String id, long amount) {
        return ACCOUNTS.update(tx, id, old -> new Account(id, old.owner(), Math.addExact(old.balance(), amount)));
    }

    private static void requireOwner(Transaction tx, String id) {
        require(ACCOUNTS.require(tx, id).owner().equals(tx.caller()), "NOT_OWNER", id + " has a different owner");
    }

    private static void requireAmount(long amount) {
        require(amount >= 0 && amount <= 1_000_000, "INVALID_AMOUNT", "an amount is 0 to 1000000, not " + amount);
    }

    private static Account hold(Hold hold, Transaction tx) {
        debit(tx, hold.from(), hold.amount());
        ACCOUNTS.require(tx, hold.to());
        Instant deadline = tx.now().plus(hold.timeout());
        ESCROWS.insert(tx, new Escrow(hold.id(), hold.from(), hold.to(), hold.amount(), deadline));
        tx.setTimer("escrow/" + hold.id(), deadline, new Expire(hold.id()));
        return ACCOUNTS.require(tx, hold.from());
    }

    private static Account release(Release release, Transaction tx) {
        Escrow escrow = ESCROWS.require(tx, release.id());
        requireOwner(tx, escrow.from());
        require(tx.now().isBefore(escrow.deadline()), "EXPIRED", escrow.id() + " has expired");
        ESCROWS.delete(tx, escrow.id());
        tx.cancelTimer("escrow/" + escrow.id());
        return add(tx, escrow.to(), escrow.amount());
    }

    private static void expire(Expire expire, Transaction tx) {
        Escrow escrow = ESCROWS.delete(tx, expire.id()).orElseThrow();
        add(tx, escrow.from(), escrow.amount());
    }

    @Override
    protected List<TypedOperation<?>> samples(RandomGenerator random, List<String> organizations) {
        String from = "account" + random.nextInt(5);
        String to = "account" + random.nextInt(5);
        String escrow = "escrow" + random.nextInt(3);
        return List.of(
                new Open(from, 100),
                new Transfer(from, to, random.nextInt(200)),
                new Hold(escrow, from, to, 7, Duration.ofMillis(random.nextInt(500))),
                new Release(escrow),
                new Get(from),
                new ListAccounts(organizations.isEmpty() ? "client:0" : organizations.get(0), Optional.empty()));
    }
}

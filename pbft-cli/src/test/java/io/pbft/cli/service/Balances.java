package io.pbft.cli.service;

import io.pbft.protocol.service.Command;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.Index;
import io.pbft.replica.table.Table;
import java.math.BigDecimal;

/** A service whose rows have exact numbers and name their caller. */
public final class Balances extends TypedService {
    record Account(String id, String owner, BigDecimal balance, long serial) {}

    record Open(String id, BigDecimal balance) implements Command<Account> {}

    private static final Table<String, Account> ACCOUNTS = Table.of(
            "accounts", Account.class, String.class, Account::id, Index.of("owner", String.class, Account::owner));
    private static final Table<String, Account> COPIES =
            Table.of("accounts2", Account.class, String.class, Account::id);

    public Balances() {
        super("bank", ACCOUNTS, COPIES);
        onCommand(Open.class, (open, tx) -> {
            Account account = new Account(open.id(), tx.caller(), open.balance(), Long.MAX_VALUE);
            COPIES.insert(tx, account);
            return ACCOUNTS.insert(tx, account);
        });
    }
}

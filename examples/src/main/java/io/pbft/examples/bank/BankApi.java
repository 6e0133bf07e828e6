package io.pbft.examples.bank;

import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.Page;
import io.pbft.protocol.service.Query;
import java.time.Duration;
import java.util.Optional;

/** The bank's operations and results, which a client can use with only {@code pbft-client}. */
public interface BankApi {
    record Account(String id, String owner, long balance) {}

    record Open(String id, long amount) implements Command<Account> {}

    record Transfer(String from, String to, long amount) implements Command<Account> {}

    record Hold(String id, String from, String to, long amount, Duration timeout) implements Command<Account> {}

    record Release(String id) implements Command<Account> {}

    record Get(String id) implements Query<Account> {}

    record ListAccounts(String owner, Optional<String> cursor) implements Query<Page<Account>> {}
}

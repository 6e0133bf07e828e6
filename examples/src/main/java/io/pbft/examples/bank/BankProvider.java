package io.pbft.examples.bank;

import io.pbft.crypto.Bytes;
import io.pbft.examples.bank.BankOperation.Open;
import io.pbft.examples.bank.BankOperation.Transfer;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.Guard;
import io.pbft.replica.service.ServiceProvider;
import java.util.Optional;
import java.util.random.RandomGenerator;

/** Makes the bank available to {@code pbft replica}, {@code pbft up} and {@code pbft sim}. */
public final class BankProvider implements ServiceProvider {
    /** Creates the provider. The {@code pbft} command calls this constructor. */
    public BankProvider() {}

    @Override
    public String name() {
        return "bank";
    }

    @Override
    public StateMachine create() {
        return Guard.over(new BankLedger());
    }

    @Override
    public Optional<Bytes> sampleOperation(long number, RandomGenerator random) {
        String from = "account" + random.nextInt(5);
        String to = "account" + random.nextInt(5);
        BankOperation operation = random.nextBoolean() ? new Open(from, 100) : new Transfer(from, to, 7);
        return Optional.of(BankOperation.BANK.named(name()).encode(operation));
    }
}

package io.pbft.examples.bank;

import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Service;

/**
 * The operations of the fixture {@link BankLedger}. Replicas run the constructors when they decode an
 * operation, so an operation that a constructor rejects is never executed.
 */
public sealed interface BankOperation {
    Service<BankOperation, Long> BANK = Service.of(Format.json(BankOperation.class), Format.json(Long.class));

    record Open(String account, long amount) implements BankOperation {
        public Open {
            requireAmount(amount);
        }
    }

    record Transfer(String from, String to, long amount) implements BankOperation {
        public Transfer {
            requireAmount(amount);
        }
    }

    record Balance(String account) implements BankOperation {}

    private static void requireAmount(long amount) {
        if (amount < 0) {
            throw new IllegalArgumentException("an amount is 0 or more, not " + amount);
        }
    }
}

package io.pbft.examples.bank;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.examples.bank.BankOperation.Balance;
import io.pbft.examples.bank.BankOperation.Open;
import io.pbft.examples.bank.BankOperation.Transfer;
import io.pbft.replica.Operation;
import io.pbft.replica.service.TypedStateMachine;

/**
 * A fixture that keeps the older API under test; new services follow {@link BankService}. An account cannot be overdrawn
 * and can pay out at most {@link #DAILY_LIMIT} per day.
 *
 * <p>All data lives in the replicated {@link State}. The current day is derived from the operation's timestamp, which
 * is identical on all replicas. Throwing an exception rolls back the operation and returns the message to the client.
 */
public final class BankLedger extends TypedStateMachine<BankOperation, Long> {
    public static final long DAILY_LIMIT = 1_000;

    private static final long DAY_MILLIS = 24L * 60 * 60 * 1_000;

    public BankLedger() {
        super(BankOperation.BANK);
    }

    @Override
    protected Long apply(BankOperation asked, Operation operation, State state) {
        if (asked instanceof Open open) {
            if (state.get(balance(open.account())).isPresent()) {
                throw new IllegalArgumentException("there is an account " + open.account() + " already");
            }
            return set(balance(open.account()), open.amount(), state);
        } else if (asked instanceof Transfer transfer) {
            return transfer(transfer, operation.timeMillis() / DAY_MILLIS, state);
        }
        return query(asked, operation, state);
    }

    @Override
    protected Long query(BankOperation asked, Operation operation, StateView state) {
        if (asked instanceof Balance balance) {
            return balanceOf(balance.account(), state);
        }
        throw new IllegalArgumentException("only a balance can be read");
    }

    private static long transfer(Transfer transfer, long day, State state) {
        Bytes paidKey = Bytes.utf8("paid/" + transfer.from() + "/" + day);
        long paid = state.get(paidKey).map(BankLedger::number).orElse(0L) + transfer.amount();
        if (paid > DAILY_LIMIT) {
            throw new IllegalArgumentException(transfer.from() + " pays at most " + DAILY_LIMIT + " a day");
        }
        long left = balanceOf(transfer.from(), state) - transfer.amount();
        if (left < 0) {
            throw new IllegalArgumentException(transfer.from() + " has too little");
        }
        set(paidKey, paid, state);
        set(balance(transfer.from()), left, state);
        set(balance(transfer.to()), Math.addExact(balanceOf(transfer.to(), state), transfer.amount()), state);
        return balanceOf(transfer.from(), state);
    }

    private static long balanceOf(String account, StateView state) {
        return state.get(balance(account))
                .map(BankLedger::number)
                .orElseThrow(() -> new IllegalArgumentException("there is no account " + account));
    }

    private static Bytes balance(String account) {
        return Bytes.utf8("balance/" + account);
    }

    private static long set(Bytes key, long number, State state) {
        state.put(key, Bytes.utf8(Long.toString(number)));
        return number;
    }

    private static long number(Bytes digits) {
        return Long.parseLong(digits.toUtf8());
    }
}

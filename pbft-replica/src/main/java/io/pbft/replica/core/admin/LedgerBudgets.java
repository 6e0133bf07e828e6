package io.pbft.replica.core.admin;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.LedgerBudget;
import io.pbft.protocol.governance.Organization;
import io.pbft.protocol.membership.Registration;
import io.pbft.replica.core.replicated.SystemEntry;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Stores the {@link LedgerBudget}s and their usage (rule: ledger budget). The clients of an organization share one
 * <i>account</i>, as do all clients without an owner. Administrative requests are charged to an account of the key that
 * signed them. If a thief exhausts the budget of a stolen key, the key that replaces it can therefore still be used.
 *
 * <p>An account is a leaky bucket that drains one budget per day. Its usage is stored as the time at which it will be
 * empty, so the entry changes only when a request is charged. The budget is exhausted while that time is at least a day
 * away.
 *
 * <pre>
 * 'U' | organization -&gt; the budget in bytes per day (8). The empty name has the default
 * 'V' | account      -&gt; the agreed time at which its usage will have decreased to 0, in microseconds (8)
 * </pre>
 *
 * <p>Not thread-safe.
 */
public final class LedgerBudgets {
    private static final long DAY_MICROS = 86_400_000_000L;

    /** Separates the accounts of keys from those of organizations, whose names start with a letter. */
    private static final Bytes KEY_ACCOUNT_PREFIX = Bytes.utf8("#");

    private record Account(Bytes name, long bytesPerDay) {}

    private final Registrations registrations;
    private final ReconfigurationState reconfiguration;
    private final StoredNumbers budgets = new StoredNumbers(SystemEntry.LEDGER_BUDGET);
    private final StoredNumbers refilledMicros = new StoredNumbers(SystemEntry.LEDGER_BUDGET_USAGE);

    LedgerBudgets(Registrations registrations, ReconfigurationState reconfiguration) {
        this.registrations = registrations;
        this.reconfiguration = reconfiguration;
    }

    /** Returns whether any budget is set. Until then, batches execute as in release 0.4.0. */
    public boolean isActive() {
        return !budgets.entries().isEmpty();
    }

    boolean isExhausted(int client, PublicKey key, long timeMillis) {
        return usedMicros(accountOf(client, key), timeMillis) >= DAY_MICROS;
    }

    /**
     * Charges a request to its account in full, even if that exceeds the budget. A request is admitted whenever any
     * budget is left, and the excess delays the following requests. If a request had to fit, a request larger than a
     * day's budget could never execute.
     */
    public void charge(int client, PublicKey key, int bytes, long timeMillis) {
        Account account = accountOf(client, key);
        if (account.bytesPerDay > 0) {
            long micros = 1 + bytes * DAY_MICROS / account.bytesPerDay;
            if (!refilledMicros.entries().containsKey(account.name)) {
                refilledMicros.removeIf(refilled -> refilled <= 1_000 * timeMillis);
            }
            refilledMicros.put(account.name, 1_000 * timeMillis + usedMicros(account, timeMillis) + micros);
        }
    }

    private long usedMicros(Account account, long timeMillis) {
        return Math.max(0, refilledMicros.entries().getOrDefault(account.name, 0L) - 1_000 * timeMillis);
    }

    private Account accountOf(int client, PublicKey key) {
        Registration registration = client < Administrators.FIRST_ID ? registrations.get(client) : null;
        if (registration == null) {
            return new Account(KEY_ACCOUNT_PREFIX.concat(key.encoded()), LedgerBudget.ADMINISTRATION_BYTES_PER_DAY);
        }
        return accountOf(registration.owner());
    }

    private Account accountOf(String owner) {
        Bytes name = Bytes.utf8(owner);
        return new Account(
                name, budgets.entries().getOrDefault(name, budgets.entries().getOrDefault(Bytes.EMPTY, 0L)));
    }

    void set(Action.SetLedgerBudget action) {
        Bytes name = Bytes.utf8(action.organization());
        budgets.put(name, action.bytesPerDay());
        budgets.removeIf(bytes -> bytes == 0);
        for (Bytes account : List.copyOf(refilledMicros.entries().keySet())) {
            if (account.equals(name) || (name.isEmpty() && !budgets.entries().containsKey(account))) {
                refilledMicros.remove(account);
            }
        }
    }

    /**
     * Removes the budget and usage of each organization that leaves or joins with the next charter. Entries are stored
     * by name, so a new organization would otherwise inherit those of an expelled one with the same name.
     */
    void onCharterAdopted(Charter next) {
        Charter current = reconfiguration.charter();
        Stream.concat(current.organizations().stream(), next.organizations().stream())
                .map(Organization::name)
                .filter(name -> current.organization(name).isEmpty()
                        || next.organization(name).isEmpty())
                .forEach(name -> set(new Action.SetLedgerBudget(name, 0)));
    }

    List<LedgerBudget> list(long timeMillis) {
        return Stream.concat(
                        Stream.of(""),
                        reconfiguration.latestCharter().organizations().stream().map(Organization::name))
                .map(this::accountOf)
                .filter(account -> account.bytesPerDay > 0)
                .map(account -> new LedgerBudget(account.name.toUtf8(), account.bytesPerDay, (long)
                        ((double) usedMicros(account, timeMillis) / DAY_MICROS * account.bytesPerDay)))
                .toList();
    }

    void drainChanges(Map<Bytes, Optional<Bytes>> changes) {
        budgets.drainChanges(changes);
        refilledMicros.drainChanges(changes);
    }

    void load(List<StateView.Entry> entries) {
        budgets.load(entries);
        refilledMicros.load(entries);
    }
}

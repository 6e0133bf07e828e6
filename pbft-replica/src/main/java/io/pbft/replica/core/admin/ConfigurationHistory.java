package io.pbft.replica.core.admin;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.Change;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.Succession;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.replicated.ClientTable;
import io.pbft.replica.core.replicated.SystemEntry;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.ObjLongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Records the history of administrative changes. Each change of a registration and each signed plan creates a new
 * <i>configuration</i> with the next number. This class stores the operation that created each configuration. Not
 * thread-safe.
 */
final class ConfigurationHistory {

    private final TreeMap<Long, Bytes> operationByConfiguration = new TreeMap<>();

    /** For each changed node, the numbers of the configurations that changed it. */
    private final TreeMap<Integer, TreeSet<Long>> configurationsByNode = new TreeMap<>();

    /** The numbers of the configurations that were added or removed since the last checkpoint. */
    private final TreeSet<Long> changedConfigurations = new TreeSet<>();

    private long currentNumber;

    /** Starts at the initial configuration. */
    void loadGenesis() {
        currentNumber = GenesisRegistry.FIRST_CONFIGURATION_NUMBER;
    }

    long currentNumber() {
        return currentNumber;
    }

    /** Records {@code operation} in the history under the next configuration number. */
    void append(AdminOperation.ConfigurationChange operation) {
        currentNumber++;
        operationByConfiguration.put(currentNumber, operation.encode());
        changedConfigurations.add(currentNumber);
        index(operation, currentNumber);
    }

    private void index(AdminOperation.ConfigurationChange operation, long configuration) {
        if (operation instanceof AdminOperation.ChangeRegistration change) {
            configurationsByNode
                    .computeIfAbsent(change.registration().id(), id -> new TreeSet<>())
                    .add(configuration);
        }
    }

    private static AdminOperation.ConfigurationChange decode(Bytes recorded) {
        if (AdminOperation.decode(recorded) instanceof AdminOperation.ConfigurationChange change) {
            return change;
        }
        throw new InvariantViolation("the registry's history contains an operation that creates no configuration");
    }

    void remove(long configuration) {
        operationByConfiguration.remove(configuration);
        changedConfigurations.add(configuration);
    }

    boolean hasNodeChanged(int id) {
        return configurationsByNode.containsKey(id);
    }

    /** Returns the number of the last configuration up to {@code then} that changed a node, or null. */
    @Nullable
    Long lastChangeNumber(int id, long then) {
        TreeSet<Long> changes = configurationsByNode.get(id);
        return changes == null ? null : changes.floor(then);
    }

    /** Returns the change that created a configuration, or null if a plan created it or it does not exist. */
    @Nullable
    Change changeAt(long of) {
        Bytes found = operationByConfiguration.get(of);
        return found != null && decode(found) instanceof AdminOperation.ChangeRegistration make
                ? make.approved().change()
                : null;
    }

    AdminResult proofOfChange(long of) {
        Bytes found = operationByConfiguration.get(of);
        if (found == null) {
            return new AdminResult.ChangeProof(Optional.empty());
        }
        return switch (decode(found)) {
            case AdminOperation.PlanChange change -> new AdminResult.PlanProof(change.plan());
            case AdminOperation.ChangeRegistration change ->
                new AdminResult.ChangeProof(Optional.of(change.approved()));
        };
    }

    /**
     * Returns whether this signed plan was already executed.
     *
     * <p>Checking a plan's era does not prevent every replay. Suppose that a plan is waiting for a new replica, and the
     * administrators replace it with a plan without that replica. No era has ended, so the first plan still names the
     * next era, and its signatures are still valid. A single administrator could submit it again and bring back the
     * replica that the administrators had jointly removed.
     */
    boolean wasExecuted(Plan plan) {
        for (Bytes recorded : operationByConfiguration.descendingMap().values()) {
            if (decode(recorded) instanceof AdminOperation.PlanChange change) {
                Plan before = change.plan().plan();
                if (before.era() < plan.era() || before.equals(plan)) {
                    return before.equals(plan);
                }
            }
        }
        return false;
    }

    /** Returns the administrators' key changes in order. The list is empty if they still have their initial keys. */
    List<Succession> adminKeySuccessions() {
        TreeMap<Long, Succession> found = new TreeMap<>();
        for (TreeSet<Long> numbers :
                configurationsByNode.tailMap(Administrators.FIRST_ID, true).values()) {
            for (long recorded : numbers) {
                if (decode(InvariantViolation.checkNotNull(
                                operationByConfiguration.get(recorded),
                                "an administrative change is missing from the registry's history"))
                        instanceof AdminOperation.ChangeRegistration make) {
                    found.put(recorded, new Succession(recorded, make.approved()));
                }
            }
        }
        return List.copyOf(found.values());
    }

    boolean changedSinceCheckpoint() {
        return !changedConfigurations.isEmpty();
    }

    /** @param needed the number of administrators that must sign a change, which is stored in the same entry */
    void putCurrentNumber(int needed, Map<Bytes, Optional<Bytes>> changes) {
        changes.put(
                SystemEntry.CONFIGURATION_NUMBER.key(),
                Optional.of(Bytes.wrap(ByteBuffer.allocate(Long.BYTES + Integer.BYTES)
                        .putLong(currentNumber)
                        .putInt(needed)
                        .array())));
    }

    void drainChanges(Map<Bytes, Optional<Bytes>> changes) {
        for (long changed : changedConfigurations) {
            changes.put(historyKey(changed), Optional.ofNullable(operationByConfiguration.get(changed)));
        }
        changedConfigurations.clear();
    }

    static Bytes historyKey(long number) {
        return SystemEntry.CONFIGURATION_CHANGE.key(ClientTable.encodeLongs(number));
    }

    /**
     * Resets this history to a checkpoint.
     *
     * @param loaded receives each stored operation with its configuration number
     * @return whether the checkpoint contains a configuration number
     */
    boolean load(List<StateView.Entry> entries, ObjLongConsumer<AdminOperation.ConfigurationChange> loaded) {
        operationByConfiguration.clear();
        configurationsByNode.clear();
        changedConfigurations.clear();
        currentNumber = 0;
        boolean found = false;
        for (StateView.Entry entry : entries) {
            if (SystemEntry.CONFIGURATION_NUMBER.matches(entry.key())) {
                found = true;
                currentNumber = entry.value().asReadOnlyBuffer().getLong();
            } else if (SystemEntry.CONFIGURATION_CHANGE.matches(entry.key())) {
                long configuration = entry.key().getLong(1);
                operationByConfiguration.put(configuration, entry.value());
                AdminOperation.ConfigurationChange operation = decode(entry.value());
                index(operation, configuration);
                loaded.accept(operation, configuration);
            }
        }
        return found;
    }
}

package io.pbft.replica.host;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.TypeSchema;
import io.pbft.protocol.service.TypedOperations;
import io.pbft.protocol.service.rules.JarBehavior;
import io.pbft.replica.Operation;
import io.pbft.replica.host.limits.JarCode;
import io.pbft.replica.host.limits.MeteredState;
import io.pbft.replica.host.limits.WorkMeter;
import io.pbft.replica.host.schema.ServiceSchema;
import io.pbft.replica.host.schema.StoredValues;
import io.pbft.replica.host.timer.ScheduledTimer;
import io.pbft.replica.host.timer.StateWithTimers;
import io.pbft.replica.host.timer.TimerSchedule;
import io.pbft.replica.service.Migrations;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.service.ServiceState;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.TableChanges;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

/**
 * Migrates and checks the data of a service for its next version, from feature level 5 on. The messages become
 * replicated results, so they must not change.
 */
public final class Activation {
    private static final String WAY_BACK = ". To go back, give the old handlers the next version number, and keep the"
            + " stored records. Only a conversion drops a row's field, and migrations are not undone";

    private Activation() {}

    /** Describes the data that a version expects. */
    public static ServiceSchema schemaOf(ServiceProvider provider) {
        Map<String, Map<Integer, TypeSchema>> tables = new TreeMap<>();
        new TableChanges(provider.tables()).rowTypes().forEach((table, types) -> {
            Map<Integer, TypeSchema> schemas = new TreeMap<>();
            types.forEach((rowVersion, type) -> schemas.put(rowVersion, TypeSchema.of(type)));
            tables.put(table, schemas);
        });
        Optional<TypedService> typed = provider.typedService();
        return new ServiceSchema(
                typed.map(service -> Migrations.of(service).latest()).orElse(0),
                tables,
                typed.map(service -> TypeSchema.ofRecords(service.timerTypes())));
    }

    /** Prepares the state of a new service, which runs no migration. */
    static ServiceSchema runFirst(ServiceProvider provider, int version, State own) {
        provider.typedService().ifPresent(typed -> Migrations.of(typed).requireNoneAfter(version));
        new TableChanges(provider.tables()).activate(MeteredState.of(own), version, false);
        return schemaOf(provider);
    }

    /**
     * Upgrades a service and returns its new schema. If it throws, the caller must roll back the state.
     *
     * @param before is empty if the types of the stored data are unknown
     * @param own the state of the service, without a meter
     * @param onDataChanged runs at the end if the migration has written a key, or a table converts its rows
     */
    public static ServiceSchema run(
            ServiceProvider provider,
            int version,
            Optional<ServiceSchema> before,
            Operation context,
            State own,
            Runnable onDataChanged) {
        Optional<TypedService> typed = provider.typedService();
        Optional<Integer> migrated = before.map(ServiceSchema::migration);
        TableChanges tables = new TableChanges(provider.tables());
        TableChanges.beginMigration();
        AtomicBoolean hasWritten = new AtomicBoolean();
        Consumer<Bytes> onWrite = _ -> hasWritten.set(true);
        State metered = MeteredState.of(
                own,
                onWrite.andThen(key -> tables.onMigrationPut(own, key)),
                onWrite.andThen(key -> tables.onMigrationDelete(own, key)));
        provider.migrate(metered);
        typed.ifPresent(service -> Migrations.of(service).run(version, migrated, context, metered));

        // The checks follow the migration, which may delete or replace the values that a change would affect.
        ServiceSchema next = schemaOf(provider);
        checkRows(before.map(ServiceSchema::tables).orElse(Map.of()), next, tables, metered);
        typed.ifPresent(service -> checkTimers(
                before.flatMap(ServiceSchema::timers),
                next.timers().orElseThrow(),
                Migrations.of(service).retiredTimers(),
                timersOf(service, own)));
        tables.activate(
                MeteredState.of(own),
                version,
                before.isPresent() && !before.get().tables().isEmpty());
        JarMachine.releaseTimers(own);
        if (hasWritten.get() || tables.convertsRows(own)) {
            onDataChanged.run();
        }
        return typed.isPresent() ? next : new ServiceSchema(migrated.orElse(0), next.tables(), next.timers());
    }

    private static void checkRows(
            Map<String, Map<Integer, TypeSchema>> before, ServiceSchema next, TableChanges tables, StateView own) {
        next.tables().forEach((table, types) -> {
            Map<Integer, TypeSchema> stored = new TreeMap<>(before.getOrDefault(table, Map.of()));
            for (int rowVersion : types.keySet()) {
                stored.computeIfAbsent(
                        rowVersion,
                        absent -> tables.initialType(own, table, absent).orElse(null));
            }
            if (stored.isEmpty() && JarBehavior.CHECKED_UNKNOWN_TYPES.applies() && TableChanges.hasRows(own, table)) {
                rowsOf(tables, table, own).decode(Long.MAX_VALUE);
            }
            Optional<String> change = types.entrySet().stream()
                    .flatMap(
                            type -> Optional.ofNullable(stored.get(type.getKey()))
                                    .flatMap(type.getValue()::findIncompatibility)
                                    .stream())
                    .findFirst();
            if (change.isPresent() && TableChanges.hasRows(own, table)) {
                rowsOf(tables, table, own)
                        .requireUnaffected(
                                "cannot read the rows of the table " + table + ", because " + change.get(),
                                "Undo the change, or raise the table's row version and add a conversion from the old"
                                        + " record" + (JarBehavior.REMOVAL_REMEDIES.applies() ? WAY_BACK : ""));
            }
        });
    }

    private static void checkTimers(
            Optional<TypeSchema> before, TypeSchema next, Set<String> retired, StoredValues timers) {
        boolean hasRemedies = JarBehavior.REMOVAL_REMEDIES.applies();
        Set<String> exempt = hasRemedies ? retired : Set.of();
        if (before.isEmpty() && JarBehavior.CHECKED_UNKNOWN_TYPES.applies()) {
            timers.decode(Long.MAX_VALUE);
        } else if (before.isEmpty() || !exempt.isEmpty()) {
            timers.decode(StoredValues.CHECKED_BYTES_MAX);
        }
        before.map(stored -> exempt.isEmpty() ? stored : stored.withoutRemoved(exempt, next))
                .flatMap(next::findIncompatibility)
                .ifPresent(change -> timers.requireUnaffected(
                        "cannot read the waiting and failed timers, because " + change,
                        "Keep the old record and its handler, and give a changed record a new name"
                                + (hasRemedies
                                        ? ". If no timer has a removed record, call retireTimerRecord" + WAY_BACK
                                        : "")));
    }

    /**
     * Decodes every row and timer of a service, and returns their number.
     *
     * @param level the feature level of the provider's activation
     * @param state the state of all services, including the entries of the timers
     * @throws RuntimeException for the first row or timer that the provider cannot read
     */
    public static long decodeAll(ServiceProvider provider, int level, State state) {
        return WorkMeter.runStart(level, () -> decodeAll(provider, state));
    }

    private static long decodeAll(ServiceProvider provider, State state) {
        return JarCode.run(provider.getClass().getClassLoader(), () -> {
            State own = ServiceState.ofService(
                    new StateWithTimers(new TimerSchedule(state)), Service.prefix(provider.name()), false);
            TableChanges tables = new TableChanges(provider.tables());
            List<StoredValues> all = new ArrayList<>();
            tables.rowTypes().keySet().stream()
                    .filter(table -> TableChanges.hasRows(own, table))
                    .forEach(table -> all.add(rowsOf(tables, table, own)));
            provider.typedService().ifPresent(service -> all.add(timersOf(service, own)));
            return all.stream()
                    .mapToLong(values -> values.decode(Long.MAX_VALUE).orElseThrow())
                    .sum();
        });
    }

    private static StoredValues rowsOf(TableChanges tables, String table, StateView own) {
        return new StoredValues(own, Bytes.utf8(table + "#"), row -> tables.checkRow(table, row));
    }

    private static StoredValues timersOf(TypedService service, State own) {
        TimerSchedule schedule = (TimerSchedule) own.timers();
        Format<Object> format = TypedOperations.format("the timer", service.timerTypes());
        return new StoredValues(MeteredState.ofView(schedule.state()), schedule.keyPrefix(), entry -> {
            ScheduledTimer timer = ScheduledTimer.decode(entry.value());
            try {
                timer.payload().ifPresent(format::decode);
            } catch (IllegalArgumentException e) {
                throw new IllegalStateException(
                        "cannot read the timer " + timer.name() + ". Keep its record, or cancel it in a migration. "
                                + e.getMessage(),
                        e);
            }
        });
    }
}

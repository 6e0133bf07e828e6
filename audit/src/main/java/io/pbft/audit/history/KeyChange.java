package io.pbft.audit.history;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.etcd.store.StoredKeys;
import io.pbft.protocol.service.Service;
import io.pbft.replica.driver.StateWrite;
import io.pbft.replica.host.schema.ServiceSchema;
import io.pbft.replica.host.timer.TimerSchedule;
import io.pbft.support.text.Literal;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.internal.StoredNodes;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.BiConsumer;

/**
 * A write of a key, as the clients of its service name that key.
 *
 * @param service the name of the service, which is empty for the unnamed service
 * @param value the new value, or empty if the key was deleted
 */
public record KeyChange(String service, Bytes key, Optional<Bytes> value) {
    /** Interprets the writes of one operation. It omits the bookkeeping entries of timers, schemas, etcd and ZooKeeper. */
    public static List<KeyChange> of(List<StateWrite> writes) {
        Map<String, SortedMap<Bytes, StateWrite>> byService = new TreeMap<>();
        for (StateWrite write : writes) {
            if (write.key().startsWith(TimerSchedule.KEY_PREFIX) || write.key().startsWith(ServiceSchema.KEY_PREFIX)) {
                continue;
            }
            byService
                    .computeIfAbsent(DecodedOperation.serviceOf(write.key()), name -> new TreeMap<>())
                    .put(Service.withoutPrefix(write.key()), write);
        }
        List<KeyChange> changes = new ArrayList<>();
        byService.forEach((service, own) -> {
            BiConsumer<Bytes, Optional<Bytes>> add = (key, value) -> changes.add(new KeyChange(service, key, value));
            switch (service) {
                case EtcdMachine.SERVICE -> StoredKeys.forEachChange(own, add);
                case TreeRequest.SERVICE -> StoredNodes.forEachChange(own, add);
                default -> own.forEach((key, write) -> add.accept(key, write.after()));
            }
        });
        return changes;
    }

    public String describe() {
        String subject = Literal.of(key) + (service.isEmpty() ? "" : " of service " + Literal.of(service));
        return value.map(set -> "sets " + subject + " to " + Literal.of(set)).orElse("deletes " + subject);
    }
}

package io.pbft.audit.history;

import io.pbft.checkpoint.tree.KeyPath;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.etcd.store.StoredKeys;
import io.pbft.guest.wire.GuestRequest;
import io.pbft.protocol.service.Service;
import io.pbft.replica.ledger.proof.LedgerProof;
import io.pbft.replica.ledger.proof.ProofException;
import io.pbft.support.text.Literal;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.internal.StoredNodes;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * The statement of a key proof.
 *
 * @param service the name of the service, which is empty for the unnamed service
 * @param decoded whether the key and the value are those of etcd's or ZooKeeper's clients, and not the stored ones
 */
public record ProvenKey(String service, Bytes key, Optional<Bytes> value, boolean decoded) {
    /**
     * Interprets a proof.
     *
     * @throws ProofException if the proof lacks an entry on which the value depends
     */
    public static ProvenKey of(LedgerProof.Key proof) {
        String service = DecodedOperation.serviceOf(proof.path().key());
        Bytes stored = Service.withoutPrefix(proof.path().key());
        if (proof.related().isEmpty()) {
            return new ProvenKey(service, stored, proof.path().value(), false);
        }
        // Both services put one byte before the key.
        Bytes key = stored.view(Math.min(1, stored.size()), stored.size());
        if (!encodesKeys(service)
                || !storedKey(service, key).equals(proof.path().key())) {
            throw new ProofException("it is neither about an etcd key nor about a ZooKeeper node");
        }
        Function<Bytes, Optional<Bytes>> state =
                wanted -> Stream.concat(Stream.of(proof.path()), proof.related().stream())
                        .filter(path -> path.key().equals(wanted))
                        .map(KeyPath::value)
                        .findFirst()
                        .orElseThrow(() -> new ProofException("it lacks an entry on which the value depends"));
        return new ProvenKey(service, key, read(service, key, state), true);
    }

    /** Returns whether the service stores a key of its clients in several entries. */
    public static boolean encodesKeys(String service) {
        return service.equals(EtcdMachine.SERVICE) || service.equals(TreeRequest.SERVICE);
    }

    /** Returns the key of the entry in the state that represents a key of a service. */
    public static Bytes storedKey(String service, Bytes key) {
        return switch (service) {
            case "" -> key;
            case EtcdMachine.SERVICE -> Service.prefix(service).concat(StoredKeys.storedKey(key));
            case TreeRequest.SERVICE -> Service.prefix(service).concat(StoredNodes.storedKey(key));
            default -> Service.prefix(service).concat(key);
        };
    }

    /** Reads a key from the whole state. A prover includes every entry that this method requests. */
    static Optional<Bytes> read(String service, Bytes key, Function<Bytes, Optional<Bytes>> state) {
        Function<Bytes, Optional<Bytes>> own =
                stored -> state.apply(Service.prefix(service).concat(stored));
        return switch (service) {
            case EtcdMachine.SERVICE -> StoredKeys.value(key, own);
            case TreeRequest.SERVICE -> StoredNodes.data(key, own);
            default -> state.apply(storedKey(service, key));
        };
    }

    /** Returns the sentence that names the key, followed by the limit of the statement if a reader could miss it. */
    public String describe() {
        boolean internal = (encodesKeys(service) && !decoded) || service.equals(GuestRequest.SERVICE);
        String sentence = "At this head, the " + (internal ? "internal entry " : "key ") + Literal.of(key)
                + (service.isEmpty() ? "" : " of the service " + service)
                + (value.isPresent() ? " is present." : " is absent.");
        if (internal) {
            return sentence + " The service encodes its data, so this proves nothing about a key of that name.";
        }
        return service.isEmpty() && value.isEmpty()
                ? sentence + " This covers only the unnamed service, and not etcd, ZooKeeper or other services."
                : sentence;
    }
}

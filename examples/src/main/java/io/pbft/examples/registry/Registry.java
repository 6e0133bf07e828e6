package io.pbft.examples.registry;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.examples.registry.RegistryOperation.Get;
import io.pbft.examples.registry.RegistryOperation.Register;
import io.pbft.examples.registry.RegistryOperation.Transfer;
import io.pbft.protocol.service.Format;
import io.pbft.replica.Operation;
import io.pbft.replica.service.TypedStateMachine;

/** The registry's state machine. Assets belong to organizations, so they outlive the clients that created them. */
public final class Registry extends TypedStateMachine<RegistryOperation, Asset> {
    private static final Format<Asset> STORED = Format.strictJson(Asset.class);

    public Registry() {
        super(RegistryOperation.REGISTRY);
    }

    @Override
    protected Asset apply(RegistryOperation request, Operation operation, State state) {
        if (request instanceof Register) {
            if (state.get(key(request.id())).isPresent()) {
                throw new IllegalArgumentException(request.id() + " is already registered");
            }
            return store(new Asset(request.id(), caller(operation)), state);
        }
        if (request instanceof Transfer transfer) {
            Asset asset = load(transfer.id(), state);
            requireControl(asset, operation);
            return store(new Asset(asset.id(), member(transfer.to(), operation)), state);
        }
        return query(request, operation, state);
    }

    @Override
    protected Asset query(RegistryOperation request, Operation operation, StateView state) {
        if (request instanceof Get) {
            return load(request.id(), state);
        }
        throw new IllegalArgumentException("only Get is a query");
    }

    private static void requireControl(Asset asset, Operation operation) {
        String controller = asset.owner();
        if (!controller.equals(caller(operation))) {
            throw new IllegalArgumentException("only " + controller + " may change " + asset.id());
        }
    }

    private static String caller(Operation operation) {
        return operation
                .organization()
                .orElseThrow(() -> new IllegalArgumentException("this client belongs to no organization"));
    }

    private static String member(String name, Operation operation) {
        if (!operation.organizations().contains(name)) {
            throw new IllegalArgumentException(name + " is not a member");
        }
        return name;
    }

    private static Asset load(String id, StateView state) {
        return state.get(key(id))
                .map(STORED::decode)
                .orElseThrow(() -> new IllegalArgumentException(id + " is not registered"));
    }

    private static Asset store(Asset asset, State state) {
        Bytes value = STORED.encode(asset);
        state.put(key(asset.id()), value);
        state.emit(key(asset.id()), value);
        return asset;
    }

    private static Bytes key(String id) {
        return Bytes.utf8("asset/" + id);
    }
}

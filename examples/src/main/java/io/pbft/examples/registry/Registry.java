package io.pbft.examples.registry;

import io.pbft.protocol.service.Rejection;
import io.pbft.protocol.service.TypedOperation;
import io.pbft.replica.service.Transaction;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.Table;
import java.util.List;
import java.util.random.RandomGenerator;

/** A registry of assets. They belong to organizations, so they outlive the clients that created them. */
public final class Registry extends TypedService implements RegistryApi {
    private static final Table<String, Asset> ASSETS = Table.of("assets", Asset.class, String.class, Asset::id);

    public Registry() {
        super("registry", ASSETS);
        onCommand(Register.class, Registry::register);
        onCommand(Transfer.class, Registry::transfer);
        onQuery(Get.class, (get, view) -> ASSETS.require(view, get.id()));
    }

    private static Asset register(Register register, Transaction tx) {
        require(ASSETS.get(tx, register.id()).isEmpty(), "ALREADY_EXISTS", register.id() + " is already registered");
        return store(tx, new Asset(register.id(), organization(tx)));
    }

    private static Asset transfer(Transfer transfer, Transaction tx) {
        Asset asset = controlled(transfer.id(), tx);
        return store(tx, new Asset(asset.id(), member(transfer.to(), tx)));
    }

    /** Returns an asset that the caller may change. */
    private static Asset controlled(String id, Transaction tx) {
        Asset asset = ASSETS.require(tx, id);
        String controller = asset.owner();
        require(controller.equals(organization(tx)), "NOT_ALLOWED", "only " + controller + " may change " + id);
        return asset;
    }

    /** The event has the row's key, so the same permissions cover both. */
    private static Asset store(Transaction tx, Asset asset) {
        tx.emit(ASSETS.rows(asset.id()).prefix().toUtf8(), asset);
        return ASSETS.put(tx, asset);
    }

    private static String organization(Transaction tx) {
        return tx.operation()
                .organization()
                .orElseThrow(() -> new Rejection("NOT_ALLOWED", "this client belongs to no organization"));
    }

    private static String member(String name, Transaction tx) {
        require(tx.operation().organizations().contains(name), "NOT_A_MEMBER", name + " is not a member");
        return name;
    }

    @Override
    protected List<TypedOperation<?>> samples(RandomGenerator random, List<String> organizations) {
        String id = "asset-" + random.nextInt(5);
        String other = organizations.isEmpty() ? "nobody" : organizations.get(random.nextInt(organizations.size()));
        return List.of(new Register(id), new Transfer(id, other), new Get(id));
    }
}

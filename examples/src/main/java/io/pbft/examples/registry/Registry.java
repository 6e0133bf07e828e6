package io.pbft.examples.registry;

import io.pbft.protocol.service.Rejection;
import io.pbft.protocol.service.TypedOperation;
import io.pbft.replica.service.Transaction;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.Index;
import io.pbft.replica.table.Table;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.random.RandomGenerator;

/** A registry of assets. They belong to organizations, so they outlive the clients that created them. */
public final class Registry extends TypedService implements RegistryApi {
    /** The key that sorts the certificates of each asset by their time. */
    public record Issue(String asset, Instant time) {
        static Issue of(Certificate certificate) {
            return new Issue(certificate.asset(), certificate.issued());
        }
    }

    private static final Table<String, Asset> ASSETS = Table.of("assets", Asset.class, String.class, Asset::id);

    private static final Index<Certificate> BY_DOCUMENT =
            Index.of("document", String.class, Certificate::document).unique();
    private static final Index<Certificate> NEWEST =
            Index.of("newest", Issue.class, Issue::of).descending();
    private static final Table<String, Certificate> CERTIFICATES =
            Table.of("certificates", Certificate.class, String.class, Certificate::serial, BY_DOCUMENT, NEWEST);

    public Registry() {
        super("registry", ASSETS, CERTIFICATES);
        onCommand(Register.class, Registry::register);
        onCommand(Transfer.class, Registry::transfer);
        onQuery(Get.class, (get, view) -> ASSETS.require(view, get.id()));
        onCommand(Certify.class, Registry::certify);
        onQuery(
                ListCertificates.class,
                (list, view) -> CERTIFICATES.rowsBy(NEWEST, list.asset()).page(view, list.cursor(), 50));
    }

    private static Asset register(Register register, Transaction tx) {
        require(ASSETS.get(tx, register.id()).isEmpty(), "ALREADY_EXISTS", register.id() + " is already registered");
        return store(tx, new Asset(register.id(), organization(tx)));
    }

    private static Asset transfer(Transfer transfer, Transaction tx) {
        Asset asset = controlled(transfer.id(), tx);
        return store(tx, new Asset(asset.id(), member(transfer.to(), tx)));
    }

    private static Certificate certify(Certify certify, Transaction tx) {
        String asset = ASSETS.require(tx, certify.asset()).id();
        return CERTIFICATES.insert(
                tx, new Certificate(certify.serial(), asset, certify.document(), organization(tx), tx.now()));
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
        return List.of(
                new Register(id),
                new Transfer(id, other),
                new Get(id),
                new Certify("serial-" + random.nextInt(50), id, "document-" + random.nextInt(20)),
                new ListCertificates(id, Optional.empty()));
    }
}

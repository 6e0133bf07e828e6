package io.pbft.protocol.governance;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.Optional;
import org.jetbrains.annotations.ApiStatus;

/**
 * A client as a proposal describes it.
 *
 * @param owner the name of the organization that may revoke the client alone, and whose expulsion revokes it. It is
 *     empty for a client that predates the charter, and for an observer that belongs to the consortium
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record ClientRecord(PublicKey key, String name, String owner, Rights rights) {
    public ClientRecord {
        Fields.requireOwner(owner);
        Fields.requireRange("length of the client's name", Bytes.utf8(name).size(), 0, Registration.NAME_BYTES_MAX);
    }

    /** Internal. Returns the record of a registered client. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static ClientRecord of(Registration client) {
        return new ClientRecord(client.key(), client.name(), client.owner(), client.rights());
    }

    /** Internal. Returns the registration of an active client with this record. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public Registration toRegistration(int id, long configuration) {
        return new Registration(id, key, name, rights, true, configuration, owner);
    }

    /** Checks a record that a proposal introduces. An earlier record may have any name and no owner. */
    void requireProposable() {
        Fields.require(
                name,
                "[A-Za-z0-9._-]*",
                "a client's name has only ASCII letters, digits, dots, hyphens and underscores");
        if (!rights.equals(Rights.OBSERVER)) {
            Fields.requireOrganizationName(owner);
        }
    }

    /** Returns the record that an addition or update registers. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public static Optional<ClientRecord> introducedBy(Action change) {
        if (change instanceof Action.UpdateClient update) {
            return Optional.of(update.after());
        }
        return change instanceof Action.AddClient add ? Optional.of(add.client()) : Optional.empty();
    }

    void put(WireWriter out) {
        Fields.put(out, key, name, owner, rights);
    }

    static ClientRecord read(WireReader in) {
        return new ClientRecord(Fields.key(in), Fields.text(in), Fields.text(in), Fields.rights(in));
    }
}

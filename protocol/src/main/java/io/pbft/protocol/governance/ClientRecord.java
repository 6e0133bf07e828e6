package io.pbft.protocol.governance;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;

/**
 * A client as a proposal describes it.
 *
 * @param owner the name of the organization that may revoke the client alone, and whose expulsion revokes it. It is
 *     empty for a client that predates the charter
 */
public record ClientRecord(PublicKey key, String name, String owner, Rights rights) {
    public ClientRecord {
        Fields.requireOwner(owner);
        Fields.requireRange("length of the client's name", Bytes.utf8(name).size(), 0, Registration.NAME_BYTES_MAX);
    }

    /** Internal. Returns the record of a registered client. */
    public static ClientRecord of(Registration client) {
        return new ClientRecord(client.key(), client.name(), client.owner(), client.rights());
    }

    /** Internal. Returns the registration of an active client with this record. */
    public Registration toRegistration(int id, long configuration) {
        return new Registration(id, key, name, rights, true, configuration, owner);
    }

    /** Checks a record that a proposal introduces. An earlier record may have any name and no owner. */
    void requireProposable() {
        Fields.require(
                name,
                "[A-Za-z0-9._-]*",
                "a client's name has only ASCII letters, digits, dots, hyphens and underscores");
        Fields.requireOrganizationName(owner);
    }

    void put(WireWriter out) {
        Fields.put(out, key, name, owner, rights.prefixes().size());
        rights.prefixes().forEach(out::bytes);
        out.bool(rights.readOnly());
    }

    static ClientRecord read(WireReader in) {
        PublicKey key = Fields.key(in);
        String name = Fields.text(in);
        String owner = Fields.text(in);
        List<Bytes> prefixes =
                Fields.list(in, Registration.PREFIXES_MAX, each -> each.bytes("prefix", Registration.PREFIX_BYTES_MAX));
        return new ClientRecord(key, name, owner, new Rights(in.bool("readOnly"), prefixes));
    }
}

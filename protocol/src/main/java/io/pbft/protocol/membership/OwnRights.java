package io.pbft.protocol.membership;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Rights;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;

/** Lets a client read its own permissions without ordering. The replica answers this query instead of a service. */
public final class OwnRights {
    /** The query has the form of a service's prefix, but no service has this name. */
    public static final Bytes QUERY = Bytes.fromHex("ff0b").concat(Bytes.utf8("pbft.rights"));

    private OwnRights() {}

    public static Bytes encode(Rights rights) {
        WireWriter out = new WireWriter();
        out.list(rights.prefixes(), out::bytes);
        out.u8(Registration.flagsOf(rights));
        Registration.putOperations(out, rights);
        return out.toBytes();
    }

    public static Rights decode(Bytes result) {
        WireReader in = new WireReader(result);
        List<Bytes> prefixes = Registration.readPrefixes(in);
        return Registration.readRights(in, Registration.readFlags(in), prefixes);
    }
}

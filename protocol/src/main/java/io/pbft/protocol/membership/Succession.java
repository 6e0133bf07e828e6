package io.pbft.protocol.membership;

import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.List;

/**
 * Proves an administrator's key change. A node that knows the previous administrators can verify their approval.
 *
 * @param configuration the number of the configuration that the change created
 */
public record Succession(long configuration, Change.Approved approved) {
    /** A lower bound on the encoded size. */
    public static final int BYTES_MIN = Long.BYTES + PublicKey.SIZE;

    public Registration registration() {
        return approved.change().registration();
    }

    /** Returns the index of the administrator whose key changed. */
    int administratorIndex() {
        return registration().id() - Administrators.FIRST_ID;
    }

    PublicKey newKey() {
        return registration().key();
    }

    /** Returns whether the change could apply to one of these administrators. */
    boolean appliesTo(Administrators administrators) {
        Registration next = registration();
        return administratorIndex() >= 0
                && administratorIndex() < administrators.keys().size()
                && next.active()
                && next.configuration() <= Integer.MAX_VALUE;
    }

    /**
     * Returns the administrators after this change, assuming that {@code before} approved it.
     *
     * <p>{@link #configuration} is not signed, and a forged value could hide later changes. The result's configuration number
     * is therefore based on the signed number, which is that of the replaced registration.
     */
    Administrators applyTo(Administrators before) {
        List<PublicKey> keys = new ArrayList<>(before.keys());
        keys.set(administratorIndex(), newKey());
        int configuration =
                (int) Math.max(before.configuration(), registration().configuration());
        return new Administrators(before.needed(), keys, configuration);
    }

    public void put(WireWriter out) {
        out.i64(configuration);
        Change.put(out, approved);
    }

    public static Succession read(WireReader in) {
        return new Succession(in.i64("number"), Change.read(in));
    }
}

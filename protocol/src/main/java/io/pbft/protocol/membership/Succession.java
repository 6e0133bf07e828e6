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
 * @param number the number of the configuration that the change created
 */
public record Succession(long number, Change.Approved change) {
    /** A lower bound on the encoded size. */
    public static final int BYTES_MIN = Long.BYTES + PublicKey.SIZE;

    /** Returns the index of the administrator whose key changed. */
    int place() {
        return change.change().next().id() - Administrators.FIRST_ID;
    }

    PublicKey key() {
        return change.change().next().key();
    }

    /** Returns whether the change could apply to one of these administrators. */
    boolean isOf(Administrators administrators) {
        Registration next = change.change().next();
        return place() >= 0
                && place() < administrators.keys().size()
                && next.active()
                && next.number() <= Integer.MAX_VALUE;
    }

    /**
     * Returns the administrators after this change, assuming that {@code before} approved it.
     *
     * <p>{@link #number} is not signed, and a forged value could hide later changes. The result's configuration number
     * is therefore based on the signed number, which is that of the replaced registration.
     */
    Administrators after(Administrators before) {
        List<PublicKey> keys = new ArrayList<>(before.keys());
        keys.set(place(), key());
        int configuration =
                (int) Math.max(before.configuration(), change.change().next().number());
        return new Administrators(before.needed(), keys, configuration);
    }

    public void put(WireWriter out) {
        out.i64(number);
        Change.put(out, change);
    }

    public static Succession read(WireReader in) {
        return new Succession(in.i64("number"), Change.read(in));
    }
}

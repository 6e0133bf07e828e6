package io.pbft.protocol.membership;

import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.List;

/**
 * How an administrator came to its key: whoever knows who the administrators were before can tell that these have agreed.
 *
 * @param number of the configuration that the change made
 */
public record Succession(long number, Change.Approved change) {
    /** Bytes of an encoding at least. */
    public static final int BYTES_MIN = Long.BYTES + PublicKey.SIZE;

    /** Which administrator got another key, counted from 0. */
    int place() {
        return change.change().next().id() - Administrators.FIRST_ID;
    }

    PublicKey key() {
        return change.change().next().key();
    }

    /** Whether it can be about one of these. */
    boolean isOf(Administrators administrators) {
        Registration next = change.change().next();
        return place() >= 0
                && place() < administrators.keys().size()
                && next.active()
                && next.number() <= Integer.MAX_VALUE;
    }

    /**
     * The administrators after it, where those before approved and signed it. {@link #number} is not signed, and a false one
     * could hide what follows. So these are said to be known up to the number that was signed: that of the registration before.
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

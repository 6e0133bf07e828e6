package io.pbft.protocol.membership;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Rights;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;

/**
 * The record of a client or an administrator in the replicated state.
 *
 * @param id the client ID; administrators start at {@link Administrators#FIRST_ID}
 * @param key the key for signing and authentication, or the last key of a revoked client
 * @param active false if the client was revoked. The ID of a revoked client is never reused
 * @param number the configuration in which this record last changed. A change names it, which prevents replays
 */
public record Registration(int id, PublicKey key, String name, Rights rights, boolean active, long number) {
    public static final int NAME_BYTES_MAX = 128;

    public Registration {
        if (Bytes.utf8(name).size() > NAME_BYTES_MAX) {
            throw new IllegalArgumentException("name: expected at most " + NAME_BYTES_MAX + " bytes in UTF-8");
        }
    }

    public boolean isAdministrator() {
        return id >= Administrators.FIRST_ID;
    }

    /** Returns whether the scheme accepts the key. Signature verification requires this, so registration checks it. */
    boolean hasValidKey(SignatureScheme scheme) {
        return isValid(key, scheme);
    }

    static boolean isValid(PublicKey key, SignatureScheme scheme) {
        try {
            return scheme.publicKey(key.encoded()).equals(key);
        } catch (IllegalArgumentException e) {
            return false;
        }
    }

    public void put(WireWriter out) {
        out.u32(id);
        putKey(out, key);
        out.bytes(Bytes.utf8(name));
        rights.put(out);
        out.bool(active);
        out.i64(number);
    }

    /**
     * Decodes a registration.
     *
     * @throws IllegalArgumentException if a decoded value is invalid
     */
    public static Registration read(WireReader in) {
        int id = in.u32("id", Administrators.LAST_ID);
        PublicKey key = key(in);
        Bytes text = in.bytes("name", NAME_BYTES_MAX);
        String name = text.toUtf8();
        if (!Bytes.utf8(name).equals(text)) {
            throw new IllegalArgumentException("name: expected UTF-8");
        }
        return new Registration(id, key, name, Rights.read(in), in.bool("active"), in.i64("number"));
    }

    public static void putKey(WireWriter out, PublicKey key) {
        out.raw(key.encoded().toByteArray());
    }

    public static PublicKey key(WireReader in) {
        return new PublicKey(in.digest("key").toBytes());
    }
}

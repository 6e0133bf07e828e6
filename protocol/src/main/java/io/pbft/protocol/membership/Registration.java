package io.pbft.protocol.membership;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.Rights;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;
import java.util.regex.Pattern;

/**
 * The record of a client or an administrator in the replicated state.
 *
 * @param id the client ID; administrators start at {@link Administrators#FIRST_ID}
 * @param key the key for signing and authentication, or the last key of a revoked client
 * @param active false if the client was revoked. The ID of a revoked client is never reused
 * @param configuration the configuration in which this record last changed. A change names it, which prevents replays
 * @param owner the organization that owns the client, or an empty string
 */
public record Registration(
        int id, PublicKey key, String name, Rights rights, boolean active, long configuration, String owner) {
    /** The bit of the encoded read-only flag that announces an owner. Registrations without one keep their encoding. */
    private static final int HAS_OWNER_FLAG = 2;

    /** The bit of an encoded read-only flag that announces a limit to operations. Releases before 0.10.0 reject it. */
    private static final int HAS_OPERATIONS_FLAG = 4;

    public static final int OPERATIONS_MAX = 64;

    /** Limits the record's name in an operation. File systems allow no longer name for a class file. */
    public static final int RECORD_BYTES_MAX = 255;

    /** The name of a service, a slash and the name of a record. */
    private static final int OPERATION_BYTES_MAX = 32 + 1 + RECORD_BYTES_MAX;

    /** The names of operations that release 0.10.0 decodes. */
    private static final Pattern SHORT_ASCII_OPERATION = Pattern.compile(".*/[\\w$]{1,128}");

    public static final int NAME_BYTES_MAX = 128;

    /** The maximum number of key prefixes in a client's {@link Rights}. */
    public static final int PREFIXES_MAX = 64;

    public static final int PREFIX_BYTES_MAX = 256;

    public Registration {
        if (Bytes.utf8(name).size() > NAME_BYTES_MAX) {
            throw new IllegalArgumentException("name: expected at most " + NAME_BYTES_MAX + " bytes in UTF-8");
        }
    }

    /** Creates a registration without an owner. */
    public Registration(int id, PublicKey key, String name, Rights rights, boolean active, long configuration) {
        this(id, key, name, rights, active, configuration, "");
    }

    public Registration withConfiguration(long number) {
        return new Registration(id, key, name, rights, active, number, owner);
    }

    public boolean isAdministrator() {
        return id >= Administrators.FIRST_ID;
    }

    /** Returns whether the scheme accepts the key. Signature verification requires this, so registration checks it. */
    boolean hasValidKey(SignatureScheme scheme) {
        return isValidKey(key, scheme);
    }

    public static boolean isValidKey(PublicKey key, SignatureScheme scheme) {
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
        out.u8(flagsOf(rights) | (owner.isEmpty() ? 0 : HAS_OWNER_FLAG));
        out.list(rights.prefixes(), out::bytes);
        putOperations(out, rights);
        out.bool(active);
        out.i64(configuration);
        if (!owner.isEmpty()) {
            out.bytes(Bytes.utf8(owner));
        }
    }

    /**
     * Decodes a registration.
     *
     * @throws IllegalArgumentException if a decoded value is invalid
     */
    public static Registration read(WireReader in) {
        int id = in.u32("id", Administrators.LAST_ID);
        PublicKey key = readKey(in);
        Bytes text = in.bytes("name", NAME_BYTES_MAX);
        String name = text.toUtf8();
        if (!Bytes.utf8(name).equals(text)) {
            throw new IllegalArgumentException("name: expected UTF-8");
        }
        int flags = in.u8("flags", 1 | HAS_OWNER_FLAG | HAS_OPERATIONS_FLAG);
        return new Registration(
                id,
                key,
                name,
                readRights(in, flags, readPrefixes(in)),
                in.bool("active"),
                in.i64("number"),
                (flags & HAS_OWNER_FLAG) == 0 ? "" : readOwner(in));
    }

    private static String readOwner(WireReader in) {
        String owner = in.bytes("owner", NAME_BYTES_MAX).toUtf8();
        if (!owner.matches("[a-z0-9-]+")) {
            throw new IllegalArgumentException("owner: expected the name of an organization");
        }
        return owner;
    }

    static List<Bytes> readPrefixes(WireReader in) {
        return in.list("prefixes", PREFIXES_MAX, Integer.BYTES + 1, () -> in.bytes("prefix", PREFIX_BYTES_MAX));
    }

    /** Returns the lowest feature level at which every replica can decode these rights, or 0 for any level. */
    public static int featureLevelOf(Rights rights) {
        return rights.operations().stream()
                .mapToInt(Registration::featureLevelOf)
                .max()
                .orElse(0);
    }

    /** Returns the lowest feature level that accepts the name of an operation. */
    public static int featureLevelOf(String operation) {
        boolean isShortAscii = SHORT_ASCII_OPERATION.matcher(operation).matches();
        return (isShortAscii ? Feature.OPERATION_LIMITS : Feature.UNICODE_OPERATIONS).level();
    }

    /** Returns the byte that holds the read-only flag in each encoding of rights. */
    public static int flagsOf(Rights rights) {
        return (rights.readOnly() ? 1 : 0) | (rights.operations().isEmpty() ? 0 : HAS_OPERATIONS_FLAG);
    }

    /** Reads the result of {@link #flagsOf}. */
    public static int readFlags(WireReader in) {
        int flags = in.u8("readOnly", 1 | HAS_OPERATIONS_FLAG);
        if ((flags & HAS_OWNER_FLAG) != 0) {
            throw new MalformedMessage(MalformedMessage.Reason.OUT_OF_RANGE, "readOnly: unknown flag");
        }
        return flags;
    }

    /** Ends an encoding of rights, whose flags and prefixes the caller has written. */
    public static void putOperations(WireWriter out, Rights rights) {
        if (!rights.operations().isEmpty()) {
            out.list(rights.operations(), name -> out.bytes(Bytes.utf8(name)));
        }
    }

    /** Completes rights with the operations that their flags announce. */
    public static Rights readRights(WireReader in, int flags, List<Bytes> prefixes) {
        Rights rights = new Rights((flags & 1) != 0, prefixes);
        return (flags & HAS_OPERATIONS_FLAG) == 0
                ? rights
                : rights.withStoredOperations(in.list(
                        "operations",
                        OPERATIONS_MAX,
                        1,
                        () -> in.bytes("operation", OPERATION_BYTES_MAX).toUtf8()));
    }

    public static void putKey(WireWriter out, PublicKey key) {
        out.raw(key.encoded().toByteArray());
    }

    public static PublicKey readKey(WireReader in) {
        return new PublicKey(in.digest("key").toBytes());
    }
}

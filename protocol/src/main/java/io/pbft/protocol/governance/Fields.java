package io.pbft.protocol.governance;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signature;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;

/** Encodes the fields of the signed formats, and restricts their text so that it cannot disguise the signed data. */
final class Fields {
    private static final int TEXT_BYTES_MAX = 1_024;

    private Fields() {}

    static void requireOrganizationName(String name) {
        require(
                name,
                "[a-z][a-z0-9-]{0,31}",
                "an organization's name has 1 to 32 lower-case letters, digits and hyphens, and starts with a letter");
    }

    /** Accepts the empty name too, because the clients of a cluster that adopted its charter have no owner. */
    static void requireOwner(String owner) {
        if (!owner.isEmpty()) {
            requireOrganizationName(owner);
        }
    }

    static void requireServiceName(String name) {
        require(name, "[a-z0-9-]{1,32}", "a service's name has 1 to 32 lower-case letters, digits and hyphens");
    }

    static void requireAddress(String host, int port) {
        require(
                host,
                "[a-z0-9._-]{1,253}|[0-9a-f:.]{2,45}|\\[[0-9a-f:.]{2,45}]",
                "a host is an IP address or a name in lower-case ASCII");
        requireRange("port", port, 1, 65_535);
    }

    static void requireReplicaId(int id) {
        requireRange("replica ID", id, 0, Limits.REPLICAS_MAX - 1);
    }

    static void requireClientId(int id) {
        requireRange("client ID", id, 0, Limits.CLIENTS_MAX - 1);
    }

    static void requireRange(String field, long value, long min, long max) {
        if (value < min || value > max) {
            throw new IllegalArgumentException(field + ": expected " + min + " to " + max + ", found " + value);
        }
    }

    static void require(String text, String pattern, String rule) {
        if (!text.matches(pattern)) {
            throw new IllegalArgumentException(rule + ", found \"" + text.replaceAll("[^ -~]", "?") + "\"");
        }
    }

    /** Writes each value in the encoding of its type. */
    static void put(WireWriter out, Object... values) {
        for (Object value : values) {
            if (value instanceof Integer number) {
                out.u32(number);
            } else if (value instanceof Long number) {
                out.i64(number);
            } else if (value instanceof String text) {
                out.bytes(Bytes.utf8(text));
            } else if (value instanceof PublicKey key) {
                Registration.putKey(out, key);
            } else if (value instanceof Digest digest) {
                out.digest(digest);
            } else if (value instanceof JarVersion jar) {
                jar.put(out);
            } else if (value instanceof Signature signature) {
                out.signature(signature);
            } else if (value instanceof Grant grant) {
                grant.put(out);
            } else if (value instanceof Rights rights) {
                out.list(rights.prefixes(), out::bytes);
                out.u8(Registration.flagsOf(rights));
                Registration.putOperations(out, rights);
            } else {
                ((ClientRecord) value).put(out);
            }
        }
    }

    static int number(WireReader in) {
        return in.u32("number", Integer.MAX_VALUE);
    }

    static PublicKey key(WireReader in) {
        return Registration.readKey(in);
    }

    static Rights rights(WireReader in) {
        List<Bytes> prefixes =
                list(in, Registration.PREFIXES_MAX, each -> each.bytes("prefix", Registration.PREFIX_BYTES_MAX));
        return Registration.readRights(in, Registration.readFlags(in), prefixes);
    }

    static String text(WireReader in) {
        Bytes encoded = in.bytes("text", TEXT_BYTES_MAX);
        if (!Bytes.utf8(encoded.toUtf8()).equals(encoded)) {
            throw new IllegalArgumentException("text: expected UTF-8");
        }
        return encoded.toUtf8();
    }

    static <T> List<T> list(WireReader in, int countMax, Function<WireReader, T> reader) {
        return in.list("list", countMax, 1, () -> reader.apply(in));
    }

    static Bytes encode(Consumer<WireWriter> writer) {
        WireWriter out = new WireWriter();
        writer.accept(out);
        return out.toBytes();
    }

    /** Returns a digest that no other format can have, because each format has its own domain. */
    static Digest digest(String domain, Consumer<WireWriter> writer) {
        return Digest.of(encode(out -> put(out, domain)).concat(encode(writer)));
    }

    static <T> T decode(Bytes encoding, Function<WireReader, T> reader) {
        WireReader in = new WireReader(encoding);
        try {
            T value = reader.apply(in);
            in.requireEnd();
            return value;
        } catch (IllegalArgumentException e) {
            throw new MalformedMessage(MalformedMessage.Reason.OUT_OF_RANGE, String.valueOf(e.getMessage()));
        }
    }
}

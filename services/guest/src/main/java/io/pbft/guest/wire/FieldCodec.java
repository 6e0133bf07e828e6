package io.pbft.guest.wire;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/** Encodes the composite fields that the guest service uses in requests, results and stored records. */
public final class FieldCodec {
    private FieldCodec() {}

    public static Bytes encode(Consumer<WireWriter> fields) {
        WireWriter out = new WireWriter();
        fields.accept(out);
        return out.toBytes();
    }

    /** Decodes a value that occupies all of {@code bytes}. */
    public static <T> T decode(Bytes bytes, Function<WireReader, T> fields) {
        WireReader in = WireReader.ofViews(bytes);
        T value = fields.apply(in);
        in.requireEnd();
        return value;
    }

    public static void putText(WireWriter out, String text) {
        out.bytes(Bytes.utf8(text));
    }

    /** Rejects invalid UTF-8, because Java versions may differ in how they replace it. */
    public static String readText(WireReader in, String field) {
        Bytes bytes = in.bytes(field, GuestLimits.STRING_BYTES_MAX);
        String text = bytes.toUtf8();
        if (text.indexOf('\0') >= 0 || !Bytes.utf8(text).equals(bytes)) {
            throw new IllegalArgumentException("Invalid " + field + ". Use UTF-8 text without NUL characters");
        }
        return text;
    }

    public static void putStrings(WireWriter out, List<String> words) {
        putList(out, words, word -> putText(out, word));
    }

    public static List<String> readStrings(WireReader in, String field) {
        return readList(in, field, GuestLimits.ARGUMENTS_MAX, () -> readText(in, field));
    }

    public static <T> void putList(WireWriter out, List<T> elements, Consumer<T> element) {
        out.u32(elements.size());
        elements.forEach(element);
    }

    public static <T> List<T> readList(WireReader in, String field, int max, Supplier<T> element) {
        int count = in.elementCount(field, max, 1);
        List<T> elements = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            elements.add(element.get());
        }
        return elements;
    }

    /** Reads any non-negative {@code int}. */
    public static int readNonNegativeInt(WireReader in, String field) {
        return in.u32(field, Integer.MAX_VALUE);
    }
}

package io.pbft.replica.outcome;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Service;
import java.util.HexFormat;

/** Shows the operations, keys and values of a user's service as short, printable ASCII text. */
public final class ValueText {
    private static final int SHOWN_BYTES_MAX = 120;

    private ValueText() {}

    /** Shows the start of an operation or key, without the prefix of its service. */
    public static String of(Bytes value) {
        return excerpt(Service.withoutPrefix(value), 0);
    }

    /** Shows the part of a value in which it first differs from another value. */
    public static String atDifference(Bytes value, Bytes other) {
        int position = value.asReadOnlyBuffer().mismatch(other.asReadOnlyBuffer());
        boolean fit = Math.max(value.size(), other.size()) <= SHOWN_BYTES_MAX;
        return excerpt(value, fit ? 0 : Math.max(0, position - SHOWN_BYTES_MAX / 2));
    }

    private static String excerpt(Bytes value, int start) {
        int end = Math.min(value.size(), start + SHOWN_BYTES_MAX);
        String quote = value.startsWith(Bytes.utf8("{\"")) ? "" : "\"";
        StringBuilder text = new StringBuilder(start > 0 ? "..." : "").append(quote);
        for (byte b : value.slice(start, end).toByteArray()) {
            text.append(
                    b >= ' ' && b <= '~'
                            ? Character.toString(b)
                            : "\\x" + HexFormat.of().toHexDigits(b));
        }
        return text + quote + (end < value.size() ? "..." : "");
    }
}

package io.pbft.replica.table;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.service.rules.FormatMeter;
import io.pbft.replica.limits.CallContext;
import java.util.Base64;

/**
 * Converts between a cursor and its position, which is the remaining parts of a visited key and a zero byte. From feature
 * level 8 on, a tag precedes the position. Its first byte occurs in no key, so an earlier cursor is recognizable.
 *
 * @param entries the prefix of all keys of the table or index
 * @param parts the number of parts in a position
 */
record Cursors(Bytes entries, boolean isDescending, int parts) {
    private static final int DIGEST_BYTES = 5;

    /** This message becomes a replicated result, so it must not change. */
    private static final String INVALID = "the cursor is invalid. Pass the field next of the previous page";

    String encode(Bytes position) {
        Bytes cursor = CallContext.current().checksRanges() ? tag().concat(position) : position;
        return Base64.getUrlEncoder().withoutPadding().encodeToString(cursor.toByteArray());
    }

    /** Returns an empty position for an empty cursor, which requests the first page. */
    Bytes decode(String cursor) {
        FormatMeter.charge(cursor.length() / 2);
        Bytes decoded;
        try {
            decoded = Bytes.wrap(Base64.getUrlDecoder().decode(cursor));
        } catch (IllegalArgumentException e) {
            // The JDK's message may differ between replicas.
            throw new IllegalArgumentException(INVALID, e);
        }
        if (decoded.isEmpty() || !CallContext.current().checksRanges()) {
            return decoded;
        }
        Bytes tag = tag();
        Bytes position = decoded.startsWith(tag) ? decoded.view(tag.size(), decoded.size()) : decoded;
        String text = position.toUtf8();
        if (position.startsWith(Range.HIGHEST)
                || !text.endsWith(PartType.END + '\0')
                || PartType.count(text) != parts) {
            throw new IllegalArgumentException(INVALID + " of the same query");
        }
        return position;
    }

    private Bytes tag() {
        Digest digest = Digest.of(isDescending ? entries.concat(Range.HIGHEST) : entries);
        return Range.HIGHEST.concat(digest.toBytes().view(0, DIGEST_BYTES));
    }
}

package io.pbft.protocol.service;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.service.rules.FormatMeter;
import java.util.Collection;
import java.util.Map;
import org.jetbrains.annotations.ApiStatus;
import org.jspecify.annotations.Nullable;

/**
 * Internal. The output of {@link Format#exactJson}, which keeps an oversized value from exhausting the heap.
 *
 * <p>For a jar with feature level 5, encoding fails at the size limit. For an earlier jar, the replicated error names the full
 * size and follows other checks, such as that of the quota. Its encoding therefore continues without retaining the text, and
 * returns a placeholder that exceeds every size limit.
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public final class BoundedEncoding {
    /** The most text that an encoding retains if no lower limit applies. */
    static final int RETAINED_MAX = 8 << 20;

    /** The last placeholder of this thread, and the size that it stands for. */
    private static final ThreadLocal<Map.Entry<Bytes, Long>> OMITTED = new ThreadLocal<>();

    private final StringBuilder text = new StringBuilder(128);
    private final FormatMeter.@Nullable Call meter = FormatMeter.get();
    private final int bytesMax;
    private final boolean mayOmit;
    private boolean failsAtLimit = meter != null;
    private boolean isOperation;
    private long omittedBytes;

    BoundedEncoding(int bytesMax, boolean mayOmit) {
        this.bytesMax = bytesMax;
        this.mayOmit = mayOmit;
    }

    /** Encodes a value in an exact format. The caller must still check the result with {@link #sizeOf}. */
    public static <T> Bytes encode(Format<T> format, T value, int bytesMax) {
        return ((ExactJsonFormat<T>) format).encode(value, new BoundedEncoding(bytesMax, true));
    }

    /** Encodes a value that a layer may still compress or split, and fails beyond 8 MiB. */
    public static <T> Bytes encodeForLayer(Format<T> format, T value) {
        BoundedEncoding out = new BoundedEncoding(RETAINED_MAX, false);
        out.failsAtLimit = true;
        return ((ExactJsonFormat<T>) format).encode(value, out);
    }

    /** Encodes a client's operation. An exact format fails at the size limit, before it copies the rest of the value. */
    public static <T> Bytes encodeOperation(Format<T> format, T value) {
        if (!(format instanceof ExactJsonFormat<T> exact)) {
            return format.encode(value);
        }
        BoundedEncoding out = new BoundedEncoding(Limits.OPERATION_BYTES_MAX, false);
        out.failsAtLimit = true;
        out.isOperation = true;
        return exact.encode(value, out);
    }

    /** Returns the size of any bytes, or the size of the value that a placeholder stands for. */
    @SuppressWarnings("ReferenceEquality") // A client could forge the content of a placeholder.
    public static long sizeOf(Bytes bytes) {
        Map.Entry<Bytes, Long> omitted = OMITTED.get();
        return omitted != null && omitted.getKey() == bytes ? omitted.getValue() : bytes.size();
    }

    /** Fails an operation before a part that cannot fit is converted. In a replica, that would change the charged steps. */
    void reserveFor(@Nullable Object part) {
        if (!isOperation) {
            return;
        }
        if (part instanceof String string) {
            reserve(string.length());
        } else if (part instanceof Bytes bytes) {
            reserve(bytes.size());
        } else if (part instanceof byte[] array) {
            reserve(array.length);
        } else if (part instanceof Collection<?> elements) {
            reserve(elements.size());
        } else if (part instanceof Map<?, ?> entries) {
            reserve(entries.size());
            entries.keySet().forEach(this::reserveFor);
        }
    }

    /** Fails an encoding of feature level 5 unless this many more characters fit. */
    void reserve(int length) {
        if (failsAtLimit && length > bytesMax - text.length()) {
            throw new ExactCodecs.Mismatch("It has more than " + bytesMax + " bytes of JSON. Split it into parts.");
        }
    }

    @CanIgnoreReturnValue
    BoundedEncoding append(String part) {
        reserve(part.length());
        if (meter != null) {
            meter.charge(FormatMeter.FIELD_STEPS + part.length() / 2);
        } else if (mayOmit && text.length() > RETAINED_MAX && !part.isEmpty()) {
            omittedBytes += Bytes.utf8(text.toString()).size();
            text.setLength(0);
            if (omittedBytes > Integer.MAX_VALUE) {
                // No heap let an earlier release compute a result for this value.
                throw new ExactCodecs.Mismatch("It has more than 2 GiB of JSON. Split it into parts.");
            }
        }
        text.append(part);
        return this;
    }

    @CanIgnoreReturnValue
    BoundedEncoding append(char punctuation) {
        text.append(punctuation);
        return this;
    }

    char last() {
        return text.charAt(text.length() - 1);
    }

    Bytes toBytes() {
        Bytes bytes = Bytes.utf8(text.toString());
        if (omittedBytes == 0) {
            return bytes;
        }
        Bytes placeholder = Bytes.wrap(new byte[Math.max(Limits.RESULT_BYTES_MAX, Limits.VALUE_BYTES_MAX) + 1]);
        OMITTED.set(Map.entry(placeholder, omittedBytes + bytes.size()));
        return placeholder;
    }
}

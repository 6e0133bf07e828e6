package io.pbft.protocol.service.rules;

import io.pbft.crypto.Bytes;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.temporal.Temporal;
import java.time.temporal.TemporalAmount;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * Internal. Charges the work of formats and tables to the current call of a jar with feature level 5 or higher. The prices
 * decide replicated results, so changing one needs a new level. The benchmark {@code steps} compares them with CPU time.
 */
public final class FormatMeter {
    /** Exceeds every limit. */
    public static final long ALL_STEPS = Long.MAX_VALUE;

    public static final int ELEMENT_STEPS = 20;
    public static final int FIELD_STEPS = 4;
    public static final int TIME_STEPS = 150;
    private static final int CONVERSION_STEPS = 30;

    /** Only a number with an exponent of more than three digits can be decoded to more digits than this. */
    private static final int DIGITS_MAX = 3_000;

    private static final ThreadLocal<@Nullable Call> CURRENT = new ThreadLocal<>();

    /** The part of a thread's call context that formats need. The service API extends it with the rest. */
    public interface Call {
        /** Returns the feature level of the running jar's activation, or 0 outside a jar with limits. */
        int level();

        /** Adds steps, and throws an {@link Error} at the limit. */
        void charge(long steps);
    }

    private FormatMeter() {}

    /** Gives this thread its context, unless it has one. A running service therefore cannot replace it. */
    public static void bind(@Nullable Call context) {
        if (CURRENT.get() == null) {
            CURRENT.set(context);
        }
    }

    public static @Nullable Call context() {
        return CURRENT.get();
    }

    /** Returns this thread's context, or null unless it is running a jar that has {@link JarBehavior#METERED_DATA}. */
    public static @Nullable Call get() {
        Call call = CURRENT.get();
        return call != null && JarBehavior.METERED_DATA.appliesAt(call.level()) ? call : null;
    }

    public static void charge(long steps) {
        Call call = get();
        if (call != null) {
            call.charge(steps);
        }
    }

    /** Charges for converting a value to or from text, beyond the price of that text. */
    public static void chargeScalar(@Nullable Object value) {
        if (value instanceof String || value instanceof Long || value instanceof Integer) {
            return;
        }
        if (value instanceof BigInteger whole) {
            chargeScalar(new BigDecimal(whole));
        } else if (value instanceof BigDecimal number) {
            // An addition expands the exponent into digits, and stripping or dividing these takes quadratic time.
            long digits = number.unscaledValue().bitLength() / 3 + Math.abs((long) number.scale());
            charge(digits > DIGITS_MAX ? ALL_STEPS : CONVERSION_STEPS + digits * digits / 8);
        } else if (value instanceof Bytes bytes) {
            charge(bytes.size() / 2);
        } else if (value instanceof byte[] bytes) {
            charge(bytes.length / 2);
        } else if (value instanceof Double || value instanceof Float || value instanceof UUID) {
            charge(CONVERSION_STEPS);
        } else if (value instanceof Temporal || value instanceof TemporalAmount) {
            charge(TIME_STEPS);
        }
    }
}

package io.pbft.protocol.service;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.rules.FormatMeter;
import io.pbft.protocol.service.rules.JarBehavior;
import java.io.ByteArrayOutputStream;

/** Charges for JSON text before it is parsed or buffered. The sum does not depend on how Jackson divides its output. */
final class MeteredJson extends ByteArrayOutputStream {
    private static final int UNITS_PER_STEP = 4;
    static final int CHEAP_DIGITS = 14;

    private long units;
    private long writtenBytes;
    private int depth;
    private int digits;
    private boolean inString;
    private boolean escaped;

    static void chargeInput(Bytes json) {
        if (JarBehavior.METERED_DATA.applies()) {
            new MeteredJson().charge(json);
        }
    }

    /**
     * Charges as much as {@link #chargeInput} for valid JSON in ASCII that has no escape and no long number.
     *
     * @param stringBytes the bytes that follow the opening quotes, up to and including the closing ones
     * @param elements the number of opening brackets and commas
     * @param elementLevels the sum of their depths
     */
    static void chargePlainInput(int size, int stringBytes, int elements, int elementLevels) {
        if (JarBehavior.METERED_DATA.applies()) {
            long steps = 2L * (size - stringBytes - elements)
                    + (long) FormatMeter.ELEMENT_STEPS * elements
                    + 2L * elementLevels;
            FormatMeter.charge(steps + 2L * stringBytes / UNITS_PER_STEP);
        }
    }

    @Override
    public synchronized void write(byte[] bytes, int offset, int length) {
        if (JarBehavior.METERED_DATA.applies()) {
            writtenBytes += length;
            FormatMeter.charge(writtenBytes > BoundedEncoding.RETAINED_MAX ? FormatMeter.ALL_STEPS : 0);
            charge(Bytes.wrap(bytes).view(offset, offset + length));
        }
        super.write(bytes, offset, length);
    }

    private void charge(Bytes json) {
        for (int i = 0; i < json.size(); i++) {
            units += unitsOf(json.get(i));
        }
        FormatMeter.charge(units / UNITS_PER_STEP);
        units %= UNITS_PER_STEP;
    }

    private int unitsOf(byte next) {
        if (next == 0) {
            // The older formats accept UTF-16 and UTF-32, whose nesting this method cannot follow.
            return UNITS_PER_STEP * JsonLimits.DEPTH_MAX;
        } else if (inString) {
            inString = escaped || next != '"';
            escaped = !escaped && next == '\\';
            return escaped || next < 0 ? UNITS_PER_STEP : 2;
        }
        inString = next == '"';
        boolean opens = next == '[' || next == '{';
        depth = Math.max(0, depth + (opens ? 1 : next == ']' || next == '}' ? -1 : 0));
        digits = next >= '0' && next <= '9' ? digits + 1 : 0;
        // Each enclosing level may copy or hash an element again.
        int steps = opens || next == ',' ? FormatMeter.ELEMENT_STEPS + 2 * depth : digits > CHEAP_DIGITS ? 8 : 2;
        return UNITS_PER_STEP * steps;
    }
}

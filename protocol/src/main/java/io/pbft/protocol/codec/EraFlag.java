package io.pbft.protocol.codec;

import io.pbft.protocol.MalformedMessage.Reason;
import io.pbft.protocol.wire.WireReader;

/** Defines the encoding of the optional era in a READ-REQUEST or FOLLOW. */
final class EraFlag {
    /** Added to the first flag of a READ-REQUEST or FOLLOW that names an era. */
    static final int HAS_ERA = 2;

    private EraFlag() {}

    /** Reads the era if {@code flags} announces it, and otherwise returns 0. */
    static long readEra(WireReader in, int flags) {
        long era = flags >= HAS_ERA ? in.i64("era") : 0;
        if (flags >= HAS_ERA && era == 0) {
            throw in.malformed(Reason.OUT_OF_RANGE, "era", "1 or more", era);
        }
        return era;
    }
}

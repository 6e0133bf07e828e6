package io.pbft.guest.cpu.assembler;

import java.util.Random;

/** Random register values that favor the corner cases of integer and floating-point arithmetic. */
final class RandomOperands {
    private RandomOperands() {}

    static long next(Random random) {
        return switch (random.nextInt(8)) {
            case 0 -> (random.nextBoolean() ? 1L : -1L) * ((1L << (random.nextInt(9) * 8 - 1)) + random.nextInt(3) - 1);
            case 1 -> random.nextInt(4) == 0 ? random.nextInt(3) - 1 : random.nextLong() >> random.nextInt(64);
            case 2, 3, 4 -> 0xffff_ffff_0000_0000L | floatingPoint(random, 8, 23);
            default -> floatingPoint(random, 11, 52);
        };
    }

    private static long floatingPoint(Random random, int exponentBits, int fractionBits) {
        int max = (1 << exponentBits) - 1;
        int bias = max / 2;
        int exponent = switch (random.nextInt(10)) {
            case 0 -> 0;
            case 1 -> random.nextInt(3);
            case 2 -> max - random.nextInt(3);
            case 3 -> random.nextInt(max);
            // The limits of the integer types.
            case 4 -> bias + 30 + 32 * random.nextInt(2) + random.nextInt(3);
            // The limits of single precision.
            case 5 -> bias + (random.nextBoolean() ? 127 : -127 + random.nextInt(2));
            case 6 -> bias - 60 + random.nextInt(120);
            default -> bias - 2 + random.nextInt(4);
        };
        long fraction = switch (random.nextInt(6)) {
            case 0 -> 0;
            case 1 -> random.nextInt(5) - 2;
            case 2 -> -1L << random.nextInt(fractionBits);
            case 3 -> 1L << random.nextInt(fractionBits);
            default -> random.nextLong();
        };
        return ((long) random.nextInt(2) << exponentBits | exponent) << fractionBits
                | (fraction & ((1L << fractionBits) - 1));
    }
}

package io.pbft.guest.cpu;

/**
 * IEEE 754 arithmetic on the bit patterns of one format, with RISC-V's rounding modes, flags and canonical NaN.
 *
 * <p>A finite value other than zero is unpacked to {@code significand * 2^exponent}, with the leading one in bit 62. If an
 * intermediate result loses bits, its lowest bit is set (the "sticky" bit), which is enough to round it correctly.
 */
final class SoftFloat {
    static final int NEAREST_EVEN = 0;
    static final int TOWARD_ZERO = 1;
    static final int DOWN = 2;
    static final int UP = 3;
    static final int NEAREST_AWAY = 4;

    static final int INEXACT = 1;
    static final int UNDERFLOW = 2;
    static final int OVERFLOW = 4;
    static final int DIVISION_BY_ZERO = 8;
    static final int INVALID = 16;

    final long sign;
    final long one;
    final long nan;
    private final long infinity;
    private final int fractionBits;
    private final int bias;

    /** The rounding mode of the next operation. */
    int rounding;
    /** The flags that operations have raised. */
    int flags;

    SoftFloat(int exponentBits, int fractionBits) {
        this.fractionBits = fractionBits;
        bias = (1 << (exponentBits - 1)) - 1;
        sign = 1L << (exponentBits + fractionBits);
        one = (long) bias << fractionBits;
        infinity = sign - (1L << fractionBits);
        nan = infinity | 1L << (fractionBits - 1);
    }

    long add(long a, long b) {
        return multiplyAdd(a, one, b);
    }

    long multiply(long a, long b) {
        // Adding a zero with the sign of the product changes nothing in any rounding mode.
        return multiplyAdd(a, b, (a ^ b) & sign);
    }

    /** Returns {@code a * b + c}, rounded once. */
    long multiplyAdd(long a, long b, long c) {
        long productSign = (a ^ b) & sign;
        boolean zeroProduct = isZero(a) || isZero(b);
        boolean infiniteProduct = isInfinite(a) || isInfinite(b);
        if (isNan(a) || isNan(b) || isNan(c) || (zeroProduct && infiniteProduct)) {
            return nan(isSignaling(a) || isSignaling(b) || isSignaling(c) || (zeroProduct && infiniteProduct));
        } else if (infiniteProduct) {
            return isInfinite(c) && (c & sign) != productSign ? nan(true) : productSign | infinity;
        } else if (zeroProduct || isInfinite(c)) {
            return isZero(c) && c != productSign ? cancelled() : c;
        }
        Wide product = Wide.product(significand(a), significand(b));
        int exponent = exponent(a) + exponent(b);
        if (isZero(c)) {
            return round(productSign, product, exponent);
        }
        // Both terms have their leading one in bit 124 or 125, so the sum cannot overflow.
        Wide addend = new Wide(significand(c) >>> 2, 0);
        int addendExponent = exponent(c) - 62;
        int common = Math.max(exponent, addendExponent);
        addend = addend.shiftRight(common - addendExponent);
        Wide sum = product.shiftRight(common - exponent).plus((c & sign) == productSign ? addend : addend.negated());
        if ((sum.high | sum.low) == 0) {
            return cancelled();
        }
        return sum.high < 0 ? round(productSign ^ sign, sum.negated(), common) : round(productSign, sum, common);
    }

    long divide(long a, long b) {
        long resultSign = (a ^ b) & sign;
        if (isNan(a) || isNan(b)) {
            return nan(isSignaling(a) || isSignaling(b));
        } else if (isInfinite(a)) {
            return isInfinite(b) ? nan(true) : resultSign | infinity;
        } else if (isZero(a) || isInfinite(b)) {
            return isZero(b) ? nan(true) : resultSign;
        } else if (isZero(b)) {
            flags |= DIVISION_BY_ZERO;
            return resultSign | infinity;
        }
        // Long division of 53-bit numbers, which leaves room for 10 bits of the quotient in each step.
        long divisor = significand(b) >>> 10;
        long remainder = significand(a) >>> 10;
        long quotient = 0;
        for (int i = 0; i < 6; i++) {
            quotient = (quotient << 10) + (remainder << 10) / divisor;
            remainder = (remainder << 10) % divisor;
        }
        return round(resultSign, quotient | sticky(remainder), exponent(a) - exponent(b) - 60);
    }

    long squareRoot(long a) {
        if (isZero(a) || a == infinity) {
            return a;
        } else if (isNan(a) || isNegative(a)) {
            return nan(!isNan(a) || isSignaling(a));
        }
        int odd = exponent(a) & 1;
        long digits = significand(a) << odd;
        // Find the integer root of digits * 2^48. The estimate is off by at most 8, so the remainder fits into a long.
        long root = (long) (StrictMath.sqrt((double) (digits >>> 2)) * 0x1p25) + 8;
        long remainder = (digits << 48) - root * root;
        while (remainder < 0) {
            root--;
            remainder += 2 * root + 1;
        }
        return round(0, root | sticky(remainder), (exponent(a) - odd - 48) / 2);
    }

    /** Converts a value of the other format to this one. */
    long convert(SoftFloat from, long a) {
        long resultSign = from.isNegative(a) ? sign : 0;
        if (from.isNan(a)) {
            return nan(from.isSignaling(a));
        } else if (from.isZero(a) || from.isInfinite(a)) {
            return from.isZero(a) ? resultSign : resultSign | infinity;
        }
        return round(resultSign, from.significand(a), from.exponent(a));
    }

    long fromInteger(long value, boolean signed) {
        boolean negative = signed && value < 0;
        return value == 0 ? 0 : round(negative ? sign : 0, new Wide(0, negative ? -value : value), 0);
    }

    /** Rounds to an integer from {@code min} to {@code max}, and saturates. {@code max} is unsigned. */
    long toInteger(long a, long min, long max) {
        if (isZero(a)) {
            return 0;
        }
        boolean negative = isNegative(a) && !isNan(a);
        int exponent = exponent(a);
        if (exponent <= 1) {
            long magnitude = exponent >= 0 ? significand(a) << exponent : roundOff(negative, significand(a), -exponent);
            if (Long.compareUnsigned(magnitude, negative ? -min : max) <= 0) {
                flags |= exponent < 0 && losesBits(significand(a), -exponent) ? INEXACT : 0;
                return negative ? -magnitude : magnitude;
            }
        }
        flags |= INVALID;
        return negative ? min : max;
    }

    boolean equal(long a, long b) {
        flags |= isSignaling(a) || isSignaling(b) ? INVALID : 0;
        return !isNan(a) && (a == b || isZero(a | b));
    }

    boolean less(long a, long b, boolean orEqual) {
        if (isNan(a) || isNan(b)) {
            flags |= INVALID;
            return false;
        }
        return equal(a, b) ? orEqual : rank(a) < rank(b);
    }

    long minOrMax(long a, long b, boolean max) {
        flags |= isSignaling(a) || isSignaling(b) ? INVALID : 0;
        if (isNan(a) || isNan(b)) {
            return !isNan(a) ? a : !isNan(b) ? b : nan;
        }
        return (rank(a) > rank(b)) == max ? a : b;
    }

    /** Returns the mask of {@code fclass}. */
    long classify(long a) {
        if (isNan(a)) {
            return isSignaling(a) ? 1 << 8 : 1 << 9;
        }
        int size = isZero(a) ? 0 : biasedExponent(a) == 0 ? 1 : isInfinite(a) ? 3 : 2;
        return 1L << (isNegative(a) ? 3 - size : 4 + size);
    }

    private long round(long resultSign, Wide magnitude, int exponent) {
        int excess =
                magnitude.high == 0 ? (int) (magnitude.low >>> 63) : 65 - Long.numberOfLeadingZeros(magnitude.high);
        return round(resultSign, magnitude.shiftRight(excess).low, exponent + excess);
    }

    /** Packs {@code magnitude * 2^exponent}, where the magnitude is positive. */
    private long round(long resultSign, long magnitude, int exponent) {
        boolean negative = resultSign != 0;
        int zeros = Long.numberOfLeadingZeros(magnitude) - 1;
        long significand = magnitude << zeros;
        int biased = exponent - zeros + 62 + bias;
        int shift = 62 - fractionBits;
        boolean tiny = false;
        if (biased <= 0) {
            // RISC-V detects underflow after rounding, as if the exponent were unbounded.
            tiny = biased < 0 || roundOff(negative, significand, shift) < 2L << fractionBits;
            shift += 1 - biased;
            biased = 1;
        }
        if (losesBits(significand, shift)) {
            flags |= tiny ? INEXACT | UNDERFLOW : INEXACT;
        }
        // The leading one, and a carry from rounding, add to the exponent field.
        long bits = ((long) (biased - 1) << fractionBits) + roundOff(negative, significand, shift);
        if (biased > 2 * bias || bits >= infinity) {
            flags |= OVERFLOW | INEXACT;
            bits = rounding == TOWARD_ZERO || rounding == (negative ? UP : DOWN) ? infinity - 1 : infinity;
        }
        return resultSign | bits;
    }

    /** Shifts a positive magnitude right by at least one bit, and rounds. */
    private long roundOff(boolean negative, long magnitude, int shift) {
        if (shift > 63) {
            return roundOff(negative, 1, 63);
        }
        long truncated = magnitude >>> shift;
        long lost = magnitude - (truncated << shift);
        long half = 1L << (shift - 1);
        boolean up = switch (rounding) {
            case NEAREST_EVEN -> lost > half || (lost == half && (truncated & 1) != 0);
            case NEAREST_AWAY -> lost >= half;
            default -> lost != 0 && rounding == (negative ? DOWN : UP);
        };
        return up ? truncated + 1 : truncated;
    }

    private static boolean losesBits(long magnitude, int shift) {
        return Long.numberOfTrailingZeros(magnitude) < shift;
    }

    private static long sticky(long lost) {
        return lost == 0 ? 0 : 1;
    }

    /** Returns the zero that results when two terms cancel exactly. */
    private long cancelled() {
        return rounding == DOWN ? sign : 0;
    }

    private long nan(boolean invalid) {
        flags |= invalid ? INVALID : 0;
        return nan;
    }

    /** Maps values to integers in the same order, with -0 below +0. */
    private long rank(long a) {
        return isNegative(a) ? ~(a & ~sign) : a;
    }

    private int biasedExponent(long a) {
        return (int) ((a & ~sign) >>> fractionBits);
    }

    private long rawSignificand(long a) {
        long implicitOne = 1L << fractionBits;
        return (a & (implicitOne - 1)) | (biasedExponent(a) == 0 ? 0 : implicitOne);
    }

    private long significand(long a) {
        return rawSignificand(a) << (Long.numberOfLeadingZeros(rawSignificand(a)) - 1);
    }

    private int exponent(long a) {
        return Math.max(biasedExponent(a), 1) - bias - fractionBits - Long.numberOfLeadingZeros(rawSignificand(a)) + 1;
    }

    private boolean isNegative(long a) {
        return (a & sign) != 0;
    }

    private boolean isZero(long a) {
        return (a & ~sign) == 0;
    }

    private boolean isInfinite(long a) {
        return (a & ~sign) == infinity;
    }

    private boolean isNan(long a) {
        return (a & ~sign) > infinity;
    }

    private boolean isSignaling(long a) {
        return isNan(a) && (a & nan) != nan;
    }

    /** A 128-bit integer in two's complement. */
    private record Wide(long high, long low) {
        static Wide product(long a, long b) {
            return new Wide(Math.multiplyHigh(a, b), a * b);
        }

        Wide plus(Wide other) {
            long sum = low + other.low;
            return new Wide(high + other.high + Alu.sltu(sum, low), sum);
        }

        Wide negated() {
            return new Wide(low == 0 ? -high : ~high, -low);
        }

        /** Shifts a positive value, and keeps a sticky bit. */
        Wide shiftRight(int shift) {
            if (shift == 0) {
                return this;
            } else if (shift < 64) {
                return new Wide(high >>> shift, high << -shift | low >>> shift | sticky(low << -shift));
            }
            return new Wide(0, high | sticky(low)).shiftRight(Math.min(shift - 64, 63));
        }
    }
}

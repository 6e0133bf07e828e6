package io.pbft.guest.cpu;

/** The integer operations that have no JVM instruction. Translated code calls them by the name of their {@link Op}. */
final class Alu {
    private Alu() {}

    static long slt(long a, long b) {
        return a < b ? 1 : 0;
    }

    static long sltu(long a, long b) {
        return slt(a + Long.MIN_VALUE, b + Long.MIN_VALUE);
    }

    static long mulh(long a, long b) {
        return Math.multiplyHigh(a, b);
    }

    static long mulhsu(long a, long b) {
        return mulh(a, b) + ((b >> 63) & a);
    }

    static long mulhu(long a, long b) {
        return mulhsu(a, b) + ((a >> 63) & b);
    }

    static long div(long a, long b) {
        return b == 0 ? -1 : a / b;
    }

    static long divu(long a, long b) {
        return b == 0 ? -1 : Long.divideUnsigned(a, b);
    }

    static long rem(long a, long b) {
        return b == 0 ? a : a % b;
    }

    static long remu(long a, long b) {
        return b == 0 ? a : Long.remainderUnsigned(a, b);
    }

    static long divw(long a, long b) {
        return (int) b == 0 ? -1 : (int) a / (int) b;
    }

    static long divuw(long a, long b) {
        return (int) div(a & 0xffff_ffffL, b & 0xffff_ffffL);
    }

    static long remw(long a, long b) {
        return (int) b == 0 ? (int) a : (int) a % (int) b;
    }

    static long remuw(long a, long b) {
        return (int) rem(a & 0xffff_ffffL, b & 0xffff_ffffL);
    }
}

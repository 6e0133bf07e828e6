package io.pbft.guest.cpu;

import java.nio.ByteBuffer;

/** The registers of one guest thread (a "hardware thread" in RISC-V terms). */
public final class Hart {
    public static final int RA = 1;
    public static final int SP = 2;
    public static final int TP = 4;
    /** The first argument register. {@code A0 + 1} to {@code A0 + 7} are the other argument registers. */
    public static final int A0 = 10;

    public static final int A7 = 17;
    /** The length of the array that {@link #save} returns. */
    public static final int SAVED_BYTES = 64 * Long.BYTES + 1;

    /** The index of {@code f0} in {@link #registers}. */
    static final int F0 = 32;
    /** The index that the decoder substitutes for a destination of {@code x0}, so that {@code x0} stays zero. */
    static final int DISCARD_REGISTER = 64;

    final long[] registers = new long[DISCARD_REGISTER + 1];
    long pc;
    int fcsr;

    public long get(int register) {
        return registers[register];
    }

    /** Sets an integer register. A write to register 0 is ignored. */
    public void set(int register, long value) {
        registers[register == 0 ? DISCARD_REGISTER : register] = value;
    }

    public long getFloatBits(int register) {
        return registers[F0 + register];
    }

    public void setFloatBits(int register, long bits) {
        registers[F0 + register] = bits;
    }

    public long pc() {
        return pc;
    }

    /** Sets the program counter. As in hardware, the lowest bit is ignored. */
    public void setPc(long address) {
        pc = address & ~1L;
    }

    public int fcsr() {
        return fcsr;
    }

    public void setFcsr(int value) {
        fcsr = value & 0xff;
    }

    /** Returns an independent hart with the same registers. */
    public Hart copy() {
        return restore(save());
    }

    /** Returns the canonical encoding of all registers. */
    public byte[] save() {
        ByteBuffer out = ByteBuffer.allocate(SAVED_BYTES).putLong(pc);
        for (int i = 1; i < DISCARD_REGISTER; i++) {
            out.putLong(registers[i]);
        }
        return out.put((byte) fcsr).array();
    }

    /** Decodes the result of {@link #save}. */
    public static Hart restore(byte[] saved) {
        ByteBuffer in = ByteBuffer.wrap(saved);
        Hart hart = new Hart();
        hart.setPc(in.getLong());
        for (int i = 1; i < DISCARD_REGISTER; i++) {
            hart.registers[i] = in.getLong();
        }
        hart.setFcsr(in.get());
        return hart;
    }
}

package io.pbft.guest.cpu;

import static io.pbft.guest.cpu.Decoder.field;

/** Executes the A extension. Only one hart runs at a time, so plain loads and stores are atomic. */
final class Atomics {
    private static final int SWAP = 1;
    private static final int LOAD_RESERVED = 2;
    private static final int STORE_CONDITIONAL = 3;
    private static final long NO_RESERVATION = -1;

    private long reservation = NO_RESERVATION;

    void clearReservation() {
        reservation = NO_RESERVATION;
    }

    void execute(int bits, Hart hart, Memory memory) {
        int function = bits >>> 27;
        int width = field(bits, 12, 3);
        int rs2 = field(bits, 20, 5);
        boolean defined = function == LOAD_RESERVED ? rs2 == 0 : function <= STORE_CONDITIONAL || function % 4 == 0;
        if (!defined || (width != 2 && width != 3)) {
            throw Fault.ILLEGAL;
        }
        boolean word = width == 2;
        long address = hart.get(field(bits, 15, 5));
        if ((address & (word ? 3 : 7)) != 0) {
            throw new Fault(Trap.MISALIGNED, address);
        }
        long operand = word ? (int) hart.get(rs2) : hart.get(rs2);
        long result;
        if (function == STORE_CONDITIONAL) {
            result = reservation == address ? 0 : 1;
            if (result == 0) {
                store(memory, word, address, operand);
            }
            clearReservation();
        } else {
            result = word ? memory.readInt(address) : memory.readLong(address);
            if (function == LOAD_RESERVED) {
                reservation = address;
            } else {
                store(memory, word, address, applyAmo(function, result, operand));
            }
        }
        hart.set(field(bits, 7, 5), result);
    }

    private static void store(Memory memory, boolean word, long address, long value) {
        if (word) {
            memory.writeInt(address, (int) value);
        } else {
            memory.writeLong(address, value);
        }
    }

    /** Sign extension preserves both the signed and the unsigned order, so this also works for words. */
    private static long applyAmo(int function, long old, long operand) {
        return switch (function) {
            case SWAP -> operand;
            case 0 -> old + operand;
            case 4 -> old ^ operand;
            case 8 -> old | operand;
            case 12 -> old & operand;
            case 16 -> Math.min(old, operand);
            case 20 -> Math.max(old, operand);
            case 24 -> Long.compareUnsigned(old, operand) < 0 ? old : operand;
            default -> Long.compareUnsigned(old, operand) > 0 ? old : operand;
        };
    }
}

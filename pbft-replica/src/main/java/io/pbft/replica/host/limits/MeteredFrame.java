package io.pbft.replica.host.limits;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.rules.InsertionOrderedHashSet;
import io.pbft.protocol.service.rules.InsertionOrderedSet;
import java.lang.reflect.Array;
import java.util.Collection;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * One invocation of a jar's method. The {@link Instrumenter} stores it in a local variable, and inserts the calls of these
 * methods. An exception skips {@link #exit}, so each {@link #call} restores the meter's view of the stack.
 */
public final class MeteredFrame {
    /** A method that counts like its caller, or as variable if a library calls it. */
    static final int ORDINARY = 0;

    /** A method that receives an operation or the state. It is no callback if a layer calls it. */
    static final int HANDLER = 1;

    /** A method whose work may depend on the replica. */
    static final int VARIABLE = 2;

    /** Is added to the kind of a method in {@link AgreedCode}. The sum still fits into a one-byte instruction. */
    static final int AGREED = 3;

    // A callee is in the jar, in a library, a state machine, which may be a layer around a handler, or a logger.
    static final int JAR = 0;
    static final int LIBRARY = 1;
    static final int LAYER = 2;
    static final int LOGGER = 3;

    /** The steps and the depth for the library's frames between a call and its callback. */
    private static final int CALLBACK_COST = 8;

    /** The depth by which variable work may exceed the limit, so that filling a cache cannot fail a deep call. */
    private static final int VARIABLE_DEPTH = 100;

    /** Half the size of an entry in a linked list or a hash table, because a copy into a collection counts twice. */
    private static final int ELEMENT_BYTES = 16;

    private final WorkMeter meter;
    private final int depth;
    private final boolean isVariable;
    private final boolean isAgreed;
    private final int callerDepth;
    private final boolean callerIsVariable;
    private final boolean callerIsAgreed;
    private final int callerCallee;

    private MeteredFrame(WorkMeter meter, int depth, boolean isVariable, boolean isAgreed) {
        this.meter = meter;
        this.depth = depth;
        this.isVariable = isVariable;
        this.isAgreed = isAgreed && meter.isAgreed;
        callerIsAgreed = meter.isAgreed;
        callerDepth = meter.depth;
        callerIsVariable = meter.isVariable;
        callerCallee = meter.callee;
    }

    /** @param size the depth that this method adds */
    public static MeteredFrame enter(int steps, int size, int kind) {
        WorkMeter meter = WorkMeter.charged();
        boolean isCallback = meter.callee == LIBRARY || (meter.callee == LAYER && kind % AGREED != HANDLER);
        int extra = meter.callee == JAR ? 0 : CALLBACK_COST;
        boolean startsVariable = !meter.isVariable && (isCallback || kind % AGREED == VARIABLE);
        int base = startsVariable ? Math.max(0, meter.depth - VARIABLE_DEPTH) : meter.depth;
        MeteredFrame frame =
                new MeteredFrame(meter, base + size + extra, meter.isVariable || startsVariable, kind >= AGREED);
        meter.reach(frame.depth);
        meter.charge(steps + extra, frame.isVariable, frame.isAgreed);
        call(0, JAR, frame);
        return frame;
    }

    public static void exit(MeteredFrame frame) {
        frame.meter.depth = frame.callerDepth;
        frame.meter.isVariable = frame.callerIsVariable;
        frame.meter.isAgreed = frame.callerIsAgreed;
        frame.meter.callee = frame.callerCallee;
    }

    public static MeteredFrame enterInitializer(int steps, int size, int kind) {
        WorkMeter.beginInitializer();
        return enter(steps, size, kind);
    }

    public static void exitInitializer(MeteredFrame frame) {
        frame.meter.endInitializer();
    }

    /** Precedes a call. It never throws, so a {@code finally} block can still release a lock. */
    public static void call(int steps, int callee, MeteredFrame frame) {
        frame.meter.add(steps, frame.isVariable, frame.isAgreed);
        frame.meter.depth = frame.depth;
        frame.meter.isVariable = frame.isVariable;
        frame.meter.isAgreed = frame.isAgreed;
        frame.meter.callee = callee;
    }

    /** Precedes a backward jump. */
    public static void loop(int steps, MeteredFrame frame) {
        frame.meter.charge(steps, frame.isVariable, frame.isAgreed);
    }

    /** Precedes the allocation of an array. */
    public static void allocate(int length, int elementBytes, MeteredFrame frame) {
        frame.meter.charge(Math.max(0, (long) length * elementBytes / WorkMeter.BYTES_PER_STEP), true, frame.isAgreed);
    }

    /** Charges for the given number of copies of a string, an array or a collection. */
    public static void copy(@Nullable Object value, int copies, MeteredFrame frame) {
        if (value instanceof String || value instanceof StringBuilder) {
            // The length of a text is never agreed, because a message for the log may quote the JDK.
            long bytes = (long) ((CharSequence) value).length() * copies * Character.BYTES;
            frame.meter.charge(bytes / WorkMeter.BYTES_PER_STEP, true, false);
        } else if (value instanceof Bytes bytes) {
            allocate(bytes.size(), copies, frame);
        } else if (value instanceof byte[] bytes) {
            allocate(bytes.length, copies, frame);
        } else if (value != null && value.getClass().isArray()) {
            boolean isWide = value instanceof long[] || value instanceof double[];
            allocate(Array.getLength(value), copies * (isWide ? Long.BYTES : Integer.BYTES), frame);
        } else if (value != null && hasKnownSize(value)) {
            allocate(elementsOf(value), copies * ELEMENT_BYTES, frame);
        }
    }

    /** Precedes a call whose size is an argument. */
    public static void sized(@Nullable Object first, @Nullable Object second, int index, MeteredFrame frame) {
        SizedCall call = SizedCall.ALL.get(index);
        frame.meter.charge(call.steps(first, second), true, frame.isAgreed && !call.isText());
    }

    /** A collection of the jar is exempt, because its iterator has probes and its size() may have effects. */
    private static boolean hasKnownSize(Object value) {
        return value instanceof InsertionOrderedSet
                || value.getClass().getClassLoader() == null
                || value.getClass() == InsertionOrderedHashSet.class;
    }

    static int elementsOf(Object value) {
        if (!hasKnownSize(value)) {
            return 0;
        }
        return value instanceof Collection<?> all ? all.size() : value instanceof Map<?, ?> map ? map.size() : 0;
    }
}

package io.pbft.protocol.membership;

import io.pbft.protocol.ProtocolParameters;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.RecordComponent;
import java.util.Arrays;
import java.util.List;

/** Converts {@link ProtocolParameters} to and from an array, in the order of the record's components. */
public final class ParameterValues {
    private static final RecordComponent[] FIELDS = ProtocolParameters.class.getRecordComponents();

    private ParameterValues() {}

    public static List<String> names() {
        return Arrays.stream(FIELDS).map(RecordComponent::getName).toList();
    }

    public static int[] toArray(ProtocolParameters parameters) {
        int[] values = new int[FIELDS.length];
        try {
            for (int i = 0; i < values.length; i++) {
                values[i] = (int) FIELDS[i].getAccessor().invoke(parameters);
            }
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("the accessors of a public record are public", e);
        }
        return values;
    }

    /**
     * Creates parameters from an array.
     *
     * @throws IllegalArgumentException if a value is out of range; the message starts with the field name and a colon
     */
    public static ProtocolParameters fromArray(int[] values) {
        Class<?>[] types = new Class<?>[FIELDS.length];
        Arrays.fill(types, int.class);
        try {
            return ProtocolParameters.class
                    .getDeclaredConstructor(types)
                    .newInstance(Arrays.stream(values).boxed().toArray());
        } catch (InvocationTargetException e) {
            throw new IllegalArgumentException(e.getTargetException().getMessage(), e);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("parameters are ints, all of them", e);
        }
    }
}

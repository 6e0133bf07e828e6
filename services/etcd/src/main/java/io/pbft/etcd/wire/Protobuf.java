package io.pbft.etcd.wire;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.WireFormat;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Encodes and decodes messages as Protocol Buffers. Unknown fields are skipped. */
public final class Protobuf {
    private Protobuf() {}

    /**
     * Decodes a message from a part of an array.
     *
     * @throws MalformedMessageException if the bytes are not such a message
     */
    public static <T> T decode(Class<T> type, byte[] bytes, int offset, int length) {
        try {
            return type.cast(
                    readMessage(CodedInputStream.newInstance(bytes, offset, length), type, 0, new DecodeLimits()));
        } catch (IOException e) {
            throw new MalformedMessageException("invalid Protocol Buffers encoding");
        }
    }

    /** Encodes a message into a new array, and leaves {@code offset} bytes at its start for the caller. */
    public static byte[] encode(Object message, int offset) {
        SizedMessage measured = new SizedMessage(message.getClass(), message);
        byte[] bytes = new byte[offset + measured.size];
        try {
            measured.write(CodedOutputStream.newInstance(bytes, offset, measured.size));
        } catch (IOException e) {
            throw new IllegalStateException("The computed size of " + message.getClass() + " is too small", e);
        }
        return bytes;
    }

    /** Returns the length of a message's encoding. */
    public static int size(Object message) {
        return new SizedMessage(message.getClass(), message).size;
    }

    private static Object readMessage(CodedInputStream in, Class<?> type, int depth, DecodeLimits limits)
            throws IOException {
        limits.count(type, depth);
        Schema schema = Schema.of(type);
        Schema.Builder builder = schema.builder();
        for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
            int index = schema.indexOf(WireFormat.getTagFieldNumber(tag));
            int wireType = WireFormat.getTagWireType(tag);
            if (index < 0) {
                if (!in.skipField(tag)) {
                    throw new IOException("unmatched end of a group");
                }
                continue;
            }
            Field field = schema.field(index);
            if (wireType == wireType(field)) {
                builder.add(index, readValue(in, field, depth, limits));
            } else if (field.repeated() && wireType == WireFormat.WIRETYPE_LENGTH_DELIMITED) {
                int outer = in.pushLimit(in.readRawVarint32());
                while (!in.isAtEnd()) {
                    builder.add(index, readValue(in, field, depth, limits));
                }
                in.popLimit(outer);
            } else {
                throw field.invalidValueException();
            }
        }
        return builder.build();
    }

    private static Object readValue(CodedInputStream in, Field field, int depth, DecodeLimits limits)
            throws IOException {
        return switch (field.kind()) {
            case INT64 -> in.readInt64();
            case BOOL -> in.readBool();
            case ENUM -> field.enumConstant(in.readEnum());
            case BYTES -> Bytes.wrap(in.readByteArray());
            case STRING -> in.readString();
            case MESSAGE -> {
                int outer = in.pushLimit(in.readRawVarint32());
                Object message = readMessage(in, field.type(), depth + 1, limits);
                in.popLimit(outer);
                yield message;
            }
        };
    }

    private static int wireType(Field field) {
        return field.kind().isVarint() ? WireFormat.WIRETYPE_VARINT : WireFormat.WIRETYPE_LENGTH_DELIMITED;
    }

    /** A message with its size. A nested message is preceded by its size, so it must be measured before writing. */
    private static final class SizedMessage {
        private record Entry(int number, Object value) {}

        private final List<Entry> entries = new ArrayList<>();
        private int size;

        SizedMessage(Class<?> type, Object message) {
            Schema schema = Schema.of(type);
            @Nullable Object[] values = schema.values(message);
            for (int i = 0; i < values.length; i++) {
                Object value = values[i];
                if (value != null && schema.field(i).repeated()) {
                    for (Object element : (List<?>) value) {
                        add(schema.field(i), element);
                    }
                } else if (value != null) {
                    add(schema.field(i), value);
                }
            }
        }

        @SuppressWarnings("EnumOrdinal") // The API declares constants in the order of their numbers.
        private void add(Field field, Object value) {
            Object encodable = switch (field.kind()) {
                case INT64, BYTES -> value;
                case BOOL -> (Boolean) value ? 1L : 0L;
                case ENUM -> (long) ((Enum<?>) value).ordinal();
                case STRING -> Bytes.utf8((String) value);
                case MESSAGE -> new SizedMessage(field.type(), value);
            };
            entries.add(new Entry(field.number(), encodable));
            if (encodable instanceof Long number) {
                size += CodedOutputStream.computeInt64Size(field.number(), number);
            } else {
                int length = encodable instanceof Bytes bytes ? bytes.size() : ((SizedMessage) encodable).size;
                size += CodedOutputStream.computeUInt32Size(field.number(), length) + length;
            }
        }

        void write(CodedOutputStream out) throws IOException {
            for (Entry entry : entries) {
                if (entry.value() instanceof Long number) {
                    out.writeInt64(entry.number(), number);
                } else if (entry.value() instanceof Bytes bytes) {
                    out.writeByteArray(entry.number(), bytes.toByteArray());
                } else {
                    SizedMessage nested = (SizedMessage) entry.value();
                    out.writeTag(entry.number(), WireFormat.WIRETYPE_LENGTH_DELIMITED);
                    out.writeUInt32NoTag(nested.size);
                    nested.write(out);
                }
            }
        }
    }
}

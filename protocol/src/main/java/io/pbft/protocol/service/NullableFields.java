package io.pbft.protocol.service;

import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.HashSet;
import java.util.Set;

/**
 * Finds the fields with a {@code Nullable} annotation that reflection cannot see, which is how Kotlin marks {@code String?}.
 * It reads the class file as in chapter 4 of the JVM specification, because ASM refuses class files newer than itself.
 */
final class NullableFields {
    private NullableFields() {}

    /** With {@code onType}, reads the run-time annotations of the fields' types instead, for {@link NestedTypes}. */
    static Set<String> of(Class<?> type, boolean onType) {
        try (InputStream file = type.getResourceAsStream("/" + type.getName().replace('.', '/') + ".class")) {
            return file == null ? Set.of() : read(file.readAllBytes(), onType);
        } catch (IOException e) {
            throw new IllegalArgumentException("Cannot read the class file of " + type.getName() + ".", e);
        }
    }

    private static Set<String> read(byte[] file, boolean onType) throws IOException {
        String attribute = onType ? "RuntimeVisibleTypeAnnotations" : "RuntimeInvisibleAnnotations";
        DataInputStream in = new DataInputStream(new ByteArrayInputStream(file));
        in.skipNBytes(8); // the magic number and the version
        String[] texts = new String[in.readChar()];
        for (int i = 1; i < texts.length; i++) {
            switch (in.readByte()) {
                case 1 -> texts[i] = in.readUTF();
                case 7, 8, 16, 19, 20 -> in.skipNBytes(2);
                case 15 -> in.skipNBytes(3);
                case 5, 6 -> {
                    in.skipNBytes(8);
                    i++; // A long or double occupies two entries.
                }
                default -> in.skipNBytes(4);
            }
        }
        in.skipNBytes(6); // the flags, the class and its superclass
        in.skipNBytes(2L * in.readChar()); // the interfaces
        Set<String> nullable = new HashSet<>();
        for (int fields = in.readChar(); fields > 0; fields--) {
            in.skipNBytes(2); // the flags
            String name = texts[in.readChar()];
            in.skipNBytes(2); // the descriptor
            for (int attributes = in.readChar(); attributes > 0; attributes--) {
                boolean annotations = texts[in.readChar()].equals(attribute);
                int bytes = in.readInt();
                in.skipNBytes(annotations ? 0 : bytes);
                for (int left = annotations ? in.readChar() : 0; left > 0; left--) {
                    int path = onType ? in.readChar() & 0xff : 0; // the target's kind, then the length of its path
                    in.skipNBytes(2L * path); // A path leads to a part of the type, such as an element.
                    if (texts[readAnnotation(in)].matches("L(.*[/$])?Nullable;") && path == 0) {
                        nullable.add(name);
                    }
                }
            }
        }
        return nullable;
    }

    /** Returns the index of the annotation's type, and skips its elements. */
    private static int readAnnotation(DataInputStream in) throws IOException {
        int type = in.readChar();
        for (int elements = in.readChar(); elements > 0; elements--) {
            in.skipNBytes(2);
            skipValue(in);
        }
        return type;
    }

    private static void skipValue(DataInputStream in) throws IOException {
        switch (in.readByte()) {
            case '@' -> readAnnotation(in);
            case 'e' -> in.skipNBytes(4);
            case '[' -> {
                for (int values = in.readChar(); values > 0; values--) {
                    skipValue(in);
                }
            }
            default -> in.skipNBytes(2);
        }
    }
}

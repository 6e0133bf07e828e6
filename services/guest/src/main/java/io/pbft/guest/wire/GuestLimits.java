package io.pbft.guest.wire;

import java.util.regex.Pattern;

/** The limits of the guest service. They affect replicated results, so all replicas need the same values. */
public final class GuestLimits {
    /** This many guests at all their limits fit into the heap of {@code pbft up}. */
    public static final int GUESTS_MAX = 3;

    public static final int IMAGES_MAX = 8;
    public static final int CHUNK_BYTES = 64 << 10;
    public static final int CHUNKS_MAX = 4_096;
    public static final long IMAGE_BYTES_MAX = (long) CHUNKS_MAX * CHUNK_BYTES;
    public static final long MEMORY_BYTES_DEFAULT = 256L << 20;
    public static final long MEMORY_BYTES_MAX = 1L << 30;
    public static final long FILE_BYTES_MAX = 1L << 30;

    /** The number of forwarders that may use one guest at the same time. */
    public static final int SESSIONS_MAX = 64;

    /** The number of connections of one forwarder. */
    public static final int CONNECTIONS_MAX = 4_096;

    /** The number of connections that may send input in one step, and of further ones that may receive output. */
    public static final int STEP_CONNECTIONS_MAX = 1_024;

    /** The socket data that one step carries in each direction. The rest of an operation or result is for headers. */
    public static final int STEP_BYTES_MAX = 200 << 10;

    /** The number of arguments, and of environment variables, of a program. */
    public static final int ARGUMENTS_MAX = 256;

    /** The size of an argument, environment variable or path. */
    public static final int STRING_BYTES_MAX = 4_096;

    private static final Pattern NAME_PATTERN = Pattern.compile("[a-z0-9][a-z0-9-]{0,31}");

    private GuestLimits() {}

    /** @throws IllegalArgumentException if {@code name} cannot be the name of a guest */
    public static String requireName(String name) {
        if (!NAME_PATTERN.matcher(name).matches()) {
            throw new IllegalArgumentException("Invalid guest name. Use 1 to 32 lowercase letters, digits and hyphens,"
                    + " and start with a letter or digit");
        }
        return name;
    }
}

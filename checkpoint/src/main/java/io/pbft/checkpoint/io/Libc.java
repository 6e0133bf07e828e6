package io.pbft.checkpoint.io;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout.PathElement;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.StructLayout;
import java.lang.invoke.MethodHandle;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import org.slf4j.LoggerFactory;

/**
 * Calls functions of the C library on a 64-bit platform. The JDK exposes neither error numbers nor file attributes, and its
 * error messages depend on the locale. The first call in a process takes about a tenth of a second. Thread-safe.
 */
public final class Libc {
    /** The result of a call if the function is missing or the JVM denies native access. It is no negated error number. */
    static final int UNAVAILABLE = Integer.MIN_VALUE;

    /**
     * All functions share this signature, because the JDK generates code for each signature. Integers and pointers occupy
     * the same registers, and a function ignores the registers beyond its parameters.
     */
    private static final FunctionDescriptor SIGNATURE =
            FunctionDescriptor.of(JAVA_INT, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG);

    /** These functions have two fixed parameters. Some platforms pass the further arguments differently. */
    private static final Set<String> VARIADIC = Set.of("open", "ioctl");

    private static final StructLayout CALL_STATE = Linker.Option.captureStateLayout();
    private static final long ERRNO_OFFSET = CALL_STATE.byteOffset(PathElement.groupElement("errno"));

    private Libc() {}

    /** Returns whether the owner of a file is known to differ from the user of this process. */
    public static boolean belongsToOtherUser(Path file) throws IOException {
        int user = call("geteuid");
        return user != UNAVAILABLE && !Files.getAttribute(file, "unix:uid").equals(user);
    }

    /** Returns whether a file descriptor refers to a terminal, or {@code ifUnknown} if the C library is unavailable. */
    public static boolean isTerminal(int descriptor, boolean ifUnknown) {
        int result = call("isatty", descriptor);
        return result == UNAVAILABLE ? ifUnknown : result == 1;
    }

    /**
     * Calls a function that returns -1 on failure, and returns its result or the negated error number.
     *
     * @param arguments at most five numbers, paths, and byte arrays that the function may read and write
     */
    static int call(String name, Object... arguments) {
        try (Arena arena = Arena.ofConfined()) {
            long[] words = new long[SIGNATURE.argumentLayouts().size()];
            MemorySegment[] copies = new MemorySegment[arguments.length];
            for (int i = 0; i < arguments.length; i++) {
                if (arguments[i] instanceof Number number) {
                    words[i] = number.longValue();
                } else {
                    byte[] bytes = arguments[i] instanceof Path path ? encode(path) : (byte[]) arguments[i];
                    copies[i] = arena.allocateFrom(JAVA_BYTE, bytes);
                    words[i] = copies[i].address();
                }
            }
            int result = invoke(name, arena.allocate(CALL_STATE), words);
            for (int i = 0; i < arguments.length; i++) {
                if (arguments[i] instanceof byte[] bytes) {
                    MemorySegment.ofArray(bytes).copyFrom(copies[i]);
                }
            }
            return result;
        }
    }

    @SuppressWarnings("restricted")
    private static int invoke(String name, MemorySegment state, long[] words) {
        try {
            Linker linker = Linker.nativeLinker();
            MemorySegment function = linker.defaultLookup().findOrThrow(name);
            Linker.Option errno = Linker.Option.captureCallState("errno");
            // The linker caches these handles.
            MethodHandle handle = VARIADIC.contains(name)
                    ? linker.downcallHandle(SIGNATURE, errno, Linker.Option.firstVariadicArg(2))
                    : linker.downcallHandle(SIGNATURE, errno);
            int result = (int) handle.invokeExact(function, state, words[0], words[1], words[2], words[3], words[4]);
            return result == -1 ? -state.get(JAVA_INT, ERRNO_OFFSET) : result;
        } catch (VirtualMachineError e) {
            throw e;
        } catch (Throwable e) {
            LoggerFactory.getLogger(Libc.class).debug("Cannot call {}", name, e);
            return UNAVAILABLE;
        }
    }

    private static byte[] encode(Path path) {
        return (path.toAbsolutePath() + "\0")
                .getBytes(Charset.forName(System.getProperty("sun.jnu.encoding", "UTF-8")));
    }
}

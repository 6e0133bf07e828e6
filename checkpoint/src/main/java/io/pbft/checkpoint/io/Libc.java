package io.pbft.checkpoint.io;

import com.kenai.jffi.ArrayFlags;
import com.kenai.jffi.Function;
import com.kenai.jffi.HeapInvocationBuffer;
import com.kenai.jffi.Invoker;
import com.kenai.jffi.LastError;
import com.kenai.jffi.Library;
import com.kenai.jffi.Type;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Calls functions of the C library on a 64-bit platform, through the native binding that LMDB also uses. The JDK exposes
 * neither error numbers nor file attributes, and its error messages depend on the locale. Thread-safe.
 */
public final class Libc {
    private static final Logger LOG = LoggerFactory.getLogger(Libc.class);

    /** The result of every call if the binding cannot be loaded. It is no negated error number. */
    static final int UNAVAILABLE = Integer.MIN_VALUE;

    private Libc() {}

    /** Must precede the first use of the binding in this process. */
    public static void configureBinding() {
        // The JVM warns about jffi's use of Unsafe.
        System.getProperties().putIfAbsent("jffi.unsafe.disabled", "true");
    }

    /** Returns whether the owner of a file is known to differ from the user of this process. */
    public static boolean belongsToOtherUser(Path file) throws IOException {
        int user = call("geteuid");
        return user != UNAVAILABLE && !Files.getAttribute(file, "unix:uid").equals(user);
    }

    /**
     * Calls a function that returns -1 on failure, and returns its result or the negated error number.
     *
     * @param arguments numbers, paths, and byte arrays that the function may read and write
     */
    static int call(String name, Object... arguments) {
        configureBinding();
        int[] result = {UNAVAILABLE};
        // An interrupt of the thread that loads the binding would make it unusable for the life of the process.
        Thread thread = new Thread(
                () -> {
                    try {
                        result[0] = invoke(name, arguments);
                    } catch (LinkageError e) {
                        LOG.debug("Cannot call {}", name, e);
                    }
                },
                "pbft-system-call");
        thread.start();
        Threads.joinUninterruptibly(thread);
        return result[0];
    }

    private static int invoke(String name, Object... arguments) {
        long address = Library.getDefault().getSymbolAddress(name);
        if (address == 0) {
            return UNAVAILABLE;
        }
        Type[] types = Arrays.stream(arguments)
                .map(argument -> argument instanceof Number ? Type.SINT64 : Type.POINTER)
                .toArray(Type[]::new);
        Function function = new Function(address, Type.SINT32, types);
        HeapInvocationBuffer buffer = new HeapInvocationBuffer(function);
        for (Object argument : arguments) {
            if (argument instanceof Number number) {
                buffer.putLong(number.longValue());
            } else {
                byte[] bytes = argument instanceof Path path ? encode(path) : (byte[]) argument;
                buffer.putArray(bytes, 0, bytes.length, ArrayFlags.IN | ArrayFlags.OUT);
            }
        }
        int result = Invoker.getInstance().invokeInt(function, buffer);
        return result == -1 ? -LastError.getInstance().get() : result;
    }

    private static byte[] encode(Path path) {
        return (path.toAbsolutePath() + "\0")
                .getBytes(Charset.forName(System.getProperty("sun.jnu.encoding", "UTF-8")));
    }
}

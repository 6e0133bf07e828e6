package io.pbft.checkpoint.io;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.ChildProcess;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

@EnabledOnOs(OS.LINUX)
class LibcTest {
    private static final int ENOENT = 2;
    private static final int EBADF = 9;
    private static final int FIONREAD = 0x541B;

    @TempDir
    private Path directory;

    static final class Child {
        private Child() {}

        public static void main(String[] args) {
            ChildProcess.reports().println("result " + Libc.call("close", -1));
        }
    }

    @Test
    void failureReturnsItsErrorNumberAndKeepsAnInterrupt() {
        Thread.currentThread().interrupt();
        try {
            assertThat(Libc.call("open", directory.resolve("absent"), 0)).isEqualTo(-ENOENT);
            assertThat(Libc.call("close", -1)).isEqualTo(-EBADF);
        } finally {
            assertThat(Thread.interrupted()).isTrue();
        }
    }

    @Test
    void functionReadsAnArrayAndAnOffsetOf64Bits() {
        Path file = directory.resolve("sparse");
        int descriptor = Libc.call("creat", file, 0b110_000_000);
        assertThat(Libc.call("pwrite", descriptor, "abc".getBytes(US_ASCII), 3, 1L << 32))
                .isEqualTo(3);
        assertThat(Libc.call("close", descriptor)).isZero();
        assertThat(file).hasSize((1L << 32) + 3);
    }

    @Test
    void variadicFunctionWritesToAnArray() throws Exception {
        int descriptor = Libc.call("open", Files.writeString(directory.resolve("file"), "12345"), 0);
        ByteBuffer unread = ByteBuffer.allocate(Integer.BYTES).order(ByteOrder.nativeOrder());
        assertThat(Libc.call("ioctl", descriptor, FIONREAD, unread.array())).isZero();
        assertThat(Libc.call("close", descriptor)).isZero();
        assertThat(unread.getInt()).isEqualTo(5);
    }

    @Test
    void missingFunctionIsUnavailable() {
        assertThat(Libc.call("pbft_has_no_such_function")).isEqualTo(Libc.UNAVAILABLE);
    }

    @Test
    void functionIsUnavailableIfTheJvmDeniesNativeAccess() throws Exception {
        String shell = "export JDK_JAVA_OPTIONS=--illegal-native-access=deny";
        assertThat(ChildProcess.run(shell, Child.class, 1).otherLines()).endsWith("result " + Libc.UNAVAILABLE);
    }
}

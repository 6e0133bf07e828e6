package io.pbft.cli.process;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Ed25519;
import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.Optional;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks that the executable jar has native cryptography for both architectures, and selects it by architecture. */
@EnabledOnOs(OS.LINUX)
class NativeLibrariesIT {
    private static final String LIBRARY = "com/amazon/corretto/crypto/provider/libamazonCorrettoCryptoProvider.so";

    private final Path jar = Path.of(System.getProperty("pbft.jar"));

    /** The numbers are ELF's EM_X86_64 and EM_AARCH64. */
    @ParameterizedTest
    @CsvSource({"'', 62", "META-INF/native/linux-aarch_64/, 183"})
    void jarContainsAnElfLibraryForEachArchitecture(String directory, short machine) throws IOException {
        try (ZipFile zip = new ZipFile(jar.toFile())) {
            ZipEntry library = zip.getEntry(directory + LIBRARY);
            assertThat(library).isNotNull();
            ByteBuffer header = ByteBuffer.wrap(zip.getInputStream(library).readNBytes(20));

            assertThat(header.array()).startsWith(0x7f, 'E', 'L', 'F');
            assertThat(header.order(ByteOrder.LITTLE_ENDIAN).getShort(18)).isEqualTo(machine);
        }
    }

    @Test
    @EnabledOnOs(
            value = OS.LINUX,
            architectures = {"amd64", "aarch64"})
    void libraryOfThisArchitectureLoadsAndTheOtherFallsBackToJava() throws Exception {
        String actual = System.getProperty("os.arch");

        assertThat(accelerator(actual)).isPresent();
        assertThat(accelerator(actual.equals("amd64") ? "aarch64" : "amd64")).isEmpty();
    }

    /** Loads the jar's classes again, while the JVM claims to have the given architecture. */
    private Optional<?> accelerator(String architecture) throws Exception {
        String actual = System.setProperty("os.arch", architecture);
        try (URLClassLoader loader =
                new URLClassLoader(new URL[] {jar.toUri().toURL()}, ClassLoader.getPlatformClassLoader())) {
            Class<?> type = loader.loadClass(Ed25519.class.getName());
            Object scheme = type.getMethod("accelerated").invoke(null);
            return (Optional<?>) type.getMethod("accelerator").invoke(scheme);
        } finally {
            System.setProperty("os.arch", actual);
        }
    }
}

package io.pbft.cli.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.pbft.cli.PbftProcess;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.crypto.io.DurableFiles;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks that commands recognize errors of the operating system although its messages are German. */
@Tag("slow")
class LocaleIT {
    private static String german;

    @TempDir
    private Path temp;

    @BeforeAll
    static void createLocale(@TempDir Path locales) throws Exception {
        german = "export LOCPATH=" + locales + " LC_ALL=de_DE.UTF-8";
        String script = "localedef -i de_DE -f UTF-8 " + locales + "/de_DE.UTF-8 && " + german
                + " && cat / 2>&1 | grep -q Verzeichnis";
        assumeTrue(new ProcessBuilder("sh", "-c", script).start().waitFor() == 0, "no German messages");
    }

    private static PbftProcess.Result run(String shell, Object... words) throws Exception {
        try (PbftProcess process = PbftProcess.startAfter(german + "; " + shell, words)) {
            return process.result();
        }
    }

    @Test
    void closedPipeIsNoErrorButAFullDeviceIs() throws Exception {
        Path pipe = temp.resolve("pipe");
        PbftProcess.Result closed = run("mkfifo " + pipe + "; exec 3<> " + pipe + " > " + pipe + " 3<&-", "--help");
        assertThat(closed.exit()).as(closed.err()).isZero();
        assertThat(run("exec > /dev/full", "--help").err()).contains("cannot write to standard output");
    }

    /** Like some network file systems, procfs fails the fsync of a directory with EINVAL. */
    public static final class SyncProcfs {
        private SyncProcfs() {}

        public static void main(String[] args) throws IOException {
            DurableFiles.syncDirectory(Path.of("/proc/self"));
        }
    }

    @Test
    void fileSystemWithoutDirectorySyncIsAccepted() throws Exception {
        String command = "'%s/bin/java' -cp '%s' '%s'"
                .formatted(
                        System.getProperty("java.home"),
                        System.getProperty("java.class.path"),
                        SyncProcfs.class.getName());
        try (PbftProcess process = PbftProcess.shell(german + "; " + command)) {
            assertThat(process.result().exit()).as(process.err()).isZero();
        }
    }

    @Test
    void portInUseIsRecognized() throws Exception {
        try (ServerSocket taken = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
            List<Integer> ports = List.of(taken.getLocalPort(), 1, 2, 3);
            new ClusterDirectory(temp).create(new ClusterDirectory.Layout("127.0.0.1", ports, 1));
            assertThat(run(":", "replica", "--dir", temp, "--id", 0).err()).contains("holds this port");
        }
    }
}

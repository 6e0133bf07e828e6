package io.pbft.cli.process;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.PbftProcess;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.replica.server.net.FreePorts;
import java.nio.file.Path;
import java.util.Calendar;
import java.util.Locale;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks that a replica does not depend on the JVM's default locale. */
@Tag("slow")
class JvmLocaleIT {
    @TempDir
    private Path dir;

    @Test
    void replicaRestartsInEachLocale() throws Exception {
        new ClusterDirectory(dir)
                .create(new ClusterDirectory.Layout("127.0.0.1", FreePorts.reserveOn("127.0.0.1", 4), 1));
        for (String locale : new String[] {"ar_EG_", "ar_EG_", "tr_TR_", "th_TH_TH"}) {
            Object[] parts = locale.split("_", -1);
            String shell = "export JAVA_TOOL_OPTIONS='-Duser.language=%s -Duser.country=%s -Duser.variant=%s'"
                    .formatted(parts);
            try (PbftProcess replica = PbftProcess.startAfter(shell, "replica", "--dir", dir, "--id", 0)) {
                replica.awaitErr(line -> line.contains(" serves"));
                assertThat(replica.err()).doesNotContainPattern("[\\p{Nd}&&[^0-9]]");
            }
            assertThat(dir.resolve("replica-0/journal/segment-000000000001")).exists();
        }
    }

    /** The build sets this locale, so that the other tests of this module fail if they depend on the default. */
    @Test
    void testsRunWithArabicDigitsTurkishLetterCaseAndTheThaiCalendar() {
        Locale locale = Locale.getDefault();
        assertThat(String.format(locale, "%d", 1)).isEqualTo("١");
        assertThat("I".toLowerCase(locale)).isEqualTo("ı");
        assertThat(Calendar.getInstance(locale).getCalendarType()).isEqualTo("buddhist");
    }
}

package io.pbft.cli.governance;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.CommandRun;
import io.pbft.protocol.repair.RepairFile;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RepairReviewTest {
    @Test
    void oversizedRepairIsRefusedWithoutReadingIt(@TempDir Path temp) throws IOException {
        Path dir = temp.resolve("cluster");
        run("init", "--dir", dir);
        Path repair = temp.resolve("repair");
        try (RandomAccessFile sparse = new RandomAccessFile(repair.toFile(), "rw")) {
            sparse.write(RepairFile.MAGIC.toByteArray());
            sparse.setLength((1L << 30) + 1);
        }

        CommandRun shown = CommandRun.of("proposal", "show", "--dir", dir, repair);

        assertThat(shown.exit()).isNotZero();
        assertThat(shown.err()).contains("larger than " + (1 << 30) + " bytes");
    }
}

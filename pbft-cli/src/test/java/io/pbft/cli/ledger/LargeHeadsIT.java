package io.pbft.cli.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.PbftProcess;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.LedgerLayout;
import io.pbft.replica.ledger.files.DiskLedgerFiles;
import java.io.BufferedOutputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class LargeHeadsIT {
    @TempDir
    private Path temp;

    @Test
    void largeFilesOfHeadsFitIntoASmallHeap() throws Exception {
        Path copy = temp.resolve("copy");
        ExampleLedger ledger =
                new ExampleLedger(new DiskLedgerFiles(copy)).put("a", "1").checkpoint(10);
        Files.writeString(temp.resolve("genesis.json"), ledger.genesis.toJson());
        WireWriter frame = new WireWriter();
        frame.bytes(HeadFrames.encode(ledger.head));
        for (int i = 0; i < LedgerLayout.SEGMENT_ENTRIES; i++) {
            ledger.put("k", "v");
        }
        ledger.checkpoint(5_000);
        for (String file : List.of("heads/0/0", "heads/0/1")) {
            try (OutputStream out = new BufferedOutputStream(Files.newOutputStream(copy.resolve(file)))) {
                for (int size = 0; size < 40_000_000; size += frame.size()) {
                    out.write(frame.toByteArray());
                }
            }
        }

        assertThat(runInSmallHeap("verify", copy).out()).contains("the head is out of order");
        assertThat(runInSmallHeap("blame", copy, copy, "--out", temp.resolve("fork"))
                        .exit())
                .isZero();
    }

    private PbftProcess.Result runInSmallHeap(Object... command) throws Exception {
        List<Object> words = new ArrayList<>(List.of("ledger"));
        words.addAll(List.of(command));
        words.addAll(List.of("--genesis", temp.resolve("genesis.json")));
        try (PbftProcess process = PbftProcess.startAfter("export JDK_JAVA_OPTIONS=-Xmx128m", words.toArray())) {
            PbftProcess.Result result = process.result();
            assertThat(result.err()).doesNotContain("OutOfMemoryError");
            return result;
        }
    }
}

package io.pbft.protocol.membership;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.ProtocolParameters;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HeapEstimateTest {
    /** With the -Xmx384m of {@code pbft up}, the serial collector reports 372 MiB. */
    @ParameterizedTest
    @CsvSource({
        "defaults on pbft up,          64,  256,  16,  64,  1,   372, false",
        "the example in the guide,     64,  512,  16,  64,  8,   372, false",
        "few events on -Xmx256m,       64,  256,   4,  64,  1,   244, false",
        "defaults on -Xmx128m,         64,  256,  16,  64,  1,   128, true",
        "large checkpoints on pbft up, 256, 1024, 16,  64,  1,   384, true",
        "large checkpoints on 512 MiB, 256, 1024, 16,  64,  1,   480, false",
        "many events,                  64,  256,  256, 64,  1,   384, true",
        "many results,                 64,  256,  16,  256, 1,   384, true",
        "many clients,                 64,  256,  16,  64,  100, 384, true",
        "many clients on 512 MiB,      64,  256,  16,  64,  100, 480, false",
        "largest limits,               512, 1024, 1024, 1024, 65536, 2048, true",
        "unreported heap,              256, 1024, 16,  64,  1,   0,   false"
    })
    void warnsIfTheHeapIsTooSmall(
            String name,
            int interval,
            int window,
            int eventMib,
            int resultMib,
            int clients,
            long heapMib,
            boolean warns) {
        ProtocolParameters parameters = ProtocolParameters.builder()
                .checkpointInterval(interval)
                .window(window)
                .eventBytesMax(eventMib << 20)
                .resultBytesMax(resultMib << 20)
                .build();

        assertThat(HeapEstimate.warning(parameters, clients, 2, heapMib << 20).isPresent())
                .as(name)
                .isEqualTo(warns);
    }
}

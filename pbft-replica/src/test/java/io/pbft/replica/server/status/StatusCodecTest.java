package io.pbft.replica.server.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.testing.HealthReports;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class StatusCodecTest {
    @ParameterizedTest
    @ValueSource(strings = {"null", "{}", "[]", "7", "{\"status\": {\"connectedReplicas\": [null]}}"})
    void responseWithoutAValidStatusIsIgnored(String json) {
        // The letter A is the code of a response, and the nonce has eight bytes.
        assertThat(StatusCodec.decodeResponse(Bytes.utf8("A12345678" + json))).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "'events':{'REPAIR':#}",
                "'refused':{'replica-1':{'BAD_SIGNATURE':#}}",
                "'refused':{'replica-1':@}"
            })
    void responseWithANullElementIsIgnored(String field) {
        String frame = ("A12345678{'notReady':'','version':'1','status':{" + field + "}}").replace('\'', '"');

        assertThat(StatusCodec.decodeResponse(Bytes.utf8(frame.replace("#", "1").replace("@", "{}"))))
                .isPresent();
        assertThat(StatusCodec.decodeResponse(Bytes.utf8(frame.replaceAll("[#@]", "null"))))
                .isEmpty();
    }

    @Test
    void textOfAResponseCannotAddLines() throws IOException {
        ReplicaStatus status = ReplicaStatus.parse("{\"state\":\"HALTED\",\"halted\":\"disk\\nNothing is wrong.\","
                + "\"otherConfigurations\":{\"1\":[\"a\\rb\"]}}");
        Bytes frame = StatusCodec.encodeResponse(1, HealthReports.of(status, false, "", "1\u001b[2J", 0, 0, List.of()));

        HealthReport received = StatusCodec.decodeResponse(frame).orElseThrow().report();

        assertThat(received.status().halted()).isEqualTo("disk Nothing is wrong.");
        assertThat(received.status().otherConfigurations().get(1)).containsExactly("a b");
        assertThat(received.version()).isEqualTo("1 [2J");
    }
}

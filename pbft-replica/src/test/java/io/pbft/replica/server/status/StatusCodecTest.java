package io.pbft.replica.server.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class StatusCodecTest {
    @ParameterizedTest
    @ValueSource(strings = {"null", "{}", "[]", "7", "{\"status\": {\"connectedReplicas\": [null]}}"})
    void responseWithoutAValidStatusIsIgnored(String json) {
        // The letter A is the code of a response, and the nonce has eight bytes.
        assertThat(StatusCodec.decodeResponse(Bytes.utf8("A12345678" + json))).isEmpty();
    }
}

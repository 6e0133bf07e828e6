package io.pbft.replica.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.util.List;
import org.junit.jupiter.api.Test;

class ReplicaStatusTest {
    @Test
    void missingFieldsGetDefaultsAndUnknownFieldsAreIgnored() {
        ReplicaStatus status = ReplicaStatus.parse("{\"id\": 2, \"role\": \"primary\", \"mood\": \"good\","
                + " \"concerns\": [{\"kind\": \"OF_LATER_BUILDS\"}]}");

        assertThat(status.id()).isEqualTo(2);
        assertThat(status.role()).isEqualTo("primary");
        assertThat(status.connectedReplicas()).isEmpty();
        assertThat(status.disk()).isEqualTo(new DiskStatus(0, 0, 0, List.of()));
        assertThat(status.halted()).isNull();
        assertThat(status.concerns()).isEmpty();
    }

    @Test
    void statusRoundTripsThroughJson() throws JsonProcessingException {
        ReplicaStatus status = ReplicaStatus.parse("{\"id\": 1, \"view\": 7, \"connectedReplicas\": [0, 2, 3]}");

        assertThat(ReplicaStatus.parse(new ObjectMapper().writeValueAsString(status)))
                .isEqualTo(status);
    }

    /** The record is API, so each further component would become API too. */
    @Test
    void statusGainsNoComponent() {
        assertThat(ReplicaStatus.class.getRecordComponents())
                .as("add the field to HealthReport instead; see \"A status field\" in docs/contributing/adding.md")
                .hasSize(26);
    }

    @Test
    void invalidStatusIsRejected() {
        for (String text : List.of("", "null", "[]", "{\"id\": \"two\"}")) {
            assertThatIllegalArgumentException()
                    .as(text)
                    .isThrownBy(() -> ReplicaStatus.parse(text))
                    .withMessageStartingWith("this is not the status of a replica");
        }
    }
}

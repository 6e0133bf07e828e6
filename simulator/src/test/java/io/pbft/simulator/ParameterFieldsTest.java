package io.pbft.simulator;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.ProtocolParameters;
import java.lang.reflect.RecordComponent;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class ParameterFieldsTest {
    @Test
    void coversEveryProtocolParameter() throws ReflectiveOperationException {
        Map<String, Object> parameters = new TreeMap<>();
        for (RecordComponent parameter : ProtocolParameters.class.getRecordComponents()) {
            parameters.put(parameter.getName(), parameter.getAccessor().invoke(ProtocolParameters.DEFAULT));
        }
        assertThat(ParameterFields.toMap(ProtocolParameters.DEFAULT)).isEqualTo(parameters);
        assertThat(ParameterFields.withOverrides(ProtocolParameters.DEFAULT, Map.of()))
                .isEqualTo(ProtocolParameters.DEFAULT);
    }
}

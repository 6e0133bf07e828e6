package io.pbft.protocol;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.lang.reflect.RecordComponent;
import org.junit.jupiter.api.Test;

class ProtocolParametersTest {
    /** Fails if a new parameter is missing from the builder. */
    @Test
    void theBuilderSetsEachParameterAndNoOther() throws ReflectiveOperationException {
        RecordComponent[] parts = ProtocolParameters.class.getRecordComponents();
        for (RecordComponent changed : parts) {
            int step = changed.getName().equals("preferredPrimary") ? -1 : 1;
            int value = (int) changed.getAccessor().invoke(ProtocolParameters.DEFAULT) + step;
            ProtocolParameters.Builder builder = ProtocolParameters.builder();
            builder.getClass().getMethod(changed.getName(), int.class).invoke(builder, value);
            ProtocolParameters made = builder.build();
            for (RecordComponent part : parts) {
                Object expected =
                        part.equals(changed) ? value : part.getAccessor().invoke(ProtocolParameters.DEFAULT);
                assertThat(part.getAccessor().invoke(made)).as(part.getName()).isEqualTo(expected);
            }
        }
    }

    @Test
    void builderAcceptsValuesInAnyOrder() {
        int interval = ProtocolParameters.DEFAULT.window();
        ProtocolParameters made = ProtocolParameters.builder()
                .checkpointInterval(interval)
                .window(3 * interval)
                .build();

        assertThat(made.checkpointInterval()).isEqualTo(interval);
        assertThat(made.toBuilder().build()).isEqualTo(made);
    }

    @Test
    void builderNamesInvalidParameter() {
        ProtocolParameters.Builder builder = ProtocolParameters.builder().window(1);
        assertThatIllegalArgumentException().isThrownBy(builder::build).withMessageContaining("window: expected");
    }
}

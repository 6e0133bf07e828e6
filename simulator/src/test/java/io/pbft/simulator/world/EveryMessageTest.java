package io.pbft.simulator.world;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Message;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Verifies that the simulator handles every message type, using the protocol's golden files as examples. */
class EveryMessageTest {
    private static final Path GOLDEN =
            Path.of("..", "protocol", "src", "test", "resources", "io", "pbft", "protocol", "golden");

    @ParameterizedTest
    @EnumSource(MessageType.class)
    void hasAKeyAndALineInATrace(MessageType type) throws IOException {
        String hex = Files.readString(GOLDEN.resolve(type + ".hex")).replaceAll("\\s", "");
        Message message = Codec.decode(Bytes.fromHex(hex).toByteArray());
        assertThat(MessageHash.of(message)).isNotZero();
        StringBuilder line = new StringBuilder();
        MessageFormatter.appendFields(message, line);
        assertThat(line).startsWith("\"m\":\"" + type + "\",\"");
    }
}

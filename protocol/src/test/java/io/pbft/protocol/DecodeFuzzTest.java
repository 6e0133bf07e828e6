package io.pbft.protocol;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Message;
import java.util.Arrays;

/**
 * Fuzzes the message decoder, which must either throw MalformedMessage or return a message that encodes to the same
 * bytes. The test replays its seed corpus, and searches for new inputs only if JAZZER_FUZZ is set.
 */
class DecodeFuzzTest {
    @FuzzTest(maxDuration = "4s")
    void decode(byte[] frame) {
        Message message;
        try {
            message = Codec.decode(frame);
        } catch (MalformedMessage e) {
            return;
        }
        if (!Arrays.equals(Codec.encode(message), frame)) {
            throw new AssertionError("a second encoding of " + message);
        }
    }
}

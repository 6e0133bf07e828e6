package io.pbft.replica.server.status;

import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

/**
 * Encodes status requests and responses. They share the protocol's authenticated connections but are not protocol
 * messages and change no state. Versions that do not know them reject them as malformed. Stateless and thread-safe.
 *
 * <pre>
 * request    64, nonce i64
 * response   65, the request's nonce i64, {@link ReplicaNews} as JSON in UTF-8
 * </pre>
 */
public final class Inquiry {
    private static final byte QUESTION = 64;
    private static final byte ANSWER = 65;
    private static final int HEADER_BYTES = 1 + Long.BYTES;
    private static final int ANSWER_BYTES_MAX = 1 << 20;
    private static final ObjectMapper JSON = new ObjectMapper()
            .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
            .enable(DeserializationFeature.READ_UNKNOWN_ENUM_VALUES_AS_NULL);

    /** A decoded response. */
    public record Answer(long nonce, ReplicaNews news) {}

    private Inquiry() {}

    public static Bytes question(long nonce) {
        return frame(QUESTION, nonce, new byte[0]);
    }

    /** Returns the nonce of a request, or empty if {@code frame} is not a request. */
    static Optional<Long> readQuestion(Bytes frame) {
        return frame.size() == HEADER_BYTES && frame.get(0) == QUESTION
                ? Optional.of(frame.asReadOnlyBuffer().getLong(1))
                : Optional.empty();
    }

    static boolean isAnswer(Bytes frame) {
        return frame.size() > HEADER_BYTES && frame.get(0) == ANSWER;
    }

    /** Returns the nonce of a frame for which {@link #isAnswer} is true, without parsing the rest. */
    static long nonce(Bytes answer) {
        return answer.asReadOnlyBuffer().getLong(1);
    }

    static Bytes answer(long nonce, ReplicaNews news) throws IOException {
        return frame(ANSWER, nonce, JSON.writeValueAsBytes(news));
    }

    /** Decodes a response. Returns empty if {@code frame} is not a response that this build can read. */
    public static Optional<Answer> readAnswer(Bytes frame) {
        if (!isAnswer(frame) || frame.size() > ANSWER_BYTES_MAX) {
            return Optional.empty();
        }
        try {
            byte[] all = frame.toByteArray();
            ReplicaNews news = JSON.readValue(all, HEADER_BYTES, all.length - HEADER_BYTES, ReplicaNews.class);
            return news != null && news.isWhole()
                    ? Optional.of(new Answer(ByteBuffer.wrap(all).getLong(1), news))
                    : Optional.empty();
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    private static Bytes frame(byte code, long nonce, byte[] content) {
        return Bytes.wrap(ByteBuffer.allocate(HEADER_BYTES + content.length)
                .put(code)
                .putLong(nonce)
                .put(content)
                .array());
    }
}

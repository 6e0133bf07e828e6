package io.pbft.replica.server.status;

import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.Nulls;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.deser.std.StringDeserializer;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.crypto.Bytes;
import io.pbft.replica.server.config.SharedFiles;
import io.pbft.replica.server.status.OutcomeComparison.Fingerprints;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Encodes status requests and responses. They share the protocol's authenticated connections but are not protocol
 * messages and change no state. Versions that do not know them reject them as malformed. Stateless and thread-safe.
 *
 * <pre>
 * request    64, nonce i64
 * response   65, the request's nonce i64, {@link HealthReport} as JSON in UTF-8
 * </pre>
 *
 * <p>After a divergence of outcomes, the JSON for a peer also has the field {@code fingerprints}, and that for a {@link
 * PeerSurvey} always has {@code files}. They are not part of the report, because the admin endpoint publishes the
 * reports of peers.
 */
public final class StatusCodec {
    private static final byte REQUEST_CODE = 64;
    private static final byte RESPONSE_CODE = 65;
    private static final int HEADER_BYTES = 1 + Long.BYTES;
    private static final int RESPONSE_BYTES_MAX = 1 << 20;
    private static final ObjectMapper JSON = new ObjectMapper()
            .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
            .enable(DeserializationFeature.READ_UNKNOWN_ENUM_VALUES_AS_NULL)
            // A null in a list or map would let a faulty replica crash the diagnosis.
            .setDefaultSetterInfo(JsonSetter.Value.forContentNulls(Nulls.FAIL))
            .registerModule(new SimpleModule().addDeserializer(String.class, new SingleLineDeserializer()));

    /** Replaces control characters, with which a faulty replica could forge lines in the output of a command. */
    private static final class SingleLineDeserializer extends JsonDeserializer<String> {
        private static final Pattern CONTROL_CHARACTERS = Pattern.compile("[\\p{Cc}\\p{Cf}\\p{Zl}\\p{Zp}]");

        @Override
        public String deserialize(JsonParser parser, DeserializationContext context) throws IOException {
            return CONTROL_CHARACTERS
                    .matcher(StringDeserializer.instance.deserialize(parser, context))
                    .replaceAll(" ");
        }
    }

    /** A decoded response. */
    public record Response(long nonce, HealthReport report, Optional<SharedFiles> files) {}

    private record PeerFields(@Nullable Fingerprints fingerprints) {}

    private record SurveyFields(@Nullable SharedFiles files) {}

    private StatusCodec() {}

    public static Bytes encodeRequest(long nonce) {
        return encodeFrame(REQUEST_CODE, nonce, new byte[0]);
    }

    /** Returns the nonce of a request, or empty if {@code frame} is not a request. */
    static Optional<Long> decodeRequest(Bytes frame) {
        return frame.size() == HEADER_BYTES && frame.get(0) == REQUEST_CODE
                ? Optional.of(frame.asReadOnlyBuffer().getLong(1))
                : Optional.empty();
    }

    static boolean isResponse(Bytes frame) {
        return frame.size() > HEADER_BYTES && frame.get(0) == RESPONSE_CODE;
    }

    /** Returns the nonce of a frame for which {@link #isResponse} is true, without parsing the rest. */
    static long nonce(Bytes response) {
        return response.asReadOnlyBuffer().getLong(1);
    }

    static Bytes encodeResponse(long nonce, HealthReport report) throws IOException {
        return encodeFrame(RESPONSE_CODE, nonce, JSON.writeValueAsBytes(report));
    }

    static Bytes encodeResponse(long nonce, HealthReport report, Fingerprints fingerprints) throws IOException {
        return encodeWithField(nonce, report, "fingerprints", fingerprints);
    }

    static Bytes encodeResponse(long nonce, HealthReport report, SharedFiles files) throws IOException {
        return encodeWithField(nonce, report, "files", files);
    }

    private static Bytes encodeWithField(long nonce, HealthReport report, String name, Object value)
            throws IOException {
        ObjectNode document = JSON.valueToTree(report);
        document.putPOJO(name, value);
        return encodeFrame(RESPONSE_CODE, nonce, JSON.writeValueAsBytes(document));
    }

    /** Returns the fingerprints in a frame that {@link #decodeResponse} accepts, unless they are absent or invalid. */
    static Optional<Fingerprints> decodeFingerprints(Bytes frame) {
        try {
            byte[] json = frame.view(HEADER_BYTES, frame.size()).toByteArray();
            return Optional.ofNullable(JSON.readValue(json, PeerFields.class).fingerprints());
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    /** Decodes a response. Returns empty if {@code frame} is not a response that this build can read. */
    public static Optional<Response> decodeResponse(Bytes frame) {
        if (!isResponse(frame) || frame.size() > RESPONSE_BYTES_MAX) {
            return Optional.empty();
        }
        try {
            byte[] all = frame.toByteArray();
            HealthReport report = JSON.readValue(all, HEADER_BYTES, all.length - HEADER_BYTES, HealthReport.class);
            if (report == null || !report.isComplete()) {
                return Optional.empty();
            }
            SurveyFields survey = JSON.readValue(all, HEADER_BYTES, all.length - HEADER_BYTES, SurveyFields.class);
            return Optional.of(new Response(nonce(frame), report, Optional.ofNullable(survey.files())));
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    private static Bytes encodeFrame(byte code, long nonce, byte[] content) {
        return Bytes.wrap(ByteBuffer.allocate(HEADER_BYTES + content.length)
                .put(code)
                .putLong(nonce)
                .put(content)
                .array());
    }
}

package io.pbft.protocol.service;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.KeyDeserializer;
import com.fasterxml.jackson.databind.deser.BeanDeserializerModifier;
import com.fasterxml.jackson.databind.deser.std.NumberDeserializers;
import com.fasterxml.jackson.databind.deser.std.StdKeyDeserializer;
import com.fasterxml.jackson.databind.deser.std.UUIDDeserializer;
import com.fasterxml.jackson.databind.introspect.AnnotatedWithParams;
import com.fasterxml.jackson.databind.module.SimpleModule;
import io.pbft.protocol.check.MachineErrors;
import io.pbft.protocol.service.rules.FormatMeter;
import java.io.IOException;
import java.io.InputStream;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.Comparator;
import java.util.Objects;
import java.util.UUID;
import java.util.stream.Stream;

/** Replaces those of Jackson's deserializers whose outcome depends on the machine, with the outcomes of Java 17. */
final class JsonDeserializers {
    private JsonDeserializers() {}

    static SimpleModule module() {
        return new SimpleModule("pbft-deserializers")
                .addDeserializer(BigDecimal.class, new Decimals())
                .addDeserializer(UUID.class, new Uuids())
                .setDeserializerModifier(new ApplicationKeys());
    }

    /** Rejects an exponent that exceeds an int, which later JDKs accept if the scale fits. */
    private static final class Decimals extends NumberDeserializers.BigDecimalDeserializer {
        /** Jackson parses longer numbers without the JDK. */
        private static final int JDK_CHARS_MAX = 499;

        @Override
        public BigDecimal deserialize(JsonParser in, DeserializationContext context) throws IOException {
            String text = in.hasToken(JsonToken.VALUE_NUMBER_FLOAT) ? in.getText() : "";
            int exponent = Math.max(text.indexOf('e'), text.indexOf('E')) + 1;
            if (exponent > 0
                    && text.length() <= JDK_CHARS_MAX
                    && new BigInteger(text.substring(exponent)).bitLength() >= Integer.SIZE) {
                throw new NumberFormatException("The exponent is too large.");
            }
            BigDecimal value = super.deserialize(in, context);
            FormatMeter.chargeScalar(value);
            return value;
        }
    }

    /** Retains the messages of Jackson 2.22 for a UUID in invalid Base64, because {@link Format#json} passes them on. */
    private static final class Uuids extends UUIDDeserializer {
        @Override
        protected UUID _deserialize(String text, DeserializationContext context) throws IOException {
            try {
                return super._deserialize(text, context);
            } catch (IllegalArgumentException e) {
                throw new IllegalArgumentException(describeFault(text, text.length() == 24), e);
            }
        }

        private static String describeFault(String text, boolean padded) throws IOException {
            int index = 0;
            boolean needsPadding = false;
            for (int i = 0; i < text.length(); i++) {
                char c = text.charAt(i);
                boolean isDigit = c < 0x80 && (Character.isLetterOrDigit(c) || "+/-_".indexOf(c) >= 0);
                if (c == '=' ? padded && index >= 2 : isDigit && !needsPadding) {
                    needsPadding = c == '=' && index == 2;
                    index = (index + 1) % 4;
                } else if (c > ' ' || index > 0) {
                    // Jackson converts between the two alphabets first.
                    int otherAlphabetIndex = (padded ? "-_" : "+/").indexOf(c);
                    return describeCharacter(
                                    otherAlphabetIndex < 0 ? c : (padded ? "+/" : "-_").charAt(otherAlphabetIndex),
                                    index,
                                    padded)
                            + (needsPadding ? ": expected padding character '='" : "");
                }
            }
            return "Unexpected end of base64-encoded String: base64 variant '"
                    + (padded ? "MIME-NO-LINEFEEDS" : "MODIFIED-FOR-URL") + "' expects padding (one or more '"
                    + (padded ? '=' : '\0')
                    + "' characters) at the end. This Base64Variant might have been incorrectly configured";
        }

        private static String describeCharacter(char c, int index, boolean padded) throws IOException {
            String code = "(code 0x" + Integer.toHexString(c) + ")";
            String place = " as character #" + (index + 1) + " of 4-char base64 unit: ";
            if (c <= ' ') {
                return "Illegal white space character " + code + place + "can only used between units";
            } else if (c == '=' && padded) {
                return "Unexpected padding character ('=')" + place + "padding only legal as 3rd or 4th character";
            }
            // Jackson quotes a character only if the JDK's version of Unicode defines it. This table has one bit for
            // each char, with the answers of Java 17. PrintableCharsTest pins it.
            try (InputStream in = Objects.requireNonNull(Uuids.class.getResourceAsStream("printable-chars.bin"))) {
                boolean printable = (in.readAllBytes()[c / Byte.SIZE] & (1 << (c % Byte.SIZE))) != 0;
                return "Illegal character " + (printable ? "'" + c + "' " : "") + code + " in base64 content";
            }
        }
    }

    /** Calls the constructor or factory method of a map key. Jackson would discard a stack overflow in that call. */
    private static final class ApplicationKeys extends BeanDeserializerModifier {
        @Override
        public KeyDeserializer modifyKeyDeserializer(
                DeserializationConfig config, JavaType type, KeyDeserializer standard) {
            if (!(standard instanceof StdKeyDeserializer)
                    || type.isEnumType()
                    || type.getRawClass().getPackageName().startsWith("java.")) {
                return standard;
            }
            BeanDescription bean = config.introspectForCreation(type);
            // Jackson prefers an annotated creator, and then a constructor.
            AnnotatedWithParams creator = Stream.concat(
                            bean.getConstructorsWithMode().stream(),
                            bean.getFactoryMethodsWithMode().stream()
                                    .filter(factory -> factory.metadata != JsonCreator.Mode.PROPERTIES))
                    .filter(candidate -> candidate.annotated.getParameterCount() == 1
                            && candidate.annotated.getRawParameterType(0) == String.class)
                    .min(Comparator.comparing(candidate -> candidate.metadata == null))
                    .orElseThrow()
                    .annotated;
            creator.fixAccess(true);
            return new KeyDeserializer() {
                @Override
                public Object deserializeKey(String key, DeserializationContext context) throws IOException {
                    try {
                        return Objects.requireNonNull(creator.call1(key));
                    } catch (Exception e) {
                        MachineErrors.rethrow(e);
                        throw context.weirdKeyException(type.getRawClass(), key, "");
                    }
                }
            };
        }
    }
}

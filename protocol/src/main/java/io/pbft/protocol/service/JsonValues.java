package io.pbft.protocol.service;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.KeyDeserializer;
import com.fasterxml.jackson.databind.SerializationConfig;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.deser.Deserializers;
import com.fasterxml.jackson.databind.jsontype.TypeSerializer;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.ser.Serializers;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.rules.FormatMeter;
import java.io.IOException;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.OffsetTime;
import java.time.Period;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Adds {@link Bytes}, {@link Optional} and {@code java.time} values to canonical JSON. */
final class JsonValues {
    private static final String DATE = "(\\d{4}|\\+\\d{5,10}|-\\d{4,10})-\\d\\d-\\d\\d";
    private static final String SECONDS = ":\\d\\d(\\.\\d{0,9})?";
    private static final String TIME = "\\d\\d:\\d\\d(" + SECONDS + ")?";
    private static final String OFFSET = "(Z|[-+]\\d\\d(:\\d\\d){1,2})";

    /** ZonedDateTime and ZoneId are absent because parsing them depends on each JDK's time zone database. */
    private static final List<TextType<?>> TEXT_TYPES = List.of(
            new TextType<>(
                    Bytes.class,
                    bytes -> Base64.getEncoder().encodeToString(bytes.toByteArray()),
                    text -> Bytes.wrap(Base64.getDecoder().decode(text))),
            time(Instant.class, Instant::parse, DATE + "T\\d\\d:\\d\\d" + SECONDS + OFFSET),
            time(Duration.class, Duration::parse, "[-+]?P(#D)?(T(#H)?(#M)?(#([.,]\\d{0,9})?S)?)?"),
            time(Period.class, Period::parse, "[-+]?P(#Y)?(#M)?(#W)?(#D)?"),
            time(LocalDate.class, LocalDate::parse, DATE),
            time(LocalTime.class, LocalTime::parse, TIME),
            time(LocalDateTime.class, LocalDateTime::parse, DATE + "T" + TIME),
            time(OffsetTime.class, OffsetTime::parse, TIME + OFFSET),
            time(OffsetDateTime.class, OffsetDateTime::parse, DATE + "T" + TIME + "(Z|[-+]\\d\\d(:\\d\\d){0,2})"));

    private JsonValues() {}

    /**
     * Restricts a type to the grammar of Java 17, because later JDKs accept more, such as the offset +0200. The JDK checks only
     * the ranges of the fields. In the grammar, # stands for a signed integer.
     */
    private static <T> TextType<T> time(Class<T> type, Function<String, T> parse, String grammar) {
        Pattern pattern = Pattern.compile(grammar.replace("#", "[-+]?\\d++"), Pattern.CASE_INSENSITIVE);
        return new TextType<>(type, Object::toString, text -> {
            FormatMeter.charge(FormatMeter.TIME_STEPS);
            if (!pattern.matcher(text).matches()) {
                throw new DateTimeException("The text does not match " + pattern);
            }
            return parse.apply(text);
        });
    }

    /** Returns whether canonical JSON adds support for this type, as a string. */
    static boolean isEncodedAsString(Class<?> type) {
        return TEXT_TYPES.stream().anyMatch(text -> text.type() == type);
    }

    /** Returns whether the text is a valid value of a type that {@linkplain #isEncodedAsString is a string}. */
    static boolean parses(Class<?> type, String text) {
        try {
            return TEXT_TYPES.stream()
                    .anyMatch(known -> known.type() == type && known.parse().apply(text) != null);
        } catch (DateTimeException | ArithmeticException | IllegalArgumentException e) {
            return false;
        }
    }

    static SimpleModule module() {
        SimpleModule module = new SimpleModule("pbft-values") {
            @Override
            public void setupModule(SetupContext context) {
                super.setupModule(context);
                context.addSerializers(new OptionalSerializers());
                context.addDeserializers(new OptionalDeserializers());
            }
        };
        TEXT_TYPES.forEach(text -> text.addTo(module));
        return module;
    }

    /** A type that is written as a string, both as a value and as a map key. */
    private record TextType<T>(Class<T> type, Function<T, String> print, Function<String, T> parse) {
        void addTo(SimpleModule module) {
            module.addSerializer(type, new JsonSerializer<T>() {
                @Override
                public void serialize(T value, JsonGenerator out, SerializerProvider provider) throws IOException {
                    out.writeString(print.apply(value));
                }
            });
            module.addKeySerializer(type, new JsonSerializer<T>() {
                @Override
                public void serialize(T key, JsonGenerator out, SerializerProvider provider) throws IOException {
                    out.writeFieldName(print.apply(key));
                }
            });
            module.addDeserializer(type, new JsonDeserializer<T>() {
                @Override
                public T deserialize(JsonParser in, DeserializationContext context) throws IOException {
                    if (!in.hasToken(JsonToken.VALUE_STRING)) {
                        throw context.wrongTokenException(in, type, JsonToken.VALUE_STRING, "");
                    }
                    return read(in.getText(), context);
                }
            });
            module.addKeyDeserializer(type, new KeyDeserializer() {
                @Override
                public Object deserializeKey(String key, DeserializationContext context) throws IOException {
                    return read(key, context);
                }
            });
        }

        private T read(String text, DeserializationContext context) throws IOException {
            try {
                return parse.apply(text);
            } catch (DateTimeException | ArithmeticException | IllegalArgumentException e) {
                throw context.weirdStringException(text, type, e.toString());
            }
        }
    }

    /** Writes an Optional as its content, or as null if it is empty. */
    private static final class OptionalSerializers extends Serializers.Base {
        @Override
        public @Nullable JsonSerializer<?> findSerializer(
                SerializationConfig config, JavaType type, BeanDescription bean) {
            if (!type.hasRawClass(Optional.class)) {
                return null;
            }
            JavaType declared = type.containedTypeOrUnknown(0);
            return new JsonSerializer<Optional<?>>() {
                @Override
                public void serialize(Optional<?> optional, JsonGenerator out, SerializerProvider provider)
                        throws IOException {
                    if (optional.isEmpty()) {
                        out.writeNull();
                        return;
                    }
                    Object content = optional.get();
                    JsonSerializer<Object> serializer = provider.findContentValueSerializer(
                            provider.constructSpecializedType(declared, content.getClass()), null);
                    TypeSerializer typed = provider.findTypeSerializer(declared);
                    if (typed == null) {
                        serializer.serialize(content, out, provider);
                    } else {
                        serializer.serializeWithType(content, out, provider, typed);
                    }
                }
            };
        }
    }

    private static final class OptionalDeserializers extends Deserializers.Base {
        @Override
        public @Nullable JsonDeserializer<?> findBeanDeserializer(
                JavaType type, DeserializationConfig config, BeanDescription bean) {
            if (!type.hasRawClass(Optional.class)) {
                return null;
            }
            return new JsonDeserializer<Optional<?>>() {
                @Override
                public Optional<?> deserialize(JsonParser in, DeserializationContext context) throws IOException {
                    return Optional.ofNullable(context.readValue(in, type.containedTypeOrUnknown(0)));
                }

                @Override
                public Optional<?> getNullValue(DeserializationContext context) {
                    return Optional.empty();
                }
            };
        }
    }
}

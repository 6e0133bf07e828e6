package io.pbft.protocol.service;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.DeserializationConfig;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.KeyDeserializer;
import com.fasterxml.jackson.databind.deser.BeanDeserializerModifier;
import com.fasterxml.jackson.databind.deser.std.CollectionDeserializer;
import com.fasterxml.jackson.databind.deser.std.DelegatingDeserializer;
import com.fasterxml.jackson.databind.type.CollectionType;
import io.pbft.protocol.service.rules.FormatMeter;
import io.pbft.protocol.service.rules.JarBehavior;
import java.io.IOException;
import java.math.BigDecimal;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;

/** Charges for the elements of sets and the keys of maps before Jackson adds them to a hash table. */
final class MeteredContainers extends BeanDeserializerModifier {
    @Override
    public JsonDeserializer<?> modifyCollectionDeserializer(
            DeserializationConfig config, CollectionType type, BeanDescription bean, JsonDeserializer<?> standard) {
        boolean hashes = type.hasRawClass(HashSet.class) || type.hasRawClass(LinkedHashSet.class);
        return hashes && standard instanceof CollectionDeserializer ? new Sets(standard) : standard;
    }

    @Override
    public KeyDeserializer modifyKeyDeserializer(
            DeserializationConfig config, JavaType type, KeyDeserializer standard) {
        // A hash table sorts the colliding keys of the other common types.
        if (!List.of(BigDecimal.class, LocalDate.class, LocalDateTime.class).contains(type.getRawClass())) {
            return standard;
        }
        return new KeyDeserializer() {
            @Override
            public Object deserializeKey(String text, DeserializationContext context) throws IOException {
                Object key = standard.deserializeKey(text, context);
                if (JarBehavior.METERED_DATA.applies()) {
                    if (context.getAttribute(HashCollisions.class) == null) {
                        context.setAttribute(HashCollisions.class, new HashCollisions());
                    }
                    FormatMeter.chargeScalar(key);
                    ((HashCollisions) context.getAttribute(HashCollisions.class)).charge(key);
                }
                return key;
            }
        };
    }

    private static final class Sets extends DelegatingDeserializer {
        Sets(JsonDeserializer<?> standard) {
            super(standard);
        }

        @Override
        protected JsonDeserializer<?> newDelegatingInstance(JsonDeserializer<?> standard) {
            return new Sets(standard);
        }

        @Override
        @SuppressWarnings("unchecked") // The empty value is a new set of the declared type.
        public Object deserialize(JsonParser in, DeserializationContext context) throws IOException {
            if (!JarBehavior.METERED_DATA.applies() || !in.isExpectedStartArrayToken()) {
                return super.deserialize(in, context);
            }
            Collection<?> elements = (Collection<?>) deserialize(in, context, new ArrayList<>());
            HashCollisions.chargeAll(elements);
            Collection<Object> set = (Collection<Object>) getEmptyValue(context);
            set.addAll(elements);
            return set;
        }
    }
}

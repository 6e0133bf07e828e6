package io.pbft.protocol.service;

import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.deser.ValueInstantiator;
import com.fasterxml.jackson.databind.module.SimpleModule;
import io.pbft.protocol.service.rules.InsertionOrderedHashSet;
import io.pbft.protocol.service.rules.JarBehavior;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;

/**
 * Creates the hash tables that a format decodes. In a jar with {@link JarBehavior#FIXED_ENVIRONMENT}, they keep the order of
 * the input. The jar's copy of a set of enums would otherwise preserve the order of identity hash codes.
 */
final class HashTableInstantiator extends ValueInstantiator.Base {
    private HashTableInstantiator(Class<?> type) {
        super(type);
    }

    static SimpleModule module() {
        return new SimpleModule("pbft-hash-tables")
                .addValueInstantiator(HashSet.class, new HashTableInstantiator(HashSet.class))
                .addValueInstantiator(HashMap.class, new HashTableInstantiator(HashMap.class));
    }

    @Override
    public boolean canCreateUsingDefault() {
        return true;
    }

    @Override
    public Object createUsingDefault(DeserializationContext context) {
        boolean isSet = getValueClass() == HashSet.class;
        if (JarBehavior.FIXED_ENVIRONMENT.applies()) {
            return isSet ? new InsertionOrderedHashSet<>() : new LinkedHashMap<>();
        }
        return isSet ? new HashSet<>() : new HashMap<>();
    }
}

package io.pbft.gateway;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Gives each schema the shortest name that no other schema could have, so the order of the handlers has no effect. */
public final class SchemaNames {
    private SchemaNames() {}

    /** Maps the keys of {@link io.pbft.protocol.service.TypedOperations.Schemas#definitions} to names. */
    public static Map<String, String> of(Set<String> keys) {
        List<String> all = keys.stream().flatMap(key -> candidates(key, keys)).toList();
        return keys.stream()
                .collect(Collectors.toMap(
                        key -> key,
                        key -> candidates(key, keys)
                                .filter(name -> all.indexOf(name) == all.lastIndexOf(name))
                                .findFirst()
                                .orElse("Record"
                                        + Digest.of(Bytes.utf8(key)).toHex().substring(0, 12))));
    }

    /** Starts with the simple name, and adds the type arguments, the enclosing classes and finally the packages. */
    private static Stream<String> candidates(String key, Set<String> keys) {
        String[] parts = key.substring(1).split(";", -1);
        String suffix = keys.contains("#" + parts[0] + ";" + parts[1] + ";") ? parts[2] : "";
        return Stream.of("<.*|[^<>,]*[.$]\\d*", "[^<>,]*[.$]\\d*", "[^<>,]*[.]", "")
                .map(omitted -> parts[0] + parts[1].replaceAll(omitted, "") + suffix)
                .map(name -> name.replace("<", "Of").replace(">", "").replaceAll("\\W", "_"))
                .distinct();
    }
}

package io.pbft.protocol.governance;

import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.Collections;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.jetbrains.annotations.ApiStatus;

/**
 * Internal. Determines the <i>identity</i> under which services see an organization. It is the name with a generation, as in
 * {@code west.2}, except that generation 1 is omitted. No name contains a dot, and a charter lists each name once, so no two
 * members have the same identity. Immutable.
 *
 * @param expulsions how often each name was expelled or left out of a successor
 * @param restored the generation of each member whose identity a proposal has restored
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record Identities(Map<String, Integer> expulsions, Map<String, Integer> restored) {
    public Identities {
        expulsions = Collections.unmodifiableMap(new TreeMap<>(expulsions));
        restored = Collections.unmodifiableMap(new TreeMap<>(restored));
    }

    /** Returns the identity of the member with this name, or of a newcomer if there is no such member. */
    public String of(String name) {
        int generation = restored.getOrDefault(name, newestGeneration(name));
        return generation == 1 ? name : name + "." + generation;
    }

    private int newestGeneration(String name) {
        return 1 + expulsions.getOrDefault(name, 0);
    }

    /** Returns why the action is invalid, if it is. A later generation would pass to a newcomer without a vote. */
    public Optional<String> obstacle(Charter charter, Action.RestoreIdentity action) {
        String name = action.organization();
        if (charter.organization(name).isEmpty()) {
            return Optional.of(name + " is not a member. Admit it first");
        }
        if (action.generation() > newestGeneration(name)) {
            return Optional.of("no member has had the identity " + action.identity());
        }
        return of(name).equals(action.identity()) ? Optional.of(name + " already has that identity") : Optional.empty();
    }

    public void put(WireWriter out) {
        put(out, expulsions);
        put(out, restored);
    }

    private static void put(WireWriter out, Map<String, Integer> numbers) {
        out.u32(numbers.size());
        numbers.forEach((name, number) -> Fields.put(out, name, number));
    }

    public static Identities read(WireReader in) {
        return new Identities(readNumbers(in), readNumbers(in));
    }

    private static Map<String, Integer> readNumbers(WireReader in) {
        Map<String, Integer> numbers = new TreeMap<>();
        Fields.list(in, Integer.MAX_VALUE, each -> Map.entry(Fields.text(each), Fields.number(each)))
                .forEach(entry -> numbers.put(entry.getKey(), entry.getValue()));
        return numbers;
    }
}

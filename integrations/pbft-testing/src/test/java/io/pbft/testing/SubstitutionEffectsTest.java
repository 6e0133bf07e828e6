package io.pbft.testing;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.protocol.service.Query;
import io.pbft.replica.host.HostedJar;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.TypedService;
import java.io.ByteArrayOutputStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.time.format.DateTimeFormatter;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Pins the changes to correct code that {@code jar-environment.md} lists. Replicated results may depend on each of them. */
class SubstitutionEffectsTest {
    private static final String HASH_SET = "[\"io.pbft.protocol.service.rules.InsertionOrderedHashSet\",";
    private static final String IMMUTABLE_SET = "[\"io.pbft.protocol.service.rules.InsertionOrderedSet\",";
    private static final String HASH_MAP = "{\"@class\":\"java.util.LinkedHashMap\"}";
    private static final String IMMUTABLE_MAP = "{\"@class\":\"java.util.Collections$UnmodifiableMap\"";

    public record Write() implements Query<List<String>> {}

    public record Read(String json) implements Query<String> {}

    public record LookUpNull() implements Query<List<String>> {}

    public record CallOverrides() implements Query<String> {}

    public record ParseDate(String text) implements Query<String> {}

    public record Box(
            @JsonTypeInfo(use = JsonTypeInfo.Id.CLASS) Object value) {}

    @SuppressWarnings({"DefaultLocale", "DefaultCharset"})
    public static final class Effects extends TypedService {
        public Effects() {
            super("effects");
            onQuery(
                    Write.class,
                    (write, view) -> Stream.<Object>of(
                                    new HashSet<>(),
                                    Stream.empty().collect(Collectors.toSet()),
                                    Set.of(1, 2),
                                    Set.copyOf(List.of()),
                                    Stream.empty().collect(Collectors.toUnmodifiableSet()),
                                    new HashMap<>(),
                                    Stream.empty().collect(Collectors.toMap(it -> it, it -> it)),
                                    Stream.empty().collect(Collectors.groupingBy(it -> it)),
                                    Map.of(1, 2, 3, 4),
                                    Map.copyOf(Map.of()),
                                    Stream.empty().collect(Collectors.toUnmodifiableMap(it -> it, it -> it)))
                            .map(value -> outcome(() -> new ObjectMapper()
                                    .valueToTree(new Box(value))
                                    .get("value")))
                            .toList());
            onQuery(
                    Read.class,
                    (read, view) ->
                            outcome(() -> new ObjectMapper().readValue("{\"value\":" + read.json() + "}", Box.class)));
            onQuery(
                    LookUpNull.class,
                    (lookUp, view) -> List.of(
                            outcome(() -> Map.of(1, 2, 3, 4).get(null)),
                            outcome(() -> Map.copyOf(Map.of()).containsKey(null)),
                            outcome(() -> Map.of(1, 2).get(null))));
            onQuery(CallOverrides.class, (call, view) -> callOverrides());
            onQuery(
                    ParseDate.class,
                    (parse, view) -> outcome(
                            () -> DateTimeFormatter.ofPattern("d MMMM y").parse(parse.text())));
        }

        private static String callOverrides() {
            StringWriter text = new StringWriter();
            PrintWriter writer = new PrintWriter(text) {
                @Override
                public PrintWriter printf(String pattern, Object... values) {
                    return append("override");
                }
            };
            ByteArrayOutputStream stream = new ByteArrayOutputStream() {
                @Override
                public synchronized String toString() {
                    return "override";
                }
            };
            writer.printf("[%s]", stream.toString());
            return text.toString();
        }

        private static String outcome(Callable<Object> action) {
            try {
                return String.valueOf(action.call());
            } catch (Exception e) {
                return e.getClass().getSimpleName();
            }
        }
    }

    private final TypedService service =
            (TypedService) PinnedJar.ofClass("effects", 1, Effects.class).newProvider();
    private final InMemoryState state = new InMemoryState();

    /** Released jars may have stored these names, so neither the classes nor their packages may be renamed. */
    @Test
    void classNamesOfTheCollectionsNeverChange() {
        assertThat(state.call(service, new Write()))
                .containsExactly(
                        HASH_SET + "[]]",
                        HASH_SET + "[]]",
                        IMMUTABLE_SET + "[1,2]]",
                        IMMUTABLE_SET + "[]]",
                        IMMUTABLE_SET + "[]]",
                        HASH_MAP,
                        HASH_MAP,
                        HASH_MAP,
                        IMMUTABLE_MAP + ",\"1\":2,\"3\":4}",
                        IMMUTABLE_MAP + "}",
                        IMMUTABLE_MAP + "}");
    }

    @Test
    void classTypingReadsAHashSetBackButNotAnImmutableSet() {
        assertThat(state.call(service, new Read(HASH_SET + "[2,1]]"))).isEqualTo("Box[value=[2, 1]]");
        assertThat(state.call(service, new Read(IMMUTABLE_SET + "[2,1]]"))).isEqualTo("InvalidDefinitionException");
    }

    @Test
    void replacedMapAcceptsALookupOfNull() {
        assertThat(state.call(service, new LookUpNull())).containsExactly("null", "false", "NullPointerException");
    }

    @Test
    void callThroughTheJdksTypeSkipsAnOverrideOnlyBelowLevel7() {
        TypedService released =
                (TypedService) ((HostedJar) PinnedJar.ofClass("effects", 1, Effects.class)).newProvider(6);
        assertThat(state.call(new Effects(), new CallOverrides())).isEqualTo("override");
        assertThat(state.call(service, new CallOverrides())).isEqualTo("override");
        assertThat(state.call(released, new CallOverrides())).isEqualTo("[]");
    }

    @Test
    void rootLocaleHasNoFullMonthNames() {
        assertThat(state.call(service, new ParseDate("5 Jan 2027"))).contains("2027-01-05");
        assertThat(state.call(service, new ParseDate("5 January 2027"))).isEqualTo("DateTimeParseException");
    }
}

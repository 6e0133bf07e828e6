package io.pbft.cli.tidy;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.CommandNames;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.replica.server.doctor.Finding;
import io.pbft.simulator.BehaviourSpec;
import java.lang.reflect.Constructor;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.RecordComponent;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The pages know every message, command, behaviour, parameter and metric, and their links lead somewhere. */
class ManualTest {
    private static final Repository REPOSITORY = Repository.open();
    private static final Pattern METRIC = Pattern.compile("\"(pbft\\.[a-z.]*[a-z])\"");
    private static final Pattern WORD = Pattern.compile("\\w+");
    private static final Pattern CLASS = Pattern.compile("`([A-Z][a-z]\\w*)");
    private static final Pattern LINK =
            Pattern.compile("\\]\\((?!\\w+:)(?<path>[^)#\\s]*)(?:#(?<heading>[^)\\s]*))?\\)");
    private static final Pattern FINDING_SECTION = Pattern.compile("(?m)^### ([A-Z_]+)$");
    private static final Pattern ALERT_ROW = Pattern.compile("(?m)^\\| (Pbft\\w+) \\|");
    private static final Pattern ALERT_RULE = Pattern.compile("- alert: (\\w+)");
    private static final Pattern RANGE = Pattern.compile("expected a number from (?<min>\\d+) to (?<max>\\d+),");

    private static String page(String path) {
        return REPOSITORY.files().get(path);
    }

    /** So a class that gets another name gets it in the pages too. The page on ZooKeeper has words of that program. */
    @Test
    void everyClassThatThePagesNameExists() {
        Set<String> words = new HashSet<>();
        Map<String, String> places = new TreeMap<>();
        REPOSITORY.files().forEach((path, text) -> {
            if (path.endsWith(".md") && !path.equals("docs/how-to/zookeeper.md")) {
                CLASS.matcher(withoutListings(text)).results().forEach(named -> places.put(named.group(1), path));
            } else if (!path.startsWith("docs/")) {
                WORD.matcher(text).results().forEach(word -> words.add(word.group()));
            }
        });
        assertThat(places).hasSizeGreaterThan(200);
        places.keySet().removeAll(words);
        assertThat(places).as("names in pages that no source has").isEmpty();
    }

    @Test
    void everyMessageTypeIsInTheWireFormat() {
        String frames = page("docs/reference/wire-format.md");
        assertThat(MessageType.values())
                .allSatisfy(type -> assertThat(frames).contains("| " + type.code() + " | " + type + " |"));
    }

    @Test
    void everyCommandIsInTheReadme() {
        String readme = page("README.md");
        assertThat(CommandNames.all())
                .hasSizeGreaterThan(20)
                .allSatisfy(name -> assertThat(readme).contains("`" + name));
    }

    @Test
    void everyBehaviourIsInTheManualOfTheSimulator() {
        String manual = page("docs/how-to/simulate.md");
        assertThat(Stream.of(BehaviourSpec.REPLICA, BehaviourSpec.CLIENT).flatMap(List::stream))
                .allSatisfy(name -> assertThat(manual).containsPattern("`" + name + "[`=]"));
    }

    @Test
    void everyMetricIsInTheMetricsReference() {
        String manual = page("docs/reference/metrics.md");
        TreeSet<String> names = new TreeSet<>();
        REPOSITORY.sources().stream()
                .filter(source -> source.isIn("io.pbft.replica.server") && !source.isTest())
                .forEach(source -> METRIC.matcher(source.text())
                        .results()
                        .forEach(found -> names.add(found.group(1).replace('.', '_'))));
        assertThat(names)
                .hasSizeGreaterThan(20)
                .allSatisfy(name -> assertThat(manual).contains("`" + name));
    }

    @Test
    void troubleshootingGuideHasOneSectionPerFindingCode() {
        List<String> sections = matches(FINDING_SECTION, "docs/how-to/troubleshoot.md");
        List<String> codes = Stream.of(Finding.Kind.values()).map(Enum::name).toList();
        assertThat(sections).containsExactlyInAnyOrderElementsOf(codes);
    }

    @Test
    void monitoringGuideListsEveryAlert() {
        List<String> rows = matches(ALERT_ROW, "docs/how-to/monitor.md");
        List<String> rules = matches(ALERT_RULE, "docs/monitoring/alerts.yml");
        assertThat(rows).isNotEmpty().containsExactlyInAnyOrderElementsOf(rules);
    }

    private static List<String> matches(Pattern pattern, String path) {
        Stream<MatchResult> results = pattern.matcher(page(path)).results();
        return results.map(match -> match.group(1)).toList();
    }

    @Test
    void everyParameterHasItsDefaultAndItsRange() throws ReflectiveOperationException {
        Map<String, Integer> defaults = new TreeMap<>();
        for (RecordComponent parameter : ProtocolParameters.class.getRecordComponents()) {
            defaults.put(parameter.getName(), (int) parameter.getAccessor().invoke(ProtocolParameters.DEFAULT));
        }
        Map<String, List<String>> documented = new TreeMap<>();
        page("docs/reference/parameters.md")
                .lines()
                .filter(line -> line.startsWith("| `") && line.split("\\|").length > 6)
                .map(line -> line.split("\\s*\\|\\s*"))
                .forEach(cells -> documented.put(cells[1].replace("`", ""), List.of(cells[2], cells[3])));
        assertThat(documented.keySet()).isEqualTo(defaults.keySet());
        documented.forEach((name, cells) -> {
            assertThat(value(cells.get(0), defaults)).as(name).isEqualTo((long) defaults.get(name));
            List<Long> range = Arrays.stream(cells.get(1).split(" to "))
                    .map(end -> value(end, defaults))
                    .toList();
            assertThat(range).as(name).isEqualTo(range(name));
        });
    }

    /** A number such as 1,024, the name of a parameter, or a multiple of one such as {@code 2 × `tickMillis`}. */
    private static long value(String text, Map<String, Integer> defaults) {
        long product = 1;
        for (String factor : text.replaceAll("[`,]", "").split(" × ")) {
            product *= defaults.containsKey(factor) ? defaults.get(factor) : Long.parseLong(factor);
        }
        return product;
    }

    /** What the parameter may be while all others have their defaults: the refusal of an impossible value says it. */
    private static List<Long> range(String name) {
        RecordComponent[] parameters = ProtocolParameters.class.getRecordComponents();
        Class<?>[] types = new Class<?>[parameters.length];
        Object[] values = new Object[parameters.length];
        try {
            for (int i = 0; i < parameters.length; i++) {
                types[i] = parameters[i].getType();
                values[i] = parameters[i].getName().equals(name)
                        ? Integer.MIN_VALUE
                        : parameters[i].getAccessor().invoke(ProtocolParameters.DEFAULT);
            }
            Constructor<ProtocolParameters> constructor = ProtocolParameters.class.getDeclaredConstructor(types);
            throw new AssertionError(constructor.newInstance(values) + " is accepted");
        } catch (InvocationTargetException e) {
            String refusal = String.valueOf(e.getTargetException().getMessage());
            Matcher range = RANGE.matcher(refusal);
            assertThat(refusal).startsWith(name + ": ");
            assertThat(range.find()).as(refusal).isTrue();
            return List.of(Long.parseLong(range.group("min")), Long.parseLong(range.group("max")));
        } catch (ReflectiveOperationException e) {
            throw new LinkageError(e.getMessage(), e);
        }
    }

    @Test
    void everyLinkLeadsSomewhere() {
        List<String> broken = new ArrayList<>();
        REPOSITORY.files().forEach((path, text) -> {
            if (path.endsWith(".md")) {
                Path page = REPOSITORY.root().resolve(path);
                LINK.matcher(withoutListings(text)).results().forEach(link -> {
                    String target = link.group(1);
                    Path file = target.isEmpty()
                            ? page
                            : page.resolveSibling(target).normalize();
                    String to = REPOSITORY.root().relativize(file).toString().replace('\\', '/');
                    if (!Files.exists(file)
                            || (link.group(2) != null && !headings(page(to)).contains(link.group(2)))) {
                        broken.add(path + ": " + link.group());
                    }
                });
            }
        });
        assertThat(broken).isEmpty();
    }

    private static String withoutListings(String text) {
        return text.replaceAll("(?s)```.*?```", "");
    }

    /** The anchors that GitHub gives to headings. */
    private static List<String> headings(String text) {
        return withoutListings(text)
                .lines()
                .filter(line -> line.startsWith("#"))
                .map(line -> line.replaceFirst("#+ ", "")
                        .toLowerCase(Locale.ROOT)
                        .replaceAll("[^\\w\\- ]", "")
                        .replace(' ', '-'))
                .toList();
    }
}

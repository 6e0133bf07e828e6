package io.pbft.checks;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.MessageType;
import io.pbft.replica.server.doctor.Finding;
import io.pbft.simulator.BehaviourSpec;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The pages know every message, command, behaviour and metric, and their links lead somewhere. */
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
    private static final Pattern CITATION = Pattern.compile("\\\\\"([^\"]+)\\\\\" in the manual");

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
    void everyBehaviourIsDescribed() {
        String manual = page("docs/reference/detection.md").split("## Detection", -1)[0];
        assertThat(Stream.of(BehaviourSpec.REPLICA_BEHAVIOURS, BehaviourSpec.CLIENT_BEHAVIOURS)
                        .flatMap(List::stream))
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
    void metricsReferenceListsEveryAlert() {
        List<String> rows = matches(ALERT_ROW, "docs/reference/metrics.md");
        List<String> rules = matches(ALERT_RULE, "docs/monitoring/alerts.yml");
        assertThat(rows).isNotEmpty().containsExactlyInAnyOrderElementsOf(rules);
    }

    private static List<String> matches(Pattern pattern, String path) {
        Stream<MatchResult> results = pattern.matcher(page(path)).results();
        return results.map(match -> match.group(1)).toList();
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

    /** Page titles do not count, because a page that only forwards to its replacement keeps its title. */
    @Test
    void everySectionThatAMessageCitesExists() {
        List<String> sections = REPOSITORY.files().keySet().stream()
                .filter(path -> path.startsWith("docs/") && path.endsWith(".md"))
                .flatMap(path -> matches(Pattern.compile("(?m)^##+ (.+)$"), path).stream())
                .toList();
        List<String> cited = REPOSITORY.sources().stream()
                .filter(source -> !source.isTest())
                .map(source -> source.text().replaceAll("\"\\s+\\+ \"", ""))
                .flatMap(joined -> CITATION.matcher(joined).results())
                .map(citation -> citation.group(1))
                .toList();
        assertThat(cited).isNotEmpty().allMatch(sections::contains);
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

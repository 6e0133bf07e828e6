package io.pbft.checks;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Checks that the page of protocol rules lists every cited rule and names only existing tests. */
class RulesTest {
    private static final Repository REPOSITORY = Repository.open();
    private static final String PAGE = REPOSITORY.files().get("spec/rules.md");

    /** The syntax with which comments, mutations and pages cite a rule. */
    private static final Pattern CITED = Pattern.compile("\\(rule: (\\w[^)]*)\\)");

    private static final Pattern LINE_BREAK = Pattern.compile("\\s*\\n\\s*(?:\\*|//)?\\s*");
    private static final Pattern TEST = Pattern.compile("`(?<class>[A-Z]\\w*(?:Test|IT))?(?:\\.(?<method>\\w+))?`");

    @Test
    void everyCitedRuleIsListed() {
        Set<String> known = new TreeSet<>();
        rows("## Rules by name").stream().filter(cells -> cells.size() > 2).forEach(cells -> known.add(cells.get(0)));
        Map<String, String> placeOfRule = new TreeMap<>();
        REPOSITORY.files().forEach((path, text) -> {
            Matcher cited = CITED.matcher(LINE_BREAK.matcher(text).replaceAll(" "));
            while (cited.find()) {
                placeOfRule.putIfAbsent(cited.group(1), path);
            }
        });
        assertThat(placeOfRule).hasSizeGreaterThan(20);
        placeOfRule.keySet().removeAll(known);
        assertThat(placeOfRule).as("rules missing from spec/rules.md").isEmpty();
    }

    /** A row names a test class first. A bare {@code .method} refers to the preceding class. */
    @Test
    void everyListedTestExists() {
        Map<String, String> tests = new TreeMap<>();
        REPOSITORY.sources().stream().filter(Source::isTest).forEach(source -> {
            String name = source.path().replaceAll(".*/|\\.java$", "");
            tests.put(name, source.code());
        });
        List<String> missing = new ArrayList<>();
        int found = 0;
        for (List<String> cells : rows("# Protocol rules and their tests")) {
            Matcher named = TEST.matcher(cells.get(cells.size() == 2 ? 1 : 2));
            String code = "";
            while (named.find()) {
                found++;
                code = named.group("class") == null ? code : tests.getOrDefault(named.group("class"), "");
                String method = named.group("method");
                if (code.isEmpty() || (method != null && !code.contains("void " + method + "("))) {
                    missing.add(named.group() + " of: " + cells.get(0));
                }
            }
        }
        assertThat(found).isGreaterThan(100);
        assertThat(missing).isEmpty();
    }

    /** Returns the cells of all table rows after {@code heading}, excluding header rows. */
    private static List<List<String>> rows(String heading) {
        assertThat(PAGE).contains(heading);
        return PAGE.substring(PAGE.indexOf(heading))
                .lines()
                .filter(line -> line.startsWith("| ") && !line.startsWith("| Name |") && !line.startsWith("| Rule |"))
                .map(line -> List.of(line.substring(2).split("\\s*\\|\\s*", -1)))
                .map(cells -> cells.subList(0, cells.size() - 1))
                .toList();
    }
}

package io.pbft.checks;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Rules for all text files, which forbid references to a specific machine, package registry or ticket. */
final class TextRules {
    /** Matches machine-specific absolute paths. Examples may use paths directly below the temporary directory. */
    private static final Pattern MACHINE_PATH = Pattern.compile(
            "(?<![\\w.}-])/(?:(?:home|Users|root|work|workspace)/[\\w.-]+|tmp/[\\w.-]+/[\\w.-]+|usr/lib/jvm/[\\w.-]+)"
                    + "|\\b[A-Z]:\\\\+Users\\\\");

    /** Matches package registries, which belong in the builder's settings and not in the sources. It must not match itself. */
    private static final Pattern REGISTRY = Pattern.compile("(?i)\\b(?:repo1?\\.maven|maven\\.(?:google|aliyun)"
            + "|(?:oss|central|s01)\\.sonatype|j(?:center|itpack)|a[r]tifactory|n[e]xus"
            + "|registry\\.npmjs|pypi\\.org)\\b"
            + "|<(?:pluginR|r)epository>|<mirrors?>|https?://(?:localhost|[\\d.]+)(?::\\d+)?/(?:maven|repo)");

    /** Matches the start of a repository that is a directory, such as that of the starter, and so names no registry. */
    private static final Pattern DIRECTORY_REPOSITORY = Pattern.compile(
            "<(?:repository|mirrors?)>(?=(?:[^<]*<(?!url>)){0,8}[^<]*<url>(?:\\$\\{project\\.basedir}|%s<))");

    private static final Pattern TICKET = Pattern.compile("(?i)\\bissue #?\\d+\\b");

    private TextRules() {}

    static List<Tidy.Finding> check(String path, String text) {
        List<Tidy.Finding> findings = new ArrayList<>();
        String[] lines = DIRECTORY_REPOSITORY.matcher(text).replaceAll("").split("\n", -1);
        for (int i = 0; i < lines.length; i++) {
            find(MACHINE_PATH, "machine-path", path, i + 1, lines[i], findings);
            find(REGISTRY, "registry", path, i + 1, lines[i], findings);
            find(TICKET, "ticket", path, i + 1, lines[i], findings);
        }
        return findings;
    }

    private static void find(
            Pattern pattern, String rule, String path, int number, String line, List<Tidy.Finding> findings) {
        Matcher matcher = pattern.matcher(line);
        if (matcher.find()) {
            findings.add(new Tidy.Finding(path, number, rule, matcher.group()));
        }
    }
}

package io.pbft.checks;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Source conventions that the compiler cannot enforce. Each rule has a name, a reason and a scope. */
final class Tidy {
    static final int LINE_COLUMNS_MAX = 120;
    static final int COMMENT_COLUMNS_MAX = 130;
    static final int METHOD_LINES_MAX = 70;

    private static final String BASE = "io.pbft.";

    /** The project packages that each module may use, as shown in docs/contributing/architecture.md. */
    static final Map<String, List<String>> DIRECTION = new TreeMap<>(Map.ofEntries(
            Map.entry("crypto", List.of("crypto")),
            Map.entry("protocol", List.of("protocol", "crypto")),
            Map.entry("transport", List.of("transport", "protocol", "crypto")),
            Map.entry("pbft-service", List.of("replica", "checkpoint", "protocol", "crypto")),
            Map.entry("checkpoint", List.of("checkpoint", "protocol", "crypto")),
            Map.entry("pbft-replica", List.of("replica", "checkpoint", "transport", "protocol", "crypto")),
            Map.entry("pbft-client", List.of("client", "transport", "protocol", "crypto")),
            Map.entry("simulator", with("simulator")),
            Map.entry("integrations/pbft-testing", with("testing", "simulator")),
            Map.entry("services/zookeeper", with("zookeeper", "testing")),
            Map.entry("services/etcd", with("etcd", "testing", "simulator")),
            Map.entry("services/guest", with("guest", "testing", "simulator")),
            Map.entry("support", with("support")),
            Map.entry("services/gateway", with("gateway", "support", "testing")),
            Map.entry("audit", with("audit", "support", "zookeeper", "etcd", "guest")),
            Map.entry(
                    "pbft-cli",
                    with("cli", "audit", "gateway", "support", "testing", "simulator", "zookeeper", "etcd", "guest")),
            Map.entry("integrations/pbft-micrometer", with("micrometer", "testing")),
            Map.entry("integrations/pbft-spring-boot-starter", with("spring", "micrometer", "testing")),
            Map.entry("tools/checks", with("checks", "simulator")),
            Map.entry("tools/compatibility", with("compatibility", "simulator", "testing", "zookeeper")),
            Map.entry("tools/benchmarks", with("benchmarks", "cli", "support")),
            Map.entry(
                    "tools/trials",
                    with(
                            "trials",
                            "benchmarks",
                            "cli",
                            "support",
                            "simulator",
                            "zookeeper",
                            "etcd",
                            "guest",
                            "testing")),
            Map.entry("examples", with("examples", "testing", "simulator", "zookeeper")),
            Map.entry("dist", List.of("dist"))));

    /** Returns the given packages plus those of the replica, the client and their dependencies. */
    private static List<String> with(String... more) {
        return Stream.concat(
                        Stream.of(more),
                        Stream.of("replica", "client", "checkpoint", "transport", "protocol", "crypto"))
                .toList();
    }

    /** A rule violation, with its location and the offending text. */
    record Finding(String path, int line, String rule, String what) {
        @Override
        public String toString() {
            return path + ":" + line + ": " + rule + ": " + what.strip();
        }
    }

    interface Check {
        void run(Source source, Report report);
    }

    interface Report {
        void found(int line, String what);
    }

    record Rule(String name, String because, Check check) {
        List<Finding> findings(Source source) {
            List<Finding> findings = new ArrayList<>();
            check.run(source, (line, what) -> findings.add(new Finding(source.path(), line, name, what)));
            return findings;
        }
    }

    private static final Pattern EMPTY_CATCH = compile("\\bcatch\\s*\\([^)]*\\)\\s*\\{\\s*\\}");
    private static final Pattern SLEEP =
            Pattern.compile("\\b(Thread|TimeUnit|SECONDS|MILLISECONDS)\\s*\\.\\s*sleep\\s*\\(");
    private static final Pattern UNFINISHED = Pattern.compile("\\b(TODO|FIXME|XXX)\\b");
    private static final Pattern OURS = compile("\\bio\\.pbft\\.(?<first>[a-z]\\w*)[\\w.]*");
    private static final Pattern COLLECTOR = Pattern.compile("\\b(?<name>toMap|groupingBy)\\s*\\(");

    static final List<Rule> RULES = List.of(
            core(
                    "core-clock",
                    "time reaches the core as an input",
                    "java\\.time\\.(?!Duration\\b)[\\w.]+"
                            + "|System\\s*\\.\\s*(currentTimeMillis|nanoTime)|\\bClock\\b"),
            core(
                    "core-thread",
                    "the core is single-threaded and leaves threading to its driver",
                    "\\bThread\\w*\\b|java\\.util\\.concurrent[\\w.]*|\\bsynchronized\\b|\\bvolatile\\b"
                            + "|\\bparallel(Stream)?\\s*\\("),
            core(
                    "core-io",
                    "the core returns effects, and the driver performs the I/O",
                    "\\bjava\\.(io|net|nio\\.file|nio\\.channels)\\b[\\w.]*|javax\\.net[\\w.]*"
                            + "|System\\s*\\.\\s*(getProperty|getenv|in|out|err)\\b"),
            core(
                    "core-log",
                    "the core reports events as effects instead of logging them",
                    "org\\.slf4j[\\w.]*|java\\.util\\.logging[\\w.]*|ch\\.qos\\.logback[\\w.]*"
                            + "|System\\s*\\.\\s*Logger"),
            core(
                    "core-random",
                    "the same state and input give the same effects",
                    "\\b(Secure|Splittable|ThreadLocal)?Random\\b|\\bRandomGenerator\\b|\\bMath\\s*\\.\\s*random\\b"
                            + "|\\brandomUUID\\b|\\bidentityHashCode\\b"),
            core(
                    "core-order",
                    "an unordered collection iterates differently from one JVM to the next",
                    "\\b(Linked|Identity|Weak|Concurrent)?Hash(Map|Set)\\b|\\bHashtable\\b"
                            + "|\\b(Set|Map)\\s*\\.\\s*(<[^>]*>\\s*)?(of|ofEntries|copyOf)\\s*\\("
                            + "|\\bto(Unmodifiable)?Set\\s*\\(|\\btoUnmodifiableMap\\s*\\("),
            new Rule("core-collector", "without a supplier these collect into a hash table", Tidy::collectors),
            scoped(
                    Source::isCore,
                    "core-alone",
                    "the core must not depend on the transport or its driver",
                    "\\bio\\.pbft\\.(transport|replica\\.driver)\\b[\\w.]*"
                            + "|\\bio\\.pbft\\.(replica|client)\\.[A-Z]\\w*"),
            scoped(
                    Source::isCore,
                    "core-field",
                    "other classes change the core's state only through methods that check their preconditions",
                    "\\bpublic\\s+(?!(static\\s+)?final\\b)[^(){};=]+[;=]"
                            + "|\\bpublic\\s+(static\\s+)?final\\s+[^(){};=]*"
                            + "(\\[\\]|(Map|Set|List|Deque|Queue|Collection)<)[^(){};=]*[;=]"),
            new Rule("unfinished", "unfinished work must not be committed", Tidy::unfinished),
            everywhere(
                    "stack-trace",
                    "an error is reported once, by the code that handles it",
                    "\\bprintStackTrace\\s*\\("),
            outside(
                    "standard-output",
                    "a library does not print",
                    List.of(
                            "io.pbft.cli",
                            "io.pbft.audit.determinism",
                            "io.pbft.examples",
                            "io.pbft.benchmarks",
                            "io.pbft.trials",
                            "io.pbft.compatibility.trial"),
                    "\\bSystem\\s*\\.\\s*(out|err)\\b"),
            scoped(
                    source -> Stream.of("client", "transport", "protocol", "crypto")
                                    .map(BASE::concat)
                                    .anyMatch(source::isIn)
                            && !source.isTest(),
                    "exit",
                    "the client library must not end its application's JVM",
                    "\\bSystem\\s*(\\.|::)\\s*exit\\b|\\bgetRuntime\\s*\\(\\)\\s*(\\.|::)\\s*(exit|halt)\\b"),
            everywhere(
                    "java-serialization",
                    "untrusted bytes must be decoded by a codec with limits",
                    "\\bObject(In|Out)putStream\\b"),
            scoped(
                    Tidy::mustRenameDurably,
                    "rename",
                    "a rename survives a power failure only with the fsyncs of DurableFiles",
                    "\\bFiles\\s*(\\.|::)\\s*move\\b|\\brenameTo\\b"),
            outside(
                    "netty",
                    "only the transport and the front ends use Netty",
                    List.of(
                            "io.pbft.transport",
                            "io.pbft.etcd.server",
                            "io.pbft.guest.front",
                            "io.pbft.zookeeper",
                            "io.pbft.gateway"),
                    "\\bio\\.netty\\b[\\w.]*"),
            outside(
                    "lmdb",
                    "only the storage code uses LMDB",
                    List.of("io.pbft.checkpoint"),
                    "\\borg\\.lmdbjava\\b[\\w.]*"),
            outside(
                    "bouncy-castle",
                    "only the crypto and transport modules and the sale example use Bouncy Castle",
                    List.of("io.pbft.crypto", "io.pbft.transport", "io.pbft.examples.sale"),
                    "\\borg\\.bouncycastle\\b[\\w.]*"),
            outside(
                    "picocli",
                    "only command-line modules use picocli",
                    List.of("io.pbft.cli", "io.pbft.benchmarks", "io.pbft.trials"),
                    "\\bpicocli\\b[\\w.]*"),
            new Rule(
                    "tab",
                    "the width of a tab depends on the editor",
                    (source, report) -> lines(source, line -> line.indexOf('\t') >= 0, report)),
            new Rule(
                    "line-length",
                    "at most " + LINE_COLUMNS_MAX + " columns, a line of comment " + COMMENT_COLUMNS_MAX,
                    (source, report) -> lines(source, Tidy::isTooLong, report)),
            new Rule(
                    "method-length",
                    "at most " + METHOD_LINES_MAX + " lines, so that a method is easy to read",
                    Tidy::methodLengths),
            everywhere(
                    "disabled-test",
                    "a test that does not run protects nothing",
                    "@\\s*(\\w+\\.)*(Disabled\\w*|Ignore)\\b"),
            new Rule(
                    "empty-catch",
                    "an ignored exception needs a comment with the reason",
                    (source, report) -> matches(source, source.prose(), EMPTY_CATCH, report)),
            new Rule("test-sleep", "tests must wait for conditions instead of sleeping", (source, report) -> {
                if (source.isTest()) {
                    matches(source, source.code(), SLEEP, report);
                }
            }),
            new Rule("module-direction", "dependencies point one way", Tidy::direction));

    private Tidy() {}

    static List<Finding> check(Source source) {
        List<Finding> findings = new ArrayList<>();
        RULES.forEach(rule -> findings.addAll(rule.findings(source)));
        return findings;
    }

    /**
     * The journal and a recovery's quarantine sync their directory themselves, once for several changes. A recovery also moves
     * thousands of ledger files, which the replica fetches again if they are lost.
     */
    private static boolean mustRenameDurably(Source source) {
        return source.path().contains("/src/main/")
                && !source.path().startsWith("tools/")
                && Stream.of(
                                "DurableFiles",
                                "SegmentFiles",
                                "SegmentWriter",
                                "ReplicaDirectoryRebuilder",
                                "LedgerCarryOver")
                        .noneMatch(name -> source.path().endsWith("/" + name + ".java"));
    }

    private static Rule core(String name, String because, String regex) {
        return scoped(Source::isDeterministic, name, because, regex);
    }

    private static Rule scoped(Predicate<Source> scope, String name, String because, String regex) {
        Pattern pattern = compile(regex);
        return new Rule(name, because, (source, report) -> {
            if (scope.test(source)) {
                matches(source, source.code(), pattern, report);
            }
        });
    }

    private static Rule everywhere(String name, String because, String regex) {
        return outside(name, because, List.of(), regex);
    }

    private static Rule outside(String name, String because, List<String> packages, String regex) {
        Pattern pattern = compile(regex);
        return new Rule(name, because, (source, report) -> {
            if (packages.stream().noneMatch(source::isIn)) {
                matches(source, source.code(), pattern, report);
            }
        });
    }

    /** Tests a leading word boundary only after the literal that follows it, because a literal is much faster to find. */
    private static Pattern compile(String regex) {
        return Pattern.compile(regex.replaceFirst("^\\\\b((?:\\w|\\\\\\.)++)(?![?*+{])", "$1(?<=\\\\b$1)"));
    }

    private static void matches(Source source, String view, Pattern pattern, Report report) {
        Matcher matcher = pattern.matcher(view);
        while (matcher.find()) {
            report.found(source.lineAt(matcher.start()), matcher.group());
        }
    }

    private static void lines(Source source, Predicate<String> bad, Report report) {
        String[] lines = source.text().split("\n", -1);
        for (int i = 0; i < lines.length; i++) {
            if (bad.test(lines[i])) {
                report.found(i + 1, lines[i]);
            }
        }
    }

    private static boolean isTooLong(String line) {
        boolean comment = line.strip().startsWith("*") || line.strip().startsWith("/");
        return line.codePointCount(0, line.length()) > (comment ? COMMENT_COLUMNS_MAX : LINE_COLUMNS_MAX);
    }

    /** Main code is checked including literals. Tests may use the markers in literals as test data. */
    private static void unfinished(Source source, Report report) {
        matches(source, source.isTest() ? source.prose() : source.text(), UNFINISHED, report);
    }

    private static void collectors(Source source, Report report) {
        Matcher matcher = COLLECTOR.matcher(source.code());
        while (source.isDeterministic() && matcher.find()) {
            int needed = matcher.group("name").equals("toMap") ? 4 : 3;
            if (Calls.arguments(source.code(), matcher.end() - 1) < needed) {
                report.found(source.lineAt(matcher.start()), matcher.group("name") + " without a map supplier");
            }
        }
    }

    private static void methodLengths(Source source, Report report) {
        for (Calls.Method method : Calls.methods(source.code())) {
            int first = source.lineAt(method.start());
            int count = source.lineAt(method.end()) - first + 1;
            if (count > METHOD_LINES_MAX) {
                report.found(first, method.name() + " has " + count + " lines");
            }
        }
    }

    private static void direction(Source source, Report report) {
        List<String> allowed = DIRECTION.get(source.module());
        if (allowed == null) {
            report.found(1, "the module " + source.module() + " has no place in the order of modules");
            return;
        }
        // The API of the state has kept its package, because stored jars link to it.
        boolean isStateApi = source.module().equals("pbft-service") && source.isIn(BASE + "checkpoint");
        if (!source.isIn(BASE + allowed.get(0)) && !isStateApi) {
            report.found(1, "a file of " + source.module() + " belongs into the package " + BASE + allowed.get(0));
        }
        Matcher matcher = OURS.matcher(source.code());
        while (matcher.find()) {
            if (!allowed.contains(matcher.group("first"))) {
                report.found(source.lineAt(matcher.start()), matcher.group() + " used in " + source.module());
            }
        }
    }
}

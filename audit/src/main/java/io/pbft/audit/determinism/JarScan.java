package io.pbft.audit.determinism;

import io.pbft.client.admin.internal.review.ScannedJar;
import io.pbft.crypto.io.WholeFiles;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.replica.host.HostedJar;
import io.pbft.replica.host.environment.JarEnvironment;
import io.pbft.replica.host.legacy.NewApi;
import io.pbft.replica.host.limits.AgreedCode;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.support.CliException;
import io.pbft.support.jar.ServiceFiles;
import io.pbft.support.text.TerminalText;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintWriter;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.jar.JarFile;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.jspecify.annotations.Nullable;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.tree.ClassNode;
import org.objectweb.asm.tree.analysis.AnalyzerException;

/**
 * Searches the bytecode of a jar for likely causes of non-determinism and of failures to load, without running it. It reads only
 * the classes that the providers refer to, directly or indirectly, because a jar often also contains the service's client.
 */
public final class JarScan {
    private static final int WARNINGS_MAX = 50;
    private static final int CONSTANT_UTF8 = 1;
    private static final Pattern CLASS_IN_DESCRIPTOR = Pattern.compile("L([^;<:]+)[;<]");

    /** The packages of pbft and of common libraries, also after the usual relocations. */
    private static final Pattern LIBRARIES = Pattern.compile("(.*/(shaded?|shadow|relocated|repackaged)/)?("
            + "io/pbft/(checkpoint|client|crypto|protocol|replica|transport)|com/fasterxml|tools/jackson"
            + "|com/google/(common|gson|protobuf|thirdparty)|kotlinx?|scala|groovy|clojure|io/vavr"
            + "|org/(slf4j|bouncycastle|joda|yaml|eclipse/collections|apache/(commons|logging|avro|groovy)"
            + "|codehaus/groovy)|io/netty|io/micrometer|ch/qos/logback|it/unimi/dsi)/");

    private static final String UNVERSIONED_MIGRATION = "the provider overrides migrate, which has no version and so"
            + " runs again in every later jar that keeps it. Check that it has not run before, or use"
            + " TypedService.onMigration";

    private static final List<String> UNIQUE_CALL = List.of("unique", "()Lio/pbft/replica/table/Index;");

    private JarScan() {}

    /** Returns the warnings for an activation at the newest feature level. */
    public static List<String> warnings(Path file) {
        return warnings(file, FeatureLevel.NEWEST);
    }

    /** Returns a warning for each finding, for an activation at this feature level. */
    public static List<String> warnings(Path file, int level) {
        return truncate(scan(file, level, new HashSet<>()));
    }

    private static List<String> scan(Path file, int level, Set<String> risks) {
        SortedMap<String, List<String>> byClass = new TreeMap<>();
        Set<String> notes = new LinkedHashSet<>();
        boolean pinned = PinnedJar.isPinned(file);
        try (JarFile jar = new JarFile(file.toFile(), false, ZipFile.OPEN_READ, Runtime.Version.parse("17"))) {
            List<String> general = new ArrayList<>(pinned ? LoadingScan.ofEntries(jar) : List.of());
            if (pinned) {
                HostedJar hosted = HostedJar.load(file);
                if (hosted.hasUnversionedMigration()) {
                    general.add(UNVERSIONED_MIGRATION);
                }
                hosted.forbiddenLink(level).ifPresent(general::add);
            }
            byClass.put("", general);
            Deque<String> pending = new ArrayDeque<>();
            new String(read(jar, "META-INF/services/" + ServiceProvider.class.getName()), StandardCharsets.UTF_8)
                    .lines()
                    .forEach(line ->
                            pending.add(line.replaceAll("^\uFEFF|#.*", "").strip()));
            if (pinned) {
                byClass.put(
                        "~",
                        pending.stream()
                                .flatMap(provider -> budgetWarning(jar, provider, level).stream())
                                .toList());
            }
            JarEnvironment environment = new JarEnvironment(
                    pending.stream().filter(name -> !name.isEmpty()).findFirst().orElse(""),
                    pinned ? level : FeatureLevel.BASE);
            ClassHierarchy classes = new ClassHierarchy(jar);
            List<ClassNode> scanned = new ArrayList<>();
            Set<String> seen = new HashSet<>();
            while (!pending.isEmpty()) {
                String name = pending.remove().replace('.', '/');
                byte[] code = seen.add(name) && !LIBRARIES.matcher(name).lookingAt()
                        ? read(jar, name + ".class")
                        : new byte[0];
                try {
                    if (code.length > 0) {
                        pending.addAll(possibleClassNames(code));
                        List<String> found = new ArrayList<>(pinned ? LoadingScan.ofClass(jar, code) : List.of());
                        ClassNode type = ClassFiles.parse(code);
                        found.addAll(ClassScan.warnings(type, classes, environment, risks, notes));
                        byClass.put(name, found);
                        scanned.add(type);
                    }
                } catch (AnalyzerException | RuntimeException e) {
                    byClass.put(name, List.of("cannot scan the class " + name.replace('/', '.') + ", because of " + e));
                }
            }
            try {
                new FieldScan(new HandlerCode(scanned, classes), classes, environment).report((type, finding) -> {
                    notes.add(finding);
                    if (environment.isOwn(type)) {
                        risks.add(finding);
                    }
                });
            } catch (AnalyzerException | RuntimeException e) {
                general.add("cannot scan the jar for changes of fields, because of " + e);
            }
        } catch (IOException e) {
            return List.of("cannot scan the jar, because of " + e);
        }
        // These findings come last, so that the truncation does not drop a graver finding in their favor.
        return Stream.concat(byClass.values().stream().flatMap(List::stream), notes.stream())
                .toList();
    }

    private static List<String> truncate(List<String> all) {
        List<String> shown = new ArrayList<>(all.subList(0, Math.min(all.size(), WARNINGS_MAX)));
        if (all.size() > WARNINGS_MAX) {
            shown.add("the scan has " + (all.size() - WARNINGS_MAX) + " more findings");
        }
        return shown;
    }

    private static Optional<String> budgetWarning(JarFile jar, String provider, int level) {
        Function<String, byte @Nullable []> classFiles = name -> {
            try {
                byte[] bytes = read(jar, name.replace('.', '/') + ".class");
                return bytes.length == 0 || HostedJar.isSupplied(name) ? null : bytes;
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        };
        return new AgreedCode(provider, classFiles, level)
                .obstacle()
                .map(reason -> "the batch budget cannot count this jar's computation, because " + reason
                        + ". If a client can make it compute for long, that client can delay all others."
                        + " See docs/reference/batch-budget.md#counted-code");
    }

    /** Prints the warnings at this feature level, for a command that makes a cluster run the jar. */
    public static void print(Path file, int level, PrintWriter err) {
        warnings(file, level)
                .forEach(warning ->
                        err.println(TerminalText.escapeLine("Note: " + file.getFileName() + ": " + warning)));
    }

    /** Fails for a jar that replicas would refuse, or whose API they would hide. The jar of a new cluster has no activation. */
    private static void requireLinkable(Path file, int level) {
        if (!PinnedJar.isPinned(file)) {
            return;
        }
        HostedJar jar = ServiceFiles.readPinned(file);
        jar.forbiddenLink(level).ifPresent(reason -> {
            throw CliException.failed(TerminalText.escapeLine("cannot use " + file + ", because " + reason));
        });
        for (NewApi api : NewApi.hiddenAt(level)) {
            jar.firstUseOfNewApi(api).ifPresent(use -> {
                throw CliException.failed(TerminalText.escapeLine("cannot activate the jar, because " + use
                        + " needs feature level " + api.level()
                        + ". Upgrade all replicas, and run 'pbft upgrade activate"
                        + " --service pbft-features=" + api.level()
                        + "' first. If the cluster has that level, update this"
                        + " directory with 'pbft config'"));
            });
        }
    }

    /**
     * Returns the findings for the review of an activation at this feature level.
     *
     * @throws CliException if the jar cannot run at that level
     */
    public static ScannedJar review(Path file, int level) {
        requireLinkable(file, level);
        Set<String> risks = new LinkedHashSet<>();
        List<String> all = scan(file, level, risks);
        return new ScannedJar(
                inFile(
                        file,
                        Stream.concat(all.stream().filter(risks::contains), risks.stream())
                                .distinct()),
                inFile(file, all.stream().filter(found -> !risks.contains(found))),
                hasUniqueIndex(file));
    }

    /** Looks for a call of {@code Index.unique}. A class that the scan cannot read may contain one. */
    private static boolean hasUniqueIndex(Path file) {
        try (ZipFile jar = new ZipFile(file.toFile())) {
            for (String name : jar.stream().map(ZipEntry::getName).toList()) {
                if (name.endsWith(".class")
                        && !LIBRARIES.matcher(name).lookingAt()
                        && possibleClassNames(read(jar, name)).containsAll(UNIQUE_CALL)) {
                    return true;
                }
            }
            return false;
        } catch (IOException | RuntimeException e) {
            return true;
        }
    }

    private static List<String> inFile(Path file, Stream<String> findings) {
        return truncate(findings.toList()).stream()
                .map(finding -> file.getFileName() + ": " + finding)
                .toList();
    }

    /** Returns no bytes if the jar has no such entry. */
    static byte[] read(ZipFile jar, String name) throws IOException {
        ZipEntry entry = jar.getEntry(name);
        try (InputStream in = entry == null ? InputStream.nullInputStream() : jar.getInputStream(entry)) {
            return WholeFiles.read(in, HostedJar.BYTES_MAX);
        }
    }

    /** Returns the texts of the constant pool, which also cover annotations, generic types and {@code Class.forName}. */
    private static List<String> possibleClassNames(byte[] code) {
        ClassReader reader = ClassFiles.reader(code);
        List<String> names = new ArrayList<>();
        for (int item = 1; item < reader.getItemCount(); item++) {
            int offset = reader.getItem(item);
            if (offset > 0 && code[offset - 1] == CONSTANT_UTF8) {
                String text = new String(
                        code, offset + Short.BYTES, reader.readUnsignedShort(offset), StandardCharsets.UTF_8);
                names.add(text);
                CLASS_IN_DESCRIPTOR.matcher(text).results().forEach(match -> names.add(match.group(1)));
            }
        }
        return names;
    }
}

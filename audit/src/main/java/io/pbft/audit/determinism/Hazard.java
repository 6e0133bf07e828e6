package io.pbft.audit.determinism;

import io.pbft.replica.host.environment.Substitution;
import io.pbft.replica.host.environment.Substitution.Topic;
import io.pbft.replica.host.environment.UnrepeatableCalls;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The kinds of library members whose behavior can differ between replicas. {@link Substitution} lists further members. */
enum Hazard {
    CLOCK("reads the clock. Use Transaction.now or Operation.timeMillis", UnrepeatableCalls.CLOCK.members.pattern()),
    RANDOMNESS("is random. Use Operation.newRandom", UnrepeatableCalls.RANDOMNESS.members.pattern()),
    THREAD(
            "depends on the scheduling of threads. Do all work on the calling thread",
            UnrepeatableCalls.THREADS.members.pattern(),
            "java/lang/(Inheritable)?ThreadLocal\\.(<init>|withInitial)"),
    IO(
            "depends on the machine's files, network or environment. Pass such data in an operation",
            "java/io/(File(Input|Output)Stream|File(Reader|Writer)|RandomAccessFile)\\.<init>",
            "java/io/File\\.(exists|is[DF]|length|lastModified|list|can|create|delete|mkdir|rename)",
            "java/nio/file/Files\\.",
            "java/nio/channels/\\w+\\.open\\(",
            "java/net/(\\w*Socket\\.<init>|URL\\.open|InetAddress\\.get(All)?(ByName|LocalHost)|http/HttpClient\\.)",
            "java/lang/(IO\\.readln|foreign/(Linker|SymbolLookup)\\.)",
            "java/sql/DriverManager\\.",
            "java/lang/System\\.(getenv|getPropert|load|in:)",
            "java/lang/(Boolean|Integer|Long)\\.get\\1\\(",
            "java/lang/Runtime\\.(exec|\\w+Memory|availableProcessors|version)",
            "java/lang/(ProcessBuilder\\.start|ProcessHandle\\.)",
            "kotlin/io/FilesKt\\."),
    CLASS_PATH(
            "cannot find a pinned jar, which a replica loads from memory. Use Class.getResourceAsStream",
            "java/lang/ClassLoader\\.getSystem",
            "java/security/CodeSource\\.getLocation\\(",
            "java/net/JarURLConnection\\.getJarFile",
            "java/nio/file/FileSystems\\.newFileSystem\\("),
    LOCALE(
            "uses the default locale. Pass Locale.ROOT",
            "java/text/(\\w+\\.getCompactNumber|ListFormat\\.get)Instance\\(\\)",
            "java/text/SimpleDateFormat\\.<init>\\(.*DateFormatSymbols",
            "java/util/Locale\\.setDefault|java/time/format/DecimalStyle\\.ofDefaultLocale",
            "java/text/(Simple)?DateFormat\\.getInstance\\(|java/text/SimpleDateFormat\\.<init>\\(\\)",
            "java/time/format/DateTimeFormatter\\.ofLocalizedPattern",
            "java/util/(Locale|TimeZone)\\.getDisplay\\w+\\((ZI)?\\)",
            "java/util/ResourceBundle\\.getBundle\\(Ljava/lang/String;\\)"),
    TIME_ZONE(
            "uses the default time zone. Pass ZoneOffset.UTC",
            "java/(util/Date|sql/(Date|Time|Timestamp))\\."
                    + "(to(Locale)?String|parse|[gs]et(Year|Month|Da|Hours|Minutes|Timezone)|<init>\\([IL])",
            "java/util/(TimeZone\\.setDefault|Calendar\\$Builder\\.<init>)",
            "java/util/GregorianCalendar\\.<init>\\((I|Ljava/util/Locale)",
            "java/sql/(Date|Time|Timestamp)\\.(valueOf|toLocal)"),
    DATE(
            "creates a value whose text uses the default time zone. Do not print it directly, or use Instant",
            "java/(util/Date|sql/(Date|Time|Timestamp))\\.(<init>|from)\\("),
    CHARSET("uses the default charset. Pass StandardCharsets.UTF_8"),
    MATH("can differ between JDKs and CPUs. Use StrictMath"),
    ORDER(
            "has an order that can differ between JVMs. Do not iterate over the result, or sort it",
            "java/lang/Class\\.get(Declared)?(Methods|Constructors)\\(",
            "java/util/(Hashtable|(Identity|Weak)HashMap|concurrent/ConcurrentHashMap)\\.(<init>|new)",
            "java/util/stream/Collectors\\.\\w+Concurrent",
            "com/google/common/collect/((Maps|Sets)\\.newHash|Hash(Multimap|Multiset)\\.create)",
            "com/google/common/collect/ArrayListMultimap\\.create",
            "kotlin/collections/\\w+\\.(hash(Map|Set)Of|toHashSet)"),
    LOG_LEVEL(
            "has a level that can differ between replicas. Use SLF4J",
            "java/(lang/System|util/logging/Logger)\\.getLogger\\(");

    final String explanation;

    @SuppressWarnings("ImmutableEnumChecker")
    private final List<Pattern> members;

    Hazard(String explanation, String... members) {
        this.explanation = explanation;
        this.members = Stream.of(members).map(Pattern::compile).toList();
    }

    /** Returns whether a use in the service's own code needs a confirmation. The other hazards are usually harmless. */
    boolean isRisk() {
        return switch (this) {
            case CLOCK, RANDOMNESS, THREAD, IO, LOCALE, TIME_ZONE, CHARSET -> true;
            case CLASS_PATH, DATE, MATH, ORDER, LOG_LEVEL -> false;
        };
    }

    /** @param member a method as {@code owner.name(parameters)result}, or a field as {@code owner.name:type} */
    static Optional<Hazard> of(String member, Predicate<Topic> isFixed) {
        return Stream.of(values())
                .filter(hazard -> hazard.members.stream()
                        .anyMatch(it -> it.matcher(member).lookingAt()))
                .findFirst()
                .or(() -> Substitution.of(member)
                        .map(Substitution::topic)
                        .filter(isFixed.negate())
                        .map(Hazard::of));
    }

    private static @Nullable Hazard of(Topic topic) {
        return switch (topic) {
            case LOCALE -> LOCALE;
            case TIME_ZONE -> TIME_ZONE;
            case CHARSET -> CHARSET;
            case LINE_SEPARATOR -> IO;
            case MATH -> MATH;
            case IMMUTABLE_COLLECTION, HASH_TABLE -> ORDER;
            case MESSAGE_ZONE, LINE_ENDING, LOGGER -> null;
        };
    }
}

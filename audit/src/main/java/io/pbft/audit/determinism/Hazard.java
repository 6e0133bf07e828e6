package io.pbft.audit.determinism;

import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The kinds of library members whose behavior can differ between replicas. */
enum Hazard {
    CLOCK(
            "reads the clock. Use Transaction.now or Operation.timeMillis",
            "java/lang/System\\.(currentTimeMillis|nanoTime)\\(",
            "java/time/.*\\.(now|dateNow)\\((Ljava/time/ZoneId;)?\\)",
            "java/time/(Clock|InstantSource)\\.(system|tick[A-Z])",
            "java/util/(Date|GregorianCalendar)\\.<init>\\(\\)",
            "java/util/Calendar\\.getInstance\\(",
            "com/google/common/base/Stopwatch\\.create",
            "kotlin/time/TimeSource\\$Monotonic\\."),
    RANDOMNESS(
            "is random. Use Operation.newRandom",
            "java/util/(Splittable)?Random\\.<init>\\(\\)",
            "java/security/SecureRandom\\.(<init>|getInstance)",
            "java/util/concurrent/ThreadLocalRandom\\.current\\(",
            "java/util/random/RandomGenerator\\.(of|getDefault)\\(",
            "java/util/random/RandomGeneratorFactory\\.(getDefault|create)\\(\\)",
            "java/lang/(Strict)?Math\\.random\\(",
            "java/lang/System\\.identityHashCode\\(",
            "java/util/UUID\\.randomUUID\\(",
            "java/util/Collections\\.shuffle\\(Ljava/util/List;\\)",
            "kotlin/random/Random\\.Default:"),
    THREAD(
            "depends on the scheduling of threads. Do all work on the calling thread",
            "java/lang/Thread\\.(<init>|start|sleep|of)",
            "java/lang/(Inheritable)?ThreadLocal\\.(<init>|withInitial)",
            "java/util/Timer\\.<init>",
            "java/util/concurrent/(Executors|ForkJoinPool|\\w*ThreadPoolExecutor)\\.",
            "java/util/concurrent/CompletableFuture\\.\\w+Async\\(",
            "java/util/.*\\.parallel(Stream)?\\(",
            "kotlin/concurrent/ThreadsKt\\.",
            "kotlinx/coroutines/(BuildersKt|Dispatchers)\\."),
    IO(
            "depends on the machine's files, network or environment. Pass such data in an operation",
            "java/io/(File(Input|Output)Stream|File(Reader|Writer)|RandomAccessFile)\\.<init>",
            "java/io/File\\.(exists|is[DF]|length|lastModified|list|can|create|delete|mkdir|rename)",
            "java/nio/file/Files\\.",
            "java/nio/channels/\\w+\\.open\\(",
            "java/net/(\\w*Socket\\.<init>|URL\\.open|InetAddress\\.get(All)?(ByName|LocalHost)|http/HttpClient\\.)",
            "java/sql/DriverManager\\.",
            "java/lang/System\\.(getenv|getPropert|lineSeparator|load|in:)",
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
            "java/lang/String\\.(to(Lower|Upper)Case\\(\\)|format\\(Ljava/lang/String;|formatted\\()",
            "java/util/Locale\\.getDefault\\(",
            "java/text/\\w+\\.get\\w*Instance\\(I*\\)",
            "java/text/(SimpleDate|Decimal|Message)Format\\.<init>\\((Ljava/lang/String;)?\\)",
            "java/text/MessageFormat\\.format\\(Ljava/lang/String;",
            "java/time/format/DateTimeFormatter\\.(ofPattern\\(Ljava/lang/String;\\)|ofLocalized)"),
    TIME_ZONE(
            "uses the default time zone. Pass ZoneOffset.UTC",
            "java/time/ZoneId\\.systemDefault\\(",
            "java/util/TimeZone\\.getDefault\\(",
            "java/util/Date\\.toString\\(",
            "java/sql/(Date|Time|Timestamp)\\.(valueOf|toLocal|toString)"),
    CHARSET(
            "uses the default charset. Pass StandardCharsets.UTF_8",
            "java/lang/String\\.(getBytes\\(\\)|<init>\\(\\[B(II)?\\))",
            "java/nio/charset/Charset\\.defaultCharset\\(",
            "java/io/ByteArrayOutputStream\\.toString\\(\\)",
            "java/(io/(InputStreamReader|OutputStreamWriter|PrintStream|PrintWriter)|util/Scanner)"
                    + "\\.<init>\\(Ljava/io/(In|Out)putStream;Z?\\)",
            "java/net/URL(En|De)coder\\.\\w+\\(Ljava/lang/String;\\)");

    final String explanation;
    private final Pattern members;

    Hazard(String explanation, String... members) {
        this.explanation = explanation;
        this.members = Pattern.compile(String.join("|", members));
    }

    /** @param member a method as {@code owner.name(parameters)result}, or a field as {@code owner.name:type} */
    static Optional<Hazard> of(String member) {
        return Stream.of(values())
                .filter(hazard -> hazard.members.matcher(member).lookingAt())
                .findFirst();
    }
}

package io.pbft.replica.host.environment;

import java.util.regex.Pattern;

/** The library members that use the clock, randomness or threads. The scan of jars and the loader of attacks share this list. */
public enum UnrepeatableCalls {
    CLOCK(
            "java/lang/System\\.(currentTimeMillis|nanoTime)\\(",
            "java/time/.*\\.(now|dateNow)\\((Ljava/time/ZoneId;)?\\)",
            "java/time/(Clock|InstantSource)\\.(system|tick[A-Z])",
            "java/util/(Date|GregorianCalendar)\\.<init>\\((\\)|Ljava/util/TimeZone)",
            "java/util/Calendar\\.getInstance\\(",
            // The result changes on the date on which a country adopts a new currency.
            "java/util/Currency\\.(getInstance\\(Ljava/util/Locale|(getA|a)vailableCurrencies)",
            "com/google/common/base/Stopwatch\\.create",
            "kotlin/time/TimeSource\\$Monotonic\\."),
    RANDOMNESS(
            "java/util/(Splittable)?Random\\.<init>\\(\\)",
            "java/security/SecureRandom\\.(<init>|getInstance|getSeed)",
            "java/util/concurrent/ThreadLocalRandom\\.current\\(",
            "java/util/random/RandomGenerator(\\$\\w+)?\\.(of|getDefault)\\(",
            "java/util/random/RandomGeneratorFactory\\.(getDefault|create)\\(\\)",
            "java/lang/(Strict)?Math\\.random\\(",
            "java/(lang/System\\.identityHashCode|util/Objects\\.toIdentityString)\\(",
            "java/util/UUID\\.randomUUID\\(",
            "java/util/Collections\\.shuffle\\(Ljava/util/List;\\)",
            "java/security/(KeyPair|AlgorithmParameter)Generator\\.gen",
            "javax/crypto/(KeyGenerator\\.generateKey|KEM\\$Encapsulator\\.encapsulate)",
            "kotlin/random/Random\\.Default:"),
    /** Includes constructors, because every subclass calls one, whereas its other calls name only the subclass. */
    THREADS(
            "java/lang/Thread\\.(<init>|start|sleep|of|threadId|getId)",
            "java/util/Timer\\.<init>",
            "java/util/concurrent/(Executors|ForkJoin\\w+|Recursive\\w+|CountedCompleter|SubmissionPublisher"
                    + "|StructuredTaskScope|\\w*ThreadPoolExecutor)\\.",
            "java/util/concurrent/(Complet\\w+\\.\\w+(Async|Executor|Timeout)|TimeUnit\\.sleep)\\(",
            "java/util/.*\\.parallel\\w*\\(|.*\\.parallelStream\\(",
            "java/util/stream/Gatherers\\.mapConcurrent\\(",
            "kotlin/concurrent/ThreadsKt\\.",
            "kotlinx/coroutines/(BuildersKt|Dispatchers)\\.");

    /** Matches the start of a method in the form "owner.name(parameters)result", or of a field as "owner.name:type". */
    public final Pattern members;

    UnrepeatableCalls(String... members) {
        this.members = Pattern.compile(String.join("|", members));
    }
}

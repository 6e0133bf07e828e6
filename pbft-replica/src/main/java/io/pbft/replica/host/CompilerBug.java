package io.pbft.replica.host;

import com.sun.management.HotSpotDiagnosticMXBean;
import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.stream.Stream;

/**
 * Detects whether this JVM can run {@code ReduceAllocationMerges}, a pass of HotSpot's optimizing compiler that makes correct
 * code throw a {@link NullPointerException} once it is hot (JDK-8385993 and JDK-8394840). All replicas run the same load, so
 * more than f of them can fail together. {@code CompilerBugTest} fails on a JDK that has fixed the pass.
 */
public final class CompilerBug {
    /** The JVM options that turn the pass off. The launcher has a copy. */
    public static final List<String> OPTIONS = List.of("-XX:+UnlockDiagnosticVMOptions", "-XX:-ReduceAllocationMerges");

    /** The cause and the remedy, for the end of an error message. */
    public static final String ADVICE = "this JVM's optimizing compiler can make correct code throw an exception."
            + " Start Java with " + String.join(" ", OPTIONS) + ", or use the pbft launcher";

    private static final List<String> TEST_PACKAGES = List.of("org.junit.", "org.testng.", "io.pbft.testing.");

    private CompilerBug() {}

    /** Returns whether the pass can run, unless this JVM is running a test, whose data is disposable. */
    public static boolean threatensServices() {
        return canOccur() && !isRunningTest();
    }

    private static boolean canOccur() {
        boolean isOptimizing = hasOption("UseCompiler", "true")
                && (hasOption("TieredStopAtLevel", "4") || hasOption("TieredCompilation", "false"))
                && !System.getProperty("java.vm.info", "").contains("emulated-client");
        // A locked diagnostic option is invisible, and has its default value.
        return isOptimizing
                && hasOption("DoEscapeAnalysis", "true")
                && (hasOption("UnlockDiagnosticVMOptions", "false") || hasOption("ReduceAllocationMerges", "true"));
    }

    /** Returns false for an option that this JVM lacks. */
    private static boolean hasOption(String name, String value) {
        try {
            HotSpotDiagnosticMXBean jvm = ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class);
            return jvm != null && jvm.getVMOption(name).getValue().equals(value);
        } catch (IllegalArgumentException e) {
            return false;
        }
    }

    /** Checks the stacks instead of the class path, because an application may ship a test library by mistake. */
    private static boolean isRunningTest() {
        // The map omits virtual threads, and a test may start its replicas on a different thread.
        return Stream.concat(
                        Stream.of(Thread.currentThread().getStackTrace()),
                        Thread.getAllStackTraces().values().stream().flatMap(Stream::of))
                .anyMatch(frame -> TEST_PACKAGES.stream().anyMatch(frame.getClassName()::startsWith));
    }
}

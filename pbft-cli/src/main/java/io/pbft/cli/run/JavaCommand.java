package io.pbft.cli.run;

import io.pbft.cli.Main;
import java.io.File;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** The command line of another process of this program: the same Java, the same jar. */
public final class JavaCommand {
    /**
     * Room for what a busy replica keeps, since each step of growing would be a collection of the whole heap. It takes no memory
     * before its first use, and {@link HeapKeeper} keeps garbage from using it.
     */
    private static final String FIRST_HEAP = "-Xms176m";

    /**
     * A replica of a cluster on one machine is light: it shares it with the others. What the log holds lives for a second or two,
     * until a checkpoint is stable: the survivors' spaces are large enough for that to die in them under a moderate load, or it
     * would fill the old generation, whose collection stops a replica ten times as long.
     */
    private static final List<String> HEAP = List.of(
            "-XX:+IgnoreUnrecognizedVMOptions",
            "-Xmx288m",
            "-XX:NewSize=48m",
            "-XX:MaxNewSize=48m",
            "-XX:SurvivorRatio=2",
            "-XX:MinHeapFreeRatio=25",
            "-XX:MaxHeapFreeRatio=45",
            "-XX:-ShrinkHeapInSteps",
            // What the optimising compiler worked with; from 17.0.9 on.
            "-XX:TrimNativeHeapInterval=10000");

    /**
     * The optimising compiler has some thousand methods to compile until a replica is as fast as it gets, beside the work itself,
     * and some of them again whenever the load is of another kind. So it gets small pieces, with little inlined, and gets them
     * early: until then they run in code that counts its steps, which is slow. Loops over a batch are not compiled by themselves,
     * since their methods soon are. Loading classes is no reason to collect the whole heap.
     */
    public static final List<String> COMPILER = List.of(
            "-XX:MaxInlineLevel=6",
            "-XX:MaxRecursiveInlineLevel=0",
            "-XX:InlineSmallCode=700",
            "-XX:FreqInlineSize=75",
            "-XX:Tier4InvocationThreshold=3000",
            "-XX:Tier4CompileThreshold=10000",
            "-XX:Tier3BackEdgeThreshold=200000",
            "-XX:Tier4BackEdgeThreshold=400000",
            "-XX:MetaspaceSize=96m");

    /** Buffers are pooled by the older of Netty's allocators, and none is watched for being lost: that looks at stack traces. */
    private static final List<String> NETWORK =
            List.of("-Dio.netty.allocator.type=pooled", "-Dio.netty.leakDetection.level=disabled");

    /** Where Linux says whether a process may ask for large pages. */
    private static final Path HUGE_PAGES = Path.of("/sys/kernel/mm/transparent_hugepage/enabled");

    private JavaCommand() {}

    /** @param options for the JVM, besides those of this one */
    static List<String> of(List<String> options, List<String> arguments) {
        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(replicaOptions());
        command.addAll(options);
        String classPath = System.getProperty("java.class.path");
        boolean executable = classPath.endsWith(".jar") && !classPath.contains(File.pathSeparator);
        if (executable) {
            command.add("-jar");
            command.add(classPath);
        } else {
            // Classes from folders, as an IDE runs them.
            command.add("-cp");
            command.add(classPath);
            command.add(Main.class.getName());
        }
        command.addAll(arguments);
        return command;
    }

    /** Of the JVM that a replica runs in; those of this one are the last of them. */
    public static List<String> replicaOptions() {
        return replicaOptions(inherited(ManagementFactory.getRuntimeMXBean().getInputArguments()));
    }

    static List<String> replicaOptions(List<String> own) {
        List<String> options = new ArrayList<>(HEAP);
        options.addAll(COMPILER);
        options.addAll(NETWORK);
        if (mayAskForLargePages()) {
            options.add("-XX:+UseTransparentHugePages");
        }
        // No JVM starts where its first heap is larger than the limit that a user has set.
        if (own.stream().noneMatch(option -> option.matches("(-Xmx|-XX:MaxHeapSize=).*"))) {
            options.add(FIRST_HEAP);
        }
        if (own.stream().noneMatch(option -> option.matches("-XX:\\+Use\\w+GC"))) {
            options.add("-XX:+UseSerialGC");
        }
        options.addAll(own);
        return options;
    }

    /**
     * Processes that take turns on few processors find their memory again faster with large pages. Where there are none, the JVM
     * would warn.
     */
    private static boolean mayAskForLargePages() {
        try {
            return !Files.readString(HUGE_PAGES).contains("[never]");
        } catch (IOException e) {
            return false;
        }
    }

    /** The options of this JVM, but not those of which a machine has only one: a debugger's port, an agent. */
    private static List<String> inherited(List<String> options) {
        return options.stream()
                .filter(option -> !option.startsWith("-agent") && !option.startsWith("-javaagent"))
                .filter(option -> !option.startsWith("-XX:TieredStopAtLevel"))
                .toList();
    }
}

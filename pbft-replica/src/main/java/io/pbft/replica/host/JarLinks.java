package io.pbft.replica.host;

import io.pbft.replica.host.bytecode.ClassRewriter;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.tree.ClassNode;

/**
 * Finds a class of pbft that a service uses although it is not part of the service API, so that a later release may lack it. It
 * reads only the classes that the provider reaches, because a jar often also contains the service's client. This is no sandbox:
 * reflection passes it. The result decides activations from feature level 7 on, so a change needs a new level.
 */
final class JarLinks {
    private static final Pattern API =
            Pattern.compile("io/pbft/(checkpoint|crypto|protocol(/kv|/service)?|replica(/kv|/service|/table)?)"
                    + "/(?!(ClusterConfig|ProtocolParameters|JarHost|JarStore|PinnedJar)\\b)[^/]+");

    /** A main method and its lambdas, as the compilers of Java and Kotlin name them. */
    private static final Pattern MAIN =
            Pattern.compile("main\\((\\[Ljava/lang/String;)?\\)V|(lambda\\$main\\$|main\\$lambda).*");

    private static final Pattern CLASS_IN_DESCRIPTOR = Pattern.compile("L([^;<:]{1,1000}+)[;<]");
    private static final int CONSTANT_UTF8 = 1;
    private static final int CONSTANT_CLASS = 7;

    private final Function<String, byte @Nullable []> classFiles;

    /** The class through which the search first reached each class. The provider has the empty name. */
    private final Map<String, String> referrers = new HashMap<>();

    private final Deque<String> pending = new ArrayDeque<>();

    private JarLinks(Function<String, byte @Nullable []> classFiles) {
        this.classFiles = classFiles;
    }

    /**
     * Explains the forbidden reference that is nearest to the provider. The text becomes a replicated result.
     *
     * @param classFiles returns the class with a binary name, or null unless it is loaded from the jar
     */
    static Optional<String> findViolation(String provider, Function<String, byte @Nullable []> classFiles) {
        return new JarLinks(classFiles).search(provider.replace('.', '/'));
    }

    private Optional<String> search(String provider) {
        if (isForbidden(provider)) {
            return Optional.of(describe(provider, ""));
        }
        reach(provider, "");
        while (!pending.isEmpty()) {
            String name = pending.remove();
            Optional<String> forbidden = usedConstants(name).flatMap(code -> follow(name, code));
            if (forbidden.isPresent()) {
                return Optional.of(describe(forbidden.get(), name));
            }
        }
        return Optional.empty();
    }

    /** Queues the classes that the constants name, and returns the first forbidden one. */
    private Optional<String> follow(String name, byte[] code) {
        ClassReader reader = ClassRewriter.reader(code);
        char[] buffer = new char[reader.getMaxStringLength()];
        for (int item = 1; item < reader.getItemCount(); item++) {
            int offset = reader.getItem(item);
            if (offset > 0 && code[offset - 1] == CONSTANT_CLASS) {
                String used = reader.readUTF8(offset, buffer).replaceAll("^\\[+L|;$", "");
                if (isForbidden(used)) {
                    return Optional.of(used);
                }
                reach(used, name);
            } else if (offset > 0 && code[offset - 1] == CONSTANT_UTF8) {
                // A format creates a class that only a signature names. Some signatures of the API name internal types.
                String text = new String(
                        code, offset + Short.BYTES, reader.readUnsignedShort(offset), StandardCharsets.UTF_8);
                CLASS_IN_DESCRIPTOR.matcher(text).results().forEach(match -> reach(match.group(1), name));
            }
        }
        return Optional.empty();
    }

    private void reach(String name, String referrer) {
        if (referrers.putIfAbsent(name, referrer) == null) {
            pending.add(name);
        }
    }

    private boolean isForbidden(String name) {
        return name.startsWith("io/pbft/") && !API.matcher(name).matches() && read(name) == null;
    }

    private byte @Nullable [] read(String name) {
        return classFiles.apply(name.replace('/', '.'));
    }

    /** Writes a class again without its {@code main} method and its list of neighbors, neither of which a replica uses. */
    private Optional<byte[]> usedConstants(String name) {
        byte[] code = read(name);
        if (code == null) {
            return Optional.empty();
        }
        try {
            ClassNode type = new ClassNode();
            ClassRewriter.reader(code).accept(type, ClassReader.SKIP_DEBUG | ClassReader.SKIP_FRAMES);
            type.methods.removeIf(
                    method -> MAIN.matcher(method.name + method.desc).matches());
            type.innerClasses = List.of();
            type.nestMembers = null;
            type.nestHostClass = null;
            type.outerClass = null;
            ClassWriter writer = new ClassWriter(0);
            type.accept(writer);
            return Optional.of(writer.toByteArray());
        } catch (RuntimeException malformed) {
            // The class loader rejects this class too.
            return Optional.empty();
        }
    }

    private String describe(String forbidden, String user) {
        Deque<String> path = new ArrayDeque<>();
        for (String name = user; !name.isEmpty(); name = referrers.getOrDefault(name, "")) {
            path.addFirst(name);
        }
        String text = "the service uses the class " + forbidden + ", which is neither its own nor in the API of"
                + " pbft-service. Remove the reference, or move the code that needs it into a class that"
                + " the service does not use"
                + (path.isEmpty() ? "" : ". The path to it is " + String.join(" > ", path));
        return text.replace('/', '.');
    }
}

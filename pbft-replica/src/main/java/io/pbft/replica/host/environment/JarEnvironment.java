package io.pbft.replica.host.environment;

import io.pbft.protocol.service.rules.InsertionOrderedHashSet;
import io.pbft.protocol.service.rules.JarBehavior;
import io.pbft.replica.host.bytecode.ClassRewriter;
import io.pbft.replica.host.environment.Substitution.Topic;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.Type;
import org.objectweb.asm.tree.AbstractInsnNode;
import org.objectweb.asm.tree.ClassNode;
import org.objectweb.asm.tree.MethodInsnNode;
import org.objectweb.asm.tree.MethodNode;
import org.objectweb.asm.tree.TypeInsnNode;
import org.slf4j.event.Level;

/** Selects the {@link Substitution}s for the classes of one jar, and applies them. Immutable. */
public final class JarEnvironment {
    /** The system property with the log level that jars below feature level 6 see. Without it, they see the real level. */
    public static final String LOG_LEVEL_PROPERTY = "pbft.jarLogLevel";

    /** Matches the start of a class name that identifies its author, such as {@code com/acme/} or {@code bank/}. */
    private static final Pattern DOMAIN =
            Pattern.compile("((com|io)/git(hub|lab)/|(com|org|net|edu|gov|dev|[a-z]{2})/)?[^/]+/");

    private static final Pattern RELOCATED = Pattern.compile(".*/(shaded?|shadow|relocated|repackaged)/");

    private static final Map<String, String> LINKED = Map.of(
            "java/util/HashMap",
            "java/util/LinkedHashMap",
            "java/util/HashSet",
            Type.getInternalName(InsertionOrderedHashSet.class));

    private final String origin;
    private final boolean isFixed;
    private final boolean callsOverrides;
    private final Optional<Level> logLevel;

    /** @param level the feature level of the jar's activation */
    public JarEnvironment(String provider, int level) {
        origin = originOf(provider.replace('.', '/'));
        isFixed = JarBehavior.FIXED_ENVIRONMENT.appliesAt(level);
        callsOverrides = JarBehavior.CALLED_OVERRIDES.appliesAt(level);
        String name = isFixed ? Level.INFO.name() : System.getProperty(LOG_LEVEL_PROPERTY);
        logLevel = Stream.of(Level.values())
                .filter(each -> each.name().equalsIgnoreCase(name))
                .findFirst();
    }

    private static String originOf(String type) {
        return Stream.of(RELOCATED.matcher(type), DOMAIN.matcher(type))
                .filter(Matcher::lookingAt)
                .map(Matcher::group)
                .findFirst()
                .orElse("");
    }

    /** Returns whether the class with this internal name belongs to the service, as opposed to a library. */
    public boolean isOwn(String type) {
        return originOf(type).equals(origin);
    }

    /** Returns whether the loader replaces the members of a topic in the class with this internal name. */
    public boolean fixes(Topic topic, String type) {
        return switch (topic) {
            // Libraries fill maps by reflection and use them as caches, so their insertion order differs between
            // replicas.
            case HASH_TABLE -> isFixed && isOwn(type);
            case LOGGER -> logLevel.isPresent();
            default -> isFixed;
        };
    }

    /** Returns whether the substitute of a method, in the form "owner.name(parameters)result", calls its override. */
    public boolean callsOverrideOf(String member) {
        return callsOverrides && Overrides.covers(member);
    }

    /** Returns the class to define. Call it after the instrumentation, so that each call keeps the price of the original. */
    public byte[] apply(byte[] classFile, ClassLoader loader) {
        if (!isFixed
                && (logLevel.isEmpty()
                        || !new String(classFile, StandardCharsets.ISO_8859_1).contains("org/slf4j/LoggerFactory"))) {
            return classFile;
        }
        getClass().getModule().addExports(getClass().getPackageName(), loader.getUnnamedModule());
        try {
            return ClassRewriter.rewrite(classFile, this::rewrite);
        } catch (RuntimeException e) {
            // The original class is no fallback, because it would depend on the machine without any warning.
            throw (Error) new ClassFormatError("cannot rewrite a class of the jar, because it is malformed or too"
                            + " large. Rebuild it, or split its largest method")
                    .initCause(e);
        }
    }

    private void rewrite(ClassNode type) {
        Map<String, String> linked = fixes(Topic.HASH_TABLE, type.name) ? LINKED : Map.of();
        // The JVM starts to search for a super method in the direct superclass, so those calls need no change.
        type.superName = linked.getOrDefault(type.superName, type.superName);
        // The loop also visits the bridges that it appends.
        for (int i = 0; i < type.methods.size(); i++) {
            MethodNode method = type.methods.get(i);
            CallRewriter calls = new CallRewriter(method, logLevel.orElseThrow());
            for (AbstractInsnNode node : method.instructions.toArray()) {
                if (node instanceof TypeInsnNode created && node.getOpcode() == Opcodes.NEW) {
                    created.desc = linked.getOrDefault(created.desc, created.desc);
                } else if (node instanceof MethodInsnNode call) {
                    String member = call.owner + "." + call.name + call.desc;
                    find(type, member).ifPresent(found -> {
                        if (callsOverrideOf(member)) {
                            calls.applyWithOverrides(found, call);
                        } else {
                            calls.apply(found, call);
                        }
                    });
                } else {
                    ClassRewriter.expandReference(
                            type, node, target -> find(type, target).isPresent());
                }
            }
        }
    }

    private Optional<Substitution> find(ClassNode type, String member) {
        return Substitution.of(member).filter(found -> fixes(found.topic(), type.name));
    }
}

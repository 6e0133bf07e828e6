package io.pbft.compatibility;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import org.jetbrains.annotations.ApiStatus;
import org.jspecify.annotations.Nullable;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.Type;
import org.objectweb.asm.tree.AnnotationNode;
import org.objectweb.asm.tree.ClassNode;

/** Defines the API as the public types and members of some packages, except for those marked as internal. */
final class PublicApi {
    /** The descriptor of the mark. */
    static final String INTERNAL = Type.getDescriptor(ApiStatus.Internal.class);

    /** The packages that have API, or had API to which a stored jar can still link. */
    static final Set<String> PACKAGES = Set.of(
            "io.pbft.checkpoint",
            "io.pbft.client",
            "io.pbft.client.admin",
            "io.pbft.client.kv",
            "io.pbft.client.service",
            "io.pbft.crypto",
            "io.pbft.micrometer",
            "io.pbft.protocol",
            "io.pbft.protocol.governance",
            "io.pbft.protocol.kv",
            "io.pbft.protocol.service",
            "io.pbft.replica",
            "io.pbft.replica.kv",
            "io.pbft.replica.server",
            "io.pbft.replica.service",
            "io.pbft.replica.table",
            "io.pbft.simulator.adversary",
            "io.pbft.simulator.junit",
            "io.pbft.spring",
            "io.pbft.testing",
            "io.pbft.zookeeper",
            "io.pbft.zookeeper.tree");

    /** The package trees that {@code JarClassLoader} shares with a jar. */
    private static final Pattern SHARED = Pattern.compile("io\\.pbft\\.(checkpoint|crypto|protocol|replica)\\.");

    /** The types of those trees that only configure a cluster or host a jar, which no service needs. */
    private static final Pattern HOST = Pattern.compile("io\\.pbft\\.(replica\\.server"
            + "|replica\\.service\\.(JarStore|PinnedJar)"
            + "|protocol\\.(ClusterConfig|ProtocolParameters))\\b");

    private PublicApi() {}

    /** Returns whether the service in a stored jar can depend on a type, or on a member whose name starts with its type. */
    static boolean isForJars(String name) {
        return SHARED.matcher(name).lookingAt() && !HOST.matcher(name).lookingAt();
    }

    /**
     * Returns whether a type and all its enclosing types belong to the API.
     *
     * @param type a binary name, such as {@code io.pbft.client.Receipt$Verdict}
     * @param classes class files by entry name
     */
    static boolean promises(String type, Map<String, byte[]> classes) {
        byte[] classFile = classes.get(ApiRecord.fileOf(type));
        if (classFile == null || !PACKAGES.contains(type.substring(0, type.lastIndexOf('.')))) {
            return false;
        }
        ClassNode node = parse(classFile);
        int nested = type.lastIndexOf('$');
        return isVisible(node.access)
                && !isMarked(node.invisibleAnnotations)
                && (nested < 0 || promises(type.substring(0, nested), classes));
    }

    /** Returns whether an existing type or a type that encloses it is marked. */
    static boolean isInternal(String type, Map<String, byte[]> classes) {
        int nested = type.lastIndexOf('$');
        return isMarked(parse(classes.get(ApiRecord.fileOf(type))).invisibleAnnotations)
                || (nested >= 0 && isInternal(type.substring(0, nested), classes));
    }

    /** Decides on a member of an API type. A mark does not exempt an abstract method, because implementations need it. */
    static boolean promisesMember(int access, @Nullable List<AnnotationNode> annotations) {
        return isVisible(access) && ((access & Opcodes.ACC_ABSTRACT) != 0 || !isMarked(annotations));
    }

    static boolean isMarked(@Nullable List<AnnotationNode> annotations) {
        return annotations != null && annotations.stream().anyMatch(annotation -> annotation.desc.equals(INTERNAL));
    }

    private static boolean isVisible(int access) {
        return (access & (Opcodes.ACC_PUBLIC | Opcodes.ACC_PROTECTED)) != 0;
    }

    /** Parses a class file without its code. */
    static ClassNode parse(byte[] classFile) {
        ClassNode node = new ClassNode();
        new ClassReader(classFile)
                .accept(node, ClassReader.SKIP_CODE | ClassReader.SKIP_DEBUG | ClassReader.SKIP_FRAMES);
        return node;
    }
}

package io.pbft.audit.determinism;

import java.io.File;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.tree.AbstractInsnNode;
import org.objectweb.asm.tree.ClassNode;
import org.objectweb.asm.tree.FieldInsnNode;
import org.objectweb.asm.tree.InsnNode;
import org.objectweb.asm.tree.LdcInsnNode;
import org.objectweb.asm.tree.MethodNode;

/**
 * Fixes the iteration order of {@code Set.of} and {@code Map.of} in a new JVM. The JDK derives it from the clock, so two JVMs
 * would agree on the order of two elements half of the time. No option sets the salt, so this class patches its assignment.
 *
 * <p>The salt's high bits select the slot after which an iteration starts, and its lowest bit selects the direction. With the
 * two values below, every such collection iterates in exactly opposite orders.
 */
final class HashSalt {
    static final long ASCENDING = 0xFFFF_FFFEL;
    static final long DESCENDING = 1;

    private static final String CLASS_FILE = "java/util/ImmutableCollections.class";

    private HashSalt() {}

    /**
     * Writes a directory for {@code --patch-module java.base}. Returns false if this JDK has no such salt, or if that option
     * would split the directory's name.
     */
    static boolean writePatch(Path directory, long salt) throws IOException {
        ClassNode collections =
                ClassFiles.parse(Files.readAllBytes(Path.of(URI.create("jrt:/java.base/" + CLASS_FILE))));
        boolean patched = false;
        for (MethodNode method : collections.methods) {
            for (AbstractInsnNode instruction : method.instructions.toArray()) {
                if (instruction instanceof FieldInsnNode field
                        && field.getOpcode() == Opcodes.PUTSTATIC
                        && (field.name + field.desc).equals("SALT32LJ")) {
                    method.instructions.insertBefore(field, new InsnNode(Opcodes.POP2));
                    method.instructions.insertBefore(field, new LdcInsnNode(salt));
                    patched = true;
                }
            }
        }
        ClassWriter writer = new ClassWriter(0);
        collections.accept(writer);
        Files.createDirectories(directory.resolve("java/util"));
        Files.write(directory.resolve(CLASS_FILE), writer.toByteArray());
        return patched && !directory.toString().contains(File.pathSeparator);
    }
}

package io.pbft.audit.determinism;

import java.nio.ByteBuffer;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.tree.ClassNode;

/** Parses class files of any Java release. */
final class ClassFiles {
    private static final int MAJOR_VERSION_OFFSET = 6;

    private ClassFiles() {}

    /** ASM rejects every version that is newer than itself, although the format of the code rarely changes. */
    static ClassReader reader(byte[] classFile) {
        byte[] copy = classFile.clone();
        ByteBuffer.wrap(copy).putShort(MAJOR_VERSION_OFFSET, (short) Opcodes.V17);
        return new ClassReader(copy);
    }

    static ClassNode parse(byte[] classFile) {
        ClassNode node = new ClassNode();
        reader(classFile).accept(node, 0);
        node.version = ByteBuffer.wrap(classFile).getInt(Integer.BYTES);
        return node;
    }
}

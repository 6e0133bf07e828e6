package io.pbft.replica.limits;

import java.nio.ByteBuffer;
import java.util.function.Consumer;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.tree.ClassNode;

/** Reads and writes class files of any version, without loading a class. */
public final class ClassRewriter {
    private static final int MAJOR_VERSION_OFFSET = 6;

    private ClassRewriter() {}

    /** ASM rejects versions that it does not know, although they rarely change the format. */
    @SuppressWarnings("exports")
    public static ClassReader reader(byte[] classFile) {
        ByteBuffer copy = ByteBuffer.wrap(classFile.clone());
        copy.putChar(MAJOR_VERSION_OFFSET, (char) Math.min(Opcodes.V17, copy.getChar(MAJOR_VERSION_OFFSET)));
        return new ClassReader(copy.array());
    }

    /** @param edit must maintain the stack map frames and the sizes of the stacks */
    public static byte[] rewrite(byte[] classFile, Consumer<ClassNode> edit) {
        ClassReader reader = reader(classFile);
        ClassNode type = new ClassNode();
        reader.accept(type, ClassReader.EXPAND_FRAMES);
        edit.accept(type);
        ClassWriter writer = new ClassWriter(reader, 0);
        type.accept(writer);
        byte[] result = writer.toByteArray();
        System.arraycopy(classFile, MAJOR_VERSION_OFFSET, result, MAJOR_VERSION_OFFSET, Character.BYTES);
        return result;
    }
}

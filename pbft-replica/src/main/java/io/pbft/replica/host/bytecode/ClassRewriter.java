package io.pbft.replica.host.bytecode;

import java.nio.ByteBuffer;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.Handle;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.Type;
import org.objectweb.asm.tree.AbstractInsnNode;
import org.objectweb.asm.tree.ClassNode;
import org.objectweb.asm.tree.InvokeDynamicInsnNode;
import org.objectweb.asm.tree.MethodNode;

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

    /**
     * If the instruction is a reference to a selected method, appends a static method with an ordinary call and refers to that.
     *
     * @param isSelected tests a method in the form "owner.name(parameters)result"
     */
    @SuppressWarnings("exports")
    public static void expandReference(ClassNode type, AbstractInsnNode node, Predicate<String> isSelected) {
        if (node instanceof InvokeDynamicInsnNode lambda
                && lambda.bsm.getOwner().equals("java/lang/invoke/LambdaMetafactory")
                && lambda.bsmArgs[1] instanceof Handle target
                && isSelected.test(target.getOwner() + "." + target.getName() + target.getDesc())) {
            lambda.bsmArgs[1] = addBridge(type, target, Type.getArgumentTypes(lambda.desc));
        }
    }

    private static Handle addBridge(ClassNode type, Handle target, Type[] captured) {
        int access = Opcodes.ACC_PRIVATE | Opcodes.ACC_STATIC | Opcodes.ACC_SYNTHETIC;
        MethodNode bridge = new MethodNode(access, "pbft$" + type.methods.size(), target.getDesc(), null, null);
        Type owner = Type.getObjectType(target.getOwner());
        int opcode = Opcodes.INVOKESTATIC;
        if (target.getTag() == Opcodes.H_NEWINVOKESPECIAL) {
            opcode = Opcodes.INVOKESPECIAL;
            bridge.desc = bridge.desc.replace(")V", ")" + owner);
            bridge.visitTypeInsn(Opcodes.NEW, target.getOwner());
            bridge.visitInsn(Opcodes.DUP);
        } else if (target.getTag() != Opcodes.H_INVOKESTATIC) {
            opcode = target.isInterface() ? Opcodes.INVOKEINTERFACE : Opcodes.INVOKEVIRTUAL;
            // The type of a captured argument must match exactly.
            bridge.desc = bridge.desc.replace("(", "(" + (captured.length > 0 ? captured[0] : owner));
        }
        for (Type parameter : Type.getArgumentTypes(bridge.desc)) {
            bridge.visitVarInsn(parameter.getOpcode(Opcodes.ILOAD), bridge.maxLocals);
            bridge.maxLocals += parameter.getSize();
        }
        bridge.visitMethodInsn(opcode, target.getOwner(), target.getName(), target.getDesc(), target.isInterface());
        bridge.visitInsn(Type.getReturnType(bridge.desc).getOpcode(Opcodes.IRETURN));
        bridge.maxStack = bridge.maxLocals + 2;
        type.methods.add(bridge);
        boolean isInterface = (type.access & Opcodes.ACC_INTERFACE) != 0;
        return new Handle(Opcodes.H_INVOKESTATIC, type.name, bridge.name, bridge.desc, isInterface);
    }
}

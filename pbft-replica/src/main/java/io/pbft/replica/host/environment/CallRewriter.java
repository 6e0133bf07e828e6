package io.pbft.replica.host.environment;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.Type;
import org.objectweb.asm.tree.AbstractInsnNode;
import org.objectweb.asm.tree.InsnNode;
import org.objectweb.asm.tree.IntInsnNode;
import org.objectweb.asm.tree.LdcInsnNode;
import org.objectweb.asm.tree.MethodInsnNode;
import org.objectweb.asm.tree.MethodNode;
import org.objectweb.asm.tree.TypeInsnNode;
import org.objectweb.asm.tree.VarInsnNode;
import org.slf4j.event.Level;

/** Applies the steps of {@link Substitution}s to the calls of one method. It adds no jump, so the stack map stays valid. */
final class CallRewriter {
    private static final String PACKAGE = CallRewriter.class.getPackageName().replace('.', '/') + "/";
    private static final String DEFAULTS = Type.getInternalName(FixedDefaults.class);
    private static final String OVERRIDES = Type.getInternalName(Overrides.class);
    private static final int ADDED_OPERANDS_MAX = 3;

    private final MethodNode method;
    private final Level logLevel;
    private final int firstFreeLocal;
    private final int originalStack;

    CallRewriter(MethodNode method, Level logLevel) {
        this.method = method;
        this.logLevel = logLevel;
        this.firstFreeLocal = method.maxLocals;
        this.originalStack = method.maxStack;
    }

    void apply(Substitution substitution, MethodInsnNode call) {
        method.maxStack = originalStack + ADDED_OPERANDS_MAX;
        for (String step : substitution.steps()) {
            String[] words = step.split("[:.]", -1);
            switch (words[0]) {
                case "add" -> {
                    String type = typeOfDefault(words[1]);
                    append(call, new MethodInsnNode(Opcodes.INVOKESTATIC, DEFAULTS, words[1], "()" + type), type);
                }
                case "level" -> append(call, new LdcInsnNode(logLevel.toInt()), "I");
                case "pack" -> pack(call);
                case "owner" -> call.owner = words[1];
                case "call" -> redirect(call, PACKAGE + words[1], words.length > 2 ? words[2] : call.name);
                case "then" -> passResult(call, words[1]);
                default -> throw new IllegalArgumentException("unknown step " + step);
            }
        }
    }

    /** Rewrites a call that {@link Overrides} covers. The super call in an override gets the fixed defaults too. */
    void applyWithOverrides(Substitution substitution, MethodInsnNode call) {
        if (call.getOpcode() != Opcodes.INVOKESPECIAL) {
            redirect(call, OVERRIDES, call.name);
        } else if (call.name.equals("printf")) {
            // The JDK specifies printf as a virtual call of format.
            call.setOpcode(Opcodes.INVOKEVIRTUAL);
            redirect(call, OVERRIDES, "format");
        } else if (call.name.equals("format")) {
            resolveArguments(call);
        } else {
            apply(substitution, call);
        }
    }

    /** Makes a call of {@code format} pass a locale, and a pattern that needs no further default. */
    private void resolveArguments(MethodInsnNode call) {
        method.maxStack = originalStack + ADDED_OPERANDS_MAX;
        List<AbstractInsnNode> loads = new ArrayList<>(storeArguments(call));
        if (loads.size() == 2) {
            loads.add(0, new MethodInsnNode(Opcodes.INVOKESTATIC, DEFAULTS, "locale", "()Ljava/util/Locale;"));
        }
        String parameters = "(Ljava/util/Locale;Ljava/lang/String;[Ljava/lang/Object;)";
        insertBefore(call, loads.get(0), new InsnNode(Opcodes.DUP), loads.get(1), loads.get(2));
        insertBefore(
                call, new MethodInsnNode(Opcodes.INVOKESTATIC, DEFAULTS, "resolve", parameters + "Ljava/lang/String;"));
        insertBefore(call, loads.get(2).clone(Map.of()));
        call.desc = parameters + Type.getReturnType(call.desc);
    }

    private static String typeOfDefault(String name) {
        try {
            return Type.getDescriptor(FixedDefaults.class.getMethod(name).getReturnType());
        } catch (NoSuchMethodException e) {
            throw new IllegalArgumentException(e);
        }
    }

    private void append(MethodInsnNode call, AbstractInsnNode value, String type) {
        insertBefore(call, value);
        call.desc = call.desc.replace(")", type + ")");
    }

    private static void redirect(MethodInsnNode call, String owner, String name) {
        if (call.getOpcode() == Opcodes.INVOKESPECIAL) {
            // The substitute for a super call would call the override again.
            return;
        } else if (call.getOpcode() != Opcodes.INVOKESTATIC) {
            call.desc = call.desc.replace("(", "(L" + call.owner + ";");
        }
        call.setOpcode(Opcodes.INVOKESTATIC);
        call.owner = owner;
        call.name = name;
        call.itf = false;
    }

    private void pack(MethodInsnNode call) {
        List<VarInsnNode> loads = storeArguments(call);
        insertBefore(call, new IntInsnNode(Opcodes.BIPUSH, loads.size()));
        insertBefore(call, new TypeInsnNode(Opcodes.ANEWARRAY, "java/lang/Object"));
        for (int i = 0; i < loads.size(); i++) {
            insertBefore(call, new InsnNode(Opcodes.DUP), new IntInsnNode(Opcodes.BIPUSH, i));
            insertBefore(call, loads.get(i), new InsnNode(Opcodes.AASTORE));
        }
        call.desc = "([Ljava/lang/Object;)" + Type.getReturnType(call.desc);
    }

    private void passResult(MethodInsnNode call, String name) {
        Type type = Type.getReturnType(call.desc);
        if (call.name.equals("<init>")) {
            // A super constructor leaves no reference to the object on the stack, so this makes its own copy.
            type = Type.getObjectType(call.owner);
            List<VarInsnNode> loads = storeArguments(call);
            insertBefore(call, new InsnNode(Opcodes.DUP));
            loads.forEach(load -> insertBefore(call, load));
            method.instructions.insert(call, new InsnNode(Opcodes.POP));
        }
        method.instructions.insert(
                call, new MethodInsnNode(Opcodes.INVOKESTATIC, DEFAULTS, name, "(" + type + ")" + type));
    }

    /** Moves the arguments, which must be references, into variables. Returns the instructions that load them. */
    private List<VarInsnNode> storeArguments(MethodInsnNode call) {
        List<VarInsnNode> loads = new ArrayList<>();
        for (int i = Type.getArgumentCount(call.desc) - 1; i >= 0; i--) {
            insertBefore(call, new VarInsnNode(Opcodes.ASTORE, firstFreeLocal + i));
            loads.add(0, new VarInsnNode(Opcodes.ALOAD, firstFreeLocal + i));
        }
        method.maxLocals = Math.max(method.maxLocals, firstFreeLocal + loads.size());
        return loads;
    }

    private void insertBefore(MethodInsnNode call, AbstractInsnNode... nodes) {
        List.of(nodes).forEach(node -> method.instructions.insertBefore(call, node));
    }
}

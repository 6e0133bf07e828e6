package io.pbft.replica.host.limits;

import io.pbft.protocol.service.rules.JarBehavior;
import io.pbft.replica.host.bytecode.ClassRewriter;
import io.pbft.replica.host.bytecode.JarClasses;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.objectweb.asm.MethodTooLargeException;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.Type;
import org.objectweb.asm.tree.AbstractInsnNode;
import org.objectweb.asm.tree.FieldInsnNode;
import org.objectweb.asm.tree.FrameNode;
import org.objectweb.asm.tree.InsnList;
import org.objectweb.asm.tree.InsnNode;
import org.objectweb.asm.tree.IntInsnNode;
import org.objectweb.asm.tree.InvokeDynamicInsnNode;
import org.objectweb.asm.tree.JumpInsnNode;
import org.objectweb.asm.tree.LabelNode;
import org.objectweb.asm.tree.LdcInsnNode;
import org.objectweb.asm.tree.LookupSwitchInsnNode;
import org.objectweb.asm.tree.MethodInsnNode;
import org.objectweb.asm.tree.MethodNode;
import org.objectweb.asm.tree.MultiANewArrayInsnNode;
import org.objectweb.asm.tree.TableSwitchInsnNode;
import org.objectweb.asm.tree.TryCatchBlockNode;
import org.objectweb.asm.tree.VarInsnNode;

/** Inserts the calls of {@link MeteredFrame}, called probes, into the methods of a jar. An instance handles one method. */
public final class Instrumenter {
    private static final String FRAME = Type.getInternalName(MeteredFrame.class);
    private static final String FRAME_TYPE = Type.getDescriptor(MeteredFrame.class);

    private static final int INSTRUCTIONS_PER_STEP = 16;
    private static final int LIBRARY_CALL_STEPS = 8;
    private static final int SLOW_CALL_STEPS = 200;
    private static final int CATCH_STEPS = 1_000;
    private static final int SIGNATURE_STEPS = 10_000;
    private static final int JDK_SIGNATURE_STEPS = 50_000;
    private static final int WAIT_STEPS = 1_000_000;

    // An interpreted frame grows with the method's variables, and a compiled one with its code.
    private static final int SLOTS_PER_DEPTH = 16;
    private static final int INSTRUCTIONS_PER_DEPTH = 128;

    // These patterns match a method in the form "owner.name(parameters)result".
    private static final Pattern SLOW = Pattern.compile("java/(io|math|security|text|time|util/regex|util/stream)/.*"
            + "|java/lang/String\\.(format|formatted|matches|replaceAll|split)\\(.*"
            + "|(com/fasterxml|org/slf4j|io/pbft/protocol/service|io/pbft/replica/table)/.*"
            + "|io/pbft/crypto/Digest\\.of.*");
    private static final Pattern RETURNS_COPY =
            Pattern.compile("(java/lang/String\\w*|java/util/Arrays|io/pbft/crypto/Bytes"
                    + "|io/pbft/protocol/service/\\w+|dynamic)\\.(?!view|wrap).*"
                    + "\\)(Ljava/lang/String;|Lio/pbft/crypto/Bytes;|\\[.*)|\\[.*\\.clone\\(.*");
    private static final Pattern SIGNATURES = Pattern.compile("java/security/Signature\\.(sign|verify)\\(.*"
            + "|io/pbft/crypto/((Ed25519|SignatureScheme)\\.(verify|publicKey|signer)|Signer\\.sign)\\(.*");
    private static final Pattern WAITS = Pattern.compile("java/.*\\.(sleep|wait|park|parkNanos|parkUntil)\\(.*");
    private static final Pattern APPENDS =
            Pattern.compile("(java/lang/StringBu\\w+\\.append|java/io/\\w+\\.write\\w*)\\((L[^;]+;|\\[B)\\).*"
                    + "|java/util/[\\w/]+\\.(addAll|putAll|copyOf|<init>)\\(Ljava/util/(Collection|Map);\\).*");
    private static final Pattern LOGS = Pattern.compile("org/slf4j/(Logger|spi/LoggingEventBuilder)\\..*");
    private static final Pattern HANDLER = Pattern.compile("\\(.*Lio/pbft/(checkpoint|replica)/.*\\).*");

    private final MethodNode method;
    private final int level;
    private final Predicate<String> isInJar;
    private final JarClasses classes;
    private final List<AbstractInsnNode> instructions = new ArrayList<>();

    /** The index in {@link #instructions} of the instruction after each label. */
    private final Map<LabelNode, Integer> positions = new HashMap<>();

    /** The index of the new local variable. */
    private final int local;

    private Instrumenter(MethodNode method, Predicate<String> isInJar, JarClasses classes, int level) {
        this.classes = classes;
        this.level = level;
        this.method = method;
        this.isInJar = isInJar;
        this.local = method.maxLocals;
        for (AbstractInsnNode node : method.instructions) {
            if (node instanceof LabelNode label) {
                positions.put(label, instructions.size());
            } else if (node.getOpcode() >= 0) {
                instructions.add(node);
            }
        }
    }

    /**
     * Returns the class with probes. A method that would exceed the JVM's 64 KiB counts only its invocations and loops, and stays
     * unchanged if even those probes do not fit.
     *
     * @param isInJar tests whether the class with a binary name is loaded from the jar
     * @param level the feature level of the jar's activation
     */
    @SuppressWarnings("exports")
    public static byte[] instrument(
            byte[] classFile,
            ClassLoader loader,
            Predicate<String> isInJar,
            JarClasses classes,
            AgreedCode agreed,
            int level) {
        MeteredFrame.class.getModule().addExports(MeteredFrame.class.getPackageName(), loader.getUnnamedModule());
        Map<String, Integer> overflows = new HashMap<>();
        while (!overflows.containsValue(3)) {
            try {
                return ClassRewriter.rewrite(classFile, type -> {
                    List<MethodNode> declared = List.copyOf(type.methods);
                    for (MethodNode method : declared) {
                        method.instructions.forEach(node -> ClassRewriter.expandReference(
                                type,
                                node,
                                callee -> isSignature(callee, level)
                                        || findSized(callee, isInJar, classes, level) >= 0
                                        || (feedsEndlessStream(node, level) && !callee.contains(".lambda$"))));
                    }
                    for (MethodNode method : type.methods) {
                        int count = overflows.getOrDefault(method.name + method.desc, 0);
                        if (method.instructions.size() > 0 && count < 2) {
                            // A bridge counts like its target, which may be the key of a comparator.
                            String counted = !declared.contains(method)
                                            && method.instructions.getLast().getPrevious()
                                                    instanceof MethodInsnNode target
                                    ? target.name + target.desc
                                    : method.name + method.desc;
                            new Instrumenter(method, isInJar, classes, level)
                                    .insertProbes(count == 0, agreed.includes(type.name, counted));
                        }
                    }
                });
            } catch (MethodTooLargeException e) {
                overflows.merge(e.getMethodName() + e.getDescriptor(), 1, Integer::sum);
            } catch (RuntimeException e) {
                // Either the constant pool is full, or the class is malformed and the JVM rejects it.
                break;
            }
        }
        return classFile;
    }

    /** The size of such a stream is the argument of a later {@code limit}, so each element must pass a probe. */
    private static boolean feedsEndlessStream(AbstractInsnNode reference, int level) {
        AbstractInsnNode next = reference.getNext();
        while (next != null && next.getOpcode() < 0) {
            next = next.getNext();
        }
        return JarBehavior.PRICED_SIZES.appliesAt(level)
                && next instanceof MethodInsnNode call
                && call.owner.startsWith("java/util/stream/")
                && call.name.matches("generate|iterate");
    }

    /** Returns whether the method is as simple as an accessor. A lambda is not, because the JDK may call it endlessly. */
    private boolean isFree() {
        return instructions.size() < INSTRUCTIONS_PER_STEP
                && (method.access & Opcodes.ACC_SYNTHETIC) == 0
                && instructions.stream().allMatch(Instrumenter::isFree);
    }

    private static boolean isFree(AbstractInsnNode node) {
        if (node instanceof MethodInsnNode call) {
            return call.name.equals("<init>") && call.owner.matches("java/lang/(Object|Record)");
        }
        // The opcodes between these two ranges are jumps, and those after them are calls and allocations.
        return node.getOpcode() < Opcodes.IFEQ
                || (node.getOpcode() >= Opcodes.IRETURN && node.getOpcode() <= Opcodes.PUTFIELD);
    }

    private void insertProbes(boolean inDetail, boolean isAgreed) {
        if (isFree()) {
            return;
        }
        String suffix = method.name.equals("<clinit>") ? "Initializer" : "";
        for (int index = 0; index < instructions.size(); index++) {
            AbstractInsnNode node = instructions.get(index);
            int span = index
                    - targets(node).stream().mapToInt(positions::get).min().orElse(index + 1);
            if (span >= 0) {
                method.instructions.insertBefore(node, probe("loop", "I", push(1 + span / INSTRUCTIONS_PER_STEP)));
            } else if (node.getOpcode() >= Opcodes.IRETURN && node.getOpcode() <= Opcodes.RETURN) {
                method.instructions.insertBefore(node, probe("exit" + suffix, ""));
            } else if (inDetail) {
                chargeCallOrAllocation(node);
            }
        }
        if (inDetail) {
            // A finally block is exempt, because its handler covers itself.
            method.tryCatchBlocks.stream()
                    .filter(block -> block.type != null)
                    .map(block -> instructions.get(Objects.requireNonNull(positions.get(block.handler))))
                    .filter(first -> first.getOpcode() == Opcodes.ASTORE || first.getOpcode() == Opcodes.POP)
                    .distinct()
                    .forEach(first -> method.instructions.insert(
                            first, probe("call", "II", push(CATCH_STEPS), push(MeteredFrame.JAR))));
        }
        if (!suffix.isEmpty()) {
            exitOnException();
        }
        int size = 1 + (local + method.maxStack) / SLOTS_PER_DEPTH + instructions.size() / INSTRUCTIONS_PER_DEPTH;
        method.instructions.insert(listOf(
                push(1 + instructions.size() / INSTRUCTIONS_PER_STEP),
                push(size),
                push(kind() + (isAgreed ? MeteredFrame.AGREED : 0)),
                new MethodInsnNode(Opcodes.INVOKESTATIC, FRAME, "enter" + suffix, "(III)" + FRAME_TYPE),
                new VarInsnNode(Opcodes.ASTORE, local)));
        declareLocal();
    }

    private static List<LabelNode> targets(AbstractInsnNode node) {
        List<LabelNode> targets = new ArrayList<>();
        if (node instanceof JumpInsnNode jump) {
            targets.add(jump.label);
        } else if (node instanceof TableSwitchInsnNode table) {
            targets.add(table.dflt);
            targets.addAll(table.labels);
        } else if (node instanceof LookupSwitchInsnNode lookup) {
            targets.add(lookup.dflt);
            targets.addAll(lookup.labels);
        }
        return targets;
    }

    private void chargeCallOrAllocation(AbstractInsnNode node) {
        if (node instanceof MethodInsnNode call && isInJar.test(call.owner.replace('/', '.'))) {
            // The price of a constructor includes the memory of its object.
            int steps = call.name.equals("<init>") ? LIBRARY_CALL_STEPS : 1;
            method.instructions.insertBefore(node, probe("call", "II", push(steps), push(MeteredFrame.JAR)));
            chargeSize(call);
        } else if (node instanceof MethodInsnNode call) {
            chargeLibraryCall(node, call.owner + "." + call.name + call.desc);
        } else if (node instanceof InvokeDynamicInsnNode call) {
            chargeLibraryCall(node, "dynamic." + call.name + call.desc);
        } else if (node.getOpcode() == Opcodes.NEWARRAY || node.getOpcode() == Opcodes.ANEWARRAY) {
            // The lowest two bits of a primitive type's code are the logarithm of its size.
            int bytes = node instanceof IntInsnNode primitive ? 1 << (primitive.operand & 3) : Integer.BYTES;
            method.instructions.insertBefore(node, probe("allocate", "II", new InsnNode(Opcodes.DUP), push(bytes)));
        } else if (node instanceof MultiANewArrayInsnNode array) {
            chargeMatrix(array);
        }
    }

    /** Multiplies the lengths in temporary variables. The product is a float, so that it saturates instead of overflowing. */
    private void chargeMatrix(MultiANewArrayInsnNode array) {
        InsnList code = new InsnList();
        for (int dimension = array.dims; dimension > 0; dimension--) {
            code.add(new VarInsnNode(Opcodes.ISTORE, local + dimension));
        }
        code.add(new InsnNode(Opcodes.FCONST_1));
        for (int dimension = 1; dimension <= array.dims; dimension++) {
            code.add(new VarInsnNode(Opcodes.ILOAD, local + dimension));
            code.add(listOf(new InsnNode(Opcodes.I2F), new InsnNode(Opcodes.FMUL)));
        }
        Type element = Type.getType(array.desc.substring(array.dims));
        int bytes = switch (element.getSort()) {
            case Type.BYTE, Type.BOOLEAN -> 1;
            case Type.LONG, Type.DOUBLE -> Long.BYTES;
            default -> Integer.BYTES;
        };
        code.add(probe("allocate", "II", new InsnNode(Opcodes.F2I), push(bytes)));
        for (int dimension = 1; dimension <= array.dims; dimension++) {
            code.add(new VarInsnNode(Opcodes.ILOAD, local + dimension));
        }
        method.instructions.insertBefore(array, code);
        method.maxLocals = Math.max(method.maxLocals, local + array.dims);
    }

    private static boolean isSignature(String callee, int level) {
        return JarBehavior.PRICED_SIGNATURES.appliesAt(level)
                && SIGNATURES.matcher(callee).matches();
    }

    private void chargeLibraryCall(AbstractInsnNode node, String callee) {
        int usual = SLOW.matcher(callee).matches() ? SLOW_CALL_STEPS : LIBRARY_CALL_STEPS;
        int steps = WAITS.matcher(callee).matches() ? WAIT_STEPS : usual;
        if (isSignature(callee, level)) {
            steps = callee.startsWith("java/") ? JDK_SIGNATURE_STEPS : SIGNATURE_STEPS;
        }
        int library = LOGS.matcher(callee).matches() ? MeteredFrame.LOGGER : MeteredFrame.LIBRARY;
        int kind = callee.matches("io/pbft/replica/.*\\.(apply|query)\\(.*") ? MeteredFrame.LAYER : library;
        method.instructions.insertBefore(node, probe("call", "II", push(steps), push(kind)));
        if (APPENDS.matcher(callee).matches()) {
            // A buffer grows by doubling.
            method.instructions.insertBefore(node, copyProbe(2));
        } else if (!(node instanceof MethodInsnNode call && chargeSize(call))
                && RETURNS_COPY.matcher(callee).matches()) {
            method.instructions.insert(node, copyProbe(1));
        }
    }

    /** Returns the index in {@link SizedCall#ALL} of a method, which a class of the jar may have inherited, or -1. */
    static int findSized(String callee, Predicate<String> isInJar, JarClasses classes, int level) {
        String owner = callee.substring(0, callee.indexOf('.'));
        String name = callee.substring(owner.length() + 1);
        for (int index = 0; JarBehavior.PRICED_SIZES.appliesAt(level) && index < SizedCall.ALL.size(); index++) {
            SizedCall call = SizedCall.ALL.get(index);
            Predicate<String> isPriced = type -> !isInJar.test(type.replace('/', '.'))
                    && call.owner().matcher(type).matches();
            if (call.method().matcher(name).lookingAt()
                    && classes.findDeclaration(owner, name.replace("(", " ("), isPriced)
                            .filter(isPriced)
                            .isPresent()) {
                return index;
            }
        }
        return -1;
    }

    /** Passes the operands that determine a call's size to a probe, and returns whether the call has such operands. */
    private boolean chargeSize(MethodInsnNode call) {
        int index = findSized(call.owner + "." + call.name + call.desc, isInJar, classes, level);
        if (index < 0) {
            return false;
        }
        Type[] types = Type.getArgumentTypes(call.desc.replace("(", "(Ljava/lang/Object;"));
        // An object stays on the stack until its constructor has run.
        int first = call.getOpcode() == Opcodes.INVOKESTATIC || call.name.equals("<init>") ? 1 : 0;
        MethodNode code = new MethodNode();
        for (int i = types.length - 1; i >= first; i--) {
            code.visitVarInsn(types[i].getOpcode(Opcodes.ISTORE), local + 1 + 2 * i);
        }
        List<Integer> operands = SizedCall.ALL.get(index).operands();
        for (int i : operands) {
            code.visitVarInsn(types[i].getOpcode(Opcodes.ILOAD), local + 1 + 2 * i);
            if (types[i].getSort() < Type.ARRAY) {
                String box = types[i].getSort() == Type.LONG ? "java/lang/Long" : "java/lang/Integer";
                code.visitMethodInsn(Opcodes.INVOKESTATIC, box, "valueOf", "(" + types[i] + ")L" + box + ";", false);
            }
        }
        if (operands.size() == 1) {
            code.visitInsn(Opcodes.ACONST_NULL);
        }
        code.instructions.add(probe("sized", "Ljava/lang/Object;Ljava/lang/Object;I", push(index)));
        for (int i = first; i < types.length; i++) {
            code.visitVarInsn(types[i].getOpcode(Opcodes.ILOAD), local + 1 + 2 * i);
        }
        method.instructions.insertBefore(call, code.instructions);
        method.maxLocals = Math.max(method.maxLocals, local + 2 * types.length);
        return true;
    }

    /** Recognizes the usual forms of a cache. A false match is harmless, because it only selects the other count. */
    private int kind() {
        Set<String> read = new HashSet<>();
        boolean readsMap = false;
        for (AbstractInsnNode node : instructions) {
            if (node instanceof FieldInsnNode field) {
                if (node.getOpcode() == Opcodes.GETFIELD || node.getOpcode() == Opcodes.GETSTATIC) {
                    read.add(field.owner + "." + field.name);
                    readsMap |= field.desc.endsWith("Map;");
                } else if (read.contains(field.owner + "." + field.name)) {
                    return MeteredFrame.VARIABLE;
                }
            } else if (node instanceof MethodInsnNode call
                    && ((readsMap && call.owner.endsWith("Map") && call.name.startsWith("put"))
                            || (call.owner.endsWith("Logger") && call.name.startsWith("is")))) {
                return MeteredFrame.VARIABLE;
            }
        }
        return HANDLER.matcher(method.desc).matches() ? MeteredFrame.HANDLER : MeteredFrame.ORDINARY;
    }

    /** Adds the handler that ends the meter of a failed class initializer. The JVM ignores its frame in an old class file. */
    private void exitOnException() {
        LabelNode start = new LabelNode();
        LabelNode handler = new LabelNode();
        method.instructions.insert(start);
        method.instructions.add(handler);
        method.instructions.add(
                new FrameNode(Opcodes.F_NEW, 0, new Object[0], 1, new Object[] {"java/lang/Throwable"}));
        method.instructions.add(probe("exitInitializer", ""));
        method.instructions.add(new InsnNode(Opcodes.ATHROW));
        method.tryCatchBlocks.add(new TryCatchBlockNode(start, handler, handler, null));
    }

    /** Extends the existing stack map frames, because computing new ones would load classes. */
    private void declareLocal() {
        for (AbstractInsnNode node : method.instructions) {
            if (node instanceof FrameNode frame) {
                int slots = frame.local.size()
                        + Collections.frequency(frame.local, Opcodes.LONG)
                        + Collections.frequency(frame.local, Opcodes.DOUBLE);
                frame.local = new ArrayList<>(frame.local);
                frame.local.addAll(Collections.nCopies(local - slots, Opcodes.TOP));
                frame.local.add(FRAME);
            }
        }
        method.maxLocals++;
        method.maxStack += 3;
    }

    private InsnList copyProbe(int copies) {
        return probe("copy", "Ljava/lang/Object;I", new InsnNode(Opcodes.DUP), push(copies));
    }

    private InsnList probe(String name, String parameters, AbstractInsnNode... arguments) {
        InsnList list = listOf(arguments);
        list.add(new VarInsnNode(Opcodes.ALOAD, local));
        list.add(new MethodInsnNode(Opcodes.INVOKESTATIC, FRAME, name, "(" + parameters + FRAME_TYPE + ")V"));
        return list;
    }

    private static InsnList listOf(AbstractInsnNode... nodes) {
        InsnList list = new InsnList();
        List.of(nodes).forEach(list::add);
        return list;
    }

    private static AbstractInsnNode push(int value) {
        return value <= 5 ? new InsnNode(Opcodes.ICONST_0 + value) : new LdcInsnNode(value);
    }
}

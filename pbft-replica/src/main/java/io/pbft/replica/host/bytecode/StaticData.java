package io.pbft.replica.host.bytecode;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.objectweb.asm.Handle;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.Type;
import org.objectweb.asm.tree.AbstractInsnNode;
import org.objectweb.asm.tree.ClassNode;
import org.objectweb.asm.tree.FieldInsnNode;
import org.objectweb.asm.tree.FieldNode;
import org.objectweb.asm.tree.InvokeDynamicInsnNode;
import org.objectweb.asm.tree.MethodInsnNode;
import org.objectweb.asm.tree.MethodNode;

/**
 * Decides whether an index function may read mutable static data. Any code of the jar can change such data, so the {@link
 * IndexDigest} proves nothing about the keys. In doubt, data counts as mutable, which only causes a rebuild. The decision is
 * replicated, so a change needs a new feature level.
 */
final class StaticData {
    private static final Pattern IMMUTABLE = Pattern.compile(
            "java/lang/(String|Boolean|Byte|Character|Short|Integer|Long|Float|Double|Class)|java/math/\\w+"
                    + "|java/time/(\\w+|format/DateTimeFormatter|temporal/Chrono(Unit|Field))"
                    + "|java/util/(UUID|Locale|Currency|HexFormat|Base64\\$\\w+|regex/Pattern)|java/nio/charset/Charset"
                    + "|io/pbft/(crypto/(Bytes|Digest)|protocol/service/Format|replica/table/(Index|Table|Tables))"
                    + "|org/slf4j/Logger");
    private static final Pattern FREEZES = Pattern.compile("java/util/(List|Set|Map)\\.(of|ofEntries|copyOf)");
    private static final Pattern DECLARES =
            Pattern.compile("io/pbft/replica/table/(Index\\.of|Table\\.withConversion)");

    /** Matches a generic type whose arguments are plain classes. */
    private static final Pattern WITH_ELEMENTS = Pattern.compile("[^<]+<(L[^;<]+;)+>;");

    /** Returns a class of the jar, or an empty class for any other name. */
    private final Function<String, ClassNode> classes;

    /** The classes whose instances static data contains. */
    private final Set<String> retained = new HashSet<>();

    private final Deque<ClassNode> unchecked = new ArrayDeque<>();

    StaticData(Function<String, ClassNode> classes) {
        this.classes = classes;
    }

    /**
     * @param methods all code that the digest covers, starting with the declaration of the function
     * @param owners the classes of these methods
     */
    boolean mayBeMutableIn(List<MethodNode> methods, Collection<ClassNode> owners) {
        for (MethodNode method : withoutUncalled(methods, owners)) {
            for (AbstractInsnNode node : method.instructions) {
                if (node instanceof FieldInsnNode access && readsMutable(access, method)) {
                    return true;
                }
            }
        }
        while (!unchecked.isEmpty()) {
            ClassNode type = unchecked.remove();
            if (!type.fields.stream()
                    .allMatch(field -> has(field.access, Opcodes.ACC_STATIC) || isConstant(type, field))) {
                return true;
            }
        }
        return false;
    }

    /** The digest often covers a whole class, such as an enum with a method that looks up a constant in a map. */
    private static List<MethodNode> withoutUncalled(List<MethodNode> methods, Collection<ClassNode> owners) {
        // Of an enum without interfaces, a library can call only toString.
        Set<MethodNode> ofPlainEnums = owners.stream()
                .filter(type -> "java/lang/Enum".equals(type.superName) && type.interfaces.isEmpty())
                .flatMap(type -> type.methods.stream())
                .collect(Collectors.toSet());
        List<MethodNode> reached = new ArrayList<>();
        List<MethodNode> rest = new ArrayList<>();
        for (MethodNode method : methods) {
            boolean needsCall = has(method.access, Opcodes.ACC_STATIC) || ofPlainEnums.contains(method);
            (needsCall && !method.name.matches("<clinit>|<init>|toString") ? rest : reached).add(method);
        }
        for (int i = 0; i < reached.size(); i++) {
            List<String> called = Stream.of(reached.get(i).instructions.toArray())
                    .flatMap(StaticData::targets)
                    .toList();
            rest.removeIf(method -> called.contains(method.name + method.desc) && reached.add(method));
        }
        return reached;
    }

    private static Stream<String> targets(AbstractInsnNode node) {
        // An initializer that declares a different index or a conversion does not run its function.
        boolean isDeclaration = node.getNext() instanceof MethodInsnNode next
                && DECLARES.matcher(next.owner + "." + next.name).matches();
        if (node instanceof InvokeDynamicInsnNode dynamic && !isDeclaration) {
            return Stream.of(dynamic.bsmArgs).map(each -> each instanceof Handle it ? it.getName() + it.getDesc() : "");
        }
        return node instanceof MethodInsnNode call ? Stream.of(call.name + call.desc) : Stream.empty();
    }

    /** The fields of an enum's constants are static data too, which a function can reach through its row. */
    private boolean readsMutable(FieldInsnNode access, MethodNode reader) {
        boolean isOfEnum = has(classes.apply(access.owner).access, Opcodes.ACC_ENUM);
        if (access.getOpcode() != Opcodes.GETSTATIC && !(isOfEnum && access.getOpcode() == Opcodes.GETFIELD)) {
            return false;
        }
        List<String> owners = new ArrayList<>(List.of(access.owner));
        for (int i = 0; i < owners.size(); i++) {
            ClassNode owner = classes.apply(owners.get(i));
            for (FieldNode field : owner.fields) {
                if (field.name.equals(access.name)) {
                    boolean fillsOwnTable = isOfEnum
                            && has(field.access, Opcodes.ACC_PRIVATE | Opcodes.ACC_STATIC)
                            && reader.name.equals("<clinit>")
                            && owner.methods.contains(reader);
                    return !fillsOwnTable && !isConstant(owner, field);
                }
            }
            Stream.concat(owner.interfaces.stream(), Stream.ofNullable(owner.superName))
                    .filter(parent -> !owners.contains(parent))
                    .forEachOrdered(owners::add);
        }
        return false;
    }

    private boolean isConstant(ClassNode owner, FieldNode field) {
        // Compilers generate arrays for the constants of an enum and for switches. Eclipse fills the latter on first
        // use.
        if (has(field.access, Opcodes.ACC_STATIC | Opcodes.ACC_SYNTHETIC)
                && (has(field.access, Opcodes.ACC_FINAL) || field.name.startsWith("$SWITCH_TABLE$"))) {
            return true;
        }
        return has(field.access, Opcodes.ACC_FINAL)
                && (isImmutable(Type.getType(field.desc)) || isFrozenCollection(owner, field));
    }

    private boolean isFrozenCollection(ClassNode owner, FieldNode field) {
        return field.signature != null
                && WITH_ELEMENTS.matcher(field.signature).matches()
                && Stream.of(field.signature.replaceAll(".*<|>;", "").split("(?<=;)"))
                        .allMatch(element -> isImmutable(Type.getType(element)))
                && owner.methods.stream()
                        .flatMap(method -> Stream.of(method.instructions.toArray()))
                        .filter(node -> node instanceof FieldInsnNode write
                                && (write.getOpcode() == Opcodes.PUTSTATIC || write.getOpcode() == Opcodes.PUTFIELD)
                                && write.name.equals(field.name))
                        .allMatch(write -> write.getPrevious() instanceof MethodInsnNode call
                                && FREEZES.matcher(call.owner + "." + call.name).matches());
    }

    /** Leaves the fields of a class for later, because the depth of a recursion would depend on the JVM. */
    private boolean isImmutable(Type value) {
        if (value.getSort() != Type.OBJECT) {
            return value.getSort() != Type.ARRAY;
        }
        ClassNode type = classes.apply(value.getInternalName());
        boolean isClosed = has(type.access, Opcodes.ACC_FINAL) && type.superName.matches("java/lang/(Object|Record)");
        if (isClosed && retained.add(type.name)) {
            unchecked.add(type);
        }
        return isClosed
                || has(type.access, Opcodes.ACC_ENUM)
                || IMMUTABLE.matcher(value.getInternalName()).matches();
    }

    private static boolean has(int access, int flags) {
        return (access & flags) == flags;
    }
}

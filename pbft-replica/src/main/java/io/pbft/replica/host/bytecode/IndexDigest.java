package io.pbft.replica.host.bytecode;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.service.rules.JarBehavior;
import io.pbft.replica.table.Index;
import java.io.IOException;
import java.io.InputStream;
import java.net.URL;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.ConstantDynamic;
import org.objectweb.asm.Handle;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.Type;
import org.objectweb.asm.tree.AbstractInsnNode;
import org.objectweb.asm.tree.ClassNode;
import org.objectweb.asm.tree.FieldInsnNode;
import org.objectweb.asm.tree.IincInsnNode;
import org.objectweb.asm.tree.IntInsnNode;
import org.objectweb.asm.tree.InvokeDynamicInsnNode;
import org.objectweb.asm.tree.JumpInsnNode;
import org.objectweb.asm.tree.LabelNode;
import org.objectweb.asm.tree.LdcInsnNode;
import org.objectweb.asm.tree.LookupSwitchInsnNode;
import org.objectweb.asm.tree.MethodInsnNode;
import org.objectweb.asm.tree.MethodNode;
import org.objectweb.asm.tree.TableSwitchInsnNode;
import org.objectweb.asm.tree.TypeInsnNode;
import org.objectweb.asm.tree.VarInsnNode;

/**
 * Hashes the bytecode on which an index function depends, so that an activation detects a change without reading rows.
 * The digest is replicated. It therefore depends only on the class files of the jar, and must never change.
 *
 * <p>It covers the methods that the function can reach, and those of the row's types that a library calls. If the code
 * creates an object, or a call may have several targets, it covers the whole class. The digest is empty if the function
 * is not written in exactly one call of {@link Index#of}, captures values or uses reflection. From feature level 7
 * on, it is also empty if the function may read mutable {@link StaticData}. From level 8 on, it covers the
 * outcomes of {@link TypeTests}.
 */
public final class IndexDigest {
    private static final int METHODS_MAX = 2_000;
    private static final Pattern SUPPLIED = Pattern.compile(
            "(java|io/pbft/(checkpoint|crypto|protocol|replica)|com/fasterxml/jackson|org/slf4j)/.*|\\[.*");
    private static final Pattern REFLECTION = Pattern.compile(
            "java/lang/(reflect/|invoke/|Class(?!\\.desired)(Loader)?\\.).*|java/util/(Resource|Service).*");
    private static final Pattern CLASS_NAME = Pattern.compile("L([^;<:]+)[;<]");
    static final List<String> CALLBACKS = List.of("<init>", "toString", "equals", "hashCode", "compareTo");

    /** Matches the calls that may depend on the order of an enum's constants or on all components of a record. */
    private static final Pattern INSPECTS = Pattern.compile("(?!java/(lang/[^EOR]|time|math))"
            + ".*\\.(toString|hashCode)\\("
            + "|(?!java/util/Optional|java/lang/Enum\\.valueOf"
            + "|.*\\.(<init>|equals|requireNonNull|copyOf|contains|isEmpty|size)\\()"
            + "[^)]*java/(util/(?!Locale|UUID)|lang/(Object|Enum|Comparable|Iterable))");

    private final ClassLoader loader;
    private final Map<String, ClassNode> classes = new TreeMap<>();
    private final Set<String> visited = new TreeSet<>();

    /** The methods to hash. A position replaces the name of a lambda, which depends on unrelated code. */
    private final List<MethodNode> methods = new ArrayList<>();

    private IndexDigest(ClassLoader loader) {
        this.loader = loader;
    }

    public static Bytes of(String index, Class<?> function, Class<?> keyType, Class<?> rowType, int rowVersion) {
        if (!function.isHidden()
                || function.getClassLoader() == null
                || function.getDeclaredConstructors()[0].getParameterCount() > 0) {
            return Bytes.EMPTY;
        }
        try {
            IndexDigest digest = new IndexDigest(function.getClassLoader());
            ClassNode host = digest.load(Type.getInternalName(function.getNestHost()));
            digest.addDeclarations(host, index, rowType);
            orEmpty(host.nestMembers).forEach(name -> digest.addDeclarations(digest.load(name), index, rowType));
            if (digest.methods.size() != 1) {
                return Bytes.EMPTY;
            }
            digest.addDataTypes(Type.getDescriptor(rowType));
            digest.addKeyType(keyType);
            String hash = digest.hash();
            return JarBehavior.REBUILDS_FOR_STATIC_DATA.applies()
                            && new StaticData(digest::load).mayBeMutableIn(digest.methods, digest.classes.values())
                    ? Bytes.EMPTY
                    : Bytes.utf8(rowVersion + ":" + hash);
        } catch (RuntimeException unsupported) {
            return Bytes.EMPTY;
        }
    }

    private static List<String> orEmpty(@Nullable List<String> names) {
        return names == null ? List.of() : names;
    }

    /** Returns a class of the jar, or an empty class for any other name. */
    private ClassNode load(String name) {
        return classes.computeIfAbsent(name, unused -> {
            ClassNode type = new ClassNode();
            URL file = SUPPLIED.matcher(name).matches() ? null : loader.getResource(name + ".class");
            if (file != null && !file.getProtocol().equals("jrt")) {
                try (InputStream in = file.openStream()) {
                    ClassRewriter.reader(in.readAllBytes())
                            .accept(type, ClassReader.SKIP_DEBUG | ClassReader.SKIP_FRAMES);
                } catch (IOException e) {
                    throw new IllegalStateException(e);
                }
            }
            return type;
        });
    }

    private void addDeclarations(ClassNode type, String index, Class<?> rowType) {
        for (MethodNode method : type.methods) {
            AbstractInsnNode[] code = method.instructions.toArray();
            for (int i = 3; i < code.length; i++) {
                if (code[i] instanceof MethodInsnNode call
                        && call.owner.equals(Type.getInternalName(Index.class))
                        && code[i - 3] instanceof LdcInsnNode name
                        && name.cst.equals(index)
                        && code[i - 1] instanceof InvokeDynamicInsnNode function
                        && function.bsmArgs[2].toString().startsWith("(" + Type.getDescriptor(rowType))) {
                    MethodNode declaration = new MethodNode(0, "index", "()V", null, null);
                    function.accept(declaration);
                    methods.add(declaration);
                }
            }
        }
    }

    /** The order and the accessors of a record's components determine the encoded key. */
    private void addKeyType(Class<?> type) {
        if (type.isRecord()) {
            addClass(Type.getInternalName(type));
            Stream.of(type.getRecordComponents()).forEach(component -> addKeyType(component.getType()));
        }
    }

    private void addDataClassesIf(boolean isNeeded) {
        if (isNeeded) {
            visitedTypes().forEach(this::addClass);
        }
    }

    private List<String> visitedTypes() {
        return visited.stream().map(name -> name.replaceFirst("^data ", "")).toList();
    }

    private void addDataTypes(String signature) {
        CLASS_NAME.matcher(signature).results().map(found -> found.group(1)).forEach(name -> {
            if (visited.add("data " + name)) {
                ClassNode type = load(name);
                type.methods.stream()
                        .filter(method -> CALLBACKS.contains(method.name) && !isGenerated(method))
                        .forEach(this::add);
                type.fields.stream()
                        .filter(field -> (field.access & Opcodes.ACC_STATIC) == 0)
                        .forEach(field -> addDataTypes(Objects.requireNonNullElse(field.signature, field.desc)));
                orEmpty(type.permittedSubclasses).forEach(subclass -> addDataTypes("L" + subclass + ";"));
            }
        });
    }

    /** Recognizes the implicit members of a record or enum, which change with every added component. */
    private static boolean isGenerated(MethodNode method) {
        return Stream.of(method.instructions.toArray())
                .allMatch(node -> (node.getOpcode() >= Opcodes.ILOAD && node.getOpcode() <= Opcodes.ALOAD)
                        || (node.getOpcode() >= Opcodes.IRETURN && node.getOpcode() <= Opcodes.RETURN)
                        || node.getOpcode() == Opcodes.PUTFIELD
                        || (node instanceof MethodInsnNode call && call.owner.matches("java/lang/(Record|Enum)"))
                        || (node instanceof InvokeDynamicInsnNode dynamic
                                && dynamic.bsm.getOwner().equals("java/lang/runtime/ObjectMethods")));
    }

    private void add(MethodNode method) {
        if (methods.size() == METHODS_MAX) {
            throw new IllegalArgumentException("the function reaches too much code");
        } else if (!methods.contains(method)) {
            methods.add(method);
        }
    }

    private void addClass(@Nullable String name) {
        if (name != null && visited.add(name)) {
            ClassNode type = load(name);
            type.methods.forEach(this::add);
            addClass(type.superName);
            type.interfaces.forEach(this::addClass);
            orEmpty(type.permittedSubclasses).forEach(this::addClass);
        }
    }

    /** Adds the targets of a call, and returns a name for it that is stable between versions. */
    private String addCall(String owner, String name, String descriptor) {
        if (REFLECTION.matcher(owner + "." + name).matches()) {
            throw new IllegalArgumentException("the code uses reflection");
        }
        addDataClassesIf(INSPECTS.matcher(owner + "." + name + descriptor).lookingAt());
        ClassNode type = load(owner);
        int singleTarget = Opcodes.ACC_STATIC | Opcodes.ACC_PRIVATE | Opcodes.ACC_FINAL;
        for (MethodNode method : type.methods) {
            if ((method.name + method.desc).equals(name + descriptor)
                    && !name.equals("<init>")
                    && ((method.access | type.access) & singleTarget) != 0) {
                add(method);
                return Integer.toString(methods.indexOf(method));
            }
        }
        addClass(owner);
        // The row's types can implement an interface that does not list them.
        addDataClassesIf((type.access & Opcodes.ACC_INTERFACE) != 0);
        return name;
    }

    private String hash() {
        StringBuilder text = new StringBuilder();
        for (int i = 0; i < methods.size(); i++) {
            MethodNode method = methods.get(i);
            text.append((method.access & Opcodes.ACC_SYNTHETIC) == 0 ? method.name : "");
            method.instructions.forEach(node -> text.append(node.getOpcode()).append(operands(node, method)));
            method.tryCatchBlocks.forEach(block ->
                    text.append(block.type).append(positions(method, List.of(block.start, block.end, block.handler))));
        }
        if (JarBehavior.DIGESTED_SUPERTYPES.applies()) {
            new TypeTests(this::load, methods).describe(visitedTypes()).forEach(pair -> text.append(pair + ";"));
        }
        return Digest.of(Bytes.utf8(text.toString())).toHex();
    }

    private static List<Integer> positions(MethodNode method, List<LabelNode> labels) {
        return labels.stream().map(method.instructions::indexOf).toList();
    }

    private List<?> operands(AbstractInsnNode node, MethodNode method) {
        if (node instanceof MethodInsnNode call) {
            return List.of(call.owner, addCall(call.owner, call.name, call.desc), call.desc);
        } else if (node instanceof FieldInsnNode field) {
            ClassNode owner = load(field.owner);
            if (owner.fields.stream()
                    .noneMatch(own -> own.name.equals(field.name) && (own.access & Opcodes.ACC_FINAL) != 0)) {
                addClass(field.owner);
            } else if (node.getOpcode() == Opcodes.GETSTATIC || (owner.access & Opcodes.ACC_ENUM) != 0) {
                addCall(field.owner, "<clinit>", "()V");
            }
            return List.of(field.owner, field.name, field.desc);
        } else if (node instanceof InvokeDynamicInsnNode call) {
            addDataClassesIf(call.name.startsWith("makeConcat") && call.desc.matches(".*[(;A-Z]L(?!java/lang/S).*"));
            return List.of(
                    call.name,
                    call.desc,
                    Stream.of(call.bsmArgs).map(this::constant).toList());
        } else if (node instanceof LdcInsnNode load) {
            return List.of(constant(load.cst));
        } else if (node instanceof TableSwitchInsnNode jump) {
            return List.of(jump.min, positions(method, jump.labels), method.instructions.indexOf(jump.dflt));
        } else if (node instanceof LookupSwitchInsnNode jump) {
            return List.of(jump.keys, positions(method, jump.labels), method.instructions.indexOf(jump.dflt));
        } else if (node instanceof JumpInsnNode jump) {
            return List.of(method.instructions.indexOf(jump.label));
        } else if (node instanceof IincInsnNode increment) {
            return List.of(increment.var, increment.incr);
        } else if (node instanceof VarInsnNode variable) {
            return List.of(variable.var);
        } else if (node instanceof IntInsnNode number) {
            return List.of(number.operand);
        }
        return node instanceof TypeInsnNode type ? List.of(type.desc) : List.of();
    }

    private String constant(Object value) {
        if (value instanceof Handle handle) {
            return handle.getOwner()
                    + addCall(handle.getOwner(), handle.getName(), handle.getDesc())
                    + handle.getDesc();
        } else if (value instanceof ConstantDynamic) {
            throw new IllegalArgumentException("the code has a computed constant");
        }
        // The decimal text of a floating-point number differs between JDKs.
        boolean isFloating = value instanceof Double || value instanceof Float;
        return isFloating ? Double.toHexString(((Number) value).doubleValue()) : value.toString();
    }
}

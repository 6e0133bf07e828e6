package io.pbft.replica.host.limits;

import io.pbft.protocol.service.rules.JarBehavior;
import io.pbft.replica.host.bytecode.ClassRewriter;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.objectweb.asm.ClassReader;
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
 * Decides whether a jar's code takes the same steps on every replica, so that the batch budget may count them (rule: batch
 * budget). The jar must retain no mutable data between calls, and use only library members with a specified order. The decision
 * affects replicated results, so a change needs a new feature level. See spec/batch-budget.md.
 */
public final class AgreedCode {
    private static final int CONSTANT_CLASS = 7;

    /** Bounds the memory and time for a jar with large libraries, which would not pass anyway. */
    private static final int CLASSES_MAX = 1_000;

    private static final String VALUES = "java/lang/(String|Boolean|Byte|Character|Short|Integer|Long|Float|Double)"
            + "|java/(math|time)/[\\w/]+|java/util/(Comparator|UUID|HexFormat|Base64[\\w$]*|regex/Pattern)"
            + "|io/pbft/(crypto/(Bytes|Digest)|replica/table/[\\w$]+)";
    private static final Pattern IMMUTABLE =
            Pattern.compile(VALUES + "|java/nio/charset/Charset|org/slf4j/Logger|io/pbft/protocol/service/Format");
    private static final Pattern SUPERTYPES =
            Pattern.compile("java/lang/(Object|Record|Enum|Comparable|\\w*Exception|annotation/Annotation)"
                    + "|java/io/Serializable|java/util/Comparator|io/pbft/protocol/service/(?!Format)\\w+"
                    + "|io/pbft/replica/(StateMachine|service/(TypedService|ServiceProvider))");

    // These patterns match the start of a member in the form "owner.name(parameters)result".
    private static final Pattern ALLOWED =
            Pattern.compile("(" + VALUES + "|\\[.*|java/nio/ByteBuffer|java/security/MessageDigest"
                    + "|java/lang/(Object|Record|Enum|Number|(Strict)?Math"
                    + "|StringBuilder|CharSequence|Comparable|Iterable"
                    + "|\\w*(Exception|Error))"
                    + "|java/util/(Objects|Optional\\w*|Arrays|Collections?"
                    + "|(Array|Linked)?List|(List)?Iterator|(Array)?Deque"
                    + "|Queue|(Tree|Sorted|Navigable|Enum|LinkedHash)?(Map|Set)|Map\\$Entry|BitSet|StringJoiner"
                    + "|\\w+Statistics|regex/Matcher|function/\\w+|stream/((Int|Long|Double)?Stream|Collectors))"
                    + "|io/pbft/(checkpoint/[\\w$]+|protocol/service/(Rejection|Page)"
                    + "|replica/(Operation|OperationRandom|service/(TypedService|Transaction|QueryContext|Guard))))\\."
                    + "|java/lang/(System\\.arraycopy"
                    + "|Class\\.(get(Simple)?Name|desiredAssertionStatus|isInstance|cast))\\("
                    + "|java/lang/Throwable\\.addSuppressed"
                    + "|java/util/random/RandomGenerator\\.next"
                    + "|io/pbft/protocol/service/Format\\.(exactJson|encode|decode)\\("
                    + "|org/slf4j/Logger(Factory)?\\.(getLogger|trace|debug|info|warn|error)\\(");
    private static final String GATHERERS = "java/util/stream/Gatherers\\.(fold|scan|windowFixed|windowSliding)\\(";
    private static final Pattern ALLOWED_JAVA_25 =
            Pattern.compile("java/util/Sequenced(Collection|Set|Map)\\.|" + GATHERERS);
    private static final Pattern VARIES =
            Pattern.compile("(?!java/lang/String\\.)[^.]*\\.(hash|deepHash|parallel|unordered)"
                    + "|java/time/[^.]*\\.(now|system|tick)|java/lang/\\w*Math\\.random|java/util/UUID\\.random"
                    + "|java/util/Collections\\.shuffle|java/lang/\\w+\\.get(StackTrace|Boolean|Integer|Long)\\("
                    + "|java/util/(Set|Map)\\.(of|copyOf)(?!\\(\\))|(io/pbft|java/time)/.*\\)Ljava/util/(Set|Map);"
                    + "|java/util/stream/Collectors\\.(to\\w*(Set|Map)|groupingBy)(?!.*Supplier)");
    private static final Pattern FLATTENS = Pattern.compile("java/util/stream/\\w+\\.(flatMap|mapMulti)|" + GATHERERS);
    private static final Pattern STOPS_EARLY =
            Pattern.compile("java/util/stream/\\w+\\.(find|\\w+Match|limit|takeWhile|iterator|spliterator)");
    private static final Pattern TAKES_SORT_KEY = Pattern.compile("java/util/Comparator\\.\\w+\\(Ljava/util/function/");

    private static final Pattern READS_MESSAGE =
            Pattern.compile("java/.*(Exception|Error)\\.(get\\w*Message|toString)");

    /** The methods that cannot influence the path of a call, because no checked code may call them. */
    private static final Pattern UNCHECKED = Pattern.compile(
            "hashCode\\(\\)|main\\(\\[|lambda\\$(main|sample(s|Operation|Query))\\$" + "|sample(s|Operation|Query)\\(");

    /** The Eclipse compiler fills the table of an enum switch on first use. Its field and method have this prefix. */
    private static final String SWITCH_TABLE = "$SWITCH_TABLE$";

    /** The methods that libraries call an unspecified number of times, or whose first call costs more. */
    private static final Pattern UNCOUNTED = Pattern.compile("(equals|compare|compareTo)\\(Ljava/lang/Object;"
            + "|(hashCode|toString|getMessage|getCause)\\(\\)|values\\(\\)\\[|" + Pattern.quote(SWITCH_TABLE));

    private final Map<String, ClassNode> classes = new LinkedHashMap<>();
    private final Set<String> retained = new TreeSet<>();
    private final Deque<ClassNode> pendingRetained = new ArrayDeque<>();
    private final Set<String> comparators = new TreeSet<>();

    private final boolean acceptsJava25;

    private boolean flattens;
    private boolean stopsEarly;
    private @Nullable String obstacle;

    /**
     * Examines the classes that a provider refers to, directly or indirectly.
     *
     * @param classFiles returns the class with a binary name, or null unless it is loaded from the jar
     * @param level the feature level of the jar's activation
     */
    public AgreedCode(String provider, Function<String, byte @Nullable []> classFiles, int level) {
        acceptsJava25 = JarBehavior.BUDGETED_JAVA_25.appliesAt(level);
        try {
            read(provider, classFiles);
            classes.values().forEach(this::check);
            while (!pendingRetained.isEmpty() && obstacle == null) {
                checkRetained(pendingRetained.remove());
            }
        } catch (RuntimeException malformed) {
            require(false, provider, " refers to a malformed class");
        }
    }

    /** Returns the first reason why the steps may differ between replicas. */
    public Optional<String> obstacle() {
        return Optional.ofNullable(obstacle);
    }

    /** @param method a name followed by its descriptor */
    boolean includes(String owner, String method) {
        return obstacle == null
                && classes.containsKey(owner)
                && !UNCOUNTED.matcher(method).lookingAt()
                && !comparators.contains(withOverrides(owner, method));
    }

    /** Returns a key that a method shares with all its possible overrides. */
    private static String withOverrides(String owner, String method) {
        return method.startsWith("lambda$") ? owner + "." + method : method;
    }

    private void read(String provider, Function<String, byte @Nullable []> classFiles) {
        Deque<String> pending = new ArrayDeque<>(List.of(provider.replace('.', '/')));
        while (!pending.isEmpty() && obstacle == null) {
            String name = pending.remove();
            byte[] code = classes.containsKey(name) ? null : classFiles.apply(name.replace('/', '.'));
            if (code != null) {
                ClassReader reader = ClassRewriter.reader(code);
                ClassNode type = new ClassNode();
                reader.accept(type, ClassReader.SKIP_DEBUG | ClassReader.SKIP_FRAMES);
                classes.put(name, type);
                char[] buffer = new char[reader.getMaxStringLength()];
                for (int item = 1; item < reader.getItemCount(); item++) {
                    int offset = reader.getItem(item);
                    if (offset > 0 && code[offset - 1] == CONSTANT_CLASS) {
                        pending.add(reader.readUTF8(offset, buffer));
                    }
                }
                require(classes.size() <= CLASSES_MAX, provider, " refers to more than " + CLASSES_MAX + " classes");
            }
        }
    }

    private void require(boolean condition, String subject, String reason) {
        if (!condition && obstacle == null) {
            obstacle = (subject + reason).replace('/', '.');
        }
    }

    private static Stream<String> parents(ClassNode type) {
        return Stream.concat(Stream.of(type.superName), type.interfaces.stream());
    }

    private void check(ClassNode type) {
        parents(type)
                .filter(parent -> !classes.containsKey(parent))
                .forEach(parent -> require(SUPERTYPES.matcher(parent).matches(), type.name, " is a " + parent));
        if (parents(type).anyMatch(parent -> parent.startsWith("io/pbft/replica/") && !classes.containsKey(parent))
                || (type.access & Opcodes.ACC_ENUM) != 0) {
            requireImmutable(Type.getObjectType(type.name), type.name);
        }
        requireConstants(type, true);
        for (MethodNode method : type.methods) {
            boolean isSetup = method.name.equals("<clinit>")
                    || (method.name.equals("<init>") && retained.contains(type.name))
                    || method.desc.matches(".*\\)L(java/util/function|io/pbft/replica)/.*");
            if (obstacle == null && !isUnchecked(method.name + method.desc)) {
                method.instructions.forEach(node -> check(node, type.name + "." + method.name, isSetup));
            }
        }
    }

    private boolean isUnchecked(String method) {
        return UNCHECKED.matcher(method).lookingAt() || (acceptsJava25 && method.equals("main()V"));
    }

    boolean isListed(String member) {
        return ALLOWED.matcher(member).lookingAt()
                || (acceptsJava25 && ALLOWED_JAVA_25.matcher(member).lookingAt());
    }

    /** Recognizes the call with which a record pattern quotes the failure of an accessor in a {@link MatchException}. */
    private boolean quotesFailedAccessor(MethodInsnNode call) {
        return acceptsJava25
                && (call.owner + "." + call.name).equals("java/lang/Throwable.toString")
                && call.getNext().getOpcode() == Opcodes.ALOAD
                && call.getNext().getNext() instanceof MethodInsnNode next
                && (next.owner + "." + next.name).equals("java/lang/MatchException.<init>");
    }

    private void check(AbstractInsnNode node, String location, boolean isSetup) {
        if (node instanceof MethodInsnNode call && !quotesFailedAccessor(call)) {
            checkCall(call.owner, call.name + call.desc, location);
            require(
                    !READS_MESSAGE.matcher(call.owner + "." + call.name).matches() || onlyQuotes(node.getNext()),
                    location,
                    " examines the message of an exception");
            if (TAKES_SORT_KEY.matcher(call.owner + "." + call.name + call.desc).lookingAt()) {
                excludeComparator(Type.getArgumentCount(call.desc) == 1 ? node.getPrevious() : node, location);
            }
        } else if (node instanceof InvokeDynamicInsnNode lambda && isLambda(lambda)) {
            Handle target = (Handle) lambda.bsmArgs[1];
            checkCall(target.getOwner(), target.getName() + target.getDesc(), location);
            if (lambda.name.equals("compare")) {
                excludeComparator(lambda, location);
            }
            // A handler, or a lambda of a constant, outlives the call together with the values that it captures.
            if (isSetup || lambda.bsmArgs[2].toString().matches("\\(.*Lio/pbft/replica/.*\\).*")) {
                Stream.of(Type.getArgumentTypes(lambda.desc))
                        .forEach(captured -> requireImmutable(captured, "a lambda in " + location));
            }
        }
    }

    private static boolean onlyQuotes(AbstractInsnNode node) {
        return node instanceof MethodInsnNode call
                ? call.owner.matches("org/slf4j/Logger|.*(Exception|Rejection)")
                : node instanceof InvokeDynamicInsnNode concatenation && !isLambda(concatenation);
    }

    private static boolean isLambda(InvokeDynamicInsnNode node) {
        return node.bsm.getOwner().equals("java/lang/invoke/LambdaMetafactory");
    }

    private void checkCall(String owner, String method, String location) {
        String member = owner + "." + method;
        boolean isAllowed = classes.containsKey(owner)
                ? !isUnchecked(method)
                : isListed(member) && !VARIES.matcher(member).lookingAt();
        require(
                isAllowed,
                location,
                " uses " + member.substring(0, member.indexOf('(')).replace(".<init>", ""));
        flattens |= FLATTENS.matcher(member).lookingAt();
        stopsEarly |= STOPS_EARLY.matcher(member).lookingAt();
        require(!flattens || !stopsEarly, location, " may stop early in a stream with flatMap or a gatherer");
    }

    private void excludeComparator(AbstractInsnNode node, String location) {
        if (node instanceof InvokeDynamicInsnNode lambda
                && isLambda(lambda)
                && lambda.bsmArgs[1] instanceof Handle target
                && (target.getTag() != Opcodes.H_INVOKEINTERFACE
                        || target.getOwner().equals("java/util/Map$Entry"))) {
            comparators.add(withOverrides(target.getOwner(), target.getName() + target.getDesc()));
        } else {
            require(false, location, " builds a comparator from something other than one lambda");
        }
    }

    private void requireConstants(ClassNode type, boolean areStatic) {
        Set<String> fixedLists = new TreeSet<>();
        for (MethodNode method : type.methods) {
            for (AbstractInsnNode node : method.instructions) {
                if (node.getOpcode() == Opcodes.PUTSTATIC
                        && node.getPrevious() instanceof MethodInsnNode call
                        && (call.owner + "." + call.name).equals("java/util/List.of")) {
                    fixedLists.add(((FieldInsnNode) node).name);
                }
            }
        }
        for (FieldNode field : type.fields) {
            boolean isStatic = (field.access & Opcodes.ACC_STATIC) != 0;
            boolean isGeneratedConstant = (field.access & Opcodes.ACC_SYNTHETIC) != 0
                    && ((field.access & Opcodes.ACC_FINAL) != 0 || field.name.startsWith(SWITCH_TABLE));
            if (isStatic == areStatic && !(isStatic && isGeneratedConstant)) {
                String subject = "the field " + type.name + "." + field.name;
                require((field.access & Opcodes.ACC_FINAL) != 0, subject, " is not final");
                boolean isFixedList = fixedLists.contains(field.name)
                        && String.valueOf(field.signature).matches("[^<]*<L[^<]*;>;");
                requireImmutable(
                        Type.getType(isFixedList ? field.signature.replaceAll(".*<|>;", "") : field.desc), subject);
            }
        }
    }

    /** Checks a type whose instances outlive a call. It does not recurse, because the stack's size differs between JVMs. */
    private void requireImmutable(Type value, String subject) {
        if (value.getSort() < Type.ARRAY
                || IMMUTABLE.matcher(value.getInternalName()).matches()) {
            return;
        }
        ClassNode type = classes.get(value.getInternalName());
        require(type != null && (type.access & Opcodes.ACC_INTERFACE) == 0, subject, " may hold mutable data");
        if (type != null && retained.add(type.name)) {
            pendingRetained.add(type);
        }
    }

    private void checkRetained(ClassNode type) {
        requireConstants(type, false);
        classes.values().stream()
                .filter(other -> other.superName.equals(type.name) || other.name.equals(type.superName))
                .forEach(other -> requireImmutable(Type.getObjectType(other.name), other.name));
    }
}

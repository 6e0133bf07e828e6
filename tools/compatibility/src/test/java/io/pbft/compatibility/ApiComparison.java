package io.pbft.compatibility;

import japicmp.cmp.JApiCmpArchive;
import japicmp.cmp.JarArchiveComparator;
import japicmp.cmp.JarArchiveComparatorOptions;
import japicmp.model.JApiBehavior;
import japicmp.model.JApiClass;
import japicmp.model.JApiCompatibility;
import japicmp.model.JApiCompatibilityChange;
import japicmp.model.JApiCompatibilityChangeType;
import japicmp.model.JApiParameter;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import org.objectweb.asm.Opcodes;

/** Finds incompatible changes between a released API and the current classes. */
final class ApiComparison {
    /** The changes that make a type inaccessible, regardless of its members. */
    private static final Set<JApiCompatibilityChangeType> UNREACHABLE =
            Set.of(JApiCompatibilityChangeType.CLASS_REMOVED, JApiCompatibilityChangeType.CLASS_LESS_ACCESSIBLE);

    private final List<String> breaks = new ArrayList<>();

    private ApiComparison() {}

    /**
     * Returns one line per source or binary incompatibility. Covers all changes to API types, and the removal or hiding
     * of other types that API signatures mention. A member that has become internal is reported as removed, but marks on
     * the API for jars are ignored, so that japicmp still checks it.
     * Both arguments map entry names to class files.
     *
     * @param before a baseline, as read by {@link ApiRecord}
     * @param classes all current classes
     */
    static List<String> breaks(Map<String, byte[]> before, Map<String, byte[]> classes) throws IOException {
        Map<String, byte[]> after = ApiRecord.unmarkApiForJars(classes, before);
        JarArchiveComparatorOptions options = new JarArchiveComparatorOptions();
        options.setNoAnnotations(true);
        options.setClassPathMode(JarArchiveComparatorOptions.ClassPathMode.TWO_SEPARATE_CLASSPATHS);
        options.getIgnoreMissingClasses().setIgnoreAllMissingClasses(true);
        JApiCmpArchive old = new JApiCmpArchive(ApiRecord.jar(before), "released", "1");
        JApiCmpArchive today =
                new JApiCmpArchive(ApiRecord.jar(ApiRecord.signatures(after, before.keySet())), "today", "2");
        Set<String> promised = ApiRecord.promised(before);
        Set<String> mentioned = ApiRecord.mentioned(before);
        ApiComparison comparison = new ApiComparison();
        for (JApiClass type : new JarArchiveComparator(options).compare(old, today)) {
            String name = type.getFullyQualifiedName();
            byte[] current = after.get(ApiRecord.fileOf(name));
            if (promised.contains(name) && current != null && PublicApi.isInternal(name, after)) {
                comparison.breaks.add(name + ": MARKED_INTERNAL");
            } else if (promised.contains(name)) {
                comparison.look(name, type);
                if (isClosed(name, before)) {
                    comparison.breaks.removeIf(
                            line -> line.matches(Pattern.quote(name) + "\\.\\w+\\(.*: METHOD_ADDED_TO_INTERFACE"));
                }
            } else if (mentioned.contains(name)) {
                type.getCompatibilityChanges().stream()
                        .filter(change -> UNREACHABLE.contains(change.getType()))
                        .forEach(change -> comparison.breaks.add(name + ": " + change.getType()));
            }
        }
        return comparison.breaks;
    }

    /** Returns whether a type is sealed and permits only final classes, so that no application can implement it. */
    private static boolean isClosed(String name, Map<String, byte[]> classes) {
        List<String> permitted = PublicApi.parse(classes.get(ApiRecord.fileOf(name))).permittedSubclasses;
        return permitted != null
                && permitted.stream()
                        .map(subclass -> classes.get(subclass + ".class"))
                        .allMatch(file -> file != null && (PublicApi.parse(file).access & Opcodes.ACC_FINAL) != 0);
    }

    private void look(String name, JApiClass type) {
        add(name, type);
        add(name + " extends " + type.getSuperclass().getSuperclassOld(), type.getSuperclass());
        type.getInterfaces().forEach(part -> add(name + " implements " + part.getFullyQualifiedName(), part));
        type.getFields().forEach(part -> add(name + "." + part.getName(), part));
        type.getConstructors().forEach(part -> add(name, part));
        type.getMethods().forEach(part -> add(name, part));
    }

    private void add(String type, JApiBehavior behaviour) {
        List<String> parameters =
                behaviour.getParameters().stream().map(JApiParameter::getType).toList();
        String place = type + "." + behaviour.getName() + "(" + String.join(", ", parameters) + ")";
        add(place, (JApiCompatibility) behaviour);
        behaviour.getParameters().forEach(parameter -> add(place, parameter));
    }

    private void add(String place, JApiCompatibility part) {
        for (JApiCompatibilityChange change : part.getCompatibilityChanges()) {
            if (!change.isBinaryCompatible() || !change.isSourceCompatible()) {
                breaks.add(place + ": " + change.getType());
            }
        }
    }
}

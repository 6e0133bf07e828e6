package io.pbft.replica.host.environment;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.util.Locale;

/**
 * The substitutes of methods that a jar's subclass may override, from feature level 7 on. Each calls the override if there is
 * one, and otherwise behaves like the JDK with {@link FixedDefaults}. Only rewritten classes call these methods.
 */
public final class Overrides {
    private static final Class<?>[] PLAIN = {String.class, Object[].class};
    private static final Class<?>[] LOCALIZED = {Locale.class, String.class, Object[].class};

    private Overrides() {}

    /** Returns whether this class has a substitute for a method in the form "owner.name(parameters)result". */
    public static boolean covers(String member) {
        return member.matches(
                "java/io/(Print(Stream|Writer)\\.(printf|format)\\(|ByteArrayOutputStream\\.toString\\(\\)).*");
    }

    @SuppressWarnings("DefaultCharset") // The call reaches an override, whose super call gets the fixed charset.
    public static String toString(ByteArrayOutputStream out) {
        return overrides(out, "toString") ? out.toString() : out.toString(FixedDefaults.charset());
    }

    public static PrintStream printf(PrintStream out, String pattern, Object[] values) {
        return overrides(out, "printf", PLAIN) ? out.printf(pattern, values) : format(out, pattern, values);
    }

    public static PrintStream printf(PrintStream out, Locale locale, String pattern, Object[] values) {
        return overrides(out, "printf", LOCALIZED)
                ? out.printf(locale, pattern, values)
                : format(out, locale, pattern, values);
    }

    public static PrintWriter printf(PrintWriter out, String pattern, Object[] values) {
        return overrides(out, "printf", PLAIN) ? out.printf(pattern, values) : format(out, pattern, values);
    }

    public static PrintWriter printf(PrintWriter out, Locale locale, String pattern, Object[] values) {
        return overrides(out, "printf", LOCALIZED)
                ? out.printf(locale, pattern, values)
                : format(out, locale, pattern, values);
    }

    public static PrintStream format(PrintStream out, String pattern, Object[] values) {
        return overrides(out, "format", PLAIN)
                ? out.format(pattern, values)
                : FixedDefaults.format(out, pattern, values);
    }

    public static PrintStream format(PrintStream out, Locale locale, String pattern, Object[] values) {
        return overrides(out, "format", LOCALIZED)
                ? out.format(locale, pattern, values)
                : FixedDefaults.format(out, locale, pattern, values);
    }

    public static PrintWriter format(PrintWriter out, String pattern, Object[] values) {
        return overrides(out, "format", PLAIN)
                ? out.format(pattern, values)
                : FixedDefaults.format(out, pattern, values);
    }

    public static PrintWriter format(PrintWriter out, Locale locale, String pattern, Object[] values) {
        return overrides(out, "format", LOCALIZED)
                ? out.format(locale, pattern, values)
                : FixedDefaults.format(out, locale, pattern, values);
    }

    /** The boot class loader, which is null, defines the JDK's streams. */
    private static boolean overrides(Object out, String name, Class<?>... parameters) {
        try {
            return out.getClass().getClassLoader() != null
                    && out.getClass()
                                    .getMethod(name, parameters)
                                    .getDeclaringClass()
                                    .getClassLoader()
                            != null;
        } catch (NoSuchMethodException e) {
            throw new LinkageError("every JDK has the method " + name, e);
        }
    }
}

package io.pbft.checks;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A Java file in three forms with identical offsets. {@code text} is the original. In {@code code}, comments and
 * literals are blanked, so that rules about calls do not match them. In {@code prose}, only literals are blanked.
 *
 * @param path the path relative to the repository root, with forward slashes
 */
record Source(String path, String text, String code, String prose) {
    private static final Pattern PACKAGE = Pattern.compile("(?m)^package\\s+([\\w.]+)\\s*;");

    static Source of(String path, String text) {
        Blanking blanking = new Blanking(text);
        return new Source(path, text, blanking.code(), blanking.prose());
    }

    /** Returns the module's directory, which contains {@code src}. Consumer projects count as part of their parent. */
    String module() {
        return path.substring(0, Math.max(0, path.indexOf("/src/"))).replaceFirst("/consumers/.*", "");
    }

    String packageName() {
        Matcher matcher = PACKAGE.matcher(code);
        return matcher.find() ? matcher.group(1) : "";
    }

    boolean isTest() {
        return path.contains("/src/test/");
    }

    /** Returns whether this file is part of the deterministic core. */
    boolean isCore() {
        return !isTest() && (packageName() + ".").contains(".core.");
    }

    /** Returns whether this file is part of the core or of the machine that runs guests on every replica. */
    boolean isDeterministic() {
        boolean guest = isIn("io.pbft.guest.cpu") || isIn("io.pbft.guest.linux") || isIn("io.pbft.guest.machine");
        return isCore() || (guest && !isTest() && !isIn("io.pbft.guest.cpu.assembler"));
    }

    /** Returns whether this file is in the package {@code name} or one of its subpackages. */
    boolean isIn(String name) {
        return packageName().equals(name) || packageName().startsWith(name + ".");
    }

    int lineAt(int offset) {
        int line = 1;
        for (int at = text.indexOf('\n'); at >= 0 && at < offset; at = text.indexOf('\n', at + 1)) {
            line++;
        }
        return line;
    }

    /** Produces both blanked forms in a single pass. */
    private static final class Blanking {
        private final String text;
        private final StringBuilder code;
        private final StringBuilder prose;
        private int at;

        Blanking(String text) {
            this.text = text;
            this.code = new StringBuilder(text.length());
            this.prose = new StringBuilder(text.length());
            while (at < text.length()) {
                if (text.startsWith("//", at)) {
                    comment(endOf("\n", at));
                } else if (text.startsWith("/*", at)) {
                    comment(Math.min(text.length(), endOf("*/", at + 2) + 2));
                } else if (text.startsWith("\"\"\"", at)) {
                    literal("\"\"\"");
                } else if (text.charAt(at) == '"' || text.charAt(at) == '\'') {
                    literal(text.substring(at, at + 1));
                } else {
                    keep(at + 1);
                }
            }
        }

        String code() {
            return code.toString();
        }

        String prose() {
            return prose.toString();
        }

        private int endOf(String what, int from) {
            int found = text.indexOf(what, from);
            return found < 0 ? text.length() : found;
        }

        private void comment(int end) {
            code.append(blank(at, end));
            prose.append(text, at, end);
            at = end;
        }

        private void literal(String delimiter) {
            int end = at + delimiter.length();
            while (end < text.length() && !text.startsWith(delimiter, end)) {
                end += text.charAt(end) == '\\' ? 2 : 1;
            }
            end = Math.min(end, text.length());
            int close = Math.min(end + delimiter.length(), text.length());
            int open = at + delimiter.length();
            keep(Math.min(open, end));
            code.append(blank(at, end));
            prose.append(blank(at, end));
            at = end;
            keep(close);
        }

        private void keep(int end) {
            code.append(text, at, end);
            prose.append(text, at, end);
            at = end;
        }

        private String blank(int from, int to) {
            return text.substring(from, to).replaceAll("[^\n]", " ");
        }
    }
}

package io.pbft.zookeeper.tree.internal;

import io.pbft.crypto.Bytes;

/** Validates and splits node paths. */
public final class Paths {
    public static final String ROOT = "/";

    /** The maximum length in UTF-8. A path and its prefixes must fit into a key of the replicated state. */
    static final int BYTES_MAX = 4_000;

    private Paths() {}

    /**
     * Returns the path of the parent.
     *
     * @throws TreeError if the path contains no slash or contains a null character
     */
    public static String parent(String path) {
        int slash = path.lastIndexOf('/');
        if (slash < 0 || path.indexOf('\0') >= 0) {
            throw new TreeError(Errors.BAD_ARGUMENTS);
        }
        return slash == 0 ? ROOT : path.substring(0, slash);
    }

    /** @throws TreeError if the path is invalid or too long */
    static void check(String path) {
        if (!isValid(path)) {
            throw new TreeError(Errors.BAD_ARGUMENTS);
        }
    }

    static boolean isValid(String path) {
        return path.equals(ROOT)
                || (path.startsWith(ROOT)
                        && namesAreValid(path)
                        && Bytes.utf8(path).size() <= BYTES_MAX);
    }

    /** Scans the path once without allocating, because this runs for every create. */
    private static boolean namesAreValid(String path) {
        int begin = 1;
        for (int i = 1; i <= path.length(); i++) {
            if (i == path.length() || path.charAt(i) == '/') {
                if (i == begin || isDotOrDotDot(path, begin, i)) {
                    return false;
                }
                begin = i + 1;
            } else if (!isAllowedChar(path.charAt(i))) {
                return false;
            }
        }
        return true;
    }

    /** Returns whether a name is {@code .} or {@code ..}. */
    private static boolean isDotOrDotDot(String path, int from, int to) {
        return to - from <= 2 && path.charAt(from) == '.' && path.charAt(to - 1) == '.';
    }

    private static boolean isAllowedChar(int c) {
        return c > 0x1f && !(c >= 0x7f && c <= 0x9f) && !(c >= 0xd800 && c <= 0xf8ff) && c < 0xfff0;
    }
}

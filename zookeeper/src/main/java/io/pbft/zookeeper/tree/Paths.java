package io.pbft.zookeeper.tree;

import io.pbft.crypto.Bytes;

/** What a path of the tree may look like. */
final class Paths {
    static final String ROOT = "/";

    /** In UTF-8. With the names in front of it, a path is a key of the replicated state. */
    static final int BYTES_MAX = 4_000;

    private Paths() {}

    /**
     * The path up to its last slash; that of the root's children is the root.
     *
     * @throws TreeError when there is none
     */
    static String parent(String path) {
        int slash = path.lastIndexOf('/');
        if (slash < 0 || path.indexOf('\0') >= 0) {
            throw new TreeError(Errors.BAD_ARGUMENTS);
        }
        return slash == 0 ? ROOT : path.substring(0, slash);
    }

    /** @throws TreeError when no node can have this path */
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

    /** One pass without a string for each name: each creation comes by here. */
    private static boolean namesAreValid(String path) {
        int begin = 1;
        for (int i = 1; i <= path.length(); i++) {
            if (i == path.length() || path.charAt(i) == '/') {
                if (i == begin || isDots(path, begin, i)) {
                    return false;
                }
                begin = i + 1;
            } else if (!isAllowed(path.charAt(i))) {
                return false;
            }
        }
        return true;
    }

    /** Whether a name is {@code .} or {@code ..}. */
    private static boolean isDots(String path, int from, int to) {
        return to - from <= 2 && path.charAt(from) == '.' && path.charAt(to - 1) == '.';
    }

    private static boolean isAllowed(int c) {
        return c > 0x1f && !(c >= 0x7f && c <= 0x9f) && !(c >= 0xd800 && c <= 0xf8ff) && c < 0xfff0;
    }
}

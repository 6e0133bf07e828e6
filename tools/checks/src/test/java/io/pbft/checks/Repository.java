package io.pbft.checks;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** The text files of the current checkout, excluding build output and tool directories. */
record Repository(Path root, Map<String, String> files, List<Source> sources) {
    private static final long TEXT_BYTES_MAX = 4 << 20;
    private static final List<String> NOT_SOURCES =
            List.of("target", "node_modules", ".git", ".idea", ".vscode", ".settings", ".pbft");

    private static final Repository CHECKOUT = read();

    /** Returns the checkout, which is read and parsed once for all tests. */
    static Repository open() {
        return CHECKOUT;
    }

    private static Repository read() {
        Path root = findRoot(Path.of("").toAbsolutePath());
        Map<String, String> files = new TreeMap<>();
        try {
            Files.walkFileTree(root, new SimpleFileVisitor<>() {
                @Override
                public FileVisitResult preVisitDirectory(Path directory, BasicFileAttributes attributes) {
                    Path name = directory.getFileName();
                    boolean skip = !directory.equals(root) && name != null && isLeftBehind(name.toString());
                    return skip ? FileVisitResult.SKIP_SUBTREE : FileVisitResult.CONTINUE;
                }

                @Override
                public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) throws IOException {
                    // In a linked Git worktree, ".git" is a file.
                    if (attributes.isRegularFile()
                            && attributes.size() <= TEXT_BYTES_MAX
                            && !isLeftBehind(file.getFileName().toString())) {
                        byte[] bytes = Files.readAllBytes(file);
                        if (isText(bytes)) {
                            String path = root.relativize(file).toString().replace('\\', '/');
                            files.put(path, new String(bytes, StandardCharsets.UTF_8));
                        }
                    }
                    return FileVisitResult.CONTINUE;
                }
            });
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return new Repository(root, files, parse(files));
    }

    /**
     * Parses all Java sources except module descriptors, which have no package and are exempt from the import rules.
     */
    private static List<Source> parse(Map<String, String> files) {
        return files.entrySet().stream()
                .filter(file -> file.getKey().endsWith(".java") && file.getKey().contains("/src/"))
                .filter(file -> !file.getKey().endsWith("/module-info.java"))
                .map(file -> Source.of(file.getKey(), file.getValue()))
                .toList();
    }

    private static boolean isLeftBehind(String name) {
        return NOT_SOURCES.contains(name) || name.startsWith(".jazzer-") || name.startsWith(".cifuzz-");
    }

    private static boolean isText(byte[] bytes) {
        for (byte b : bytes) {
            if (b == 0) {
                return false;
            }
        }
        return true;
    }

    private static Path findRoot(Path start) {
        try {
            for (Path at = start; at != null; at = at.getParent()) {
                Path pom = at.resolve("pom.xml");
                if (Files.isRegularFile(pom) && Files.readString(pom).contains("<modules>")) {
                    return at;
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        throw new IllegalStateException("no pom.xml with modules in or above " + start);
    }
}

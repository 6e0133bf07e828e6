package io.pbft.simulator.byzantine;

import io.pbft.crypto.Digest;
import io.pbft.protocol.NodeId;
import io.pbft.simulator.adversary.Attack;
import java.io.ByteArrayOutputStream;
import java.io.File;
import java.io.IOException;
import java.io.OutputStream;
import java.io.StringWriter;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.file.Path;
import java.security.CodeSource;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import javax.tools.FileObject;
import javax.tools.ForwardingJavaFileManager;
import javax.tools.JavaCompiler;
import javax.tools.JavaFileManager;
import javax.tools.JavaFileObject;
import javax.tools.SimpleJavaFileObject;
import javax.tools.ToolProvider;

/** Compiles the source of an attack in memory. Only this class needs a JDK. */
final class AttackCompiler {
    private static final Pattern MISSING_CLASS =
            Pattern.compile("symbol: +(class|variable) \\p{Lu}|package \\S+ does not exist");
    private static final String COMPILED_ALONE =
            "\nEach attack file is compiled alone, so it cannot use the classes of a"
                    + " different file. To collude, pass the same file to each replica, and branch on replica.id() or"
                    + " replica.argument().";

    private AttackCompiler() {}

    /** Returns the class files by class name. */
    static Map<String, byte[]> compile(String file, String source) throws IOException, URISyntaxException {
        Map<String, ByteArrayOutputStream> written = new TreeMap<>();
        JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
        StringWriter errors = new StringWriter();
        try (JavaFileManager files =
                new ForwardingJavaFileManager<>(compiler.getStandardFileManager(null, null, null)) {
                    @Override
                    public JavaFileObject getJavaFileForOutput(
                            Location location, String name, JavaFileObject.Kind kind, FileObject sibling) {
                        return new MemoryFile(
                                name, kind, "", written.computeIfAbsent(name, key -> new ByteArrayOutputStream()));
                    }
                }) {
            List<String> flags = List.of("-g", "-proc:none", "-nowarn", "-implicit:none", "-classpath", classPath());
            JavaFileObject unit =
                    new MemoryFile(file, JavaFileObject.Kind.SOURCE, source, OutputStream.nullOutputStream());
            JavaCompiler.CompilationTask task = compiler.getTask(errors, files, null, flags, null, List.of(unit));
            task.setLocale(Locale.ROOT);
            if (!task.call()) {
                String text = errors.toString().strip();
                throw new AttackException(file + " does not compile:\n" + text
                        + (MISSING_CLASS.matcher(text).find() ? COMPILED_ALONE : ""));
            }
        }
        Map<String, byte[]> classes = new TreeMap<>();
        written.forEach((name, bytes) -> classes.put(name, bytes.toByteArray()));
        return classes;
    }

    /** Adds the API's jars, because a module path or a test framework may have loaded them from elsewhere. */
    private static String classPath() throws URISyntaxException {
        StringBuilder path = new StringBuilder(System.getProperty("java.class.path", ""));
        for (Class<?> type : List.of(Attack.class, NodeId.class, Digest.class)) {
            CodeSource origin = type.getProtectionDomain().getCodeSource();
            if (origin != null
                    && origin.getLocation() != null
                    && origin.getLocation().getProtocol().equals("file")) {
                path.append(File.pathSeparator)
                        .append(Path.of(origin.getLocation().toURI()));
            }
        }
        return path.toString();
    }

    private static final class MemoryFile extends SimpleJavaFileObject {
        private final String name;
        private final String text;
        private final OutputStream out;

        MemoryFile(String name, Kind kind, String text, OutputStream out) {
            super(URI.create("memory:///" + AttackCode.label(name) + kind.extension), kind);
            this.name = name;
            this.text = text;
            this.out = out;
        }

        @Override
        public String getName() {
            return name;
        }

        @Override
        public boolean isNameCompatible(String className, Kind expected) {
            return !className.endsWith("-info");
        }

        @Override
        public CharSequence getCharContent(boolean ignoreEncodingErrors) {
            return text;
        }

        @Override
        public OutputStream openOutputStream() {
            return out;
        }
    }
}

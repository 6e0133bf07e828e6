package io.pbft.cli.service;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;

/** Arranges the jars, sources and POMs that the build has embedded in {@code pbft.jar} as a Maven repository. */
final class StarterLibraries {
    private StarterLibraries() {}

    /** Returns the repository's files by their relative paths, or none if the program does not run from {@code pbft.jar}. */
    static Map<String, byte[]> byPath(String version) throws IOException, URISyntaxException {
        Path program = Path.of(StarterLibraries.class
                .getProtectionDomain()
                .getCodeSource()
                .getLocation()
                .toURI());
        Map<String, byte[]> files = new TreeMap<>();
        if (Files.isDirectory(program)) {
            return files;
        }
        Pattern artifact =
                Pattern.compile("META-INF/starter/((.+)-" + Pattern.quote(version) + "(?:-sources)?\\.(jar|pom))");
        try (ZipFile jar = new ZipFile(program.toFile())) {
            for (ZipEntry entry : Collections.list(jar.entries())) {
                Matcher name = artifact.matcher(entry.getName());
                if (name.matches()) {
                    byte[] content = jar.getInputStream(entry).readAllBytes();
                    if (name.group(3).equals("pom")) {
                        // The launcher's build omits the plugin that would resolve this property.
                        content = new String(content, UTF_8)
                                .replace("${revision}", version)
                                .getBytes(UTF_8);
                    }
                    files.put(String.join("/", "io/pbft", name.group(2), version, name.group(1)), content);
                }
            }
        }
        return files;
    }
}

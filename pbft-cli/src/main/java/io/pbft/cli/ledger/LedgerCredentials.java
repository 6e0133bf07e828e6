package io.pbft.cli.ledger;

import io.pbft.cli.support.CliException;
import io.pbft.cli.support.Failures;
import java.io.File;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The passwords and tokens for copies of the ledger. Each belongs to one URL, because a command may read the copies of
 * several organizations. No message quotes a line, which may contain a secret.
 */
final class LedgerCredentials {
    static final String FILE_VARIABLE = "PBFT_LEDGER_CREDENTIALS_FILE";
    static final String TEXT_VARIABLE = "PBFT_LEDGER_CREDENTIALS";

    private static final int FILE_BYTES_MAX = 1 << 20;
    private static final Pattern LINE =
            Pattern.compile("(?i)(https?://\\S+)\\s+(?:basic\\s+([^:]*:.*)|bearer\\s+([!-~]+))");

    /** The values of the header {@code Authorization} by normalized URL. */
    private final TreeMap<String, String> headers = new TreeMap<>();

    /** Reads the file and then the variable, whose lines take precedence for the same URL. */
    LedgerCredentials(Map<String, String> environment) {
        String file = environment.getOrDefault(FILE_VARIABLE, "");
        if (!file.isEmpty()) {
            add(read(file), file);
        }
        add(environment.getOrDefault(TEXT_VARIABLE, ""), TEXT_VARIABLE);
    }

    /** Returns the header of the longest listed URL that has the same origin and is a parent of {@code url}. */
    Optional<String> authorization(URI url) {
        String wanted = normalize(url);
        return headers.descendingMap().entrySet().stream()
                .filter(listed -> wanted.startsWith(listed.getKey()))
                .map(Map.Entry::getValue)
                .findFirst();
    }

    private static String read(String file) {
        try (InputStream in = new FileInputStream(file)) {
            byte[] content = in.readNBytes(FILE_BYTES_MAX + 1);
            if (content.length > FILE_BYTES_MAX) {
                throw CliException.usage("cannot read the credentials in " + file + ": the file exceeds 1 MiB");
            }
            return new String(content, StandardCharsets.UTF_8).replaceFirst("^\\uFEFF", "");
        } catch (IOException e) {
            // The variable may hold a secret by mistake, and the exception repeats its value.
            throw CliException.usage("cannot read the file that " + FILE_VARIABLE + " names: "
                    + Failures.describeFileError(e)
                            .replace(new File(file).getPath(), "")
                            .strip());
        }
    }

    private void add(String text, String origin) {
        List<String> lines = text.lines().map(String::strip).toList();
        for (int i = 0; i < lines.size(); i++) {
            String line = lines.get(i);
            if (!line.isEmpty() && !line.startsWith("#") && !addLine(line)) {
                throw CliException.usage("cannot read the credentials in " + origin + ": line " + (i + 1)
                        + " must be \"URL basic USER:PASSWORD\" or \"URL bearer TOKEN\", in UTF-8");
            }
        }
    }

    private boolean addLine(String line) {
        Matcher parts = LINE.matcher(line);
        if (!parts.matches()) {
            return false;
        }
        try {
            URI url = new URI(parts.group(1));
            if (url.getHost() == null || url.getUserInfo() != null) {
                return false;
            }
            headers.put(
                    normalize(url),
                    parts.group(2) == null
                            ? "Bearer " + parts.group(3)
                            : "Basic "
                                    + Base64.getEncoder()
                                            .encodeToString(parts.group(2).getBytes(StandardCharsets.UTF_8)));
            return true;
        } catch (URISyntaxException e) {
            return false;
        }
    }

    /** The result has a port and ends with a slash, so a prefix never ends within a host name or a directory name. */
    private static String normalize(URI url) {
        String scheme = url.getScheme().toLowerCase(Locale.ROOT);
        int port = url.getPort() >= 0 ? url.getPort() : scheme.equals("https") ? 443 : 80;
        String path = Objects.toString(url.normalize().getRawPath(), "");
        return scheme + "://" + url.getHost().toLowerCase(Locale.ROOT) + ":" + port + path
                + (path.endsWith("/") ? "" : "/");
    }
}

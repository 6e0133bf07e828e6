package io.pbft.audit.ledger;

import io.pbft.crypto.io.TextFiles;
import io.pbft.crypto.io.WholeFiles;
import io.pbft.replica.ledger.location.HttpCredential;
import io.pbft.support.CliException;
import io.pbft.support.text.Phrases;
import java.io.File;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.LoggerFactory;

/**
 * Supplies the current credential for one copy of the ledger. Each line belongs to one URL, because a command may read the
 * copies of several organizations. No message quotes a line, which may contain a secret. Thread-safe.
 */
public final class LedgerCredentials implements Supplier<HttpCredential> {
    public static final String FILE_VARIABLE = "PBFT_LEDGER_CREDENTIALS_FILE";
    static final String TEXT_VARIABLE = "PBFT_LEDGER_CREDENTIALS";

    private static final int FILE_BYTES_MAX = 1 << 20;
    private static final Pattern LINE = Pattern.compile("(?i)(?<url>https?://[^\\s?]+)(?:\\?[!-~]+"
            + "|\\s+basic\\s+(?<user>[^:]*):(?<password>.*)"
            + "|\\s+bearer\\s+(?<token>[!-~]+)"
            + "|\\s+s3\\s+(?<region>[\\w-]+)\\s+(?<id>[!-~]+)\\s+(?<key>\\S+)(?:\\s+(?<session>[!-~]+))?)");

    private final String file;
    private final String variable;
    private final String wanted;
    private HttpCredential current;
    private boolean hasWarned;

    public LedgerCredentials(Map<String, String> environment, URI url) {
        this.file = environment.getOrDefault(FILE_VARIABLE, "");
        this.variable = environment.getOrDefault(TEXT_VARIABLE, "");
        this.wanted = normalize(url);
        this.current = load().orElse(HttpCredential.NONE);
    }

    /**
     * Reads the file again, unless it is a pipe. The previous credential stays in use while the file is invalid or lacks
     * the URL, because a program may be rewriting it.
     */
    @Override
    public synchronized HttpCredential get() {
        try {
            if (new File(file).isFile()) {
                current = load().orElse(current);
                hasWarned = false;
            }
        } catch (CliException e) {
            if (!hasWarned) {
                LoggerFactory.getLogger(LedgerCredentials.class)
                        .warn("Keeping the previous credentials for {}: {}", wanted, e.getMessage());
            }
            hasWarned = true;
        }
        return current;
    }

    /** Selects the longest listed URL that is a parent of the wanted one. The variable takes precedence over the file. */
    private Optional<HttpCredential> load() {
        TreeMap<String, HttpCredential> listed = new TreeMap<>();
        add(file.isEmpty() ? "" : read(file), file, listed);
        add(variable, TEXT_VARIABLE, listed);
        return listed.descendingMap().entrySet().stream()
                .filter(entry -> wanted.startsWith(entry.getKey()))
                .map(Map.Entry::getValue)
                .findFirst();
    }

    private static String read(String file) {
        try (InputStream in = new FileInputStream(file)) {
            return TextFiles.decode(WholeFiles.read(in, FILE_BYTES_MAX));
        } catch (IOException e) {
            // The variable may hold a secret by mistake, and the exception repeats its value.
            throw CliException.usage("cannot read the file that " + FILE_VARIABLE + " names: "
                    + Phrases.describeFileError(e)
                            .replace(new File(file).getPath(), "")
                            .strip());
        }
    }

    private static void add(String text, String origin, Map<String, HttpCredential> listed) {
        List<String> lines = text.lines().map(String::strip).toList();
        for (int i = 0; i < lines.size(); i++) {
            String line = lines.get(i);
            if (!line.isEmpty() && !line.startsWith("#") && !addLine(line, listed)) {
                throw CliException.usage("cannot read the credentials in " + origin + ": line " + (i + 1)
                        + " must be \"URL basic USER:PASSWORD\", \"URL bearer TOKEN\", \"URL?SIGNED_QUERY\" or"
                        + " \"URL s3 REGION KEY_ID SECRET_KEY [SESSION_TOKEN]\"");
            }
        }
    }

    private static boolean addLine(String line, Map<String, HttpCredential> listed) {
        Matcher parts = LINE.matcher(line);
        if (!parts.matches()) {
            return false;
        }
        try {
            URI url = new URI(parts.group("url"));
            if (url.getHost() == null || url.getUserInfo() != null) {
                return false;
            }
            listed.put(normalize(url), credential(parts));
            return true;
        } catch (URISyntaxException e) {
            return false;
        }
    }

    private static HttpCredential credential(Matcher line) throws URISyntaxException {
        if (line.group("user") != null) {
            return new HttpCredential.Basic(line.group("user"), line.group("password"));
        } else if (line.group("token") != null) {
            return new HttpCredential.Bearer(line.group("token"));
        } else if (line.group("region") != null) {
            String session = Objects.toString(line.group("session"), "");
            return new S3Credential(line.group("region"), line.group("id"), line.group("key"), session);
        }
        return new HttpCredential.SignedQuery(Objects.toString(new URI(line.group()).getRawQuery(), ""));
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

package io.pbft.examples;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Compiles the Java listings of the introductory guides. {@link ReadmeTest} covers the README and the tutorial. */
class GuideListingsTest {
    private static final List<String> GUIDES =
            List.of("deploy", "encrypt-keys", "use-the-client", "write-a-service", "run-your-service", "simulate");
    private static final Pattern LISTING = Pattern.compile("(?s)```java\\n(.*?)```");

    /** Surrounds a listing with the names that the guides leave to the reader. */
    private static final String CONTEXT = """
            import io.pbft.client.*; import io.pbft.client.kv.*; import io.pbft.client.service.*;
            import io.pbft.crypto.*; import io.pbft.examples.bank.*; import io.pbft.protocol.*;
            import io.pbft.protocol.kv.*; import io.pbft.replica.*; import io.pbft.replica.service.*;
            import io.pbft.simulator.junit.*; import org.junit.jupiter.api.*; import java.io.*;
            import java.nio.file.*; import java.time.*; import java.util.*; import java.util.concurrent.*;
            abstract class Listing extends TypedService implements BankApi {
                record Expire(String id) {}
                Path dir; String pem; PbftClient client; KvClient kv; Reply read;
                Bytes operation, otherOperation, query; Transaction tx; Instant deadline; long amount;
                Listing() { super("listing"); }
                abstract void refund(Transaction tx, String id);
                abstract void updateCache(Object key, Object value, Place place);
                abstract void reloadAndWatchAgain();
                MEMBER
            }
            """;

    @Test
    void everyListingCompiles(@TempDir Path dir) throws IOException {
        List<String> arguments = new ArrayList<>(List.of("-proc:none", "-d", dir.toString()));
        int count = 0;
        for (String guide : GUIDES) {
            Matcher listings = LISTING.matcher(Files.readString(Path.of("../docs/how-to", guide + ".md")));
            while (listings.find()) {
                String code = listings.group(1);
                // A listing is a test method, statements, or a single expression.
                String member = code.startsWith("@Test") ? code : "void run() throws Exception {\n" + code + ";}";
                String name = guide.replace('-', '_') + count++;
                String source = CONTEXT.replace("Listing", name).replace("MEMBER", member);
                arguments.add(
                        Files.writeString(dir.resolve(name + ".java"), source).toString());
            }
        }
        assertThat(count).isGreaterThan(10);
        ByteArrayOutputStream errors = new ByteArrayOutputStream();
        int exit = ToolProvider.getSystemJavaCompiler().run(null, errors, errors, arguments.toArray(String[]::new));
        assertThat(exit).as(errors.toString(StandardCharsets.UTF_8)).isZero();
    }
}

package io.pbft.protocol.service;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.GZIPInputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Compares the outcomes of all JSON formats with those of a release. They are replicated, so a difference is a fault in
 * the code, whichever JDK or version of Jackson runs this test. Never record a file from a later release. After adding
 * cases, record each file with Java 17:
 *
 * <pre>
 * java -Xss64m -cp protocol/target/test-classes:pbft-0.5.0.jar:jspecify.jar io.pbft.protocol.service.JsonCorpus 0.5.0 outcomes
 * gzip -9n &lt; outcomes &gt; protocol/src/test/resources/io/pbft/protocol/service/json-outcomes-0.5.0.txt.gz
 * </pre>
 *
 * <p>The formats deliberately differ from 0.5.0 only in these cases, in which its outcome varied:
 *
 * <ul>
 *   <li>Many similar field names are accepted. The outcome depended on a random seed; see {@link JsonResourcesTest}.
 *   <li>A field name with the byte 0xFF is rejected. It was accepted after the process had seen the name without that byte.
 *   <li>Deep nesting has the outcome that 0.5.0 had with a large stack.
 *   <li>A stack overflow in the application's code is thrown, and no longer reported as invalid input.
 *   <li>Times, exponents of BigDecimal and the message for an invalid UUID have the outcomes of Java 17 on every JDK.
 *   <li>Malformed text has the outcomes of Jackson 2.22.4 with every version of Jackson.
 * </ul>
 */
@Tag("slow")
class JsonCorpusTest {
    static Stream<String> releases() {
        return JsonCorpus.FORMATS.keySet().stream().sorted();
    }

    @Test
    void everyJsonFormatIsRecorded() {
        assertThat(Stream.of(Format.class.getMethods())
                        .map(Method::getName)
                        .filter(name -> name.matches("json|.*Json")))
                .hasSameElementsAs(JsonCorpus.FORMATS.values().stream()
                        .flatMap(List::stream)
                        .toList());
    }

    @ParameterizedTest
    @MethodSource("releases")
    void outcomesEqualThoseOfTheRelease(String release) throws IOException {
        String file = "json-outcomes-" + release + ".txt.gz";
        List<String> recorded;
        try (InputStream in = new GZIPInputStream(getClass().getResourceAsStream(file))) {
            recorded = new String(in.readAllBytes(), US_ASCII).lines().toList();
        }
        JsonCorpus corpus = new JsonCorpus(release);
        List<JsonCorpus.Case> cases = corpus.cases(JsonCorpus.MUTATIONS);
        assertThat(cases.size()).as("the number of cases").isEqualTo(recorded.size());

        List<String> differences = new ArrayList<>();
        for (int i = 0; i < cases.size(); i++) {
            String outcomes = corpus.outcomes(cases.get(i));
            if (!outcomes.equals(recorded.get(i))) {
                differences.add("\n" + cases.get(i) + "\n  then:  " + recorded.get(i) + "\n  now:   " + outcomes);
            }
        }
        assertThat(differences.stream().limit(20))
                .as("%d differences in the columns %s", differences.size(), JsonCorpus.FORMATS.get(release))
                .isEmpty();
    }
}

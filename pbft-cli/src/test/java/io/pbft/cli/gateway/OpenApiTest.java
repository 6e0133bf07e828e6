package io.pbft.cli.gateway;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.ClusterFixture;
import io.pbft.cli.service.TestJars;
import io.pbft.gateway.SchemaNames;
import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.Page;
import io.pbft.protocol.service.Query;
import io.pbft.replica.service.TypedService;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks the shapes that generators need. The release stage {@code generated-clients} runs the generators. */
class OpenApiTest {
    private static JsonNode api;
    private static JsonNode schemas;

    public static final class Desk extends TypedService {
        record Bill(BigDecimal amount, BigInteger units, byte days, Map<Character, String> notes) {}

        record Bills() implements Query<Page<Bill>> {}

        record Names() implements Query<Page<String>> {}

        record Issue(Bill bill) implements Command<Void> {}

        public Desk() {
            super("desk");
            onQuery(Bills.class, (query, view) -> null);
            onQuery(Names.class, (query, view) -> null);
            onCommand(Issue.class, (command, tx) -> null);
        }
    }

    @BeforeAll
    static void describe(@TempDir Path dir) throws IOException {
        api = Json.parse(ClusterFixture.run("service", "openapi", TestJars.pinned(dir, Desk.class)));
        schemas = api.at("/components/schemas");
    }

    @Test
    void resultsAllowLaterFieldsAndRequestsDoNot() {
        assertThat(schemas.at("/Bill/additionalProperties")).hasToString("true");
        assertThat(schemas.at("/pbft.Failure/additionalProperties")).hasToString("true");
        assertThat(schemas.at("/Issue/properties/bill/$ref").asText()).isEqualTo("#/components/schemas/BillInput");
        assertThat(schemas.at("/BillInput/additionalProperties")).hasToString("false");
    }

    @Test
    void scalarsHaveTheirFormatsAndLimits() {
        JsonNode fields = schemas.at("/Bill/properties");
        assertThat(fields.at("/amount/format").asText()).isEqualTo("decimal");
        assertThat(fields.get("units")).hasToString("{\"format\":\"bigint\",\"multipleOf\":1,\"type\":\"number\"}");
        assertThat(fields.at("/days/maximum")).hasToString("127");
        assertThat(fields.at("/notes/propertyNames/maxLength")).hasToString("1");
        assertThat(api.toString()).doesNotContain("\"result\":{\"type\":\"null\"}");
    }

    @Test
    void ambiguousNameIsGivenToNoSchema() {
        assertThat(schemas.fieldNames())
                .toIterable()
                .contains("PageOfBill", "PageOfString")
                .doesNotContain("Page");
        assertThat(SchemaNames.of(Set.of("#;a.A$R;", "#;a.B$R;", "#;b.B$R;", "#;a.Page<a.Row>;"))
                        .values())
                .containsExactlyInAnyOrder("A_R", "a_B_R", "b_B_R", "Page");
        assertThat(SchemaNames.of(Set.of("#;Ä;", "#;Ö;", "#;Id;", "#;Id;Input", "#;IdInput;"))
                        .values())
                .doesNotHaveDuplicates();
    }
}

package io.pbft.cli.gateway;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.pbft.gateway.Exchange;
import io.pbft.gateway.SchemaNames;
import io.pbft.protocol.service.Query;
import io.pbft.protocol.service.TypedOperations;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.replica.service.TypedService;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.jar.ServiceFiles;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft service openapi}. */
@Command(
        name = "openapi",
        description = {
            "Print an OpenAPI 3.1 description of a jar's operations, as the gateway serves them.",
            "The service must extend TypedService. This command runs the jar's code."
        },
        footer = {"Examples:", "  pbft service openapi bank.jar"})
public final class OpenApiCommand implements Callable<Integer> {
    private static final Object TEXT = Map.of("type", "string");
    private static final Object LONG = Map.of("type", "integer", "format", "int64");

    /** The name of a record never contains a dot. */
    private static final String FAILURE = "pbft.Failure";

    @Spec
    private CommandSpec spec;

    @Parameters(index = "0", paramLabel = "JAR", description = "The pinned jar of the service.")
    private Path file;

    @Override
    public Integer call() throws JsonProcessingException {
        PinnedJar jar = ServiceFiles.readPinned(file);
        String text = describe(load(jar), jar.version().version());
        spec.commandLine().getOut().println(text);
        spec.commandLine().getOut().flush();
        return Exit.OK;
    }

    private TypedService load(PinnedJar jar) {
        ServiceProvider provider;
        try {
            provider = jar.newProvider();
            provider.create();
        } catch (RuntimeException | LinkageError e) {
            throw CliException.usage("cannot load " + file + ": " + Objects.requireNonNullElse(e.getCause(), e), e);
        }
        if (provider instanceof TypedService service) {
            return service;
        }
        throw CliException.usage("cannot describe " + file + ", because its provider does not extend TypedService");
    }

    private static String describe(TypedService service, int version) throws JsonProcessingException {
        TypedOperations.Schemas schemas = new TypedOperations.Schemas();
        Map<String, Object> paths = new TreeMap<>();
        for (Class<?> type : service.operationTypes()) {
            String route = Query.class.isAssignableFrom(type) ? "/queries/" : "/operations/";
            paths.put(
                    "/v1/services/" + service.name() + route + type.getSimpleName(),
                    Map.of("post", post(type, schemas)));
        }
        Map<String, String> names = SchemaNames.of(schemas.definitions().keySet());
        Map<String, Object> definitions = new TreeMap<>();
        schemas.definitions().forEach((reference, schema) -> definitions.put(names.get(reference), schema));
        definitions.put(FAILURE, answer(Map.of("error", TEXT, "code", TEXT), "outcome", "error"));
        Object token = Map.of("token", Map.of("type", "http", "scheme", "bearer"));
        Object document = Map.of(
                "openapi", "3.1.0",
                "info", Map.of("title", service.name(), "version", Integer.toString(version)),
                "paths", paths,
                "security", List.of(Map.of(), Map.of("token", List.of())),
                "components", Map.of("schemas", definitions, "securitySchemes", token));
        String text = JsonMapper.builder()
                .enable(SerializationFeature.ORDER_MAP_ENTRIES_BY_KEYS, SerializationFeature.INDENT_OUTPUT)
                .build()
                .writeValueAsString(document);
        return Pattern.compile("(?<=\")#[^\"]*;[^\"]*")
                .matcher(text)
                .replaceAll(reference -> "#/components/schemas/" + names.get(reference.group()));
    }

    private static Object post(Class<?> type, TypedOperations.Schemas schemas) {
        Object ascii = Map.of("type", "string", "pattern", "^[ -~]{1,255}$");
        Object key = Map.of("name", "Idempotency-Key", "in", "header", "schema", ascii);
        Object receipt = Map.of("name", "receipt", "in", "query", "schema", Map.of("type", "boolean"));
        Object failure = Map.of("$ref", "#/components/schemas/" + FAILURE);
        Object body = Map.of("required", true, "content", json(schemas.operation(type)));
        Object success = answer(Map.of("result", schemas.result(type)), "outcome", "result", "seq", "timeMillis");
        Object responses = Map.of(
                "200", response("The operation was executed.", success),
                "422", response("The service rejected the operation, which changed nothing.", failure),
                "default", response("The outcome is rejected (not executed) or unknown.", failure));
        return Map.of(
                "operationId",
                type.getSimpleName(),
                "parameters",
                List.of(key, receipt),
                "requestBody",
                body,
                "responses",
                responses);
    }

    /** Describes the output of {@link Answer#toJson}. */
    private static Object answer(Map<String, Object> specific, String... required) {
        Map<String, Object> fields = new TreeMap<>(specific);
        fields.putAll(Map.of("outcome", TEXT, "seq", LONG, "timeMillis", LONG));
        fields.putAll(Map.of("receipt", TEXT, "eras", TEXT, "erasError", TEXT));
        return Map.of("type", "object", "properties", fields, "required", required, "additionalProperties", true);
    }

    private static Object response(String description, Object schema) {
        return Map.of("description", description, "content", json(schema));
    }

    private static Object json(Object schema) {
        return Map.of(Exchange.JSON, Map.of("schema", schema));
    }
}

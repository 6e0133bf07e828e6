package io.pbft.gateway;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.pbft.protocol.service.Query;
import io.pbft.protocol.service.TypedOperations;
import io.pbft.replica.service.TypedService;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;

/** Describes the routes of a typed service in OpenAPI 3.1. */
public final class OpenApi {
    private static final Object TEXT = Map.of("type", "string");
    private static final Object LONG = Map.of("type", "integer", "format", "int64");

    /** The name of a record never contains a dot. */
    private static final String FAILURE = "pbft.Failure";

    private OpenApi() {}

    public static String describe(TypedService service, int version) throws JsonProcessingException {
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
                "security", List.of(Map.of("token", List.of())),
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

package io.skep.api.reference;

import io.netty.handler.codec.http.HttpResponseStatus;
import io.skep.api.auth.RoutePermissions;
import io.skep.api.json.EnumNames;
import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.ErrorResponse;
import io.skep.apitypes.None;
import io.skep.apitypes.Payload;
import io.skep.apitypes.json.JsonField;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/** Builds the OpenAPI description of the published routes. */
final class OpenApiDocument {
    private static final Pattern PARAMETER = Pattern.compile("\\{([a-z]+)");

    private final ApiSources sources;
    private final ApiSchemas schemas;

    private OpenApiDocument(ApiSources sources, ApiSchemas schemas) {
        this.sources = sources;
        this.schemas = schemas;
    }

    static ObjectNode of(ApiSources sources, String version) throws ReflectiveOperationException {
        List<ApiSources.Area> areas = sources.areas();
        var requests = areas.stream()
                .flatMap(area -> area.operations().stream())
                .map(operation -> operation.route().request().type())
                .toList();
        return new OpenApiDocument(sources, new ApiSchemas(sources, requests)).build(areas, version);
    }

    private ObjectNode build(List<ApiSources.Area> areas, String version) {
        ObjectNode document = JsonNodeFactory.instance.objectNode().put("openapi", "3.1.0");
        document.putObject("info")
                .put("title", "Skep API")
                .put("version", version)
                .put(
                        "description",
                        "Skep's extensions of the Docker Engine API, on the same Unix socket or TLS listener. A later release may add fields and enum values.");
        for (ApiSources.Area area : areas) {
            document.withArrayProperty("tags")
                    .addObject()
                    .put("name", area.title())
                    .put("description", area.description());
            for (ApiSources.Operation operation : area.operations()) {
                ObjectNode node = document.withObjectProperty("paths")
                        .withObjectProperty(operation.route().pattern().replace("...", ""))
                        .putObject(operation.route().method().toLowerCase(Locale.ROOT));
                node.putArray("tags").add(area.title());
                describe(node, operation);
            }
        }
        ObjectNode components = document.putObject("components");
        components
                .putObject("responses")
                .putObject("Error")
                .put("description", "The request failed.")
                .putObject("content")
                .putObject("application/json")
                .set("schema", schemas.reference(ErrorResponse.class));
        components.set("schemas", schemas.definitions());
        return document;
    }

    private void describe(ObjectNode node, ApiSources.Operation operation) {
        ApiRoute<?, ?, ?> route = operation.route();
        node.put("operationId", operation.id()).put("summary", operation.text().summary());
        if (!operation.text().rest().isEmpty()) {
            node.put("description", operation.text().rest());
        }
        node.put("x-role", EnumNames.lower(RoutePermissions.role(route.name())));
        PARAMETER
                .matcher(route.pattern())
                .results()
                .forEach(match -> parameter(node, match.group(1), "path")
                        .put("required", true)
                        .putObject("schema")
                        .put("type", "string"));
        for (JsonField field : JsonField.of(route.query())) {
            ObjectNode schema = parameter(node, field.parameter(), "query")
                    .put(
                            "description",
                            sources.text(route.query(), field.component().getName())
                                    .whole())
                    .putObject("schema");
            Class<?> type = field.component().getType();
            (type == List.class ? schema.put("type", "array").putObject("items") : schema)
                    .put("type", type == boolean.class ? "boolean" : "string");
        }
        if (route.request().form() != Payload.Form.ABSENT) {
            content(node.putObject("requestBody"), route.request());
        }
        ObjectNode responses = node.putObject("responses");
        for (int status : route.statuses()) {
            ObjectNode response = responses
                    .putObject(Integer.toString(status))
                    .put("description", HttpResponseStatus.valueOf(status).reasonPhrase());
            if (route.response().form() == Payload.Form.OBJECT
                    && status != route.statuses().getFirst()) {
                content(
                        response,
                        new Payload<>(
                                Payload.Form.OBJECT,
                                None.class,
                                route.response().mediaType()));
            } else if (route.response().form() != Payload.Form.ABSENT) {
                content(response, route.response());
            }
        }
        responses.putObject("default").put("$ref", "#/components/responses/Error");
    }

    private static ObjectNode parameter(ObjectNode operation, String name, String place) {
        return operation
                .withArrayProperty("parameters")
                .addObject()
                .put("name", name)
                .put("in", place);
    }

    private void content(ObjectNode parent, Payload<?> payload) {
        ObjectNode media = parent.putObject("content").putObject(payload.mediaType());
        switch (payload.form()) {
            case OBJECT -> media.set("schema", schemas.reference(payload.type()));
            case LINES -> media.put("x-lines", true).set("schema", schemas.reference(payload.type()));
            case ARRAY ->
                media.putObject("schema").put("type", "array").set("items", schemas.reference(payload.type()));
            case BYTES, ABSENT ->
                media.putObject("schema").put("type", "string").put("format", "binary");
        }
    }
}

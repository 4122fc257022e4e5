package io.skep.api.reference;

import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Queue;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/** Renders the OpenAPI description as Markdown. Each type follows the first endpoint that uses it. */
final class ReferencePage {
    private record Endpoint(String title, JsonNode operation) {}

    private final JsonNode document;
    private final StringBuilder page = new StringBuilder();
    private final Set<String> linked = new HashSet<>();
    private final Queue<String> unwritten = new ArrayDeque<>();

    private ReferencePage(JsonNode document) {
        this.document = document;
    }

    static String of(JsonNode document) {
        return new ReferencePage(document).render();
    }

    private String render() {
        paragraph("## Endpoints");
        header("area", "endpoints under `/skep/`");
        for (JsonNode tag : document.path("tags")) {
            row(
                    link(tag.path("name").asString()),
                    endpoints(tag).stream()
                            .map(endpoint -> "`" + endpoint.title().replaceFirst(".* /skep/", "") + "`")
                            .distinct()
                            .collect(Collectors.joining(", ")));
        }
        paragraph("## Errors");
        paragraph("Response: " + body(document.at("/components/responses/Error")) + ".");
        types();
        for (JsonNode tag : document.path("tags")) {
            paragraph("## " + tag.path("name").asString());
            paragraph(description(tag));
            endpoints(tag).forEach(this::endpoint);
        }
        return page.toString();
    }

    private List<Endpoint> endpoints(JsonNode tag) {
        return document.path("paths")
                .propertyStream()
                .flatMap(path -> path.getValue()
                        .propertyStream()
                        .map(method -> new Endpoint(
                                method.getKey().toUpperCase(Locale.ROOT) + " " + path.getKey(), method.getValue())))
                .filter(endpoint -> endpoint.operation().at("/tags/0").equals(tag.path("name")))
                .toList();
    }

    private void endpoint(Endpoint endpoint) {
        JsonNode operation = endpoint.operation();
        paragraph("### " + endpoint.title());
        paragraph(operation.path("summary").asString() + " " + description(operation));
        List<String> statuses = operation.path("responses").propertyNames().stream()
                .filter(status -> !status.equals("default"))
                .toList();
        paragraph("Role: " + operation.path("x-role").asString() + "."
                + (operation.has("requestBody") ? " Request: " + body(operation.path("requestBody")) + "." : "")
                + " Response (" + String.join(" or ", statuses) + "): "
                + body(operation.at("/responses/" + statuses.getFirst())) + ".");
        List<JsonNode> query = operation
                .path("parameters")
                .valueStream()
                .filter(parameter -> parameter.path("in").asString().equals("query"))
                .toList();
        if (!query.isEmpty()) {
            header("parameter", "type", "meaning");
            query.forEach(each ->
                    row("`" + each.path("name").asString() + "`", type(each.path("schema")), description(each)));
        }
        types();
    }

    private String body(JsonNode message) {
        for (var media : message.path("content").properties()) {
            String type = type(media.getValue().path("schema"));
            return switch (type) {
                case "bytes" -> "`" + media.getKey() + "`";
                case "object" -> "`{}`";
                default -> media.getValue().has("x-lines") ? "one " + type + " per line" : type;
            };
        }
        return "no body";
    }

    private void types() {
        while (!unwritten.isEmpty()) {
            String name = unwritten.remove();
            JsonNode schema = document.at("/components/schemas/" + name);
            paragraph("#### " + name);
            paragraph(description(schema));
            if (schema.has("enum")) {
                header("value", "meaning");
                for (int i = 0; i < schema.path("enum").size(); i++) {
                    row(
                            "`" + schema.path("enum").get(i).asString() + "`",
                            schema.path("x-enum-descriptions").get(i).asString());
                }
            } else {
                List<String> required = schema.path("required")
                        .valueStream()
                        .map(JsonNode::asString)
                        .toList();
                header("field", "type", "meaning");
                schema.path("properties")
                        .forEachEntry((field, value) -> row(
                                "`" + field + (required.contains(field) ? "`" : "`?"),
                                type(value),
                                description(value)));
            }
        }
    }

    private String type(JsonNode schema) {
        if (schema.has("$ref")) {
            return reference(schema.path("$ref").asString());
        } else if (schema.has("anyOf")) {
            return schema.path("anyOf").valueStream().map(this::type).collect(Collectors.joining(" or "));
        } else if (schema.has("items")) {
            return "array of " + type(schema.path("items"));
        } else if (schema.path("additionalProperties").isObject()) {
            return "map of " + type(schema.path("additionalProperties"));
        }
        return switch (schema.path("format").asString("")) {
            case "date-time" -> "time";
            case "byte" -> "Base64";
            case "binary" -> "bytes";
            default -> schema.required("type").asString();
        };
    }

    private String reference(String pointer) {
        JsonNode target = document.at(pointer.substring(1));
        if (target.has("enum") && !target.has("x-enum-descriptions")) {
            return target.path("enum")
                    .valueStream()
                    .map(value -> "`" + value.asString() + "`")
                    .collect(Collectors.joining(", "));
        }
        String name = pointer.substring(pointer.lastIndexOf('/') + 1);
        if (linked.add(name)) {
            unwritten.add(name);
        }
        return link(name);
    }

    private static String link(String heading) {
        return "[" + heading + "](#"
                + heading.toLowerCase(Locale.ROOT).replaceAll("[^\\w -]", "").replace(' ', '-') + ")";
    }

    private static String description(JsonNode node) {
        return node.path("description").asString("");
    }

    private void paragraph(String text) {
        if (!text.isBlank()) {
            page.append('\n').append(text.strip()).append('\n');
        }
    }

    private void header(String... titles) {
        page.append('\n');
        row(titles);
        page.repeat("|---", titles.length).append("|\n");
    }

    private void row(String... cells) {
        page.append(Stream.of(cells)
                .map(cell -> cell.replace("|", "\\|").replace("\n\n", " "))
                .collect(Collectors.joining(" | ", "| ", " |\n")));
    }
}

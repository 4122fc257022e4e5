package io.skep.e2e.contract;

import io.netty.handler.codec.http.FullHttpMessage;
import io.netty.handler.codec.http.FullHttpRequest;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.QueryStringDecoder;
import io.skep.api.contract.Contract;
import io.skep.api.contract.JsonShape;
import io.skep.common.json.JsonTree;
import io.skep.http.JsonText;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/** Keeps the successful exchanges with {@code /skep/} that show something new, without credentials and local paths. */
final class ExchangeSamples {
    private static final Set<String> EMPTY = Set.of("", "0", "false", "[]", "{}", "null");

    private final List<String> routes;
    private final Path labState;
    private final Set<String> seen = new HashSet<>();
    private final List<String> lines = new ArrayList<>();

    ExchangeSamples(Contract api, Path labState) {
        this.routes = api.subjects().stream().map(Contract.Subject::name).toList();
        this.labState = labState;
    }

    void add(FullHttpRequest request, FullHttpResponse response) throws IOException {
        QueryStringDecoder uri = new QueryStringDecoder(request.uri().replaceFirst("^/v1\\.\\d+", ""));
        if (!uri.path().startsWith("/skep/") || response.status().code() >= 400) {
            return;
        }
        String target = request.method() + " " + uri.path();
        String route = routes.stream()
                .filter(each ->
                        target.matches(each.replaceAll("\\{\\w*\\.{3}}", ".+").replaceAll("\\{\\w*}", "[^/]+")))
                .findFirst()
                .orElseThrow(() -> new IOException("api.txt has no route for " + target));
        Map<String, Object> exchange = new LinkedHashMap<>();
        exchange.put("Route", route);
        exchange.put("Query", uri.parameters());
        exchange.put("Request", documents(request));
        exchange.put("Status", response.status().code());
        exchange.put("Response", documents(response));
        int known = seen.size();
        // An empty value counts by itself, because a later build might omit it.
        JsonShape.visit(
                route + response.status(),
                exchange,
                (path, value) -> seen.add(path + EMPTY.contains(String.valueOf(value))));
        if (seen.size() > known) {
            lines.add(JsonText.compact(exchange)
                    .replace(labState.toString(), "/srv")
                    .replaceAll("(\"(?:Token|Password)\":\"|invitation=|token=)[^\"]+", "$1removed")
                    .replaceAll("-----BEGIN[^\"]+|age1\\w{58}", "removed"));
        }
    }

    /** Returns the JSON documents of a body: none, one, or the lines of a stream. */
    private static List<Object> documents(FullHttpMessage message) throws IOException {
        List<Object> documents = new ArrayList<>();
        String body = message.content().toString(StandardCharsets.UTF_8);
        if (message.headers().get("Content-Type", "").contains("json") && body.matches("(?s)[\\[{].*")) {
            for (String line : body.lines().toList()) {
                documents.add(Objects.requireNonNull(JsonTree.read(line.getBytes(StandardCharsets.UTF_8))));
            }
        }
        return documents;
    }

    void write(Path file) throws IOException {
        Files.write(file, lines.stream().sorted().toList());
    }
}

package io.skep.notify;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.skep.common.json.JsonView;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Stands in for Discord, Slack, Telegram and Gotify on loopback, with their documented formats and limits. */
final class ChatServers implements AutoCloseable {
    static final String SECRET = "Ahoney-4711";
    static final String CHAT = "-1001234";

    /**
     * A message as its reader sees it.
     *
     * @param literal whether nothing in it can be taken as markup, a mention or a link to preview
     */
    record Shown(String text, boolean literal, String query, JsonView request) {}

    final List<Shown> messages = new CopyOnWriteArrayList<>();

    private final HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);

    ChatServers() throws IOException {
        server.createContext("/", exchange -> {
            try (exchange) {
                int status = status(exchange);
                // Error pages often repeat the request.
                byte[] page = exchange.getRequestURI().toString().getBytes(StandardCharsets.UTF_8);
                exchange.sendResponseHeaders(status, page.length);
                exchange.getResponseBody().write(page);
            }
        });
        server.start();
    }

    String url(String path) {
        return "http://127.0.0.1:" + server.getAddress().getPort() + path;
    }

    private int status(HttpExchange exchange) throws IOException {
        if (!exchange.getRequestMethod().equals("POST")
                || !"application/json".equals(exchange.getRequestHeaders().getFirst("Content-Type"))) {
            return 400;
        }
        JsonView body = JsonView.read(exchange.getRequestBody().readAllBytes());
        String query = Objects.requireNonNullElse(exchange.getRequestURI().getQuery(), "");
        return switch (exchange.getRequestURI().getPath()) {
            case "/api/webhooks/123/" + SECRET -> discord(body, query);
            case "/services/T01/B02/" + SECRET -> slack(body, query);
            case "/bot123:" + SECRET + "/sendMessage" -> telegram(body, query);
            case "/gotify/message" ->
                query.equals("token=" + SECRET)
                                || SECRET.equals(exchange.getRequestHeaders().getFirst("X-Gotify-Key"))
                        ? gotify(body, query)
                        : 401;
            default -> 404;
        };
    }

    private int discord(JsonView body, String query) {
        String content = body.text("content");
        if (content.isBlank() || content.length() > 2000) {
            return 400;
        }
        Matcher block = Pattern.compile("(?s)```\n(.*)\n```").matcher(content);
        boolean fenced = block.matches() && !block.group(1).contains("```");
        boolean quiet = body.has("allowed_mentions", "parse")
                && body.list("allowed_mentions", "parse").isEmpty()
                && (body.number("flags") & 4) != 0;
        return show(fenced ? block.group(1).replace("\u200b", "") : content, fenced && quiet, query, body);
    }

    private int slack(JsonView body, String query) {
        String text = body.text("text");
        if (text.isEmpty() || text.length() > 40_000) {
            return 400;
        }
        boolean literal = !text.contains("<")
                && !body.flag("link_names")
                && List.of("mrkdwn", "unfurl_links", "unfurl_media").stream()
                        .allMatch(option -> body.has(option) && !body.flag(option));
        return show(text.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&"), literal, query, body);
    }

    private int telegram(JsonView body, String query) {
        String text = body.text("text").strip();
        List<JsonView> entities = body.list("entities");
        if (!body.text("chat_id").equals(CHAT)
                || text.isEmpty()
                || text.length() > 4096
                || entities.stream().anyMatch(each -> each.number("offset") + each.number("length") > text.length())) {
            return 400;
        }
        boolean literal = !body.has("parse_mode")
                && !query.contains("parse_mode")
                && body.flag("link_preview_options", "is_disabled")
                && entities.stream()
                        .anyMatch(each -> each.text("type").equals("pre") && each.number("length") == text.length());
        return show(text, literal, query, body);
    }

    private int gotify(JsonView body, String query) {
        if (body.text("message").isEmpty() || !(body.at("priority").value() instanceof Number)) {
            return 400;
        }
        boolean literal = !body.text("extras", "client::display", "contentType").equals("text/markdown");
        return show(body.text("message"), literal, query, body);
    }

    private int show(String text, boolean literal, String query, JsonView request) {
        messages.add(new Shown(text, literal, query, request));
        return 200;
    }

    @Override
    public void close() {
        server.stop(0);
    }
}

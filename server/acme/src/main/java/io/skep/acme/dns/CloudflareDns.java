package io.skep.acme.dns;

import io.skep.common.json.JsonView;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;
import org.shredzone.acme4j.toolbox.JSONBuilder;

/** Edits records through Cloudflare's API, with a token that may read the zone and edit its DNS. */
public final class CloudflareDns implements DnsProvider {
    public static final URI API = URI.create("https://api.cloudflare.com/client/v4/");

    private static final Duration TIMEOUT = Duration.ofSeconds(30);
    private static final int TTL_SECONDS = 120;

    private final HttpClient http;
    private final URI api;
    private final String token;

    public CloudflareDns(HttpClient http, URI api, String secret) throws IOException {
        this.http = http;
        this.api = api;
        this.token = secret.strip();
        // The HTTP client would quote an invalid header value in its error.
        if (!token.matches("[\\w.-]+")) {
            throw new IOException("invalid DNS secret: expected only a Cloudflare API token");
        }
    }

    @Override
    public void add(String name, String value) throws IOException, InterruptedException {
        String records = recordsPath(name);
        if (find(records, name, value).isEmpty()) {
            JSONBuilder record = new JSONBuilder()
                    .put("type", "TXT")
                    .put("name", name)
                    .put("content", '"' + value + '"')
                    .put("ttl", TTL_SECONDS);
            var _ = call("POST", records, record.toString());
        }
    }

    @Override
    public void remove(String name, String value) throws IOException, InterruptedException {
        String records = recordsPath(name);
        for (JsonView record : find(records, name, value)) {
            var _ = call("DELETE", records + "/" + record.text("id"), "");
        }
    }

    private List<JsonView> find(String records, String name, String value) throws IOException, InterruptedException {
        return call("GET", records + "?type=TXT&name=" + name, "").list("result").stream()
                .filter(record -> record.text("content").replace("\"", "").equals(value))
                .toList();
    }

    private String recordsPath(String name) throws IOException, InterruptedException {
        // The target of a CNAME can be the apex of its zone.
        for (String zone = name.startsWith("_") ? parent(name) : name; zone.contains("."); zone = parent(zone)) {
            List<JsonView> found = call("GET", "zones?name=" + zone, "").list("result");
            if (!found.isEmpty()) {
                return "zones/" + found.getFirst().text("id") + "/dns_records";
            }
        }
        throw new IOException("the Cloudflare token has no zone for " + name + "; it needs Zone:Read and DNS:Edit");
    }

    private static String parent(String name) {
        return name.substring(name.indexOf('.') + 1);
    }

    private JsonView call(String method, String path, String body) throws IOException, InterruptedException {
        HttpResponse<byte[]> response = http.send(
                HttpRequest.newBuilder(api.resolve(path))
                        .timeout(TIMEOUT)
                        .header("Authorization", "Bearer " + token)
                        .header("Content-Type", "application/json")
                        .method(
                                method,
                                body.isEmpty()
                                        ? HttpRequest.BodyPublishers.noBody()
                                        : HttpRequest.BodyPublishers.ofString(body))
                        .build(),
                HttpResponse.BodyHandlers.ofByteArray());
        boolean isJson =
                response.headers().firstValue("Content-Type").orElse("").contains("json");
        JsonView result = isJson ? JsonView.read(response.body()) : JsonView.EMPTY;
        if (response.statusCode() / 100 != 2 || !result.list("errors").isEmpty()) {
            throw new IOException("Cloudflare responded with status " + response.statusCode()
                    + result.list("errors").stream()
                            .map(error -> ": " + error.text("message"))
                            .collect(Collectors.joining()));
        }
        return result;
    }
}

package io.skep.imageupdate;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.Digests;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** A real docker-registry, behind a proxy that records requests and adds what it lacks: paged tags and a rate limit. */
final class PublishingRegistry implements AutoCloseable {
    private static final int TLS_HANDSHAKE = 0x16;

    /** The method and path of each request through the proxy. */
    final List<String> requests = new CopyOnWriteArrayList<>();
    /** Unless empty, the status and headers of all responses but that to the ping. */
    volatile String fault = "";

    /** The build time of the images that are published next; empty for none. */
    String created = "";

    /** The VOLUME of the images that are published next; empty for none. */
    String volume = "";
    /** Unless empty, the status of a request for the tag list. */
    volatile String listFault = "";

    private final Process process;
    private final int port;
    private final ServerSocket proxy = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    private final HttpClient http =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private int builds;

    PublishingRegistry(Path directory) throws IOException {
        Path config = Files.writeString(
                directory.resolve("config.yml"),
                "{version: 0.1, storage: {inmemory: {}}, http: {addr: '127.0.0.1:0'}}");
        process = new ProcessBuilder("docker-registry", "serve", config.toString())
                .redirectErrorStream(true)
                .start();
        Pattern listening = Pattern.compile("listening on 127.0.0.1:([0-9]+)");
        port = Integer.parseInt(process.inputReader()
                .lines()
                .map(listening::matcher)
                .filter(Matcher::find)
                .findFirst()
                .orElseThrow()
                .group(1));
        Thread.ofPlatform().daemon().start(() -> process.inputReader().lines().forEach(_ -> {}));
        Thread.ofPlatform().daemon().start(this::serve);
    }

    /** Pushes a new image for these architectures, and returns its reference. */
    String publish(String repository, String tag, String... architectures) throws IOException, InterruptedException {
        String base = "http://127.0.0.1:" + port + "/v2/" + repository;
        List<String> entries = new ArrayList<>();
        String type = "application/vnd.oci.image.manifest.v1+json";
        String document = "";
        for (String architecture : architectures) {
            String platform = "\"os\":\"linux\",\"architecture\":\"" + architecture + "\"";
            String config = "{" + (volume.isEmpty() ? "" : "\"config\":{\"Volumes\":{\"" + volume + "\":{}}},")
                    + platform + ",\"author\":\"" + ++builds + "\",\"created\":\"" + created
                    + "\",\"rootfs\":{\"type\":\"layers\",\"diff_ids\":[]}}";
            send(
                    "PUT",
                    send("POST", base + "/blobs/uploads/", "application/octet-stream", "") + "&digest="
                            + digest(config),
                    "application/octet-stream",
                    config);
            document = "{\"schemaVersion\":2,\"layers\":[],\"config\":{"
                    + descriptor("application/vnd.oci.image.config.v1+json", config) + "}}";
            send("PUT", base + "/manifests/" + digest(document), type, document);
            entries.add("{" + descriptor(type, document) + ",\"platform\":{" + platform + "}}");
        }
        if (entries.size() > 1) {
            type = "application/vnd.oci.image.index.v1+json";
            document = "{\"schemaVersion\":2,\"manifests\":" + entries + "}";
        }
        send("PUT", base + "/manifests/" + tag, type, document);
        return "127.0.0.1:" + proxy.getLocalPort() + "/" + repository + ":" + tag + "@" + digest(document);
    }

    private static String descriptor(String type, String content) {
        return "\"mediaType\":\"" + type + "\",\"size\":" + content.length() + ",\"digest\":\"" + digest(content)
                + "\"";
    }

    private static String digest(String content) {
        return Digests.of(content.getBytes(UTF_8));
    }

    /** Returns the Location header. */
    private String send(String method, String url, String type, String body) throws IOException, InterruptedException {
        HttpResponse<String> response = http.send(
                HttpRequest.newBuilder(URI.create(url))
                        .header("Content-Type", type)
                        .method(method, HttpRequest.BodyPublishers.ofString(body))
                        .build(),
                HttpResponse.BodyHandlers.ofString());
        assertThat(response.statusCode()).as(response.body()).isBetween(200, 299);
        return response.headers().firstValue("Location").orElseThrow();
    }

    private void serve() {
        while (!proxy.isClosed()) {
            try (Socket client = proxy.accept()) {
                int first = client.getInputStream().read();
                if (first > 0 && first != TLS_HANDSHAKE) {
                    respond(
                            (char) first
                                    + new BufferedReader(new InputStreamReader(client.getInputStream(), UTF_8))
                                            .lines()
                                            .takeWhile(line -> !line.isEmpty())
                                            .filter(line -> !line.startsWith("Connection:"))
                                            .collect(Collectors.joining("\r\n")),
                            client.getOutputStream());
                }
            } catch (IOException | UncheckedIOException _) {
                // The client or the proxy has closed.
            }
        }
    }

    private void respond(String head, OutputStream client) throws IOException {
        String request = head.substring(0, head.indexOf(" HTTP/"));
        String end = "\r\nConnection: close\r\n\r\n";
        requests.add(request);
        if (!fault.isEmpty() && !request.endsWith("/v2/")) {
            client.write(("HTTP/1.1 " + fault + end).getBytes(UTF_8));
        } else if (!listFault.isEmpty() && request.endsWith("/tags/list")) {
            client.write(("HTTP/1.1 " + listFault + end).getBytes(UTF_8));
        } else if (request.endsWith("/tags/list")) {
            client.write(("HTTP/1.1 200 OK\r\nLink: <" + request.substring("GET ".length()) + "?last=0>; rel=\"next\""
                            + end + "{\"tags\":[\"0\"]}")
                    .getBytes(UTF_8));
        } else {
            try (Socket server = new Socket(InetAddress.getLoopbackAddress(), port)) {
                server.getOutputStream().write((head + end).getBytes(UTF_8));
                server.getInputStream().transferTo(client);
            }
        }
    }

    @Override
    public void close() throws IOException {
        proxy.close();
        http.close();
        process.toHandle().destroyForcibly();
        process.onExit().join();
    }
}

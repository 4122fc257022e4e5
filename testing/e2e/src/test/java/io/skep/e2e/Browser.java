package io.skep.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.JsonTree;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Drives a real Chromium through WebDriver over plain HTTP. */
final class Browser implements AutoCloseable {
    private static final Duration TIMEOUT = Duration.ofSeconds(30);
    private static final Pattern PORT = Pattern.compile("started successfully on port (\\d+)");
    private static final List<String> FLAGS = List.of(
            "--headless=new",
            "--no-sandbox",
            "--disable-gpu",
            "--disable-quic",
            "--no-first-run",
            "--disable-background-networking",
            "--disable-component-update",
            "--disable-sync",
            "--window-size=1300,900");

    private final HttpClient http = HttpClient.newHttpClient();
    private final Process driver;
    private final String session;

    /** @param profile folder for all that the browser writes */
    Browser(Path profile) throws IOException, InterruptedException {
        driver = new ProcessBuilder("chromedriver", "--port=0")
                .redirectErrorStream(true)
                .start();
        BufferedReader said = driver.inputReader();
        Matcher port = PORT.matcher("");
        while (!port.reset(Objects.requireNonNull(said.readLine(), "chromedriver did not start"))
                .find()) {
            // What comes before is its version.
        }
        String server = "http://127.0.0.1:" + port.group(1) + "/session";
        String flags = Stream.concat(FLAGS.stream(), Stream.of("--user-data-dir=" + profile))
                .map(Browser::quoted)
                .collect(Collectors.joining(","));
        Object made = send(
                "POST",
                server,
                "{\"capabilities\":{\"alwaysMatch\":{\"browserName\":\"chrome\",\"goog:chromeOptions\":{\"args\":["
                        + flags + "]}}}}");
        session = server + "/" + ((Map<?, ?>) Objects.requireNonNull(made)).get("sessionId");
    }

    private static String quoted(String text) {
        return "\"" + text.replace("\\", "\\\\").replace("\"", "\\\"").replace("\n", "\\n") + "\"";
    }

    private @Nullable Object send(String method, String uri, String body) throws IOException, InterruptedException {
        HttpRequest request = HttpRequest.newBuilder(URI.create(uri))
                .timeout(TIMEOUT)
                .method(method, HttpRequest.BodyPublishers.ofString(body))
                .build();
        HttpResponse<byte[]> response = http.send(request, HttpResponse.BodyHandlers.ofByteArray());
        Map<?, ?> answer = (Map<?, ?>) Objects.requireNonNull(JsonTree.read(response.body()));
        assertThat(response.statusCode()).as("%s %s: %s", uri, body, answer).isEqualTo(200);
        return answer.get("value");
    }

    private @Nullable Object command(String path, String body) {
        try {
            return send("POST", session + path, body);
        } catch (IOException e) {
            throw new AssertionError("the browser is gone", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(e);
        }
    }

    void open(String address) {
        command("/url", "{\"url\":" + quoted(address) + "}");
    }

    /** Returns what a person reads on the page. */
    String text() {
        return String.valueOf(command("/execute/sync", "{\"script\":\"return document.body.innerText\",\"args\":[]}"));
    }

    void awaitText(String text) {
        Await.until("the page says '" + text + "'", TIMEOUT, () -> text().contains(text), this::text);
    }

    /** Clicks on the first link or button of that text, which must be visible. */
    void click(String text) {
        String found = "//*[self::a or self::button][normalize-space()='" + text + "']";
        Map<?, ?> element = (Map<?, ?>)
                Objects.requireNonNull(command("/element", "{\"using\":\"xpath\",\"value\":" + quoted(found) + "}"));
        command("/element/" + element.values().iterator().next() + "/click", "{}");
    }

    /** Types with the keyboard, to whatever has the focus. */
    void type(String text) {
        String keys = text.chars()
                .mapToObj(key -> quoted(key == '\n' ? "\uE007" : Character.toString(key)))
                .map(key -> "{\"type\":\"keyDown\",\"value\":" + key + "},{\"type\":\"keyUp\",\"value\":" + key + "}")
                .collect(Collectors.joining(","));
        command("/actions", "{\"actions\":[{\"type\":\"key\",\"id\":\"keyboard\",\"actions\":[" + keys + "]}]}");
    }

    @Override
    public void close() throws IOException, InterruptedException {
        try {
            send("DELETE", session, "");
        } finally {
            driver.destroy();
            driver.waitFor();
        }
    }
}

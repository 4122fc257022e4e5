package io.skep.e2e.dashboard;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonTree;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import io.skep.http.JsonText;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Drives a real Chromium through WebDriver over plain HTTP. It uses only the keyboard. */
final class Browser implements AutoCloseable {
    static final String TAB = "\uE004";
    static final String ESCAPE = "\uE00C";
    static final String ARROW_DOWN = "\uE015";
    static final String SHIFT = "\uE008";
    static final String CONTROL = "\uE009";

    private static final String ENTER = "\uE007";
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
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
            "--hide-scrollbars",
            "--window-size=1440,900");

    /** Counts the presses of Tab, or negative of Shift+Tab, that lead to a control; null if there is none yet. */
    private static final String TAB_DISTANCE = """
            const [name] = arguments;
            const scope = document.querySelector('dialog[open]') ?? document;
            const stops = [...scope.querySelectorAll('a[href], button, input, select, textarea, summary, [tabindex]')]
              .filter((element) => element.tabIndex >= 0 && element.checkVisibility());
            const nameOf = (element) => element.ariaLabel ?? element.labels?.[0]?.firstChild.nodeValue
              ?? (element.type === 'checkbox' ? element.labels[0]?.innerText.trim().split('\\n')[0] : null)
              ?? (element.closest('#sidebar nav') ? element.querySelector('span') : element).innerText.trim();
            const target = stops.find((element) => nameOf(element) === name && element.ariaDisabled !== 'true');
            const focused = document.activeElement;
            if (!target || target === focused) {
              return target ? 0 : null;
            }
            const follows = (element) => focused.compareDocumentPosition(element) & Node.DOCUMENT_POSITION_FOLLOWING;
            return follows(target)
              ? stops.filter(follows).indexOf(target) + 1
              : stops.indexOf(target) - stops.filter((element) => element !== focused && !follows(element)).length;
            """;

    private final HttpClient http = HttpClient.newHttpClient();
    private final Process driver;
    private final String session;

    /**
     * Starts a browser in a host's network namespace. Chromium aborts pending requests whenever an interface changes,
     * as other labs' interfaces do in this machine's namespace.
     *
     * @param profile the directory for all that the browser writes
     */
    Browser(LabHost host, Path profile, String... moreFlags) throws IOException {
        // On a new host, the end of IPv6 duplicate address detection is such a change too.
        Await.untilMatches(
                "the host's addresses are final",
                TIMEOUT,
                () -> Shell.run("ip", "-n", host.name(), "address", "show", "eth0")
                        .expect(),
                link -> link.contains("state UP") && !link.contains("tentative"));
        Path launcher = Files.writeString(
                profile.resolve("chromium"),
                "#!/bin/sh\nexec nsenter --net=/run/netns/" + host.name() + " chromium \"$@\"\n");
        Files.setPosixFilePermissions(launcher, PosixFilePermissions.fromString("rwx------"));
        driver = new ProcessBuilder("chromedriver", "--port=0")
                .redirectErrorStream(true)
                .start();
        BufferedReader output = driver.inputReader();
        Matcher port = PORT.matcher("");
        while (!port.reset(Objects.requireNonNull(output.readLine(), "chromedriver did not start"))
                .find()) {
            // Skips the version banner.
        }
        String server = "http://127.0.0.1:" + port.group(1) + "/session";
        List<String> flags = new ArrayList<>(FLAGS);
        flags.add("--remote-debugging-pipe");
        flags.addAll(List.of(moreFlags));
        flags.add("--user-data-dir=" + profile);
        Map<String, Object> options = Map.of("binary", launcher.toString(), "args", flags);
        Map<String, ?> capabilities =
                Map.of("goog:chromeOptions", options, "goog:loggingPrefs", Map.of("browser", "SEVERE"));
        Object created = send("POST", server, Map.of("capabilities", Map.of("alwaysMatch", capabilities)));
        session = server + "/" + ((Map<?, ?>) Objects.requireNonNull(created)).get("sessionId");
    }

    private @Nullable Object send(String method, String uri, Map<String, ?> body) {
        HttpRequest request = HttpRequest.newBuilder(URI.create(uri))
                .timeout(TIMEOUT)
                .method(method, HttpRequest.BodyPublishers.ofString(JsonText.compactWithoutNulls(body)))
                .build();
        try {
            HttpResponse<byte[]> response = http.send(request, HttpResponse.BodyHandlers.ofByteArray());
            Map<?, ?> document = (Map<?, ?>) Objects.requireNonNull(JsonTree.read(response.body()));
            assertThat(response.statusCode()).as("%s: %s", uri, document).isEqualTo(200);
            return document.get("value");
        } catch (IOException e) {
            throw new AssertionError("the browser is gone", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(e);
        }
    }

    private @Nullable Object devTools(String command, Map<String, ?> parameters) {
        return send("POST", session + "/goog/cdp/execute", Map.of("cmd", command, "params", parameters));
    }

    /** Adds a virtual authenticator that stores passkeys, and whose user always consents. */
    void addAuthenticator() {
        send(
                "POST",
                session + "/webauthn/authenticator",
                Map.of(
                        "protocol",
                        "ctap2",
                        "transport",
                        "internal",
                        "hasResidentKey",
                        true,
                        "hasUserVerification",
                        true,
                        "isUserVerified",
                        true));
    }

    /** Returns a cookie of the current page as {@code NAME=VALUE}, even if scripts cannot read it. */
    String cookie(String name) {
        return name + "="
                + ((Map<?, ?>) Objects.requireNonNull(send("GET", session + "/cookie/" + name, Map.of()))).get("value");
    }

    /** Returns the page's web app manifest, which the browser fetches as it does to install the app. */
    String manifest() {
        return String.valueOf(
                ((Map<?, ?>) Objects.requireNonNull(devTools("Page.getAppManifest", Map.of()))).get("data"));
    }

    void open(String url) {
        send("POST", session + "/url", Map.of("url", url));
    }

    /** Returns the text of a page, or none if the server has no certificate for its name. */
    Optional<String> read(String url) {
        try {
            open(url);
        } catch (AssertionError e) {
            assertThat(e).hasMessageContaining("ERR_SSL_UNRECOGNIZED_NAME_ALERT");
            return Optional.empty();
        }
        return Optional.of(text("body"));
    }

    /** Runs a function body in the page, and returns its result; a promise is awaited. */
    @Nullable
    Object run(String script, Object... arguments) {
        return send("POST", session + "/execute/sync", Map.of("script", script, "args", List.of(arguments)));
    }

    /** Returns the visible text of the elements that match a CSS selector, with single spaces between words. */
    String text(String selector) {
        return String.valueOf(run(
                "return [...document.querySelectorAll(arguments[0])].map((element) => element.innerText)"
                        + ".join(' ').replace(/\\s+/g, ' ')",
                selector));
    }

    /** Waits until the page shows all these texts. */
    void awaitText(String... texts) {
        awaitTextIn("body", texts);
    }

    void awaitTextIn(String selector, String... texts) {
        List<String> expected = List.of(texts);
        Await.until(
                selector + " shows " + expected,
                TIMEOUT,
                () -> expected.stream().allMatch(text(selector)::contains),
                () -> text("body"));
    }

    /** Waits until the open dialog stands for a command, which it has folded away. */
    void awaitCommand(String beginning) {
        String read = "return document.querySelector('dialog[open] details .command pre')?.textContent";
        Await.untilMatches(
                "the dialog's command", TIMEOUT, () -> String.valueOf(run(read)), text -> text.startsWith(beginning));
    }

    /** Moves the focus with the Tab key to the first enabled control of that name. */
    void focus(String name) {
        Await.until(
                "the Tab key reaches " + name,
                TIMEOUT,
                () -> {
                    if (!(run(TAB_DISTANCE, name) instanceof Number distance)) {
                        return false;
                    }
                    int presses = distance.intValue();
                    if (presses != 0) {
                        hold(presses < 0 ? SHIFT : "", TAB.repeat(Math.abs(presses)));
                    }
                    return presses == 0 || (run(TAB_DISTANCE, name) instanceof Number rest && rest.intValue() == 0);
                },
                () -> text("body"));
    }

    /** Activates a link or button. */
    void press(String name) {
        focus(name);
        type("\n");
        awaitFrame();
    }

    /** Waits until the page has drawn what an input has changed. */
    void awaitFrame() {
        run("return new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)))");
    }

    /** Replaces the text of a field, as pasting does. */
    void fill(String name, String text) {
        focus(name);
        hold(CONTROL, "a");
        devTools("Input.insertText", Map.of("text", text));
        awaitFrame();
    }

    /** Types into whatever has the focus. */
    void type(String keys) {
        hold("", keys);
    }

    /** Types while a modifier key, if any, is down. */
    void hold(String modifier, String keys) {
        List<Map<String, String>> actions = new ArrayList<>();
        for (int key : keys.replace("\n", ENTER).codePoints().toArray()) {
            actions.add(Map.of("type", "keyDown", "value", Character.toString(key)));
            actions.add(Map.of("type", "keyUp", "value", Character.toString(key)));
        }
        if (!modifier.isEmpty()) {
            actions.addFirst(Map.of("type", "keyDown", "value", modifier));
            actions.add(Map.of("type", "keyUp", "value", modifier));
        }
        send(
                "POST",
                session + "/actions",
                Map.of("actions", List.of(Map.of("type", "key", "id", "keyboard", "actions", actions))));
    }

    void saveDownloadsIn(Path directory) {
        devTools("Browser.setDownloadBehavior", Map.of("behavior", "allow", "downloadPath", directory.toString()));
    }

    /** Chooses a file in the page's file field. */
    void upload(Path file) {
        Map<?, ?> field = (Map<?, ?>) Objects.requireNonNull(run("return document.querySelector('input[type=file]')"));
        send("POST", session + "/element/" + field.values().iterator().next() + "/value", Map.of("text", "" + file));
    }

    /** Sets the size of the viewport and the preferred colour scheme. */
    void emulate(int width, int height, String colorScheme) {
        devTools(
                "Emulation.setDeviceMetricsOverride",
                Map.of("width", width, "height", height, "deviceScaleFactor", 1, "mobile", false));
        devTools(
                "Emulation.setEmulatedMedia",
                Map.of("features", List.of(Map.of("name", "prefers-color-scheme", "value", colorScheme))));
    }

    /** Saves the whole page as a PNG file. */
    void screenshot(Path file) {
        Map<?, ?> result = (Map<?, ?>)
                Objects.requireNonNull(devTools("Page.captureScreenshot", Map.of("captureBeyondViewport", true)));
        try {
            Files.write(file, Base64.getDecoder().decode(String.valueOf(result.get("data"))));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the uncaught exceptions and content policy violations since the last call. */
    List<String> errors() {
        List<?> log = (List<?>) Objects.requireNonNull(send("POST", session + "/se/log", Map.of("type", "browser")));
        return log.stream()
                .map(entry -> (Map<?, ?>) entry)
                .filter(entry -> !"network".equals(entry.get("source")))
                .map(entry -> String.valueOf(entry.get("message")))
                .toList();
    }

    @Override
    public void close() throws InterruptedException {
        try {
            send("DELETE", session, Map.of());
        } finally {
            driver.destroy();
            driver.waitFor();
        }
    }
}

package io.skep.e2e.image;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Makes one engine log in, resolve, pull and push at one registry, with and without success. */
final class RegistryScenario {
    private static final String ANONYMOUS = "{}";
    private static final String BEE = password("honey");
    private static final String WRONG = password("vinegar");

    /** Large enough that an engine checks for the layer before uploading it. */
    private static final int PUSHED_BYTES = 1_200_000;

    private static final Pattern MESSAGE = Pattern.compile("\"message\":\"((?:[^\"\\\\]|\\\\.)*+)\"");

    private final PublicRegistries server;
    private final LabHost host;
    private final RegistryProfile profile;
    private final MockRegistry registry;
    private final Map<String, Case> cases = new LinkedHashMap<>();

    /**
     * One recorded operation.
     *
     * @param reason what the registry said when it refused; empty if the operation must succeed
     */
    record Case(RegistryRecording recording, String reason) {}

    RegistryScenario(PublicRegistries server, LabHost host, RegistryProfile profile) {
        this.server = server;
        this.host = host;
        this.profile = profile;
        this.registry = new MockRegistry(profile);
    }

    /** Returns the cases by names such as "ghcr pull-private". */
    Map<String, Case> run() throws IOException {
        registry.content.addIndex("public/index");
        registry.content.addImage("public/oci", true);
        registry.content.addImage("public/docker", false);
        registry.content.addImage("bee/private", false);
        // Engines put insufficient_scope into their own words.
        String denied = profile == RegistryProfile.HUB
                ? "requested access to the resource is denied"
                : profile.notAllowed.message();
        String hidden = profile == RegistryProfile.GHCR ? MockRegistry.NO_TOKEN.message() : denied;

        login("login", "honey", "");
        login("login-wrong-password", "vinegar", profile.wrongPassword.message());

        resolve("resolve-index", "public/index:1", ANONYMOUS, "");
        resolve("resolve-oci", "public/oci:1", ANONYMOUS, "");
        resolve("resolve-docker", "public/docker:1", ANONYMOUS, "");
        resolve("resolve-missing", "public/oci:2", ANONYMOUS, MockRegistry.UNKNOWN_MANIFEST.message());
        resolve("resolve-denied", "bee/private:1", ANONYMOUS, hidden);
        resolve("resolve-wrong-password", "bee/private:1", WRONG, profile.wrongPassword.message());
        resolve("resolve-private", "bee/private:1", BEE, "");

        // Other repositories, because Skep remembers the manifests that it has resolved.
        registry.content.addIndex("public/app");
        String digest = registry.content.addImage("public/pinned", true).digest();
        registry.content.addImage("bee/private-app", false);
        pull("pull", "public/app:1", ANONYMOUS, "");
        pull("pull-again", "public/app:1", ANONYMOUS, "");
        pull("pull-digest", "public/pinned@" + digest, ANONYMOUS, "");
        pull("pull-missing", "public/app:2", ANONYMOUS, MockRegistry.UNKNOWN_MANIFEST.message());
        pull("pull-denied", "bee/private-app:1", ANONYMOUS, hidden);
        pull("pull-wrong-password", "public/app:1", WRONG, profile.wrongPassword.message());
        pull("pull-private", "bee/private-app:1", BEE, "");
        if (profile == RegistryProfile.HUB) {
            registry.content.addImage(MockRegistry.LIMITED, false);
            pull("pull-limit", MockRegistry.LIMITED + ":1", ANONYMOUS, MockRegistry.PULL_LIMIT.message());
            pull("pull-expired", "public/app:1", password("expired"), MockRegistry.EXPIRED.message());
            registry.content.addImage("library/official", false);
            pull("pull-identity-token", "official:1", identityToken(MockRegistry.IDENTITY_TOKEN), "");
            pull("pull-wrong-identity-token", "official:1", identityToken("soap"), profile.wrongPassword.message());
        }

        Path layer =
                Files.write(host.directory().resolve("layer.tar"), RegistryContent.tar(profile.domain, PUSHED_BYTES));
        host.docker("import", layer.toString(), name("bee/new:1")).expect();
        host.docker("tag", name("bee/new:1"), name("public/new:1")).expect();
        host.docker("tag", name("bee/new:1"), name("bee/copy:1")).expect();
        push("push-denied", "public/new", BEE, denied);
        push("push-anonymous", "bee/new", ANONYMOUS, denied);
        push("push-wrong-password", "bee/new", WRONG, profile.wrongPassword.message());
        push("push", "bee/new", BEE, "");
        push("push-again", "bee/new", BEE, "");
        push("push-mount", "bee/copy", BEE, "");
        return cases;
    }

    private static String password(String password) {
        return "{\"username\":\"bee\",\"password\":\"" + password + "\"}";
    }

    private static String identityToken(String token) {
        return "{\"identitytoken\":\"" + token + "\"}";
    }

    private String name(String path) {
        return profile.domain + "/" + path;
    }

    private void login(String title, String password, String reason) {
        String address = profile == RegistryProfile.HUB ? "https://index.docker.io/v1/" : profile.domain;
        String body =
                "{\"username\":\"bee\",\"password\":\"%s\",\"serveraddress\":\"%s\"}".formatted(password, address);
        call(title, reason, "/auth", "-H", "Content-Type: application/json", "-d", body);
    }

    private void resolve(String title, String image, String credentials, String reason) {
        call(title, reason, "/distribution/" + name(image) + "/json", "-H", header(credentials));
    }

    private void pull(String title, String image, String credentials, String reason) {
        call(title, reason, "/images/create?fromImage=" + name(image), "-XPOST", "-H", header(credentials));
    }

    private void push(String title, String repository, String credentials, String reason) {
        call(title, reason, "/images/" + name(repository) + "/push?tag=1", "-XPOST", "-H", header(credentials));
    }

    private static String header(String credentials) {
        return "X-Registry-Auth: " + Base64.getUrlEncoder().encodeToString(credentials.getBytes(UTF_8));
    }

    /** Uses the API, because the docker CLI hides the status. */
    private void call(String title, String reason, String path, String... options) {
        List<String> command = new ArrayList<>(List.of("curl", "-sS", "--noproxy", "*", "-w", "\n%{http_code}"));
        command.addAll(List.of("--unix-socket", host.directory() + "/docker.sock", "http://engine/v1.44" + path));
        command.addAll(List.of(options));
        RegistryRecording recording = server.record(
                host,
                registry,
                () -> outcome(Shell.run(command.toArray(String[]::new)).expect()));
        cases.put(profile.name().toLowerCase(Locale.ROOT) + " " + title, new Case(recording, reason));
    }

    private static String outcome(String output) {
        String status = output.substring(output.lastIndexOf('\n') + 1);
        Matcher message = MESSAGE.matcher(output);
        if (!message.find()) {
            return status;
        }
        return status + (status.equals("200") ? " then an error: " : ": ") + message.group(1);
    }
}

package io.skep.compose.deploy;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.certs.PrivateFiles;
import io.skep.common.image.ReferenceGrammar;
import io.skep.common.json.JsonView;
import io.skep.common.text.TextDecoder;
import io.skep.http.JsonText;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The credentials that {@code docker login} stored, in its configuration file or with a credential helper. */
public final class DockerLogins implements RegistryLogins {
    private static final String HUB = "https://index.docker.io/v1/";
    private static final int OUTPUT_BYTES_MAX = 1 << 20;

    private final Path file;
    private final Map<String, String> environment;
    private final Map<String, String> headers = new HashMap<>();

    public DockerLogins(Map<String, String> environment) {
        String directory = environment.getOrDefault("DOCKER_CONFIG", "");
        String home = environment.getOrDefault("HOME", System.getProperty("user.home"));
        this.file = (directory.isEmpty() ? Path.of(home, ".docker") : Path.of(directory)).resolve("config.json");
        this.environment = environment;
    }

    @Override
    public String headerFor(String image) throws IOException {
        String server =
                ReferenceGrammar.split(image).domain().map(DockerLogins::server).orElse(HUB);
        String header = headers.get(server);
        if (header == null) {
            Map<String, String> login = login(server);
            login.values().removeIf(String::isEmpty);
            boolean none = login.isEmpty();
            login.put("serveraddress", server);
            header = none
                    ? ""
                    : Base64.getUrlEncoder()
                            .encodeToString(JsonText.compact(login).getBytes(UTF_8));
            headers.put(server, header);
        }
        return header;
    }

    /** Returns the key of a registry's login. */
    public static String server(String registry) {
        return Set.of("docker.io", "index.docker.io").contains(host(registry)) ? HUB : host(registry);
    }

    /** Adds a login to the file, and returns its path. */
    public Path store(String server, String user, String password) throws IOException {
        JsonView config =
                Files.exists(file) ? JsonView.read(TextDecoder.read(file).getBytes(UTF_8)) : JsonView.EMPTY;
        if (!config.texts("credHelpers")
                .getOrDefault(server, config.text("credsStore"))
                .isEmpty()) {
            throw new IOException(file + " names a credential helper; log in with the docker CLI, which uses it");
        }
        Map<String, @Nullable Object> logins = config.fields("auths");
        logins.keySet().removeIf(address -> host(address).equals(host(server)));
        logins.put(server, Map.of("auth", Base64.getEncoder().encodeToString((user + ":" + password).getBytes(UTF_8))));
        Files.createDirectories(file.resolveSibling(""));
        PrivateFiles.write(
                file,
                JsonText.compact(SpecEdits.with(config.fields(), logins, "auths"))
                        .getBytes(UTF_8),
                PrivateFiles.Readers.OWNER);
        return file;
    }

    private Map<String, String> login(String server) throws IOException {
        Map<String, String> login = new LinkedHashMap<>();
        if (!Files.exists(file)) {
            return login;
        }
        try {
            JsonView config = JsonView.read(TextDecoder.read(file).getBytes(UTF_8));
            String helper = config.texts("credHelpers").getOrDefault(server, config.text("credsStore"));
            if (!helper.isEmpty()) {
                JsonView stored = askHelper(helper, server);
                boolean token = stored.text("Username").equals("<token>");
                login.put("username", token ? "" : stored.text("Username"));
                login.put(token ? "identitytoken" : "password", stored.text("Secret"));
                return login;
            }
            for (String address : config.fields("auths").keySet()) {
                if (host(address).equals(host(server))) {
                    JsonView stored = config.at("auths", address);
                    String[] basic = new String(Base64.getDecoder().decode(stored.text("auth")), UTF_8).split(":", 2);
                    login.put("username", basic.length > 1 ? basic[0] : stored.text("username"));
                    login.put("password", basic.length > 1 ? basic[1] : stored.text("password"));
                    login.put("identitytoken", stored.text("identitytoken"));
                    login.put("registrytoken", stored.text("registrytoken"));
                }
            }
            return login;
        } catch (IOException | IllegalArgumentException e) {
            throw new IOException(
                    "failed to read the login for " + host(server) + " with " + file + ": " + e.getMessage()
                            + "; run skep registry login again",
                    e);
        }
    }

    private static String host(String address) {
        return address.replaceFirst("^https?://", "").replaceFirst("/.*", "");
    }

    private JsonView askHelper(String helper, String server) throws IOException {
        String program = "docker-credential-" + helper;
        ProcessBuilder command = new ProcessBuilder(program, "get").redirectError(ProcessBuilder.Redirect.INHERIT);
        command.environment().putAll(environment);
        Process process = command.start();
        try {
            try (OutputStream in = process.getOutputStream()) {
                in.write(server.getBytes(UTF_8));
            }
            byte[] output = process.getInputStream().readNBytes(OUTPUT_BYTES_MAX);
            if (output.length < OUTPUT_BYTES_MAX && process.waitFor() == 0) {
                return JsonView.read(output);
            }
            String reason = new String(output, UTF_8).strip();
            if (reason.contains("credentials not found")) {
                return JsonView.EMPTY;
            }
            throw new IOException(program + " failed: " + reason);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        } finally {
            process.destroy();
        }
    }
}

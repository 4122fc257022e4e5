package io.skep.daemon.adopt;

import static io.skep.apitypes.finding.AdoptionFindings.warning;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.json.JsonView;
import io.skep.http.JsonText;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;

/** Reads what {@code docker login} has stored for the users of this host, in their files or with credential helpers. */
final class HostLogins {
    private static final String HUB = "https://index.docker.io/v1/";

    private final Map<String, String> headers = new TreeMap<>();
    private final Consumer<Finding> report;

    HostLogins(Consumer<Finding> report) {
        this.report = report;
    }

    /** Returns the values of {@code X-Registry-Auth} by registry. The login of sudo's caller wins over root's. */
    Map<String, String> readAll() throws InterruptedException {
        for (String user : new LinkedHashSet<>(List.of("root", System.getenv().getOrDefault("SUDO_USER", "root")))) {
            try {
                Path file = Path.of(HostCommand.run("getent", "passwd", user).split(":", -1)[5], ".docker/config.json");
                if (Files.isRegularFile(file)) {
                    headers.putAll(read(user, JsonView.readEdited(Files.readAllBytes(file))));
                }
            } catch (IOException e) {
                report.accept(warning(
                        FindingCode.ADOPTION_HOST_DIFFERS,
                        "failed to read the registry logins of " + user + ": " + e.getMessage()));
            }
        }
        return headers;
    }

    Map<String, String> read(String user, JsonView config) throws InterruptedException {
        Map<String, String> found = new TreeMap<>();
        Set<String> addresses = new TreeSet<>(config.fields("auths").keySet());
        addresses.addAll(config.fields("credHelpers").keySet());
        for (String address : addresses) {
            String host = address.replaceFirst("^https?://", "").replaceFirst("/.*", "");
            String server = Set.of("docker.io", "index.docker.io").contains(host) ? HUB : host;
            String helper = config.texts("credHelpers").getOrDefault(address, config.text("credsStore"));
            try {
                Map<String, String> login = new TreeMap<>(
                        helper.isEmpty() ? stored(config.at("auths", address)) : ask(user, helper, address));
                login.values().removeIf(String::isEmpty);
                if (!login.isEmpty()) {
                    login.put("serveraddress", server);
                    found.put(
                            server,
                            Base64.getUrlEncoder()
                                    .encodeToString(JsonText.compact(login).getBytes(StandardCharsets.UTF_8)));
                }
            } catch (IOException | IllegalArgumentException _) {
                // The cause may quote the secret.
                report.accept(warning(
                        FindingCode.ADOPTION_HOST_DIFFERS,
                        "the login of " + user + " to " + host + " is unreadable or locked; other nodes get it with the"
                                + " next \"skep compose up\""));
            }
        }
        return found;
    }

    private static Map<String, String> stored(JsonView entry) {
        String[] basic =
                new String(Base64.getDecoder().decode(entry.text("auth")), StandardCharsets.UTF_8).split(":", 2);
        return Map.of(
                "username",
                basic.length > 1 ? basic[0] : entry.text("username"),
                "password",
                basic.length > 1 ? basic[1] : entry.text("password"),
                "identitytoken",
                entry.text("identitytoken"),
                "registrytoken",
                entry.text("registrytoken"));
    }

    private static Map<String, String> ask(String user, String helper, String address)
            throws IOException, InterruptedException {
        JsonView answer = JsonView.read(HostCommand.run(
                        List.of("timeout", "10", "runuser", "-u", user, "--", "docker-credential-" + helper, "get"),
                        address)
                .getBytes(StandardCharsets.UTF_8));
        return answer.text("Username").equals("<token>")
                ? Map.of("identitytoken", answer.text("Secret"))
                : Map.of("username", answer.text("Username"), "password", answer.text("Secret"));
    }
}

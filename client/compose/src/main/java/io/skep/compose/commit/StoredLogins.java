package io.skep.compose.commit;

import io.skep.apitypes.stack.DirectoryBuildRequest;
import io.skep.common.image.ReferenceGrammar;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.RegistryLogins;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/** The registry logins of a followed stack. */
final class StoredLogins implements RegistryLogins {
    private static final String HUB = "docker.io";

    private final Map<String, String> headers = new TreeMap<>();
    private final List<DirectoryBuildRequest.Login> forBuilds = new ArrayList<>();

    /** @param stored the header {@code X-Registry-Auth} by registry host */
    StoredLogins(Map<String, String> stored, SecretRedactor redactor) throws IOException {
        for (Map.Entry<String, String> entry : stored.entrySet()) {
            String host = canonical(entry.getKey());
            JsonView login;
            try {
                login = JsonView.read(Base64.getUrlDecoder().decode(entry.getValue()));
            } catch (IOException | IllegalArgumentException e) {
                throw new IOException(
                        "invalid login for " + host + "; run skep registry login and skep stack follow again", e);
            }
            boolean token = !login.text("identitytoken").isEmpty();
            String secret = login.text(token ? "identitytoken" : "password");
            redactor.add(secret);
            headers.put(host, entry.getValue());
            forBuilds.add(new DirectoryBuildRequest.Login(host, token ? "" : login.text("username"), secret));
        }
    }

    private static String canonical(String address) {
        String host =
                address.toLowerCase(Locale.ROOT).replaceFirst("^https?://", "").replaceFirst("/.*", "");
        return host.equals("index." + HUB) ? HUB : host;
    }

    @Override
    public String headerFor(String image) {
        return headers.getOrDefault(
                canonical(ReferenceGrammar.split(image).domain().orElse(HUB)), "");
    }

    List<DirectoryBuildRequest.Login> forBuilds() {
        return forBuilds;
    }
}

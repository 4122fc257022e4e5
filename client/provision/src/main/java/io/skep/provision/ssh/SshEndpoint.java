package io.skep.provision.ssh;

import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;

/**
 * The endpoint {@code ssh://[USER@]HOST[:PORT][SOCKET]} of a docker context.
 *
 * @param socket an absolute path that needs no quoting; empty for Docker's default
 */
public record SshEndpoint(SshTarget target, String socket) {
    public static final String SCHEME = "ssh://";

    public SshEndpoint {
        if (!socket.matches("|/[\\w./-]+")) {
            throw new IllegalArgumentException(
                    "invalid socket \"" + socket + "\": expected a path without special characters");
        }
    }

    /**
     * Parses a URL that starts with {@link #SCHEME}.
     *
     * @throws IllegalArgumentException with a message for the user
     */
    public static SshEndpoint parse(String url) {
        int slash = (url + "/").indexOf('/', SCHEME.length());
        String login = URLDecoder.decode(url.substring(SCHEME.length(), slash), StandardCharsets.UTF_8);
        return new SshEndpoint(SshTarget.parse(login), url.substring(slash));
    }

    public String url() {
        String user = URLEncoder.encode(target.user(), StandardCharsets.UTF_8).replace("+", "%20");
        String address =
                target.port() == 0 && target.host().contains(":") ? "[" + target.host() + "]" : target.address();
        return SCHEME + (user.isEmpty() ? "" : user + "@") + address + socket;
    }

    /** Returns the command that the docker CLI runs on the host for each connection. */
    public String dialCommand() {
        return "docker " + (socket.isEmpty() ? "" : "--host unix://" + socket + " ") + "system dial-stdio";
    }
}

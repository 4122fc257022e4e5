package io.skep.control.deployment.follow;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A repository's URL in one of the supported forms, none of which git or ssh can take for an option or a remote helper.
 *
 * @param server everything before the path, such as {@code https://example.org/} or {@code git@example.org:}
 */
public record GitUrl(Transport transport, String server, String path) {
    private static final int LENGTH_MAX = 1000;
    private static final String USER = "(?:\\w[\\w.+-]*@)?";
    private static final String HOST = "(?:\\w[\\w.-]*|\\[[0-9A-Fa-f:.]+])";
    private static final String PORT = "(?::\\d{1,5})?";

    public enum Transport {
        HTTPS,
        HTTP,
        SSH,
        FILE
    }

    private static final Pattern FORMS = Pattern.compile("(?:(?<HTTPS>https://" + HOST + PORT + "/)|(?<HTTP>http://"
            + HOST + PORT + "/)|(?<FILE>file:///)|(?<SSH>ssh://" + USER + HOST + PORT + "/|" + USER + HOST
            + ":(?!//)))(?<path>(?![-:])[^\\p{C}\\s?#\\\\\\[\\]]+)");

    private static final Pattern SERVER =
            Pattern.compile("(?:\\w+://)?" + USER + "(?<host>" + HOST + ")(?::(?<port>\\d+))?[:/]");

    /**
     * Parses a URL.
     *
     * @throws IllegalArgumentException with a message that omits the URL, which may contain a password
     */
    public static GitUrl parse(String text) {
        if (text.length() > LENGTH_MAX) {
            throw new IllegalArgumentException("invalid repository URL: it exceeds " + LENGTH_MAX + " characters");
        }
        if (text.matches("https?://[^/]*@.*")) {
            throw new IllegalArgumentException(
                    "invalid repository URL: it contains credentials; pass them with --username and --token-file");
        }
        Matcher form = FORMS.matcher(text);
        for (Transport transport : Transport.values()) {
            if (form.matches() && form.group(transport.name()) != null) {
                return new GitUrl(transport, form.group(transport.name()), form.group("path"));
            }
        }
        throw new IllegalArgumentException(
                "invalid repository URL: expected http[s]://HOST/PATH, ssh://USER@HOST/PATH, USER@HOST:PATH or file:///PATH");
    }

    /** Returns the server's name or address in lower case; empty for a file. */
    public String host() {
        Matcher parts = SERVER.matcher(server);
        return parts.matches() ? parts.group("host").toLowerCase(Locale.ROOT) : "";
    }

    /** Returns the server's port; zero for a file. */
    public int port() {
        Matcher parts = SERVER.matcher(server);
        if (parts.matches() && parts.group("port") != null) {
            return Integer.parseInt(parts.group("port"));
        }
        return switch (transport) {
            case HTTPS -> 443;
            case HTTP -> 80;
            case SSH -> 22;
            case FILE -> 0;
        };
    }

    /** Resolves the URL of a submodule. A relative one stays on this server. */
    public GitUrl resolve(String other) {
        if (!other.startsWith("./") && !other.startsWith("../")) {
            return parse(other);
        }
        List<String> segments = new ArrayList<>();
        for (String segment : (path + "/" + other).split("/", -1)) {
            if (segment.equals("..")) {
                if (segments.isEmpty()) {
                    throw new IllegalArgumentException("invalid repository URL: it leaves the server's root");
                }
                segments.removeLast();
            } else if (!segment.isEmpty() && !segment.equals(".")) {
                segments.add(segment);
            }
        }
        return parse(server + (path.startsWith("/") ? "/" : "") + String.join("/", segments));
    }

    @Override
    public String toString() {
        return server + path;
    }
}

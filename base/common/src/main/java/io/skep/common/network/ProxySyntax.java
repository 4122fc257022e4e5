package io.skep.common.network;

import java.util.regex.Pattern;

/** The names and paths that the HTTPS proxy accepts. None contains a character that HAProxy's files interpret. */
public final class ProxySyntax {
    public static final String HOST_EXPECTED =
            "expected a DNS name such as photos.example.org, with ASCII letters, digits, hyphens and at least one dot";

    private static final int LENGTH_MAX = 253;
    private static final String LABEL = "[a-zA-Z0-9]([a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?";

    /** The last label starts with a letter, which rules out IP addresses. */
    private static final Pattern DOMAIN = Pattern.compile("(" + LABEL + "\\.)*(?=[a-zA-Z])" + LABEL);

    private static final Pattern PATH = Pattern.compile("(/(?!\\.\\.?(/|$))[a-zA-Z0-9._~-]+)*");

    private ProxySyntax() {}

    public static boolean isDomain(String name) {
        return name.length() <= LENGTH_MAX && DOMAIN.matcher(name).matches();
    }

    public static boolean isHost(String name) {
        return name.contains(".") && isDomain(name);
    }

    /** Returns whether a path is empty, or consists of plain segments without a final slash. */
    public static boolean isPath(String path) {
        return path.length() <= LENGTH_MAX && PATH.matcher(path).matches();
    }

    /** Returns whether a name is a domain, or lies under it. No name is under the empty domain. */
    public static boolean isUnder(String host, String domain) {
        return !domain.isEmpty() && (host.equals(domain) || host.endsWith("." + domain));
    }
}

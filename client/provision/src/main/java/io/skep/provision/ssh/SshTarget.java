package io.skep.provision.ssh;

import java.util.regex.Pattern;

/**
 * A destination for {@code ssh}. Validation prevents its parts from injecting options, or shell code into a
 * {@code ProxyCommand} that quotes them.
 *
 * @param host a host name, an IP address or an alias in the ssh configuration
 * @param user empty for ssh's default
 * @param port 0 for ssh's default
 */
public record SshTarget(String host, String user, int port) {
    private static final Pattern HOST =
            Pattern.compile("[A-Za-z0-9_][A-Za-z0-9._-]{0,252}|(?=.*:.*:)[0-9A-Fa-f:.]{2,45}");

    /** A space or backslash must precede a letter, digit or underscore, so it starts no option and escapes no quote. */
    private static final Pattern USER = Pattern.compile("|\\w([\\w.@-]|[ \\\\](?=\\w)){0,127}");

    public SshTarget {
        if (!HOST.matcher(host).matches()) {
            throw new IllegalArgumentException(
                    "invalid address \"" + host + "\": expected a host name, an IP address or an ssh alias");
        }
        checkUser(user);
        if (port < 0 || port > 65_535) {
            throw new IllegalArgumentException("invalid port " + port + ": expected 1 to 65535");
        }
    }

    /**
     * Parses {@code [USER@]HOST[:PORT]}. An IPv6 address needs brackets before a port.
     *
     * @throws IllegalArgumentException with a message for the user
     */
    public static SshTarget parse(String text) {
        int at = text.lastIndexOf('@');
        String host = text.substring(at + 1);
        int port = 0;
        if (host.matches("(\\[.*]|[^:]*):[1-9][0-9]{0,5}")) {
            port = Integer.parseInt(host.substring(host.lastIndexOf(':') + 1));
            host = host.substring(0, host.lastIndexOf(':'));
        }
        return new SshTarget(host.replaceFirst("^\\[(.*)]$", "$1"), text.substring(0, Math.max(at, 0)), port);
    }

    /**
     * Validates a user name.
     *
     * @throws IllegalArgumentException with a message for the user
     */
    public static void checkUser(String user) {
        if (!USER.matcher(user).matches()) {
            throw new IllegalArgumentException(
                    "invalid user \"" + user + "\": expected letters, digits, dots, hyphens and underscores,"
                            + " with single spaces or backslashes between words");
        }
    }

    /** Returns the host, with its port if it has one. */
    public String address() {
        return port == 0 ? host : (host.contains(":") ? "[" + host + "]" : host) + ":" + port;
    }
}

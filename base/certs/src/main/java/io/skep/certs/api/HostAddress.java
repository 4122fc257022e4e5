package io.skep.certs.api;

import io.skep.certs.CredentialException;
import java.net.Inet6Address;
import java.util.Arrays;
import java.util.Locale;
import java.util.regex.Pattern;

/**
 * A host's DNS name or IP address, as used in the subject alternative names of a server certificate.
 *
 * @param text in lower case; IPv6 addresses without brackets
 * @param isIp whether it is an IP address
 */
public record HostAddress(String text, boolean isIp) {
    private static final Pattern IPV4 = Pattern.compile("(\\d{1,3})\\.(\\d{1,3})\\.(\\d{1,3})\\.(\\d{1,3})");
    private static final String LABEL = "[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?";
    private static final Pattern NAME = Pattern.compile("(\\*\\.)?" + LABEL + "(\\." + LABEL + ")*");
    private static final Pattern NUMERIC_END = Pattern.compile("(.*\\.)?[0-9]+");

    /** Parses an address. The error message names it and suggests a fix. */
    public static HostAddress parse(String written) throws CredentialException {
        String text = written.toLowerCase(Locale.ROOT);
        if (text.contains("://")) {
            throw invalid(written, "omit the scheme");
        }
        if (text.startsWith("[") && text.endsWith("]")) {
            text = text.substring(1, text.length() - 1);
        }
        if (text.chars().filter(c -> c == ':').count() > 1) {
            return ipv6(written, text);
        }
        if (text.contains(":")) {
            throw invalid(written, "omit the port");
        }
        var ipv4 = IPV4.matcher(text);
        if (ipv4.matches()) {
            StringBuilder plain = new StringBuilder();
            for (int group = 1; group <= 4; group++) {
                int part = Integer.parseInt(ipv4.group(group));
                if (part > 255) {
                    throw invalid(written, "IPv4 octets must be between 0 and 255");
                }
                plain.append(group == 1 ? "" : ".").append(part);
            }
            return new HostAddress(plain.toString(), true);
        }
        if (text.length() > 253
                || !NAME.matcher(text).matches()
                || NUMERIC_END.matcher(text).matches()) {
            throw invalid(written, "expected a DNS name or an IP address");
        }
        return new HostAddress(text, false);
    }

    private static HostAddress ipv6(String written, String text) throws CredentialException {
        if (text.contains("%")) {
            throw invalid(written, "omit the IPv6 zone, which is valid only on one host");
        }
        try {
            return new HostAddress(shorten(Inet6Address.ofLiteral(text).getHostAddress()), true);
        } catch (IllegalArgumentException e) {
            throw invalid(written, "malformed IPv6 address");
        }
    }

    /** Replaces the longest run of zeros, as RFC 5952 writes addresses. */
    private static String shorten(String full) {
        String[] parts = full.split(":", -1);
        int start = -1;
        int length = 1;
        for (int i = 0; i < parts.length; i++) {
            int end = i;
            while (end < parts.length && parts[end].equals("0")) {
                end++;
            }
            if (end - i > length) {
                start = i;
                length = end - i;
            }
        }
        if (start < 0) {
            return full;
        }
        return String.join(":", Arrays.copyOfRange(parts, 0, start))
                + "::"
                + String.join(":", Arrays.copyOfRange(parts, start + length, parts.length));
    }

    private static CredentialException invalid(String written, String advice) {
        return new CredentialException("invalid address \"" + written + "\": " + advice);
    }

    /** Returns whether this is a wildcard name, which clients cannot connect to. */
    boolean isWildcard() {
        return text.startsWith("*");
    }

    /** Formats the address as the host part of a URL. */
    String inUrl() {
        return text.contains(":") ? "[" + text + "]" : text;
    }
}

package io.skep.image.distribution;

import io.skep.image.distribution.RegistryException.Kind;
import java.net.HttpURLConnection;
import java.net.URI;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses the response headers of registries. Headers larger than 16 KiB are rejected. */
final class RegistryHeaders {
    static final int LENGTH_MAX = 1 << 14;

    /** Matches a scheme name, or a parameter name with its value. */
    private static final Pattern WORD =
            Pattern.compile("([^\\s,=\"]++)(?:\\s*+=\\s*+(?:\"((?:[^\"\\\\]|\\\\.)*+)\"?|([^\\s,\"]*+)))?+");

    /** Backtracks only to the start of a URL, so no input makes it slow. */
    private static final Pattern NEXT_PAGE = Pattern.compile("<([^<>]++)>\\s*+;\\s*+rel=\"?next");

    private static final Pattern SECONDS = Pattern.compile("[0-9]{1,9}");

    /** The supported authentication schemes, in order of preference. */
    private static final List<String> SCHEMES = List.of("bearer", "basic");

    /** A {@code WWW-Authenticate} challenge. The scheme is empty if the server requires no authentication. */
    record Challenge(String scheme, Map<String, String> parameters) {
        static final Challenge NONE = new Challenge("", Map.of());

        /** Whether the token was valid, but does not allow the request. */
        boolean isInsufficientScope() {
            return "insufficient_scope".equals(parameters.get("error"));
        }
    }

    private RegistryHeaders() {}

    /** Returns a header's value, or an empty string if it is absent. */
    static String value(HttpURLConnection connection, String name) throws RegistryException {
        String value = connection.getHeaderField(name);
        return value == null ? "" : requireWithinLimit(name, value);
    }

    /** Returns all values of a repeatable header. */
    static List<String> values(HttpURLConnection connection, String name) throws RegistryException {
        List<String> values = new ArrayList<>();
        for (Map.Entry<String, List<String>> header :
                connection.getHeaderFields().entrySet()) {
            if (name.equalsIgnoreCase(header.getKey())) {
                for (String value : header.getValue()) {
                    values.add(requireWithinLimit(name, value));
                }
            }
        }
        return values;
    }

    static String requireWithinLimit(String name, String value) throws RegistryException {
        if (value.length() > LENGTH_MAX) {
            throw new RegistryException(
                    Kind.INVALID, "registry response header " + name + " is longer than " + LENGTH_MAX + " characters");
        }
        return value;
    }

    /** Parses WWW-Authenticate headers, each with one or more challenges, and returns the preferred challenge. */
    static Challenge challenge(List<String> headers) {
        List<Challenge> all = new ArrayList<>();
        for (String header : headers) {
            String scheme = "";
            Map<String, String> parameters = new HashMap<>();
            Matcher matcher = WORD.matcher(header);
            while (matcher.find()) {
                String word = matcher.group(1).toLowerCase(Locale.ROOT);
                String quoted = matcher.group(2);
                String plain = matcher.group(3);
                if (quoted == null && plain == null) {
                    if (!scheme.isEmpty()) {
                        all.add(new Challenge(scheme, Map.copyOf(parameters)));
                        parameters.clear();
                    }
                    scheme = word;
                } else {
                    parameters.put(word, quoted == null ? plain : quoted.replaceAll("\\\\(.)", "$1"));
                }
            }
            all.add(new Challenge(scheme, Map.copyOf(parameters)));
        }
        for (String scheme : SCHEMES) {
            for (Challenge challenge : all) {
                if (challenge.scheme().equals(scheme)) {
                    return challenge;
                }
            }
        }
        return all.isEmpty() ? Challenge.NONE : all.getFirst();
    }

    /** Returns the next page's URL from a Link header. */
    static Optional<String> nextPage(String header) {
        Matcher matcher = NEXT_PAGE.matcher(header);
        return matcher.find() ? Optional.of(matcher.group(1)) : Optional.empty();
    }

    /** Parses Retry-After: seconds or an HTTP date. */
    static Duration retryAfter(String header, Instant now) {
        String text = header.strip();
        if (SECONDS.matcher(text).matches()) {
            return Duration.ofSeconds(Long.parseLong(text));
        }
        try {
            Duration until = Duration.between(now, Instant.from(DateTimeFormatter.RFC_1123_DATE_TIME.parse(text)));
            return until.isNegative() ? Duration.ZERO : until;
        } catch (DateTimeException e) {
            return Duration.ZERO;
        }
    }

    /** Resolves a URL from a response against the request URL. */
    static URI resolve(URI base, String address) throws RegistryException {
        try {
            return base.resolve(address);
        } catch (IllegalArgumentException e) {
            throw new RegistryException(Kind.INVALID, "invalid URL \"" + address + "\" in registry response", e);
        }
    }

    /**
     * Resolves the URL of a follow-up request.
     *
     * <p>A server behind a TLS-terminating proxy often refers to itself with {@code http}. Such a URL is upgraded if
     * the original request used TLS.
     */
    static URI follow(URI from, String address) throws RegistryException {
        URI next = resolve(from, address);
        if (!"http".equalsIgnoreCase(next.getScheme())
                || !isDowngrade(from, next)
                || !authority(from).equals(authority(next))) {
            return next;
        }
        String query = next.getRawQuery() == null ? "" : "?" + next.getRawQuery();
        return resolve(from, "https://" + from.getRawAuthority() + next.getRawPath() + query);
    }

    /** Whether following the URL would drop TLS. */
    static boolean isDowngrade(URI from, URI to) {
        return "https".equalsIgnoreCase(from.getScheme()) && !"https".equalsIgnoreCase(to.getScheme());
    }

    /** Whether two URLs have the same origin, and so may receive the same credentials. */
    static boolean isSameServer(URI one, URI other) {
        return origin(one).equals(origin(other));
    }

    /** Returns scheme, host and port in a form that can be compared. */
    static String origin(URI uri) {
        return String.valueOf(uri.getScheme()).toLowerCase(Locale.ROOT) + "://" + authority(uri);
    }

    /** Returns {@code host:port}, omitting the scheme's default port. */
    private static String authority(URI uri) {
        String authority = String.valueOf(uri.getRawAuthority()).toLowerCase(Locale.ROOT);
        String port = "https".equalsIgnoreCase(uri.getScheme()) ? ":443" : ":80";
        return authority.endsWith(port) ? authority.substring(0, authority.length() - port.length()) : authority;
    }
}

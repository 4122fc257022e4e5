package io.skep.image.distribution;

import io.skep.image.distribution.RegistryException.Kind;
import io.skep.image.oci.OciJson;
import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;

/** Turns the error responses of registries and token servers into exceptions, in Docker's words. */
final class RegistryErrors {
    private static final int BODY_BYTES_MAX = 64 << 10;
    private static final int PLAIN_TEXT_LENGTH_MAX = 500;
    private static final int TOO_MANY_REQUESTS = 429;

    /** A longer Retry-After fails the request, and the user retries later. */
    private static final Duration OUTAGE_WAIT_MAX = Duration.ofMinutes(2);

    /** The same for a rate limit. One without Retry-After, such as Docker Hub's pull limit, may last for hours. */
    private static final Duration RATE_LIMIT_WAIT_MAX = Duration.ofSeconds(10);

    /** Where servers explain an error outside the specification's {@code errors} list: Docker Hub, OAuth 2, others. */
    private static final List<String> REASON_FIELDS = List.of("details", "error_description", "message", "error");

    /** The error in a response body; either field may be empty. */
    private record Reason(String code, String message) {}

    private RegistryErrors() {}

    /** Reads a registry's error response. */
    static RegistryException of(HttpURLConnection connection, int status) throws RegistryException {
        Reason reason = reason(connection);
        if (status == HttpURLConnection.HTTP_UNAUTHORIZED
                && RegistryHeaders.challenge(RegistryHeaders.values(connection, "WWW-Authenticate"))
                        .isInsufficientScope()) {
            // Docker Hub says "authentication required" even to a user who is logged in.
            String text = reason.message().isEmpty() || reason.message().equals("authentication required")
                    ? "requested access to the resource is denied"
                    : reason.message();
            return create(connection, HttpURLConnection.HTTP_FORBIDDEN, Kind.DENIED, "denied: " + text, false);
        }
        return create(connection, status, kind(status, reason.code()), text(connection, status, reason), false);
    }

    /** Reads a token server's error response, and adds the advice to a denial. */
    static RegistryException ofTokenServer(HttpURLConnection connection, int status, String advice) {
        Reason reason = reason(connection);
        Kind kind = kind(status, reason.code());
        String text = text(connection, status, reason) + " (from the token server "
                + connection.getURL().getAuthority() + ")";
        if (kind == Kind.DENIED) {
            text += "; " + advice;
        }
        // A missing token endpoint does not mean that the image is missing.
        return create(connection, status, kind == Kind.NOT_FOUND ? Kind.INVALID : kind, text, true);
    }

    private static RegistryException create(
            HttpURLConnection connection, int status, Kind kind, String text, boolean fromTokenServer) {
        String header = connection.getHeaderField("Retry-After");
        if (kind != Kind.UNAVAILABLE || (status == TOO_MANY_REQUESTS && header == null)) {
            return new RegistryException(kind, text, status, null, fromTokenServer);
        }
        Duration pause = header == null ? Duration.ZERO : RegistryHeaders.retryAfter(header, Instant.now());
        return pause.compareTo(status == TOO_MANY_REQUESTS ? RATE_LIMIT_WAIT_MAX : OUTAGE_WAIT_MAX) > 0
                ? new RegistryException(
                                kind,
                                text + "; retry after " + pause.toSeconds() + " seconds",
                                status,
                                null,
                                fromTokenServer)
                        .deferredBy(pause)
                : new RegistryException(kind, text, status, pause, fromTokenServer);
    }

    private static Kind kind(int status, String code) {
        return switch (status) {
            case HttpURLConnection.HTTP_UNAUTHORIZED, HttpURLConnection.HTTP_FORBIDDEN -> Kind.DENIED;
            case HttpURLConnection.HTTP_NOT_FOUND ->
                switch (code) {
                    case "NAME_UNKNOWN" -> Kind.DENIED;
                    // The server has lost the upload, or another server is responding, so a new upload may succeed.
                    case "BLOB_UPLOAD_UNKNOWN" -> Kind.UNAVAILABLE;
                    default -> Kind.NOT_FOUND;
                };
            case TOO_MANY_REQUESTS, HttpURLConnection.HTTP_CLIENT_TIMEOUT -> Kind.UNAVAILABLE;
            default -> status >= 500 ? Kind.UNAVAILABLE : Kind.INVALID;
        };
    }

    private static String text(HttpURLConnection connection, int status, Reason reason) {
        if (status == HttpURLConnection.HTTP_PROXY_AUTH) {
            return "proxy authentication required: add the credentials to the proxy URL, as in"
                    + " http://USER:PASSWORD@HOST:PORT";
        }
        String unexpected = "received unexpected HTTP status: " + status + " " + phrase(connection);
        if (reason.code().isEmpty() && reason.message().isEmpty()) {
            return unexpected;
        }
        String code = switch (status) {
            case HttpURLConnection.HTTP_UNAUTHORIZED -> "unauthorized";
            case HttpURLConnection.HTTP_FORBIDDEN -> "denied";
            case TOO_MANY_REQUESTS -> "toomanyrequests";
            default -> unexpected;
        };
        if (!reason.code().isEmpty()) {
            code = reason.code().toLowerCase(Locale.ROOT).replace('_', ' ');
        }
        return reason.message().isEmpty() ? code : code + ": " + reason.message();
    }

    private static Reason reason(HttpURLConnection connection) {
        try (InputStream in = connection.getErrorStream()) {
            byte[] body = in == null ? new byte[0] : in.readNBytes(BODY_BYTES_MAX);
            String text = new String(body, StandardCharsets.UTF_8).strip();
            if (text.startsWith("{")) {
                return reason(OciJson.parse(body));
            }
            if (text.length() <= PLAIN_TEXT_LENGTH_MAX
                    && String.valueOf(connection.getContentType()).startsWith("text/plain")) {
                return new Reason("", text.lines().findFirst().orElse(""));
            }
        } catch (IOException _) {
            // Fall back to the status code alone.
        }
        return new Reason("", "");
    }

    private static Reason reason(OciJson body) throws IOException {
        List<OciJson> errors = body.objects("errors");
        if (!errors.isEmpty()) {
            return new Reason(
                    errors.getFirst().string("code"), errors.getFirst().string("message"));
        }
        for (String field : REASON_FIELDS) {
            if (body.copy().get(field) instanceof String message && !message.isEmpty()) {
                return new Reason("", message);
            }
        }
        return new Reason("", "");
    }

    private static String phrase(HttpURLConnection connection) {
        try {
            String phrase = connection.getResponseMessage();
            return phrase == null ? "" : phrase;
        } catch (IOException _) {
            return "";
        }
    }
}

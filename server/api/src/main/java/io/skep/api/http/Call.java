package io.skep.api.http;

import com.google.protobuf.ByteString;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpHeaders;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.json.QueryParameters;
import io.skep.common.ApiVersion;
import java.io.InputStream;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * An API request, with accessors that parse parameters as Docker does.
 *
 * @param version the client's API version
 * @param path the path parameters, by name
 * @param query the query parameters, each with all its values
 * @param body empty if the endpoint streams the body
 * @param input the body as a stream
 */
public record Call(
        String method,
        ApiVersion version,
        Map<String, String> path,
        Map<String, List<String>> query,
        HttpHeaders headers,
        ByteString body,
        InputStream input) {

    private static final Set<String> STRICT_YES = Set.of("1", "t", "T", "TRUE", "true", "True");
    private static final Set<String> STRICT_NO = Set.of("0", "f", "F", "FALSE", "false", "False");

    /** Returns a copy with one path parameter replaced. */
    public Call withPath(String name, String value) {
        Map<String, String> changed = new LinkedHashMap<>(path);
        changed.put(name, value);
        return new Call(method, version, changed, query, headers, body, input);
    }

    /** Returns a path parameter, which the route must declare. */
    public String path(String name) {
        String value = path.get(name);
        if (value == null) {
            throw new IllegalStateException("the route has no parameter " + name);
        }
        return value;
    }

    /** Returns a query parameter, or an empty string if it is absent. */
    public String query(String name) {
        List<String> values = query.get(name);
        return values == null || values.isEmpty() ? "" : values.getFirst();
    }

    /** Parses a boolean query parameter leniently: any value but the known false ones is true. */
    public boolean flag(String name) {
        return QueryParameters.isTrue(query(name));
    }

    /** Parses a boolean query parameter strictly. An absent one is false. */
    public boolean strictFlag(String name) {
        String value = query(name);
        if (value.isEmpty() || STRICT_NO.contains(value)) {
            return false;
        }
        if (STRICT_YES.contains(value)) {
            return true;
        }
        throw new ApiException(400, "invalid value for " + name + ": " + value);
    }

    /** Returns the object version that an update request must specify. */
    public long versionIndex(String kind) {
        String raw = query("version");
        try {
            return Long.parseUnsignedLong(raw);
        } catch (NumberFormatException e) {
            throw new ApiException(
                    400,
                    "invalid " + kind + " version '" + raw + "': strconv.ParseUint: parsing \"" + raw
                            + "\": invalid syntax");
        }
    }

    /** Returns the body as an object; an empty body is an empty object. */
    public JsonIn json() {
        String type = headers.get(HttpHeaderNames.CONTENT_TYPE);
        if (body.isEmpty()) {
            return JsonIn.parse(new byte[] {'{', '}'});
        }
        if (type == null || type.isBlank()) {
            throw new ApiException(400, "malformed Content-Type header (): mime: no media type");
        }
        int end = type.indexOf(';');
        String media = (end < 0 ? type : type.substring(0, end)).trim();
        if (!media.equalsIgnoreCase("application/json")) {
            throw new ApiException(400, "unsupported Content-Type header (" + media + "): must be 'application/json'");
        }
        return JsonIn.parse(body.toByteArray());
    }

    public Filters filters(String... accepted) {
        return Filters.parse(query("filters"), accepted);
    }

    @Nullable
    public String header(String name) {
        return headers.get(name);
    }

    /** Whether the headers request an upgrade to WebSocket. */
    public static boolean isWebSocket(HttpHeaders request) {
        return request.containsValue(HttpHeaderNames.UPGRADE, HttpHeaderValues.WEBSOCKET, true)
                && request.contains(HttpHeaderNames.SEC_WEBSOCKET_KEY);
    }
}

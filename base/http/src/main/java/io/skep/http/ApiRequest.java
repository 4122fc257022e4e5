package io.skep.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http.DefaultFullHttpRequest;
import io.netty.handler.codec.http.FullHttpRequest;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpVersion;
import io.skep.apitypes.RouteCall;
import io.skep.apitypes.WaitNotices;
import io.skep.apitypes.WideningHeader;
import io.skep.apitypes.json.JsonEncoder;
import io.skep.apitypes.json.QueryParameters;
import io.skep.common.SupportedReleases;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A request for {@link ApiClient}.
 *
 * @param path includes the query string
 * @param contentType empty for a request without a body
 * @param registryAuth the header {@code X-Registry-Auth}, or empty
 * @param timeout overrides the client's timeout, unless null
 */
public record ApiRequest(
        String method,
        String path,
        String contentType,
        ByteBuffer body,
        String registryAuth,
        @Nullable Duration timeout) {
    /** Creates a request without a body. */
    public static ApiRequest of(String method, String path) {
        return new ApiRequest(method, path, "", ByteBuffer.allocate(0), "", null);
    }

    public static ApiRequest of(RouteCall<?, ?, ?> call) {
        ApiRequest request = of(call.route().method(), call.uri());
        return call.body() instanceof Record body ? request.withJson(JsonEncoder.object(body)) : request;
    }

    public static ApiRequest get(String path) {
        return of("GET", path);
    }

    public static ApiRequest post(String path, Map<String, ? extends @Nullable Object> json) {
        return of("POST", path).withJson(json);
    }

    public ApiRequest withJson(Map<String, ? extends @Nullable Object> json) {
        return withBody(
                "application/json", ByteBuffer.wrap(JsonText.compact(json).getBytes(UTF_8)));
    }

    public ApiRequest withBytes(ByteBuffer bytes) {
        return withBody("application/octet-stream", bytes);
    }

    public ApiRequest withBody(String contentType, ByteBuffer body) {
        return new ApiRequest(method, path, contentType, body, registryAuth, timeout);
    }

    public ApiRequest withRegistryAuth(String registryAuth) {
        return new ApiRequest(method, path, contentType, body, registryAuth, timeout);
    }

    public ApiRequest withTimeout(Duration timeout) {
        return new ApiRequest(method, path, contentType, body, registryAuth, timeout);
    }

    /** Percent-encodes a path segment or a query value. */
    public static String encode(String text) {
        return QueryParameters.encode(text);
    }

    /** Returns the query string that filters a listing, with its question mark. */
    public static String filters(Map<String, ?> filters) {
        return "?filters=" + encode(JsonText.compact(filters));
    }

    ApiExchange sendOn(EngineConnection connection, boolean refuseWidening) throws ApiExchange.UnreachableException {
        FullHttpRequest request = new DefaultFullHttpRequest(
                HttpVersion.HTTP_1_1, HttpMethod.valueOf(method), path, Unpooled.wrappedBuffer(body));
        try {
            request.headers()
                    .set(HttpHeaderNames.HOST, "engine")
                    .set(WaitNotices.REQUEST_HEADER, 1)
                    .set(SupportedReleases.LEVEL_HEADER, SupportedReleases.LEVEL);
            if (!contentType.isEmpty()) {
                request.headers()
                        .set(HttpHeaderNames.CONTENT_TYPE, contentType)
                        .set(HttpHeaderNames.CONTENT_LENGTH, body.remaining());
            }
            if (refuseWidening) {
                request.headers().set(WideningHeader.NAME, 1);
            }
            if (!registryAuth.isEmpty()) {
                request.headers().set("X-Registry-Auth", registryAuth);
            }
            return ApiExchange.send(connection, request);
        } finally {
            request.release();
        }
    }

    /** Omits the body and the registry credentials. */
    @Override
    public String toString() {
        return method + " " + path;
    }
}

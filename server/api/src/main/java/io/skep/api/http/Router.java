package io.skep.api.http;

import com.google.protobuf.ByteString;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.QueryStringDecoder;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.ErrorCode;
import io.skep.common.ApiVersion;
import io.skep.common.EngineException;
import io.skep.control.model.CommandException;
import io.skep.linux.FileNames;
import io.skep.node.SwarmException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Dispatches requests to endpoints by method and path, checks the API version and maps errors to responses. */
public final class Router {
    /**
     * Carries the API version of a forwarded request; the first release ignores it and answers in its newest version.
     */
    public static final String VERSION_HEADER = "Skep-Api-Version";

    private static final Logger LOG = LoggerFactory.getLogger(Router.class);
    /** Excludes {@code /v2/}, which is the prefix of the registry API. */
    private static final Pattern VERSIONED = Pattern.compile("/v(?!2/)([0-9]+(?:\\.[0-9]+)?)(/.*)");

    private static final Pattern PARAMETER = Pattern.compile("\\{([a-z]+)(\\.\\.\\.)?\\}");

    private final Map<String, List<Route>> routesByFirstSegment = new HashMap<>();
    private Interceptor interceptor = (_, _) -> null;
    private ApiVersion minimum = ApiVersion.OLDEST;

    /** Handles the requests of one route. */
    @FunctionalInterface
    public interface Endpoint {
        Reply handle(Call call) throws Exception;
    }

    /**
     * The routing details of a request.
     *
     * @param route the route as registered, such as {@code GET /services/{id}}
     */
    public record MatchedRequest(String route, String path, String query, InputMode input, Endpoint endpoint) {}

    /** Runs before the endpoint and may respond in its place, for example to deny or forward the request. */
    @FunctionalInterface
    public interface Interceptor {
        /** Returns a response, or null to let the endpoint handle the request. */
        @Nullable
        Reply intercept(MatchedRequest request, Call call) throws Exception;
    }

    private record Route(
            String name, String method, Pattern pattern, List<String> names, Endpoint endpoint, InputMode input) {}

    /**
     * Adds an endpoint.
     *
     * @param pattern a path with parameters in braces: {@code {id}} matches one segment, and {@code {name...}} one or
     *     more; the first segment must be literal
     */
    public void add(String method, String pattern, Endpoint endpoint) {
        add(method, pattern, endpoint, InputMode.WHOLE);
    }

    /** Handles the requests of an {@link ApiRoute}, and returns a {@code T}. */
    @FunctionalInterface
    public interface TypedEndpoint<Q, B, R, T> {
        T handle(TypedCall<Q, B, R> call) throws Exception;
    }

    /** Adds an endpoint that returns its route's response. */
    public <Q, B, R> void add(ApiRoute<Q, B, R> route, TypedEndpoint<Q, B, R, R> endpoint) {
        add(route, InputMode.WHOLE, call -> call.reply(endpoint.handle(call)));
    }

    /** Adds an endpoint that streams, forwards, or chooses its status. */
    public <Q, B, R> void add(ApiRoute<Q, B, R> route, InputMode input, TypedEndpoint<Q, B, R, Reply> endpoint) {
        add(route.method(), route.pattern(), call -> endpoint.handle(new TypedCall<>(route, call)), input);
    }

    /** Adds an endpoint that streams its request body, without a size limit. */
    public void addStreamed(String method, String pattern, Endpoint endpoint) {
        add(method, pattern, endpoint, InputMode.STREAMED);
    }

    /** Adds an endpoint that may hijack the connection with a {@link Reply.Hijacked}. */
    public void addHijacking(String method, String pattern, Endpoint endpoint) {
        add(method, pattern, endpoint, InputMode.CONNECTION);
    }

    private void add(String method, String pattern, Endpoint endpoint, InputMode input) {
        StringBuilder regex = new StringBuilder();
        List<String> names = new ArrayList<>();
        Matcher matcher = PARAMETER.matcher(pattern);
        int from = 0;
        while (matcher.find()) {
            regex.append(Pattern.quote(pattern.substring(from, matcher.start())));
            regex.append(matcher.group(2) == null ? "([^/]+)" : "(.+)");
            names.add(matcher.group(1));
            from = matcher.end();
        }
        regex.append(Pattern.quote(pattern.substring(from)));
        routesByFirstSegment
                .computeIfAbsent(firstSegment(pattern), key -> new ArrayList<>())
                .add(new Route(
                        method + " " + pattern,
                        method,
                        Pattern.compile(regex.toString()),
                        List.copyOf(names),
                        endpoint,
                        input));
    }

    /**
     * Runs an action after each request that an existing endpoint has handled without an error, before the response.
     */
    public void after(String method, String pattern, Runnable action) {
        List<Route> routes = routesByFirstSegment.getOrDefault(firstSegment(pattern), List.of());
        Route route = routes.stream()
                .filter(each -> each.name.equals(method + " " + pattern))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("there is no route " + method + " " + pattern));
        Endpoint extended = call -> {
            Reply reply = route.endpoint.handle(call);
            action.run();
            return reply;
        };
        routes.set(
                routes.indexOf(route),
                new Route(route.name, method, route.pattern, route.names, extended, route.input));
    }

    /** Returns all endpoints, each as its method and pattern. */
    public List<String> routes() {
        return routesByFirstSegment.values().stream()
                .flatMap(List::stream)
                .map(Route::name)
                .toList();
    }

    /** Rejects clients that ask for an older API version. */
    public void requireAtLeast(ApiVersion version) {
        minimum = version;
    }

    /** Sets the interceptor, which runs first for every request that matches a route. */
    public void setInterceptor(Interceptor first) {
        interceptor = first;
    }

    /** Handles a request. Exceptions become error responses. */
    public Reply handle(String method, String uri, HttpHeaders headers, ByteString body) {
        return handle(method, uri, headers, body, body.newInput());
    }

    /** Handles a request with a streamed body. */
    public Reply handle(String method, String uri, HttpHeaders headers, InputStream input) {
        return handle(method, uri, headers, ByteString.EMPTY, input);
    }

    private Reply handle(String method, String uri, HttpHeaders headers, ByteString body, InputStream input) {
        try {
            return route(method, uri, headers, body, input);
        } catch (Throwable e) {
            // Includes Errors, or the client would hang.
            return errorReply(method, uri, e);
        }
    }

    /** Maps a request's failure to an error response. */
    public Reply errorReply(String method, String uri, Throwable cause) {
        return switch (cause) {
            case ApiException e -> toReply(e.status(), e);
            case CommandException e -> ErrorMapper.reply(e, withoutVersion(pathOf(uri)));
            case EngineException e -> ErrorMapper.reply(e);
            case SwarmException e -> ErrorMapper.reply(e);
            case InterruptedException _ -> {
                Thread.currentThread().interrupt();
                yield Reply.error(503, "the daemon is shutting down");
            }
            default -> {
                LOG.error("api: {} {} failed", method, pathOf(uri), cause);
                yield Reply.error(500, ErrorMapper.internalError(cause));
            }
        };
    }

    /** The way an endpoint receives its input: buffered, streamed or as a hijacked connection. */
    public enum InputMode {
        WHOLE,
        STREAMED,
        CONNECTION
    }

    /**
     * The route that a request matches.
     *
     * @param route the route as registered, such as {@code GET /services/{id}}
     * @param pathParameters the values of the path parameters
     */
    public record RouteMatch(String route, List<String> pathParameters) {}

    /** Returns the route that matches a request, or null if there is none. */
    @Nullable
    public RouteMatch match(String method, String uri) {
        String path;
        try {
            path = text(new QueryStringDecoder(uri, StandardCharsets.ISO_8859_1).path());
        } catch (IllegalArgumentException e) {
            return null;
        }
        String bare = withoutVersion(path);
        for (Route route : routesByFirstSegment.getOrDefault(firstSegment(bare), List.of())) {
            Matcher matcher = route.pattern.matcher(bare);
            if (route.method.equals(method) && matcher.matches()) {
                List<String> about = new ArrayList<>();
                for (int i = 1; i <= matcher.groupCount(); i++) {
                    about.add(matcher.group(i));
                }
                return new RouteMatch(route.name, about);
            }
        }
        return null;
    }

    /** Returns the input mode of a request's endpoint. */
    public InputMode inputMode(String method, String uri) {
        String path = pathOf(uri);
        String bare = withoutVersion(path);
        return routesByFirstSegment.getOrDefault(firstSegment(bare), List.of()).stream()
                .filter(route -> route.method.equals(method)
                        && route.pattern.matcher(bare).matches())
                .map(Route::input)
                .findFirst()
                .orElse(InputMode.WHOLE);
    }

    private Reply route(String method, String uri, HttpHeaders headers, ByteString body, InputStream input)
            throws Exception {
        String path;
        Map<String, List<String>> query = new LinkedHashMap<>();
        try {
            // Decode as raw bytes, because file names need not be UTF-8.
            QueryStringDecoder decoder = new QueryStringDecoder(uri, StandardCharsets.ISO_8859_1);
            path = text(decoder.path());
            decoder.parameters()
                    .forEach((name, values) -> query.put(
                            text(name), values.stream().map(Router::text).toList()));
        } catch (IllegalArgumentException e) {
            return Reply.error(400, "malformed request path: " + e.getMessage());
        }
        ApiVersion version = ApiVersion.UNVERSIONED;
        Matcher versioned = VERSIONED.matcher(path);
        String named = versioned.matches() ? versioned.group(1) : headers.get(VERSION_HEADER);
        if (named != null) {
            try {
                version = ApiVersion.parse(named);
            } catch (NumberFormatException e) {
                return pageNotFound(uri);
            }
        }
        if (versioned.matches()) {
            path = versioned.group(2);
        }
        if (method.equals("OPTIONS")) {
            return Reply.empty(200);
        }
        for (Route route : routesByFirstSegment.getOrDefault(firstSegment(path), List.of())) {
            Matcher matcher = route.pattern.matcher(path);
            if (route.method.equals(method) && matcher.matches()) {
                requireSupported(version);
                Map<String, String> parameters = new LinkedHashMap<>();
                for (int i = 0; i < route.names.size(); i++) {
                    parameters.put(route.names.get(i), matcher.group(i + 1));
                }
                Call call = new Call(method, version, parameters, query, headers, body, input);
                int mark = uri.indexOf('?');
                MatchedRequest request = new MatchedRequest(
                        route.name, path, mark < 0 ? "" : uri.substring(mark + 1), route.input, route.endpoint);
                Reply elsewhere = interceptor.intercept(request, call);
                return elsewhere == null ? route.endpoint.handle(call) : elsewhere;
            }
        }
        return pageNotFound(uri);
    }

    private static String text(String bytes) {
        return FileNames.decode(bytes.getBytes(StandardCharsets.ISO_8859_1));
    }

    private void requireSupported(ApiVersion version) {
        if (version.compareTo(minimum) < 0) {
            throw new ApiException(
                    400,
                    "client version " + version + " is too old. Minimum supported API version is " + minimum
                            + ", please upgrade your client to a newer version");
        }
        if (version.compareTo(ApiVersion.NEWEST) > 0) {
            throw new ApiException(
                    400,
                    "client version " + version + " is too new. Maximum supported API version is " + ApiVersion.NEWEST);
        }
    }

    private static Reply toReply(int status, ApiException e) {
        String message = e.getMessage();
        return Reply.error(status, e.errorCode(), message == null ? "" : message);
    }

    private static Reply pageNotFound(String uri) {
        return Reply.error(404, isSkepRoute(uri) ? ErrorCode.UNKNOWN_ROUTE : null, "page not found");
    }

    static boolean isSkepRoute(String uri) {
        return withoutVersion(pathOf(uri)).startsWith(ApiRoute.PREFIX);
    }

    private static String withoutVersion(String path) {
        Matcher versioned = VERSIONED.matcher(path);
        return versioned.matches() ? versioned.group(2) : path;
    }

    private static String pathOf(String uri) {
        int query = uri.indexOf('?');
        return query < 0 ? uri : uri.substring(0, query);
    }

    private static String firstSegment(String path) {
        int end = path.indexOf('/', 1);
        return end < 0 ? path : path.substring(0, end);
    }
}

package io.skep.apitypes;

import io.skep.apitypes.json.QueryParameters;
import org.jspecify.annotations.Nullable;

/** A request to an {@link ApiRoute}, ready to be sent. */
public record RouteCall<Q, B, R>(
        ApiRoute<Q, B, R> route,
        String path,
        @Nullable Q query,
        @Nullable B body) {
    public RouteCall<Q, B, R> withQuery(Q parameters) {
        return new RouteCall<>(route, path, parameters, body);
    }

    public RouteCall<Q, B, R> withBody(B content) {
        return new RouteCall<>(route, path, query, content);
    }

    /** Returns the path with the query string. */
    public String uri() {
        return query == null ? path : path + QueryParameters.format(query);
    }

    /** Omits the body, which may hold secrets. */
    @Override
    public String toString() {
        return route.method() + " " + uri();
    }
}

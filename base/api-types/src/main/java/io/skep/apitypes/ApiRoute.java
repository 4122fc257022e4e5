package io.skep.apitypes;

import io.skep.apitypes.Payload.Form;
import io.skep.apitypes.json.QueryParameters;
import java.util.List;

/**
 * An endpoint with the types of its query ({@code Q}), request body ({@code B}) and response ({@code R}).
 *
 * @param pattern a path with parameters in braces: {@code {id}} matches one segment, and {@code {name...}} one or more
 * @param statuses those of a success, the usual one first; with another one, a response that is an object is empty
 */
public record ApiRoute<Q, B, R>(
        String method,
        String pattern,
        Class<Q> query,
        Payload<B> request,
        Payload<R> response,
        List<Integer> statuses) {
    public static final String PREFIX = "/skep/";

    /** Starts a route that takes nothing, and responds with 200 and an empty object. */
    public static ApiRoute<None, None, None> of(String method, String pattern) {
        return new ApiRoute<>(
                method, pattern, None.class, Payload.ABSENT, Payload.json(Form.OBJECT, None.class), List.of(200));
    }

    public <T extends Record> ApiRoute<T, B, R> withQuery(Class<T> type) {
        return new ApiRoute<>(method, pattern, type, request, response, statuses);
    }

    public <T extends Record> ApiRoute<Q, T, R> takes(Class<T> type) {
        return new ApiRoute<>(method, pattern, query, Payload.json(Form.OBJECT, type), response, statuses);
    }

    public ApiRoute<Q, None, R> takesBytes(String mediaType) {
        return new ApiRoute<>(
                method, pattern, query, new Payload<>(Form.BYTES, None.class, mediaType), response, statuses);
    }

    public <T extends Record> ApiRoute<Q, B, T> returns(Class<T> type) {
        return responding(Payload.json(Form.OBJECT, type));
    }

    public <T extends Record> ApiRoute<Q, B, List<T>> returnsList(Class<T> type) {
        return responding(Payload.json(Form.ARRAY, type));
    }

    public <T extends Record> ApiRoute<Q, B, T> returnsLines(Class<T> type, String mediaType) {
        return responding(new Payload<>(Form.LINES, type, mediaType));
    }

    public ApiRoute<Q, B, None> returnsBytes(String mediaType) {
        return responding(new Payload<>(Form.BYTES, None.class, mediaType));
    }

    public ApiRoute<Q, B, None> returnsNoBody(int status) {
        return responding(Payload.ABSENT).withStatus(status);
    }

    public ApiRoute<Q, B, R> withStatus(Integer... successes) {
        return new ApiRoute<>(method, pattern, query, request, response, List.of(successes));
    }

    private <T> ApiRoute<Q, B, T> responding(Payload<T> payload) {
        return new ApiRoute<>(method, pattern, query, request, payload, statuses);
    }

    /** Returns the method and the pattern, such as {@code GET /skep/jobs/{id}}. */
    public String name() {
        return method + " " + pattern;
    }

    /** Starts a call with the values of the path parameters, which this encodes. */
    public RouteCall<Q, B, R> at(String... parameters) {
        StringBuilder path = new StringBuilder();
        int from = 0;
        for (String value : parameters) {
            int open = pattern.indexOf('{', from);
            if (open < 0) {
                throw new IllegalArgumentException("too many parameters for " + name());
            }
            path.append(pattern, from, open).append(QueryParameters.encode(value));
            from = pattern.indexOf('}', open) + 1;
        }
        if (pattern.indexOf('{', from) >= 0) {
            throw new IllegalArgumentException("too few parameters for " + name());
        }
        return new RouteCall<>(this, path + pattern.substring(from), null, null);
    }
}

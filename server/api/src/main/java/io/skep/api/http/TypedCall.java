package io.skep.api.http;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.Payload;
import io.skep.apitypes.json.JsonField;
import io.skep.apitypes.json.JsonMismatchException;
import io.skep.apitypes.json.QueryParameters;
import io.skep.common.json.JsonView;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** A request to an {@link ApiRoute}, with its query, body and response as the route's types. */
public record TypedCall<Q, B, R>(ApiRoute<Q, B, R> route, Call raw) {
    public String path(String name) {
        return raw.path(name);
    }

    public Q query() {
        return QueryParameters.parse(route.query(), raw.query());
    }

    /** Parses the query, and rejects a boolean that is neither true nor false. */
    public Q strictQuery() {
        Map<String, List<String>> query = new HashMap<>(raw.query());
        for (JsonField field : JsonField.of(route.query())) {
            if (field.type().equals(boolean.class)) {
                query.put(field.parameter(), List.of(Boolean.toString(raw.strictFlag(field.parameter()))));
            }
        }
        return QueryParameters.parse(route.query(), query);
    }

    /** Parses the body; an empty one is an empty object. */
    public B body() {
        return read(raw.json());
    }

    /** Parses the body of another node's request, which has no content type. */
    public B bodyFromNode() {
        return read(JsonIn.parse(raw.body().toByteArray()));
    }

    /** Reads a body that the endpoint has parsed and adjusted. */
    public B read(JsonIn json) {
        try {
            return route.request().read(new JsonView(json.fields()));
        } catch (JsonMismatchException e) {
            throw JsonIn.invalid(e);
        }
    }

    /** Responds with the route's usual status. */
    public Reply reply(R response) {
        int status = route.statuses().getFirst();
        return route.response().form() == Payload.Form.ABSENT
                ? Reply.empty(status)
                : Reply.json(status, JsonOut.of(response));
    }

    /** Serializes one line of a streamed response, with its newline. */
    public byte[] line(R item) {
        byte[] json = JsonOut.of(item);
        byte[] line = Arrays.copyOf(json, json.length + 1);
        line[json.length] = '\n';
        return line;
    }
}

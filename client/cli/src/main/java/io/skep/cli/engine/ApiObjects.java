package io.skep.cli.engine;

import io.skep.apitypes.ErrorCode;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Addresses and updates the objects of the Docker Engine API. */
public final class ApiObjects {
    private static final int ATTEMPTS_MAX = 5;

    /** Derives the new spec from an object. */
    @FunctionalInterface
    public interface SpecChange {
        Map<String, ? extends @Nullable Object> apply(JsonView object) throws IOException;
    }

    private ApiObjects() {}

    /** Returns the path of an object of a kind such as "node". */
    public static String path(String kind, String name) throws IOException {
        if (name.isEmpty() || name.contains("/")) {
            throw new IOException("invalid " + kind + " name \"" + name + "\": expected a name or ID");
        }
        return "/" + kind + "s/" + ApiRequest.encode(name);
    }

    public static JsonView update(ApiClient api, String path, SpecChange change) throws IOException {
        return update(api, path, "", "", change);
    }

    /**
     * Changes a spec, again if the object was written meanwhile.
     *
     * @param query further parameters, each after an ampersand
     */
    public static JsonView update(ApiClient api, String path, String query, String registryAuth, SpecChange change)
            throws IOException {
        for (int attempt = 1; ; attempt++) {
            JsonView object = api.get(path);
            try {
                return api.send(ApiRequest.post(
                                path + "/update?version=" + object.number("Version", "Index") + query,
                                change.apply(object))
                        .withRegistryAuth(registryAuth));
            } catch (ApiStatusException e) {
                if (attempt == ATTEMPTS_MAX || e.code() != ErrorCode.VERSION_CONFLICT) {
                    throw e;
                }
            }
        }
    }

    /** Returns an object's labels without some keys, and with entries of the form {@code KEY[=VALUE]}. */
    public static Map<String, String> labels(JsonView object, List<String> removed, List<String> added)
            throws IOException {
        Map<String, String> labels = object.texts("Spec", "Labels");
        for (String key : removed) {
            if (labels.remove(key) == null) {
                throw new IOException("failed to remove the label " + key + ": it is not set");
            }
        }
        for (String label : added) {
            String[] parts = label.split("=", 2);
            if (parts[0].isBlank()) {
                throw new IOException("invalid label \"" + label + "\": expected KEY=VALUE");
            }
            labels.put(parts[0], parts.length == 2 ? parts[1] : "");
        }
        return labels;
    }
}

package io.skep.api.json;

import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.apitypes.ApiException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Encodes tmpfs mount options, which nodes receive as a JSON list of lists: {@code [["noexec"],["uid","1"]]}. */
final class TmpfsOptionsJson {
    private TmpfsOptionsJson() {}

    /** Parses stored options. Returns null if another manager implementation stored text that is not JSON. */
    static @Nullable Object parse(String text) {
        try {
            return JsonIn.parseTree(text.getBytes(StandardCharsets.UTF_8));
        } catch (ApiException e) {
            return null;
        }
    }

    /**
     * Encodes the options for nodes.
     *
     * @throws ApiException 400 if they are not a list of lists of strings
     */
    static String text(List<?> options) {
        for (Object option : options) {
            if (!(option instanceof List<?> parts)
                    || parts.isEmpty()
                    || parts.size() > 2
                    || !parts.stream().allMatch(String.class::isInstance)) {
                throw new ApiException(400, "invalid TmpfsOptions: expected each option to be [name] or [name, value]");
            }
        }
        return JsonOut.tree(options);
    }
}

package io.skep.operations.volume;

import io.skep.apitypes.ApiException;
import io.skep.engine.file.ConfinedRoot;
import io.skep.linux.FileNames;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** Validates the paths in a volume that requests name. */
public final class RequestedPaths {

    private static final int PATH_BYTES_MAX = 4096;

    private RequestedPaths() {}

    /** Returns a request's path without its leading slash. */
    public static String checked(String path) {
        if (List.of(path.split("/", -1)).contains("..")) {
            throw new ApiException(
                    400, "invalid path \"" + path + "\": expected a path from the volume's root, without \"..\"");
        }
        if (!StandardCharsets.UTF_8.newEncoder().canEncode(path)
                || FileNames.encode(path).length > RequestedPaths.PATH_BYTES_MAX) {
            throw new ApiException(
                    400, "invalid path: expected at most " + RequestedPaths.PATH_BYTES_MAX + " bytes of UTF-8");
        }
        return ConfinedRoot.clean(path);
    }
}

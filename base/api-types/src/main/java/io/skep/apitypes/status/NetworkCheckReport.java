package io.skep.apitypes.status;

import io.skep.apitypes.json.JsonName;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The problems of a host's networking.
 *
 * @param differences where its state differs from the desired state
 * @param paths the blocked paths to other nodes; absent with {@code scope=host}
 */
public record NetworkCheckReport(
        List<Difference> differences, @Nullable List<BlockedPath> paths) {
    /** Returns no paths if none were probed. */
    public List<BlockedPath> blockedPaths() {
        return paths == null ? List.of() : paths;
    }

    /**
     * Selects the checks.
     *
     * @param scope {@code host} (the default) compares, {@code paths} probes, and {@code all} does both
     * @param waitSeconds 0 (the default) to 300: how many seconds to repeat the check until it finds nothing
     */
    public record Query(String scope, @JsonName("wait") String waitSeconds) {}

    /**
     * A difference from the desired state.
     *
     * @param where the object
     * @param what the difference
     * @param fix the fix
     */
    public record Difference(
            String where, String what, @JsonName("WayOut") String fix) {}

    /**
     * A blocked path.
     *
     * @param address the other node's address
     * @param message the problem
     * @param fix advice, followed by commands
     */
    public record BlockedPath(String address, String message, List<String> fix) {}
}

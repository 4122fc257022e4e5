package io.skep.compose.spec;

import java.util.Set;

/**
 * How relative bind mounts are converted.
 *
 * @param overwrite the relative paths whose files replace those in the cluster, as {@code ProjectPaths} resolves them
 * @param site where the command runs
 */
public record BindOptions(RelativeBinds mode, Set<String> overwrite, CommandSite site) {
    public BindOptions(RelativeBinds mode, Set<String> overwrite) {
        this(mode, overwrite, CommandSite.ELSEWHERE);
    }
}

package io.skep.compose.spec;

import java.util.List;
import java.util.Map;

/**
 * Where a command that converts a project runs.
 *
 * @param nodeId the node that has the command's project directory; empty on another computer
 * @param writtenPaths the host paths that stacks write to on that node
 * @param nodeNames the names of the cluster's nodes by ID, as far as they are known
 * @param forCompose whether it is a command of {@code skep compose}, which uses a new stack's paths in place
 */
public record CommandSite(String nodeId, List<String> writtenPaths, Map<String, String> nodeNames, boolean forCompose) {
    public static final CommandSite ELSEWHERE = new CommandSite("", List.of(), Map.of(), false);
}

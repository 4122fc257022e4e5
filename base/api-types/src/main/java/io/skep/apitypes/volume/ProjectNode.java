package io.skep.apitypes.volume;

import java.util.List;

/**
 * The node on which a client runs, and which sees the same project directory.
 *
 * @param nodeId its ID; empty if the client is on another computer
 * @param node its name
 * @param writtenPaths the host paths that stacks write to there
 * @param olderNode whether a node with the client's host name runs Docker Engine, and cannot tell
 */
public record ProjectNode(String nodeId, String node, List<String> writtenPaths, boolean olderNode) {
    /**
     * A directory as a client sees it.
     *
     * @param hostname the client's host name, which only decides which node is asked first
     * @param host its kernel's boot ID, a slash, and the target of the link {@code /proc/self/ns/net}
     * @param directory the absolute path
     * @param inode the directory's device and inode numbers, separated by a colon
     */
    public record Query(String hostname, String host, String directory, String inode) {}
}

package io.skep.apitypes.volume;

import io.skep.apitypes.json.JsonName;
import io.skep.apitypes.json.OmitEmpty;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The move of some volumes to another node.
 *
 * @param version changes with the move's status; absent in the {@code Move} of a volume
 * @param id identifies the move
 * @param volumes the volumes that move together
 * @param from the source node
 * @param to the target node
 * @param phase its current step
 * @param message its status in words
 * @param error why the last attempt failed
 * @param startedAt when it started
 * @param phaseStartedAt when the phase started
 * @param attempt the number of the attempt
 * @param retention how long the source keeps its copy, in nanoseconds
 * @param progress of the copy
 * @param hostPaths the paths of those volumes that are host paths, by name; the source keeps these for good
 * @param setAside where the target keeps earlier files of the host paths
 * @param warnings what does not move with the volumes, and risks such as another CPU architecture
 */
public record MoveDetails(
        @OmitEmpty String version,
        String id,
        List<String> volumes,
        String from,
        String to,
        Phase phase,
        String message,
        @OmitEmpty String error,
        Instant startedAt,
        Instant phaseStartedAt,
        long attempt,
        long retention,
        Progress progress,
        @OmitEmpty Map<String, String> hostPaths,
        @OmitEmpty List<String> setAside,
        @OmitEmpty List<String> warnings) {
    public boolean hasEnded() {
        return phase == Phase.COMPLETED || phase == Phase.FAILED || phase == Phase.CANCELLED;
    }

    /**
     * The move to start.
     *
     * @param node the name or ID of the target node; required
     * @param retention how long the source keeps its copy, in nanoseconds; 7 days by default
     */
    public record Request(String node, @Nullable Long retention) {}

    /**
     * The change to wait for.
     *
     * @param after a {@code Version}; the request waits up to 10 seconds for another one
     */
    public record Query(String after) {}

    /** The steps of a move. */
    public enum Phase {
        /** For both nodes to be ready, for another move, or for the next attempt. */
        WAITING,
        /** The tasks still run on the source. */
        COPYING,
        /** The tasks are shutting down. */
        STOPPING,
        /** The source sends the last changes, and the target verifies its copy. */
        @JsonName("final-copy")
        FINAL_COPY,
        /** The target owns the volumes. */
        COMPLETED,
        /** The move has failed, and the volumes stay on the source. */
        FAILED,
        /** The move was cancelled, and the volumes stay on the source. */
        CANCELLED,
        /** A value of a newer release. */
        UNKNOWN
    }

    /**
     * The progress of a copy.
     *
     * @param pass the number of the pass over the files
     * @param bytes the bytes that are done
     * @param totalBytes the size of all files
     * @param files the number of files that are done
     * @param totalFiles the number of all files
     */
    public record Progress(long pass, long bytes, long totalBytes, long files, long totalFiles) {}
}

package io.skep.apitypes.stack;

import io.skep.apitypes.json.OmitEmpty;
import io.skep.common.json.JsonView;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The stored files of a deployment.
 *
 * @param deployment its number
 * @param project omitted if none are kept
 * @param edits the last ten edits since the files came from their origin, oldest first
 * @param otherChanges the entries of the history that changed the stack without changing the files, oldest first
 * @param lastSpecs of a removed stack: Docker's specs of its services, as they last ran
 */
public record StoredSource(
        long deployment,
        @Nullable StackFiles project,
        List<Edit> edits,
        List<StackDeployment> otherChanges,
        @OmitEmpty List<JsonView> lastSpecs) {
    /**
     * Which files to read.
     *
     * @param deployment the number of a deployment; the current one if omitted
     */
    public record Query(String deployment) {}

    /**
     * An edit of the stored files.
     *
     * @param author empty for the local socket
     * @param time when it was saved
     * @param changes what it changed
     */
    public record Edit(String author, Instant time, List<Change> changes) {}

    /**
     * What an edit changed in one service.
     *
     * @param service its name
     * @param fields as {@code skep stack diff} names them; none if the service was added or removed
     */
    public record Change(String service, List<String> fields) {}
}

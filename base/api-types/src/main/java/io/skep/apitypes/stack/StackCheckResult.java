package io.skep.apitypes.stack;

import io.skep.apitypes.ErrorCode;
import io.skep.apitypes.json.OmitEmpty;
import io.skep.common.json.JsonView;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The outcome of a dry run.
 *
 * @param errors the rejected objects
 * @param services a result for each accepted service, in the order of the request
 * @param dataChanges up to 100 paths that <a href="../guides/protect.md#change-a-mount">would get other data</a>
 * @param pathsWithFiles those of the request's {@code Paths} that a service mounts and that have files on a node
 * @param olderImages by service name, a warning if a new service has an older image than the one that last used the
 *     stack's data
 * @param missingVolumes the named volumes that no service mounts yet, and that no responding Skep node has
 * @param exposureChanges the ways into the services that change
 * @param widenings up to 20 warnings about <a href="../guides/exposure.md#who-can-reach-an-app">restrictions that are
 *     weakened</a>
 */
public record StackCheckResult(
        List<Rejection> errors,
        List<Service> services,
        List<ChangedPath> dataChanges,
        List<String> pathsWithFiles,
        @OmitEmpty Map<String, String> olderImages,
        @OmitEmpty List<String> missingVolumes,
        @OmitEmpty List<ExposureChange> exposureChanges,
        @OmitEmpty List<String> widenings) {
    /**
     * An object whose request would fail.
     *
     * @param kind {@code service}, {@code network}, {@code secret} or {@code config}
     * @param name the object's name
     * @param message the error
     * @param code the same for programs
     */
    public record Rejection(String kind, String name, String message, ErrorCode code) {}

    /**
     * The effect on one service. A new service has only {@code Changed}.
     *
     * @param changed whether the spec differs from the current one
     * @param service the service as it would be stored, with networks by name
     * @param discardedVolumes the targets of the anonymous and image volumes whose data the update leaves behind
     * @param tasks the names of its current tasks
     * @param replacedTasks the names of the tasks that the update replaces
     */
    public record Service(
            boolean changed,
            @Nullable JsonView service,
            @Nullable List<String> discardedVolumes,
            @Nullable List<String> tasks,
            @Nullable List<String> replacedTasks) {
        public static final Service CREATED = new Service(true, null, null, null, null);
    }

    /**
     * A path that would no longer have its data.
     *
     * @param service the service's name
     * @param target the path in the container
     * @param source the volume or host path with the data
     * @param formerStack the stack that has used the data
     * @param formerServiceRuns whether the service that has used the data still exists
     * @param subject how every message about this path begins
     * @param message the warning, with its fix
     */
    public record ChangedPath(
            String service,
            String target,
            String source,
            String formerStack,
            boolean formerServiceRuns,
            String subject,
            String message) {}
}

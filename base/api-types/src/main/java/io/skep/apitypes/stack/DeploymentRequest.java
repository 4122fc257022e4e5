package io.skep.apitypes.stack;

import io.skep.apitypes.json.OmitEmpty;
import io.skep.apitypes.service.RunState;
import io.skep.common.json.JsonView;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The changes of a deployment.
 *
 * @param services the services to create or update
 * @param removeServices the names of services to remove
 * @param timeoutSeconds the time for the services to become healthy; 300 if omitted, and at most 24 hours
 * @param origin where the changes come from, for messages
 * @param key a repeated request with the same key returns the first deployment
 * @param objects the objects that the leader cleans up
 * @param plain whether to update the services without stopping the stack; its policy decides on the copy and the
 *     rollback, and the services change once their nodes have the new images
 * @param detached with {@code Plain}: no client follows it, so a rollback sends a notification
 * @param keepFailed with {@code Plain} and without {@code CopyIfCheap}: never roll back
 * @param keepFailedServices with {@code Plain}: the services whose failure causes no rollback
 * @param copyIfCheap with {@code Plain}: deploy as {@code skep compose} does, which pulls first and copies the data
 *     that is cheap to copy, whatever the policy; the tasks of a new stack start and stop as under Compose
 * @param copyBeforeImage with {@code CopyIfCheap} and no services: only take the copy, because a one-off task is about
 *     to run this image
 * @param source the files to store with it, which needs the operator role for the stack; if omitted, the stack keeps
 *     its files
 * @param followsPolicy with {@code Plain} and without {@code CopyIfCheap}: makes a manager of 0.6.0 follow the stack's
 *     policy too
 */
public record DeploymentRequest(
        List<Service> services,
        List<String> removeServices,
        long timeoutSeconds,
        String origin,
        String key,
        @Nullable ObjectIds objects,
        @OmitEmpty boolean plain,
        @OmitEmpty boolean detached,
        @OmitEmpty boolean keepFailed,
        @OmitEmpty List<String> keepFailedServices,
        @OmitEmpty boolean copyIfCheap,
        @OmitEmpty String copyBeforeImage,
        @Nullable SourceUpdate source,
        @OmitEmpty boolean followsPolicy) {
    /**
     * A service to create or update.
     *
     * @param spec Docker's service spec
     * @param registryAuth credentials as in {@code X-Registry-Auth}; if empty, the service keeps its own
     * @param state the state that it gets together with the spec; if omitted, it keeps its own
     */
    public record Service(
            JsonView spec, String registryAuth, @Nullable RunState state) {
        /** Omits the secrets. */
        @Override
        public String toString() {
            return "Service";
        }
    }

    /**
     * The IDs of networks, secrets and configs.
     *
     * @param created removed if the deployment is undone
     */
    public record ObjectIds(List<String> created) {}
}

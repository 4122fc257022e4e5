package io.skep.apitypes.stack;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The health of a stack's services.
 *
 * @param since the time from which failures count, in RFC 3339
 * @param deployment the ID of the deployment in progress, or empty
 * @param services the services, except those that the deployment has yet to change
 */
public record DeploymentProgress(String since, String deployment, List<ServiceState> services) {
    /**
     * The health of one service.
     *
     * @param name the service's name
     * @param status a line for the user
     * @param problem why it is not healthy; empty if it is
     * @param problemCode the same for programs
     * @param failed whether waiting longer is pointless
     * @param blocked whether its tasks wait for another service
     * @param failedTask the ID of the task whose log may show the cause, or empty
     * @param started whether each task of its present spec has started, even if it has exited since
     * @param ready whether each of those has completed, or runs and has passed its health check, however briefly
     * @param portConflicts its published ports that another process holds on some node
     */
    public record ServiceState(
            String name,
            String status,
            String problem,
            @Nullable ProblemCode problemCode,
            boolean failed,
            boolean blocked,
            String failedTask,
            boolean started,
            boolean ready,
            List<PortConflict> portConflicts) {}

    /**
     * A published port that another process holds.
     *
     * @param port the port on the host, such as {@code 8080/tcp}
     * @param message the report of one such node, for the user
     * @param everywhere whether no ready node can serve the port
     */
    public record PortConflict(String port, String message, boolean everywhere) {}

    /** Why a service is not healthy. */
    public enum ProblemCode {
        /** A task waits to be started. */
        NOT_STARTED,
        /** A task has failed. */
        TASK_FAILED,
        /** A task runs, but does not listen on its ports. */
        NOT_LISTENING,
        /** The service has not yet become healthy, or the job has not completed. */
        NOT_READY,
        /** A value of a newer release. */
        UNKNOWN
    }

    /**
     * Which services and failures to consider.
     *
     * @param since the {@code Since} of an earlier response; now if omitted
     * @param services names, separated by commas; all if omitted
     */
    public record Query(String since, String services) {}
}

package io.skep.apitypes.stack;

import java.util.List;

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
     * @param failed whether waiting longer is pointless
     * @param blocked whether its tasks wait for another service
     * @param failedTask the ID of the task whose log may show the cause, or empty
     */
    public record ServiceState(
            String name, String status, String problem, boolean failed, boolean blocked, String failedTask) {}

    /**
     * Which services and failures to consider.
     *
     * @param since the {@code Since} of an earlier response; now if omitted
     * @param services names, separated by commas; all if omitted
     */
    public record Query(String since, String services) {}
}

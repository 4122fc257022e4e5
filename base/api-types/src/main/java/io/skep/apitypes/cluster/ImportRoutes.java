package io.skep.apitypes.cluster;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;

/**
 * Imports. {@code skep cluster adopt} gives Docker's objects to a node's engine with these endpoints, so that they keep
 * their IDs.
 */
public final class ImportRoutes {
    /**
     * Creates a local network. It takes the JSON of {@code POST /networks/create}, and does nothing if the ID exists.
     */
    public static final ApiRoute<None, None, None> NETWORK =
            ApiRoute.of("POST", "/skep/imports/networks/{id}").takesBytes("application/json");

    /** Creates a container. It takes the JSON of {@code POST /containers/create}. */
    public static final ApiRoute<FormerContainer, None, None> CONTAINER = ApiRoute.of(
                    "POST", "/skep/imports/containers/{id}")
            .withQuery(FormerContainer.class)
            .takesBytes("application/json");

    /**
     * What a container was under the previous engine. Times are in RFC 3339.
     *
     * @param name its name
     * @param image the name that it shows for its image, which may mean another one by now
     * @param created when it was created
     * @param started when its last run began, if it has exited
     * @param finished when that run ended
     * @param exitCode the exit code of that run
     */
    public record FormerContainer(
            String name, String image, String created, String started, String finished, String exitCode) {}

    private ImportRoutes() {}
}

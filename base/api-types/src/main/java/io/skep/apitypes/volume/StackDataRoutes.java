package io.skep.apitypes.volume;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;

/**
 * Data of stacks. The cluster remembers <a href="../guides/protect.md#the-same-file-gets-the-same-data">the data that
 * mounts have used</a>.
 */
public final class StackDataRoutes {
    /** Lists the volumes and host paths that mounts have used. */
    public static final ApiRoute<UsedData.Query, None, UsedData> LIST =
            ApiRoute.of("GET", "/skep/data").withQuery(UsedData.Query.class).returns(UsedData.class);

    /** Lets the tasks that mount a host path start on another node, without its files. */
    public static final ApiRoute<VolumeOwnership.PathQuery, None, VolumeOwnership> RELEASE = ApiRoute.of(
                    "POST", "/skep/data/release")
            .withQuery(VolumeOwnership.PathQuery.class)
            .returns(VolumeOwnership.class);

    /** Forgets a host path, and deletes nothing. */
    public static final ApiRoute<RemovedData.PathQuery, None, RemovedData> FORGET = ApiRoute.of("DELETE", "/skep/data")
            .withQuery(RemovedData.PathQuery.class)
            .returns(RemovedData.class);

    /** Finds the node on which the client runs. Responds with 503 if a node with its host name cannot be asked. */
    public static final ApiRoute<ProjectNode.Query, None, ProjectNode> PROJECT_NODE = ApiRoute.of(
                    "GET", "/skep/data/project-node")
            .withQuery(ProjectNode.Query.class)
            .returns(ProjectNode.class);

    private StackDataRoutes() {}
}

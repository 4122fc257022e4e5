package io.skep.apitypes.stack;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;
import java.util.List;

/**
 * Deployments. A <a href="../guides/deploy.md">deployment</a> is a safe update unless it is {@code Plain}. {@code skep
 * stack deploy}, {@code history} and {@code rollback} use these requests. A service without a stack has the stack name
 * {@code service:NAME}.
 *
 * <p>During a safe update, a request that would change the stack's services gets status 409, also at Docker's
 * endpoints.
 */
public final class DeploymentRoutes {
    /**
     * Starts a deployment. The status is 400 if a safe update would not be safe.
     *
     * <p>A safe update needs the operator role for the stack, and is limited to 200 services and 4 MiB of old and new
     * specs. A plain deployment is limited to between 4 and 16 MiB, by the leader's heap, and without a {@code Key}
     * needs the role only for the services that it changes.
     */
    public static final ApiRoute<None, DeploymentRequest, StackDeployment> START = ApiRoute.of(
                    "POST", "/skep/stacks/{name}/updates")
            .takes(DeploymentRequest.class)
            .returns(StackDeployment.class)
            .withStatus(201);

    /**
     * Undoes the last deployment, or returns to an earlier one. Responds with 201 and the rollback, or with 200 and an
     * empty object if nothing changes.
     */
    public static final ApiRoute<None, StackRollbackRequest, StackDeployment> ROLL_BACK = ApiRoute.of(
                    "POST", "/skep/stacks/{name}/rollbacks")
            .takes(StackRollbackRequest.class)
            .returns(StackDeployment.class)
            .withStatus(201, 200);

    /**
     * Shows the rollback that {@code rollbacks} would start, or fails as that would. The list is empty if nothing would
     * change.
     */
    public static final ApiRoute<StackRollbackRequest.Query, None, List<StackDeployment>> PREVIEW_ROLLBACK =
            ApiRoute.of("GET", "/skep/stacks/{name}/rollbacks/preview")
                    .withQuery(StackRollbackRequest.Query.class)
                    .returnsList(StackDeployment.class);

    /** Undoes the deployment in progress. */
    public static final ApiRoute<StackDeployment.CancelQuery, None, StackDeployment> CANCEL = ApiRoute.of(
                    "POST", "/skep/stacks/{name}/cancel")
            .withQuery(StackDeployment.CancelQuery.class)
            .returns(StackDeployment.class);

    /** Lists a stack's deployments and the kept copies of its data. */
    public static final ApiRoute<DeploymentHistory.Query, None, DeploymentHistory> HISTORY = ApiRoute.of(
                    "GET", "/skep/stacks/{name}/history")
            .withQuery(DeploymentHistory.Query.class)
            .returns(DeploymentHistory.class);

    /**
     * Returns the <a href="../guides/dashboard.md#stored-files-and-the-editor">stored files</a> of a stack, with their
     * variables, to its operators. Only administrators get the variables that the files do not use.
     */
    public static final ApiRoute<StoredSource.Query, None, StoredSource> SOURCE = ApiRoute.of(
                    "GET", "/skep/stacks/{name}/source")
            .withQuery(StoredSource.Query.class)
            .returns(StoredSource.class);

    /** Lists the removed stacks whose stored files the caller may read, and deploy again. */
    public static final ApiRoute<None, None, List<RemovedStack>> REMOVED =
            ApiRoute.of("GET", "/skep/removed-stacks").returnsList(RemovedStack.class);

    /** Replaces the files of the current deployment, and changes no service. */
    public static final ApiRoute<None, SourceUpdate, None> PUT_SOURCE = ApiRoute.of("PUT", "/skep/stacks/{name}/source")
            .takes(SourceUpdate.class)
            .returnsNoBody(200);

    /** Shows how far a stack's services are from being healthy. */
    public static final ApiRoute<DeploymentProgress.Query, None, DeploymentProgress> PROGRESS = ApiRoute.of(
                    "GET", "/skep/stacks/{name}/progress")
            .withQuery(DeploymentProgress.Query.class)
            .returns(DeploymentProgress.class);

    /** Lists deployments, newest first. {@code Direct} ones are only in the history. */
    public static final ApiRoute<StackDeployment.ListQuery, None, List<StackDeployment>> LIST = ApiRoute.of(
                    "GET", "/skep/stack-updates")
            .withQuery(StackDeployment.ListQuery.class)
            .returnsList(StackDeployment.class);

    /** Shows one deployment. */
    public static final ApiRoute<StackDeployment.InspectQuery, None, StackDeployment> INSPECT = ApiRoute.of(
                    "GET", "/skep/stack-updates/{id}")
            .withQuery(StackDeployment.InspectQuery.class)
            .returns(StackDeployment.class);

    private DeploymentRoutes() {}
}

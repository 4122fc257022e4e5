package io.skep.apitypes.app;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;
import io.skep.apitypes.backup.ForgottenApp;
import io.skep.apitypes.proxy.NamePreview;
import java.util.List;

/** Apps. */
public final class AppRoutes {
    private static final String PROJECT = "/skep/nodes/{id}/projects/{name}";
    private static final String NAMES = PROJECT + "/services/{service}/names";

    /**
     * Lists the apps by name, for the <a href="../guides/dashboard.md">dashboard</a>. It asks no other node, and works
     * without a quorum. An app is left out unless the caller sees all its services.
     */
    public static final ApiRoute<AppSummary.Query, None, List<AppSummary>> LIST =
            ApiRoute.of("GET", "/skep/apps").withQuery(AppSummary.Query.class).returnsList(AppSummary.class);

    /**
     * Lists the <a href="../guides/projects.md">projects</a> by name. It asks no other node, and works without a
     * quorum.
     */
    public static final ApiRoute<None, None, List<ProjectSummary>> PROJECTS =
            ApiRoute.of("GET", "/skep/projects").returnsList(ProjectSummary.class);

    /**
     * Starts a project's containers in the order of their dependencies, and waits for their conditions as Compose does.
     */
    public static final ApiRoute<ProjectSummary.ServiceSelection, None, None> START = action("start");

    /** Stops a project's containers, the dependent ones first. */
    public static final ApiRoute<ProjectSummary.ServiceSelection, None, None> STOP = action("stop");

    /** Stops a project's containers, and starts them again. */
    public static final ApiRoute<ProjectSummary.ServiceSelection, None, None> RESTART = action("restart");

    /** Waits for a project that has failed over or moved to this node, for at most a few minutes. */
    public static final ApiRoute<None, None, ProjectSummary.Arrival> AWAIT =
            ApiRoute.of("POST", PROJECT + "/wait").returns(ProjectSummary.Arrival.class);

    /** Previews a change of one of the HTTPS names of a project's service. */
    public static final ApiRoute<NamePreview.Query, None, NamePreview> PREVIEW_NAME =
            ApiRoute.of("GET", NAMES).withQuery(NamePreview.Query.class).returns(NamePreview.class);

    /** Makes that change. The cluster stores the resulting labels, which then replace those of the containers. */
    public static final ApiRoute<NamePreview.Query, None, NamePreview> CHANGE_NAME =
            ApiRoute.of("POST", NAMES).withQuery(NamePreview.Query.class).returns(NamePreview.class);

    /** Deletes the stored labels of a project's service, so that those of its containers apply again. */
    public static final ApiRoute<None, None, None> RESET_NAMES = ApiRoute.of("DELETE", NAMES);

    /**
     * Stores a value that replaces the label {@code io.skep.probe} of a project's service, without a change to its
     * containers.
     */
    public static final ApiRoute<ProjectSummary.ProbeSetting, None, None> SET_PROBE =
            ApiRoute.of("POST", PROJECT + "/services/{service}/probe").withQuery(ProjectSummary.ProbeSetting.class);

    /**
     * Returns a project to the <a href="../guides/undo.md">restore point</a> before an update. The project's own node
     * serves it without a manager.
     */
    public static final ApiRoute<None, AppRollback.Request, AppRollback> ROLL_BACK = ApiRoute.of(
                    "POST", "/skep/apps/rollback")
            .takes(AppRollback.Request.class)
            .returns(AppRollback.class);

    /**
     * Lists an app's updates, backups and incidents, and its standby's copy. Without a manager, it has the updates of
     * this node's project.
     */
    public static final ApiRoute<AppHistory.Query, None, AppHistory> HISTORY = ApiRoute.of("GET", "/skep/apps/history")
            .withQuery(AppHistory.Query.class)
            .returns(AppHistory.class);

    /** Deletes an app with its volumes, old data, restore points and backups. */
    public static final ApiRoute<None, ForgottenApp.Request, ForgottenApp> FORGET = ApiRoute.of(
                    "POST", "/skep/apps/forget")
            .takes(ForgottenApp.Request.class)
            .returns(ForgottenApp.class);

    private AppRoutes() {}

    private static ApiRoute<ProjectSummary.ServiceSelection, None, None> action(String verb) {
        return ApiRoute.of("POST", PROJECT + "/" + verb).withQuery(ProjectSummary.ServiceSelection.class);
    }
}

package io.skep.cli.protect;

import io.skep.apitypes.app.AppRoutes;
import io.skep.apitypes.app.ProjectSummary;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.cli.app.NamedApp;
import io.skep.cli.engine.JsonFields;
import io.skep.common.container.ProjectMember;
import io.skep.common.label.StackLabels;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The name under which the cluster protects an app.
 *
 * @param project as its node has last reported it; null for a stack, and for a protected project that is down
 */
record AppKey(String key, @Nullable ProjectSummary project) {
    /** A name without a node means the stack, if there is one, and then the protected project. */
    static AppKey find(ApiClient api, String given) throws IOException {
        if (api.call(AppRoutes.LIST.at()).stream().anyMatch(app -> app.name().equals(given))) {
            return new AppKey(given, null);
        }
        String name = given.substring(given.lastIndexOf('/') + 1);
        String key = StackLabels.PROJECT + name;
        VolumeDetails recipe =
                ProjectMember.isName(name) ? api.find(VolumeRoutes.INSPECT.at(ProjectMember.recipeName(name))) : null;
        String ownerId = recipe == null ? "" : Objects.requireNonNullElse(recipe.ownerId(), "");
        if (!ownerId.isEmpty()
                && recipe != null
                && List.of(name, recipe.node() + "/" + name, ownerId + "/" + name)
                        .contains(given)) {
            return new AppKey(key, NamedApp.project(api, ownerId + "/" + name).orElse(null));
        }
        ProjectSummary project = NamedApp.project(api, given).orElse(null);
        if (recipe != null && !ownerId.isEmpty() && !name.equals(given)) {
            throw new IOException(
                    JsonFields.printable(
                            "the protected project " + name + " is on node " + recipe.node()
                                    + ", and only one project of that name can be protected; name it without a node, or rename one of them"));
        }
        return project == null ? new AppKey(given, null) : new AppKey(key, project);
    }

    boolean isProject() {
        return StackLabels.isProject(key);
    }

    /** Returns the ID of the project's node if that can describe the project now, or else an empty string. */
    String readyNodeId(ApiClient api) throws IOException {
        return project != null
                        && api.get("/nodes/" + project.nodeId())
                                .text("Status", "State")
                                .equals("ready")
                ? project.nodeId()
                : "";
    }
}

package io.skep.cli.protect;

import io.skep.apitypes.app.AppRoutes;
import io.skep.apitypes.app.AppSummary;
import io.skep.apitypes.app.ProjectSummary;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.cli.app.NamedApp;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.stack.StackTarget;
import io.skep.common.container.ProjectMember;
import io.skep.common.label.StackLabels;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** The options that name an app and its cluster. */
final class AppTarget {
    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(
            paramLabel = "NAME",
            arity = "0..1",
            description = NamedApp.HELP + " (default: that of the Compose file in this directory)")
    private @Nullable String name;

    DaemonClient daemon() {
        return daemon;
    }

    /** Returns the name that the user has typed, if any. */
    List<String> given() {
        return name == null ? List.of() : List.of(name);
    }

    AppKey find(CommandContext terminal) throws IOException {
        return AppKey.find(daemon.api(), name != null ? name : StackTarget.ofDirectory(terminal, daemon));
    }

    /** Returns all stacks and projects, by name. */
    List<AppKey> all() throws IOException {
        if (name != null) {
            throw new IOException("conflicting options: name an app, or use --all");
        }
        ApiClient api = daemon.api();
        Map<String, AppKey> apps = new TreeMap<>();
        api.call(AppRoutes.LIST.at()).stream()
                .filter(AppSummary::stack)
                .forEach(app -> apps.put(app.name(), new AppKey(app.name(), null)));
        for (ProjectSummary project : api.call(AppRoutes.PROJECTS.at())) {
            // Of two namesakes only one can be protected, so the one that is stays it.
            AppKey app = new AppKey(StackLabels.PROJECT + project.name(), project);
            apps.putIfAbsent(
                    app.key(),
                    api.find(VolumeRoutes.INSPECT.at(ProjectMember.recipeName(project.name()))) == null
                            ? app
                            : AppKey.find(api, project.name()));
        }
        // A protected project that is down has only its data.
        for (VolumeDetails volume : api.call(VolumeRoutes.LIST.at()).volumes()) {
            String key = Objects.requireNonNullElse(volume.stack(), "");
            if (StackLabels.isProject(key)) {
                apps.putIfAbsent(key, new AppKey(key, null));
            }
        }
        return List.copyOf(apps.values());
    }
}

package io.skep.compose.spec;

import io.skep.common.volume.MountLabels;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.ProjectFiles;
import io.skep.compose.file.ProjectPaths;
import java.util.List;
import java.util.stream.Stream;

/** The absolute sources of bind mounts that name files of this computer, as {@code ${PWD}} and {@code ~} do. */
final class AbsoluteSources {
    private AbsoluteSources() {}

    /** Returns a project in which the sources inside it are relative, except those that the stack has on its nodes. */
    static ComposeProject relativized(ComposeProject project, BindOptions binds, DeployedStack deployed) {
        if (binds.mode() != RelativeBinds.SHIP) {
            return project;
        }
        return project.withMountSources(mount -> {
            String source = mount.get("source").text();
            String relative = isCandidate(mount) ? project.files().inProject(source) : null;
            if (relative == null || project.files().kind(relative) == ProjectFiles.Kind.OTHER) {
                return source;
            }
            boolean overwritten = RelativeSources.withParents(relative).stream().anyMatch(binds.overwrite()::contains);
            boolean stays = overlaps(source, deployed.locatedPaths())
                    || (!deployed.hasVolumeFor(project.name(), relative) && overlaps(source, deployed.hostPaths()));
            return stays && !overwritten ? source : relative;
        });
    }

    /** Options such as {@code create_host_path} and a propagation say that the node's path is meant. */
    static boolean isCandidate(ComposeNode mount) {
        String source = mount.get("source").text();
        return mount.get("type").text().equals("bind")
                && ProjectPaths.isAbsolute(source)
                && !source.contains("{{")
                && !(source.startsWith("/") && MountLabels.isSystemPath(source))
                && !mount.get("bind").get("propagation").isPresent()
                && !mount.get("bind").get("create_host_path").isPresent();
    }

    /** Mounts of the same files must stay together, so a path around or inside a deployed one counts. */
    private static boolean overlaps(String source, Stream<String> hostPaths) {
        String path = MountLabels.normalized(source) + "/";
        return hostPaths
                .map(other -> MountLabels.normalized(other) + "/")
                .anyMatch(other -> path.startsWith(other) || other.startsWith(path));
    }

    /** Returns the sources outside the project that have files on this computer. */
    static List<ComposeNode> unshipped(ComposeProject project) {
        return project.services().values().stream()
                .flatMap(service -> service.get("volumes").items().stream())
                .filter(AbsoluteSources::isCandidate)
                .map(mount -> mount.get("source"))
                .filter(source -> project.files().inProject(source.text()) == null
                        && project.files().hasLocalFiles(source.text()))
                .toList();
    }
}

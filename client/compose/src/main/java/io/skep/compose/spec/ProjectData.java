package io.skep.compose.spec;

import io.skep.common.json.JsonView;
import io.skep.common.volume.MountLabels;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.ProjectPaths;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Finds the data that a project's files name. */
public final class ProjectData {
    private ProjectData() {}

    /**
     * A file or directory of the project as a service's containers see it.
     *
     * @param service the key in the files
     * @param source the source of the mount that has it, relative to the project directory
     */
    public record Mounted(String service, String source, String containerPath, boolean writable) {}

    /** Returns the name in the cluster of a key under {@code volumes}, or null if there is no such key. */
    public static @Nullable String volume(ComposeProject project, String key) {
        return project.root().get("volumes").members().containsKey(key)
                ? new StackScope(project, DeployedStack.NONE, new Diagnostics()).name("volumes", key)
                : null;
    }

    /**
     * Returns the mounts that have a path which is relative to the project directory: writable and inner ones first.
     */
    public static List<Mounted> mounts(ComposeProject project, String given) {
        String path = ProjectPaths.resolve(".", given);
        List<Mounted> found = new ArrayList<>();
        project.services().forEach((key, service) -> {
            for (ComposeNode mount : service.get("volumes").items()) {
                String text = mount.get("source").text();
                String source = RelativeSources.isRelative(mount)
                        ? text
                        : AbsoluteSources.isCandidate(mount) ? project.files().inProject(text) : null;
                if (source != null && RelativeSources.withParents(path).contains(source)) {
                    found.add(new Mounted(
                            key,
                            source,
                            MountLabels.normalized(
                                    mount.get("target").text() + "/" + RelativeSources.below(source, path)),
                            !mount.get("read_only").flag()));
                }
            }
        });
        found.sort(Comparator.comparing((Mounted each) -> !each.writable())
                .thenComparingInt(each -> -each.source().length()));
        return found;
    }

    /**
     * Returns the volume or the host path that has the data of a relative path. Before the first deployment, that is
     * the volume into which the path would be shipped.
     */
    public static String source(ComposeProject project, DeployedStack deployed, String given) throws IOException {
        String path = ProjectPaths.resolve(".", given);
        String volume = RelativeSources.objectName(project.name(), path);
        List<Mounted> mounts = mounts(project, path);
        Mounted mounted = mounts.stream()
                .filter(each -> each.source().equals(path))
                .findFirst()
                .orElse(null);
        if (mounted == null && deployed.earlier().volumes().contains(volume)) {
            return volume;
        } else if (mounted == null) {
            throw new IOException("no service of project " + project.name() + " mounts " + path
                    + (mounts.isEmpty()
                            ? "; see \"skep volume ls\""
                            : " itself; name " + mounts.getFirst().source()));
        }
        JsonView last = deployed.lastMount(
                new StackScope(project, deployed, new Diagnostics()).serviceName(mounted.service()),
                mounted.containerPath());
        ProjectHome home = ProjectHome.of(deployed);
        // The files may have been edited, so the deployed mount counts only if it is of this path.
        if (last.text("Source").startsWith(volume)) {
            return last.text("Source");
        }
        for (String parent : RelativeSources.withParents(path)) {
            if (last.text("Source").equals(RelativeSources.objectName(project.name(), parent))) {
                throw new IOException(path + " is a part of the volume of " + parent + "; name that");
            }
        }
        if (home != null) {
            return home.resolve(path);
        }
        return last.text("Source").equals(project.files().absolute(path)) ? last.text("Source") : volume;
    }

    /**
     * Converts a path of the command line, which starts at the working directory, to one that starts at the project's.
     */
    public static String fromWorkingDirectory(ComposeProject project, String argument) {
        Path directory = Path.of(project.files().absolute("."));
        Path path = Path.of(argument).toAbsolutePath().normalize();
        return Objects.equals(directory.getRoot(), path.getRoot())
                ? ProjectPaths.resolve(".", directory.relativize(path).toString())
                : path.toString();
    }
}

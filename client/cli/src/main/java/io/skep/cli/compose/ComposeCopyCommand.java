package io.skep.cli.compose;

import io.skep.apitypes.service.RunState;
import io.skep.cli.container.CopyOptions;
import io.skep.cli.service.ServiceResolver;
import io.skep.cli.service.ServiceTarget;
import io.skep.common.json.JsonView;
import io.skep.common.volume.MountLabels;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.spec.ProjectData;
import java.io.File;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep compose cp}: copies files between this computer and a service, or a path that the project mounts. */
@Command(
        name = "cp",
        description = {
            "Copy files between this computer and a service's containers.",
            "Instead of SERVICE:PATH, one side can be a mounted path of the project, such as ./data/notes.txt."
        },
        footer = {"skep compose cp dump.sql db:/tmp", "skep compose cp scan.pdf ./consume/"})
final class ComposeCopyCommand extends ComposeVerb {
    @Mixin
    private CopyOptions options = new CopyOptions();

    @Option(names = "--all", description = "Also write to the containers of skep compose run")
    private boolean all;

    @Override
    boolean supportsDryRun() {
        return true;
    }

    @Override
    int run(ComposeSession session) throws IOException, InterruptedException {
        if (all && options.source().equals("-")) {
            throw new IOException("standard input can go to only one container; remove --all");
        }
        CopyOptions.Remote remote = options.namesService() ? inService(session, options.remote()) : inProject(session);
        ServiceResolver resolver = session.resolver();
        ServiceTarget target = resolver.resolve(remote.service());
        if (options.namesService()
                && remote.equals(options.remote())
                && RunState.of(target.service()) == RunState.DOWN) {
            throw new IOException(
                    "no container found for service \"" + remote.service() + "\"; run first: skep compose create");
        }
        if (!session.dryRun()) {
            copy(session, resolver, target, remote);
        }
        String there = remote.service() + ":" + remote.path();
        session.progress((session.dryRun() ? "Would copy " : "Copied ")
                + (remote.isSource() ? there + " to " + options.destination() : options.source() + " to " + there));
        return 0;
    }

    private void copy(ComposeSession session, ServiceResolver resolver, ServiceTarget target, CopyOptions.Remote remote)
            throws IOException, InterruptedException {
        Consumer<String> warnings = warning -> session.terminal().err().println("WARNING: " + warning);
        List<JsonView> tasks = resolver.tasks(target);
        boolean runs =
                tasks.stream().anyMatch(task -> task.text("Status", "State").matches("starting|running"));
        boolean hasRun = tasks.stream()
                .anyMatch(task ->
                        !task.text("Status", "ContainerStatus", "ContainerID").isEmpty());
        boolean lasts = isInMount(target, remote);
        if (runs || options.namesLaterReplica() || (hasRun && !lasts)) {
            options.copy(session.api(), resolver, target, remote, warnings);
        } else if (lasts || remote.isSource()) {
            options.copyWithoutTask(session.api(), target, remote, warnings);
        } else {
            throw new IOException("service " + remote.service() + " gets a new container when it starts, so files in "
                    + remote.path() + " would be lost; start it first, or copy into one of its mounts");
        }
        if (all && !remote.isSource()) {
            options.copyToOneOffs(session.api(), target, remote, warnings);
        }
    }

    /** A directory may also be copied to the parent of the mount that has its name. */
    private boolean isInMount(ServiceTarget target, CopyOptions.Remote remote) {
        String path = MountLabels.normalized(
                remote.path() + (remote.isSource() ? "" : "/" + new File(options.source()).getName()));
        return target.service().list("Spec", "TaskTemplate", "ContainerSpec", "Mounts").stream()
                .anyMatch(mount -> !mount.text("Type").equals("tmpfs")
                        && MountLabels.isWithin(path, MountLabels.normalized(mount.text("Target"))));
    }

    /** Resolves {@code SERVICE:./PATH} if the service mounts that path. */
    private static CopyOptions.Remote inService(ComposeSession session, CopyOptions.Remote given)
            throws IOException, InterruptedException {
        if (!given.path().matches("\\.\\.?/.+") || !session.hasFiles()) {
            return given;
        }
        return ProjectData.mounts(session.project(List.of()), given.path()).stream()
                .filter(mount -> mount.service().equals(given.service())
                        && !mount.source().equals("."))
                .map(mount -> remote(mount, given.path(), given.isSource()))
                .findFirst()
                .orElse(given);
    }

    private CopyOptions.Remote inProject(ComposeSession session) throws IOException, InterruptedException {
        ComposeProject project = session.project(List.of());
        ProjectData.Mounted from = mounted(session, project, options.source());
        ProjectData.Mounted to = mounted(session, project, options.destination());
        if (from != null && to != null) {
            throw new IOException("both paths are mounted by services; name the one in the cluster as " + from.service()
                    + ":" + from.containerPath() + " or " + to.service() + ":" + to.containerPath());
        } else if (from != null) {
            return remote(from, options.source(), true);
        } else if (to != null) {
            return remote(to, options.destination(), false);
        }
        throw new IOException(
                "unknown copy direction: expected one local path, and SERVICE:PATH or a path that a deployed service mounts");
    }

    private static ProjectData.@Nullable Mounted mounted(
            ComposeSession session, ComposeProject project, String argument) throws IOException {
        if (argument.isEmpty() || argument.equals("-")) {
            return null;
        }
        for (ProjectData.Mounted mount :
                ProjectData.mounts(project, ProjectData.fromWorkingDirectory(project, argument))) {
            if (mount.writable() && session.resolver().find(mount.service()) != null) {
                return mount;
            }
        }
        return null;
    }

    /** Keeps the ending that asks for a directory, or for its content. */
    private static CopyOptions.Remote remote(ProjectData.Mounted mount, String given, boolean isSource) {
        String ending = given.endsWith("/.") ? "/." : given.endsWith("/") ? "/" : "";
        return new CopyOptions.Remote(mount.service(), mount.containerPath() + ending, given, isSource);
    }
}

package io.skep.cli.volume;

import io.skep.apitypes.backup.BackupOverview;
import io.skep.apitypes.backup.BackupRoutes;
import io.skep.apitypes.volume.ClusterVolumeList;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.JsonFields;
import io.skep.cli.stack.StackFileOptions;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.compose.deploy.ExistingStacks;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackPlanner;
import io.skep.compose.file.ComposeLoader;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.spec.ProjectData;
import io.skep.http.ApiClient;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Resolves the arguments that name data: a volume or a host path, and in a project's directory also a relative source
 * such as {@code ./data} or a key under {@code volumes}. A volume with exactly that name comes first.
 */
public final class VolumeNames {
    private static final Pattern QUALIFIED_PROJECT = Pattern.compile("\\w[^/]*/[^/]+");
    private static final Pattern RELATIVE = Pattern.compile("\\.{1,2}([/\\\\].*)?|[^/]+/");

    private final CommandContext terminal;
    private final ApiClient api;

    public VolumeNames(CommandContext terminal, ApiClient api) {
        this.terminal = terminal;
        this.api = api;
    }

    /** Returns the name of a volume, or an absolute host path. */
    public String source(String argument) throws IOException {
        if (argument.startsWith("/") || RELATIVE.matcher(argument).matches()) {
            return target(argument);
        }
        String declared = declared(VolumeCommand.checkedName(argument));
        return declared == null || api.find(VolumeRoutes.INSPECT.at(argument)) != null ? argument : declared;
    }

    /** Like {@link #source}, for a volume that the command may create, whose name is therefore taken literally. */
    String target(String argument) throws IOException {
        if (argument.startsWith("/")) {
            return argument;
        } else if (!RELATIVE.matcher(argument).matches()) {
            String declared = declared(VolumeCommand.checkedName(argument));
            if (declared != null) {
                terminal.warn("this uses a volume named " + argument + "; the project's volume is " + declared);
            }
            return argument;
        }
        ComposeProject project = project();
        if (project == null) {
            throw new IOException("invalid volume name \"" + argument
                    + "\": a relative path needs a Compose file in this directory; see \"skep volume ls\"");
        }
        try (StackApi stacks = new StackApi(api::connect)) {
            return ProjectData.source(
                    project,
                    StackPlanner.deployed(stacks, project.name()),
                    ProjectData.fromWorkingDirectory(project, argument));
        }
    }

    /** Like {@link #target}, for a command that writes only to volumes. */
    String newVolume(String argument) throws IOException {
        String name = target(argument);
        if (name.startsWith("/")) {
            throw new IOException("invalid volume name \"" + argument + "\": it is the host path " + name
                    + "; copy files there with skep compose cp, or on its node");
        }
        return name;
    }

    /** Returns the other name that the project's volume with this key has in the cluster, or null. */
    private @Nullable String declared(String key) {
        try {
            ComposeProject project = project();
            String name = project == null ? null : ProjectData.volume(project, key);
            return key.equals(name) ? null : name;
        } catch (IOException _) {
            // A full name must work whatever this directory holds.
            return null;
        }
    }

    private @Nullable ComposeProject project() throws IOException {
        StackFileOptions files =
                new StackFileOptions(List.of(), null, List.of()).asCompose("", List.of("*"), List.of(), true);
        Diagnostics diagnostics = new Diagnostics();
        return terminal.isLocal() && files.exist(terminal.environment())
                ? ComposeLoader.load(
                        files.input(terminal.environment(), new ExistingStacks(api::connect), diagnostics), diagnostics)
                : null;
    }

    /** Returns the name for the API. Of several services' records of one directory, it prefers one with a backup. */
    public String resolve(String argument) throws IOException {
        String source = source(argument);
        if (!source.startsWith("/")) {
            return source;
        }
        Optional<String> ofProject = ofProject(source);
        if (ofProject.isPresent()) {
            return ofProject.get();
        }
        List<VolumeDetails> found = records(source);
        if (found.stream().map(VolumeDetails::ownerId).distinct().count() > 1) {
            throw new IOException("host path " + argument
                    + " has different data on several nodes; use one of these names: "
                    + found.stream()
                            .map(volume -> JsonFields.printable(volume.name() + " (" + volume.ownerName() + ")"))
                            .collect(Collectors.joining(", ")));
        }
        return found.stream()
                .filter(volume -> volume.lastBackup() != null)
                .findFirst()
                .orElse(found.getFirst())
                .name();
    }

    /** Replaces each host path with the names of all its records. {@code NODE/PROJECT} stays as it is. */
    public List<String> expand(List<String> arguments) throws IOException {
        List<String> names = new ArrayList<>();
        for (String argument : arguments) {
            String source = QUALIFIED_PROJECT.matcher(argument).matches() ? argument : source(argument);
            if (source.startsWith("/")) {
                Optional<String> ofProject = ofProject(source);
                names.addAll(
                        ofProject.isPresent()
                                ? List.of(ofProject.get())
                                : records(source).stream()
                                        .map(VolumeDetails::name)
                                        .toList());
            } else {
                names.add(source);
            }
        }
        return names;
    }

    /** Returns the name of a host path that is backed up with a project, unless a stack has it. */
    private Optional<String> ofProject(String path) throws IOException {
        if (!allRecords(path).isEmpty()) {
            return Optional.empty();
        }
        List<String> names;
        try {
            names = Stream.ofNullable(api.call(BackupRoutes.STATUS.at()).apps())
                    .flatMap(List::stream)
                    .flatMap(app -> app.projectData().stream())
                    .filter(data -> data.source().equals(MountLabels.normalized(path)))
                    .map(BackupOverview.ProjectData::name)
                    .toList();
        } catch (ApiStatusException _) {
            // Only administrators see the backups of projects.
            return Optional.empty();
        }
        if (names.size() > 1) {
            throw new IOException("several projects have backups of " + path + "; use one of these names: "
                    + JsonFields.printable(String.join(", ", names)));
        }
        return names.stream().findFirst();
    }

    private List<VolumeDetails> allRecords(String path) throws IOException {
        return api.call(VolumeRoutes.LIST.at().withQuery(new ClusterVolumeList.Query(true, false))).volumes().stream()
                .filter(volume -> volume.hostPath().equals(MountLabels.normalized(path)))
                .toList();
    }

    /** The records of removed services count only if there is no other. */
    private List<VolumeDetails> records(String path) throws IOException {
        List<VolumeDetails> found = allRecords(path);
        if (found.isEmpty()) {
            throw new IOException("host path " + path
                    + " is not in \"skep volume ls\"; to back it up, copy and move it like a volume,"
                    + " deploy its service with the label " + SkepLabel.DATA_MOUNTS.key()
                    + "=TARGET, where TARGET is its path in the container");
        }
        List<VolumeDetails> used =
                found.stream().filter(volume -> !volume.services().isEmpty()).toList();
        return used.isEmpty() ? found : used;
    }
}

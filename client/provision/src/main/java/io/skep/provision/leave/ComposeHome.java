package io.skep.provision.leave;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.compose.file.ComposeFiles;
import io.skep.compose.file.ProjectIdentity;
import io.skep.http.DockerSnapshot;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The place of a Compose project on its host.
 *
 * @param files the owner's Compose files, if any
 * @param shared whether another project has the same directory, and with it the same {@code .env}
 */
public record ComposeHome(String project, String directory, List<String> files, List<String> envFiles, boolean shared) {
    static final String DEFAULT_FILE = "compose.yaml";

    private static final String DIRECTORY_LABEL = DockerSnapshot.PROJECT_LABEL + ".working_dir";

    /**
     * Finds the directory of a stack on a host, or chooses a new one.
     *
     * @param adopted the containers of the host's projects at its adoption
     * @param given the directory that the user has named, or empty
     */
    static ComposeHome find(
            LeavingHost host, String stack, ClusterContents cluster, Map<String, List<JsonView>> adopted, String given)
            throws IOException {
        String project = ProjectIdentity.normalized(stack);
        JsonView former = adopted.getOrDefault(stack, List.of()).stream()
                .max(Comparator.comparing(container -> container.text("Created")))
                .orElse(JsonView.EMPTY);
        String formerDirectory = DockerSnapshot.label(former, DIRECTORY_LABEL);
        List<String> candidates = new ArrayList<>();
        cluster.servicesOf(stack)
                .forEach(service -> candidates.add(service.text("Spec", "Labels", SkepLabel.PROJECT_DIRECTORY.key())));
        candidates.add(formerDirectory);
        candidates.removeIf(path -> !path.startsWith("/"));
        candidates.removeAll(host.missing(candidates));
        String directory =
                !given.isEmpty() ? given : candidates.isEmpty() ? "/srv/compose/" + project : candidates.getFirst();
        boolean shared = cluster.services().stream()
                        .anyMatch(other -> !ClusterContents.stack(other).equals(stack)
                                && other.text("Spec", "Labels", SkepLabel.PROJECT_DIRECTORY.key())
                                        .equals(directory))
                || adopted.entrySet().stream()
                        .anyMatch(other -> !other.getKey().equals(stack)
                                && DockerSnapshot.label(other.getValue().getFirst(), DIRECTORY_LABEL)
                                        .equals(directory));
        List<String> files = paths(former, "config_files", directory);
        // The files of an earlier departure are those that .env names.
        String redirected = host.call("redirection", Map.of("DIRECTORY", directory));
        if (!redirected.isEmpty()) {
            return new ComposeHome(project, directory, List.of(directory + "/" + redirected), List.of(), shared);
        }
        List<String> standard = ComposeFiles.defaults(host.list(directory)::contains).stream()
                .map(name -> directory + "/" + name)
                .toList();
        // A project that was converted on its own is not among those of the host's adoption.
        JsonView labels = cluster.servicesOf(stack).stream()
                .map(service -> service.at("Spec", "Labels"))
                .filter(each -> each.text(SkepLabel.PROJECT_DIRECTORY.key()).equals(directory))
                .findFirst()
                .orElse(JsonView.EMPTY);
        List<String> converted = paths(labels.text(SkepLabel.PROJECT_FILES.key()), directory);
        List<String> variables = paths(labels.text(SkepLabel.PROJECT_ENV_FILES.key()), directory);
        if (!directory.equals(formerDirectory)
                && host.missing(converted).isEmpty()
                && host.missing(variables).isEmpty()) {
            return new ComposeHome(project, directory, converted.isEmpty() ? standard : converted, variables, shared);
        }
        if (!directory.equals(formerDirectory) || !host.missing(files).isEmpty()) {
            return new ComposeHome(project, directory, standard, List.of(), shared);
        }
        // A project with the standard files may have got an override file since.
        boolean named = !standard.containsAll(files)
                || cluster.servicesOf(stack).stream()
                        .anyMatch(service -> service.has("Spec", "Labels", SkepLabel.PROJECT_FILES.key()));
        return new ComposeHome(
                project, directory, named ? files : standard, paths(former, "environment_file", directory), shared);
    }

    private static List<String> paths(JsonView container, String label, String directory) {
        return paths(DockerSnapshot.label(container, DockerSnapshot.PROJECT_LABEL + "." + label), directory);
    }

    private static List<String> paths(String list, String directory) {
        return Stream.of(list.split(",", -1))
                .filter(path -> !path.isEmpty())
                .map(path -> MountLabels.normalized(path.startsWith("/") ? path : directory + "/" + path))
                .toList();
    }

    String staging() {
        return directory + "/.skep-leave-" + project;
    }
}

package io.skep.cli.compose;

import io.skep.common.text.ShellWords;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.file.ComposeInput;
import io.skep.compose.file.ComposeLoader;
import io.skep.compose.file.Diagnostics;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import io.skep.http.DockerSnapshot;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/** Keeps {@code skep compose} from starting a second copy of a project of Docker Compose, or from reporting on none. */
final class ComposeProjectGuard {
    private ComposeProjectGuard() {}

    /**
     * Fails if Docker Compose runs the session's project on the connected node, and there is no stack. Stopped
     * containers get a warning: a deployment beside them may be meant to replace them.
     */
    static void check(ComposeSession session) throws IOException {
        String name;
        List<String> states;
        try {
            Diagnostics diagnostics = new Diagnostics();
            ComposeInput input = session.input(diagnostics);
            name = ComposeLoader.name(input, diagnostics);
            states = containerStates(session.api(), name, input.files().absolute("."));
            if (states.isEmpty() || hasStack(session.api(), name)) {
                return;
            }
        } catch (IOException _) {
            // The verb meets the same failure and words it, unless it needs neither the files nor this permission.
            return;
        }
        String text = "project " + name + " belongs to Docker Compose, which has its containers on this node,"
                + " and skep compose is for stacks; keep using docker compose or skep app, or turn it into a stack with:"
                + " skep cluster adopt --project " + ShellWords.quote(name);
        if (states.stream().anyMatch(state -> state.matches("running|paused|restarting"))) {
            throw new IOException(text);
        }
        session.terminal().err().println("Warning: " + text);
    }

    private static List<String> containerStates(StackApi api, String name, String directory) throws IOException {
        List<String> labels = List.of(DockerSnapshot.PROJECT_LABEL + "=" + name, "com.docker.compose.oneoff=False");
        return api.list("/containers/json" + ApiRequest.filters(Map.of("label", labels)) + "&all=1").stream()
                .filter(container -> !container.has("Labels", "com.docker.swarm.task.id")
                        && isSameDirectory(
                                container.text("Labels", DockerSnapshot.PROJECT_LABEL + ".working_dir"), directory))
                .map(container -> container.text("State"))
                .toList();
    }

    /** Compose records the path as the shell had it, with any symbolic links. */
    private static boolean isSameDirectory(String recorded, String directory) {
        try {
            return !recorded.isEmpty() && Files.isSameFile(Path.of(recorded), Path.of(directory));
        } catch (IOException | InvalidPathException _) {
            return false;
        }
    }

    private static boolean hasStack(StackApi api, String name) throws IOException {
        try {
            return !api.list("services", name).isEmpty();
        } catch (ApiStatusException _) {
            // A worker cannot tell.
            return false;
        }
    }
}

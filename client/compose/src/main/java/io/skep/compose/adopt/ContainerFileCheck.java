package io.skep.compose.adopt;

import io.skep.common.json.JsonView;
import io.skep.common.volume.MountLabels;
import io.skep.compose.deploy.SpecEdits;
import io.skep.compose.spec.StackModel;
import java.io.IOException;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/** Finds the files that a container sees, and that a new one with the same mounts would not. */
record ContainerFileCheck(ProjectShell shell, ObservedService service, ProjectReport report) {
    /** A target with a symbolic link is not in mountinfo, and would resolve outside the container. */
    private static final String SOURCE = """
            if [ ! -e "$SOURCE" ]; then
              echo missing
            elif [ -d "$SOURCE" ] && cut -d ' ' -f 5 "/proc/$PID/mountinfo" 2>/dev/null | grep -qxF "$TARGET" &&
              [ -d "/proc/$PID/root$TARGET" ] && ! [ "$SOURCE" -ef "/proc/$PID/root$TARGET" ]; then
              echo replaced
            fi
            """;

    void run(StackModel stack) throws IOException {
        String pid = String.valueOf(service.container().number("State", "Pid"));
        Set<String> provided = new HashSet<>();
        for (JsonView mount : service.container().list("Mounts")) {
            provided.add(ContainerMountKeys.target(mount));
            if (mount.text("Type").equals("bind")) {
                checkSource(mount.text("Source"), ContainerMountKeys.target(mount), pid);
            }
        }
        stack.services().stream()
                .filter(each -> each.name().equals(service.name()))
                .flatMap(
                        each -> new JsonView(each.spec()).list(SpecEdits.TASK, SpecEdits.CONTAINER, "Secrets").stream())
                .forEach(secret -> provided.add(secret.text("File", "Name").replaceFirst("^(?!/)", "/run/secrets/")));
        shell.run("ls \"/proc/$PID/root/run/secrets\" 2>/dev/null || true\n", Map.of("PID", pid))
                .lines()
                .map(name -> "/run/secrets/" + name)
                .filter(path -> provided.stream().noneMatch(target -> MountLabels.overlap(path, target)))
                .forEach(
                        path -> report.omits(
                                "service " + service.key() + " has " + path
                                        + ", which no mount or Compose file provides; unless its image does, the new container lacks it"));
    }

    private void checkSource(String source, String target, String pid) throws IOException {
        String problem = shell.run(SOURCE, Map.of("SOURCE", source, "TARGET", target, "PID", pid))
                .strip();
        if (problem.isEmpty() || (problem.equals("replaced") && source.matches("/(dev|proc|sys|run|var/run)(/.*)?"))) {
            return;
        }
        String text = "service " + service.key() + " mounts " + source + ", which "
                + (problem.equals("missing")
                        ? "no longer exists"
                        : "is no longer the directory that its container uses");
        if (service.runs()) {
            report.blocker(
                    text
                            + ", so it would start without its data; put the data back there, or recreate the service with Docker Compose where the data is");
        } else {
            report.differs(text + "; put its data there before you start it");
        }
    }
}

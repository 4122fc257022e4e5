package io.skep.cli.compose;

import io.skep.compose.file.ComposeProject;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep compose restart}: replaces containers, with the present content of their mounted files. */
@Command(
        name = "restart",
        description = {
            "Restart services, with the edits of their mounted files.",
            "Edits of the Compose file need skep compose up."
        },
        footer = "skep compose restart web")
final class ComposeRestartCommand extends ComposeVerb {
    @Parameters(paramLabel = "SERVICE", description = "Service (default: all)")
    private List<String> names = new ArrayList<>();

    @Option(
            names = {"-t", "--timeout"},
            paramLabel = "SECONDS",
            description = "Time until a container is killed (default: its stop_grace_period)")
    private @Nullable Integer timeout;

    @Option(names = "--no-deps", description = "Do not restart the services that depend on these with restart: true")
    private boolean noDependents;

    @Override
    boolean supportsDryRun() {
        return true;
    }

    @Override
    int run(ComposeSession session) throws IOException, InterruptedException {
        List<String> keys =
                noDependents || names.isEmpty() || !session.hasFiles() ? names : withDependents(session.project(names));
        new ProjectStart(session, keys, SelectedServices.of(session, keys), timeout, 0).restart();
        return 0;
    }

    private List<String> withDependents(ComposeProject project) {
        List<String> keys = new ArrayList<>(names);
        for (int i = 0; i < keys.size(); i++) {
            String restarted = keys.get(i);
            project.services().forEach((key, service) -> {
                boolean follows =
                        service.get("depends_on").get(restarted).get("restart").flag()
                                || service.get("network_mode").text().equals("service:" + restarted);
                if (follows && !keys.contains(key)) {
                    keys.add(key);
                }
            });
        }
        return keys;
    }
}

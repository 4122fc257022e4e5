package io.skep.cli.app;

import io.skep.apitypes.app.ProjectSummary;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.logs.LogSearchOptions;
import io.skep.common.container.ProjectMember;
import io.skep.http.ApiClient;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep app logs}. */
@Command(
        name = "logs",
        description = {
            "Print, search or follow the logs of an app.",
            "They include the containers that were recreated or removed in the last 14 days."
        },
        footer = {"skep app logs -f photos", "skep app logs --since 3d --grep timeout photos db"},
        mixinStandardHelpOptions = true)
final class AppLogsCommand implements Callable<Integer> {
    private final CommandContext raw;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private LogSearchOptions options = new LogSearchOptions();

    @Parameters(index = "0", paramLabel = "APP", description = NamedApp.HELP)
    private String name = "";

    @Parameters(index = "1..*", paramLabel = "SERVICE", description = "Its services (default: all)")
    private List<String> services = new ArrayList<>();

    AppLogsCommand(CommandContext raw) {
        this.raw = raw;
    }

    @Override
    public Integer call() throws IOException {
        try (ApiClient api = daemon.reusingApi()) {
            Optional<NamedApp> app = NamedApp.lookUp(api, name);
            if (app.isEmpty()) {
                printRemoved(api);
            } else if (app.get() instanceof NamedApp.OfProject(ProjectSummary project)) {
                String own =
                        project.standalone() ? project.containers().getFirst().service() : project.name();
                options.printProject(
                        raw, api, ProjectMember.logName(own, project.standalone()), project.nodeId(), services);
            } else {
                options.printStack(raw, api, name, services);
            }
        }
        return CommandLine.ExitCode.OK;
    }

    /** Only the nodes know what kind of app a removed one was. */
    private void printRemoved(ApiClient api) throws IOException {
        int slash = name.lastIndexOf('/');
        for (boolean standalone : List.of(false, true)) {
            try {
                options.printProject(
                        raw,
                        api,
                        ProjectMember.logName(name.substring(slash + 1), standalone),
                        name.substring(0, Math.max(0, slash)),
                        services);
                return;
            } catch (ApiStatusException e) {
                if (e.status() != 404 && e.status() != 403) {
                    throw e;
                }
            }
        }
        try {
            options.printStack(raw, api, name, services);
        } catch (ApiStatusException e) {
            throw e.status() == 404
                    ? new IOException("no such app, and no kept logs: " + name + "; see: skep app ls", e)
                    : e;
        }
    }
}

package io.skep.cli.app;

import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.None;
import io.skep.apitypes.app.AppRoutes;
import io.skep.apitypes.app.AppSummary;
import io.skep.apitypes.app.ProjectSummary;
import io.skep.apitypes.app.ProjectSummary.ServiceSelection;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.ToIntFunction;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep app start}, {@code stop} and {@code restart}. */
abstract class AppLifecycleCommand implements Callable<Integer> {
    private final CommandContext terminal;
    private final ToIntFunction<List<String>> skep;
    private final ApiRoute<ServiceSelection, None, None> route;
    private final String verb;
    private final String result;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(index = "0", paramLabel = "APP", description = NamedApp.HELP)
    private String name = "";

    @Parameters(index = "1..*", paramLabel = "SERVICE", description = "Its services (default: all)")
    private List<String> services = new ArrayList<>();

    private AppLifecycleCommand(
            CommandContext terminal,
            ToIntFunction<List<String>> skep,
            ApiRoute<ServiceSelection, None, None> route,
            String verb,
            String result) {
        this.terminal = terminal;
        this.skep = skep;
        this.route = route;
        this.verb = verb;
        this.result = result;
    }

    @Override
    public final Integer call() throws IOException {
        return switch (NamedApp.find(daemon.api(), name)) {
            case NamedApp.OfServices(AppSummary app) -> {
                List<String> selection = app.stack() ? List.of("--project-name=" + name, "--") : List.of("--", name);
                yield skep.applyAsInt(Stream.of(List.of(verb), daemon.options(), selection, services)
                        .flatMap(List::stream)
                        .toList());
            }
            case NamedApp.OfProject(ProjectSummary project) -> {
                daemon.api().call(route.at(project.nodeId(), project.name()).withQuery(new ServiceSelection(services)));
                terminal.out()
                        .println((services.isEmpty() ? project.reference() : String.join(", ", services)) + ": "
                                + result);
                yield CommandLine.ExitCode.OK;
            }
        };
    }

    @Command(
            name = "start",
            description = "Start an app, or some of its services with their dependencies.",
            footer = "skep app start photos",
            mixinStandardHelpOptions = true)
    static final class Start extends AppLifecycleCommand {
        Start(CommandContext terminal, ToIntFunction<List<String>> skep) {
            super(terminal, skep, AppRoutes.START, "start", "started");
        }
    }

    @Command(
            name = "stop",
            description = {
                "Stop an app, or some of its services.",
                "A project is stopped as by Docker Compose, so a container with the restart policy always starts again at boot."
            },
            footer = "skep app stop photos",
            mixinStandardHelpOptions = true)
    static final class Stop extends AppLifecycleCommand {
        Stop(CommandContext terminal, ToIntFunction<List<String>> skep) {
            super(terminal, skep, AppRoutes.STOP, "stop", "stopped");
        }
    }

    @Command(
            name = "restart",
            description = {
                "Restart an app, or some of its services.",
                "A project keeps its containers, so changes to its Compose file have no effect."
            },
            footer = "skep app restart photos",
            mixinStandardHelpOptions = true)
    static final class Restart extends AppLifecycleCommand {
        Restart(CommandContext terminal, ToIntFunction<List<String>> skep) {
            super(terminal, skep, AppRoutes.RESTART, "restart", "restarted");
        }
    }
}

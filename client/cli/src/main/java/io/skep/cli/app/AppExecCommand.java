package io.skep.cli.app;

import io.skep.apitypes.app.AppSummary;
import io.skep.apitypes.app.ProjectSummary;
import io.skep.cli.command.CommandContext;
import io.skep.cli.container.ExecOptions;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.service.ServiceResolver;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep app exec}. */
@Command(
        name = "exec",
        description = {
            "Run a command, or a shell, in a running container of an app.",
            "It exits with the command's exit code."
        },
        footer = {"skep app exec photos web", "skep app exec -T photos db pg_dump -U postgres"},
        mixinStandardHelpOptions = true)
final class AppExecCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private ExecOptions exec = new ExecOptions();

    @Parameters(index = "0", paramLabel = "APP", description = NamedApp.HELP)
    private String name = "";

    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "SERVICE",
            description = "Its service; optional for a shell in an app that has only one")
    private String service = "";

    @Parameters(index = "2..*", paramLabel = "COMMAND", description = "Command and arguments (default: bash, or sh)")
    private List<String> command = new ArrayList<>();

    AppExecCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        daemon.surviveInterrupts();
        try (ApiClient api = daemon.reusingApi()) {
            return switch (NamedApp.find(api, name)) {
                case NamedApp.OfProject(ProjectSummary project) ->
                    exec.runIn(
                            terminal, api, "/containers/" + container(project).id(), command);
                case NamedApp.OfServices(AppSummary app) -> {
                    String prefix = app.stack() ? name + "_" : "";
                    String chosen = choose(app.services().stream()
                            .map(each -> each.startsWith(prefix) ? each.substring(prefix.length()) : each)
                            .toList());
                    ServiceResolver resolver = new ServiceResolver(api, app.stack() ? name : null);
                    yield exec.run(terminal, api, resolver, resolver.resolve(chosen), command);
                }
            };
        }
    }

    private ProjectSummary.Member container(ProjectSummary project) throws IOException {
        String chosen = choose(project.containers().stream()
                .map(ProjectSummary.Member::service)
                .distinct()
                .toList());
        return project.containers().stream()
                .filter(each -> each.service().equals(chosen) && exec.index().orElse(each.number()) == each.number())
                .min(Comparator.comparing(ProjectSummary.Member::state))
                .orElseThrow(() ->
                        new IOException("service " + chosen + " has no such container; see: skep app ps " + name));
    }

    private String choose(List<String> services) throws IOException {
        if (service.isEmpty() ? services.size() != 1 : !services.contains(service)) {
            throw new IOException((service.isEmpty()
                            ? "app " + name + " has several services"
                            : "app " + name + " has no service " + service)
                    + "; name one of " + String.join(", ", services));
        }
        return service.isEmpty() ? services.getFirst() : service;
    }
}

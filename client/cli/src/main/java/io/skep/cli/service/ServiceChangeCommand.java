package io.skep.cli.service;

import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.ApiCommand;
import io.skep.cli.engine.ApiObjects;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;

/** The base of the commands that change a service's spec and wait for its tasks. */
abstract class ServiceChangeCommand extends ApiCommand {
    @Mixin
    private ProjectOptions project = new ProjectOptions();

    @Mixin
    private TaskWaitOptions wait = new TaskWaitOptions();

    ServiceChangeCommand(CommandContext terminal) {
        super(terminal);
    }

    final ServiceTarget resolve(ApiClient api, String name) throws IOException {
        return project.resolver(terminal, api).resolve(name);
    }

    /** Sends the change, or a rollback for null. */
    final void submit(ApiClient api, ServiceTarget target, String registryAuth, ApiObjects.@Nullable SpecChange change)
            throws IOException, InterruptedException {
        boolean rollback = change == null;
        Set<String> earlier = TaskProgress.taskIds(api, target.name());
        List<String> warnings = ApiObjects.update(
                        api,
                        ApiObjects.path("service", target.name()),
                        rollback ? "&rollback=previous" : "",
                        registryAuth,
                        change == null ? service -> service.fields("Spec") : change)
                .strings("Warnings");
        api.withoutConfirmed(warnings).forEach(warning -> terminal.err().println("WARNING: " + warning));
        wait.await(
                terminal,
                List.of(target.name()),
                rollback ? "rolling back" : "updating",
                name -> TaskProgress.ofStart(api, name, earlier, rollback));
    }
}

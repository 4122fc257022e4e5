package io.skep.cli.service;

import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.ApiCommand;
import io.skep.cli.engine.ApiObjects;
import io.skep.cli.stack.StackOutput;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.DeployFailedException;
import io.skep.compose.deploy.DiffRedactor;
import io.skep.compose.deploy.SpecDiff;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackChange;
import io.skep.compose.deploy.StackDeployer;
import io.skep.compose.deploy.StackPlan;
import io.skep.dashboard.report.CommandPlan;
import io.skep.dashboard.report.MayLoseData;
import io.skep.http.ApiClient;
import io.skep.http.ApiStatusException;
import io.skep.http.JsonText;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The base of the commands that change a service's spec and wait for its tasks. */
abstract class ServiceChangeCommand extends ApiCommand {
    @Mixin
    private ProjectOptions project = new ProjectOptions();

    @Mixin
    private TaskWaitOptions wait = new TaskWaitOptions();

    @Option(names = "--dry-run", description = "Show the changes to the spec, and make none")
    private boolean dryRun;

    ServiceChangeCommand(CommandContext terminal) {
        super(terminal);
    }

    final ServiceTarget resolve(ApiClient api, String name) throws IOException {
        return project.resolver(terminal, api).resolve(name);
    }

    private void preview(ServiceTarget target, ApiObjects.@Nullable SpecChange change) throws IOException {
        JsonView service = target.service();
        if (change == null && !service.has("PreviousSpec")) {
            throw new IOException("service " + target.name() + " does not have a previous spec");
        }
        // Through JSON, so that equal numbers have one type.
        JsonView after = change == null
                ? service.at("PreviousSpec")
                : JsonView.read(
                        JsonText.compactWithoutNulls(change.apply(service)).getBytes(StandardCharsets.UTF_8));
        List<StackChange.Field> fields = SpecDiff.between(service.at("Spec"), after).stream()
                // The daemon omits an empty list.
                .filter(field -> !(field.before().isEmpty() && field.after().equals("[]")))
                .toList();
        DiffRedactor redactor = new DiffRedactor(List.of(), Map.of());
        terminal.present(
                new CommandPlan.SpecChange(
                        target.name(),
                        change == null,
                        fields.stream().map(redactor::redact).toList(),
                        this instanceof MayLoseData risky ? risky.losses() : List.of()),
                ServiceChangeCommand::lines);
    }

    private static List<String> lines(CommandPlan.SpecChange plan) {
        String title = "Would " + (plan.rollback() ? "roll back " : "update ") + plan.service()
                + (plan.fields().isEmpty() ? ", with the same spec" : ":");
        return Stream.concat(Stream.of(title), plan.fields().stream().map(field -> "  " + StackOutput.describe(field)))
                .toList();
    }

    /** Sends the change, or a rollback for null. */
    final void submit(ApiClient api, ServiceTarget target, String registryAuth, ApiObjects.@Nullable SpecChange change)
            throws IOException, InterruptedException {
        if (dryRun) {
            preview(target, change);
            return;
        }
        boolean rollback = change == null;
        Set<String> earlier = TaskProgress.taskIds(api, List.of(target));
        List<String> warnings = ApiObjects.update(
                        api,
                        ApiObjects.path("service", target.name()),
                        rollback ? "&rollback=previous" : "",
                        registryAuth,
                        change == null ? service -> service.fields("Spec") : change)
                .strings("Warnings");
        api.withoutConfirmed(warnings).forEach(terminal::warn);
        wait.await(
                terminal,
                List.of(target.name()),
                rollback ? "rolling back" : "updating",
                name -> TaskProgress.ofStart(api, name, earlier, rollback));
    }

    /** Sends the change as a deployment by the stack's policy. */
    final void deploy(ApiClient api, ServiceTarget target, String registryAuth, ApiObjects.SpecChange change)
            throws IOException, InterruptedException {
        try (StackApi stacks = stackApi()) {
            if (dryRun) {
                submit(api, target, registryAuth, change);
                return;
            }
            JsonView service = api.get(ApiObjects.path("service", target.name()));
            StackOutput output = new StackOutput(terminal);
            try {
                new StackDeployer(stacks, output::print)
                        .deploy(
                                StackPlan.ofService(service, change.apply(service), registryAuth),
                                new StackDeployer.Submission(StackDeployer.Kind.PLAIN),
                                wait.forDeployment(terminal, output::print));
            } catch (DeployFailedException e) {
                throw output.explain(e);
            } catch (ApiStatusException e) {
                if (e.status() != 501) {
                    throw e;
                }
                // A Docker Engine has no deployments.
                submit(api, target, registryAuth, change);
            }
        }
    }
}

package io.skep.cli.stack;

import io.skep.cli.command.CommandContext;
import io.skep.compose.deploy.DeployOptions;
import io.skep.compose.deploy.ExistingStacks;
import io.skep.compose.deploy.RegistryLogins;
import io.skep.compose.deploy.ServiceSelection;
import io.skep.compose.deploy.ShippingOptions;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackPlan;
import io.skep.compose.deploy.StackPlanner;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.ship.ProjectDigestCache;
import io.skep.compose.spec.StackModel;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;

/** Finds the services whose containers a deployment of the project's files would change. */
public final class UndeployedEdits {
    /** The differences that a container does not notice. */
    private static final Pattern PASSIVE =
            Pattern.compile("(Mode|Labels|Tasks|Job|RegistryAuth|UpdateStatus|UpdateConfig|RollbackConfig)(\\..*)?");

    private UndeployedEdits() {}

    /** Returns those of the full names. Files that are absent, invalid or of another stack give none. */
    public static List<String> find(
            CommandContext terminal, ApiClient daemon, StackFileOptions files, List<String> services) {
        Diagnostics unreported = new Diagnostics();
        try (StackApi api = new StackApi(daemon::connect)) {
            if (!terminal.isLocal() || !files.exist(terminal.environment())) {
                return List.of();
            }
            ComposeProject project =
                    files.load(terminal.environment(), new ExistingStacks(daemon::connect), services, unreported);
            StackModel stack =
                    ServiceSelection.only(files.convert(api, project, List.of(), unreported), Set.copyOf(services));
            ShippingOptions shipping = new ShippingOptions(
                    ShippingOptions.DEFAULT_BYTES_MAX,
                    terminal.clock(),
                    _ -> {},
                    false,
                    ProjectDigestCache.directory(terminal.environment()));
            DeployOptions options =
                    new DeployOptions(false, DeployOptions.Resolve.NEVER, RegistryLogins.NONE, shipping);
            return new StackPlanner(api, stack, options, unreported)
                    .planBeforeBuilds().services().stream()
                            .filter(step -> step.change().fields().stream()
                                    .anyMatch(field ->
                                            !PASSIVE.matcher(field.path()).matches()))
                            .map(StackPlan.ServiceStep::name)
                            .toList();
        } catch (IOException _) {
            return List.of();
        }
    }
}

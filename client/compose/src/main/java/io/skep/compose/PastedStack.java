package io.skep.compose;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.compose.deploy.DeployOptions;
import io.skep.compose.deploy.RegistryLogins;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackDeployer;
import io.skep.compose.deploy.StackDiff;
import io.skep.compose.deploy.StackPlan;
import io.skep.compose.deploy.StackPlanner;
import io.skep.compose.file.ComposeInput;
import io.skep.compose.file.ComposeLoader;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.ComposeSource;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.MemoryProjectFiles;
import io.skep.compose.legacy.ClientSideEngine;
import io.skep.compose.spec.BindOptions;
import io.skep.compose.spec.DeployedStack;
import io.skep.compose.spec.RelativeBinds;
import io.skep.compose.spec.StackConverter;
import io.skep.compose.spec.StackModel;
import io.skep.http.EngineConnection;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * A stack from a text, such as one pasted into the dashboard. It has no access to this computer's files, variables or
 * registry logins, and builds nothing. Both methods throw {@link io.skep.compose.file.ComposeException}, before any
 * change, if the text is invalid or the cluster rejects it.
 *
 * @param files the files that the text may refer to, by relative path
 * @param pinDirectories whether relative directories become pinned volumes
 */
public record PastedStack(
        String name,
        String yaml,
        Map<String, String> variables,
        Map<String, byte[]> files,
        Set<String> ignoredKeys,
        boolean pinDirectories,
        boolean prune) {
    /** Returns what {@link #deploy} would change. */
    public StackDiff diff(EngineConnection.Dialer dialer) throws IOException {
        return run(dialer, false);
    }

    /** Submits the changes and returns them, without waiting for tasks. */
    public StackDiff deploy(EngineConnection.Dialer dialer) throws IOException {
        return run(dialer, true);
    }

    private StackDiff run(EngineConnection.Dialer dialer, boolean apply) throws IOException {
        Diagnostics diagnostics = new Diagnostics();
        ComposeInput input = new ComposeInput(
                name,
                List.of(new ComposeSource("compose.yaml", yaml.getBytes(UTF_8))),
                new MemoryProjectFiles(files),
                List.of(),
                variables,
                Set.of(),
                ignoredKeys);
        ComposeProject project = ComposeLoader.load(input, diagnostics);
        BindOptions binds = new BindOptions(pinDirectories ? RelativeBinds.VOLUME : RelativeBinds.CONFIG, Set.of());
        try (StackApi api = new StackApi(dialer)) {
            DeployedStack deployed = StackPlanner.deployed(api, project.name());
            // Redeploying the file exported from a "docker stack deploy" stack must change nothing.
            StackModel stack =
                    deployed.withoutNewMountLabels(StackConverter.convert(project, binds, deployed, diagnostics));
            stack.services().stream()
                    .filter(service -> service.build() != null)
                    .forEach(service -> diagnostics.note(
                            service.origin().get("build"), "has no effect here; skep stack deploy builds images"));
            DeployOptions options = new DeployOptions(prune, DeployOptions.Resolve.ALWAYS, RegistryLogins.NONE);
            StackPlan plan = new StackPlanner(api, stack, options, diagnostics).plan(Map.of());
            plan.widenings().forEach(warning -> diagnostics.warning(stack.origin(), warning));
            if (apply) {
                new StackDeployer(api, new ClientSideEngine(api, _ -> {}), _ -> {}).apply(plan);
            }
            return new StackDiff(plan.changes(), diagnostics.all());
        }
    }
}

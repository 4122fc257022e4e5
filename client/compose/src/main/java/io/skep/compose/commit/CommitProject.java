package io.skep.compose.commit;

import io.skep.compose.file.ComposeFiles;
import io.skep.compose.file.ComposeInput;
import io.skep.compose.file.ComposeLoader;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.ComposeSource;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.ProjectIdentity;
import io.skep.compose.file.ProjectPaths;
import io.skep.compose.sops.SopsDecryptor;
import io.skep.compose.spec.BindOptions;
import io.skep.compose.spec.DeployedStack;
import io.skep.compose.spec.RelativeBinds;
import io.skep.compose.spec.Shipment;
import io.skep.compose.spec.StackConverter;
import io.skep.compose.spec.StackModel;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** The Compose project in a checkout. Nothing in it comes from this node's other files or its environment. */
record CommitProject(ComposeProject project, CheckoutFiles files) {
    static final String ENV_FILE = "--env-file";

    /**
     * Reads the project.
     *
     * @param path a directory or a Compose file in the checkout
     * @param composeFiles relative to that directory; without any, {@code COMPOSE_FILE} or the defaults apply
     * @param envFile variables that override those of the project's {@code .env}
     */
    static CommitProject load(
            String stack,
            Path checkout,
            String path,
            List<String> composeFiles,
            byte[] envFile,
            SopsDecryptor sops,
            ProjectIdentity.Stacks stacks,
            Diagnostics diagnostics)
            throws IOException {
        Map<String, String> environment = new HashMap<>(ComposeLoader.parseVariables(
                new ComposeSource(ENV_FILE, sops.decrypt(ENV_FILE, envFile)), diagnostics));
        // Unset, it would turn the common ${PWD}/data into a path on the nodes.
        environment.putIfAbsent("PWD", ".");
        CheckoutFiles repository = new CheckoutFiles(checkout, ".", sops);
        String relative = ProjectPaths.resolve(".", path);
        List<String> paths = new ArrayList<>();
        String directory = relative;
        if (Files.isRegularFile(repository.resolve(path))) {
            paths.add(relative);
            directory = repository.directoryOf(relative);
        }
        List<String> names = composeFiles;
        if (paths.isEmpty() && names.isEmpty()) {
            CheckoutFiles start = new CheckoutFiles(checkout, directory, sops);
            environment = ComposeFiles.variables(start, List.of(), environment, diagnostics);
            names = unnamedFiles(stack, stacks, start, environment);
        }
        for (String name : names) {
            paths.add(ProjectPaths.resolve(directory, name));
        }
        List<ComposeSource> sources = new ArrayList<>();
        for (String file : paths) {
            sources.add(new ComposeSource(repository.describe(file), repository.readDecrypted(file)));
        }
        CheckoutFiles files = new CheckoutFiles(checkout, repository.directoryOf(paths.getFirst()), sops);
        return new CommitProject(
                ComposeLoader.load(
                        new ComposeInput(stack, sources, files, List.of(), environment, Set.of(), Set.of()),
                        diagnostics),
                files);
    }

    private static List<String> unnamedFiles(
            String stack, ProjectIdentity.Stacks stacks, CheckoutFiles directory, Map<String, String> variables)
            throws IOException {
        List<String> listed = ComposeFiles.listed(variables, ":");
        ComposeFiles.requireListed(directory, listed);
        List<String> names = listed.isEmpty()
                ? ProjectIdentity.choose(directory, _ -> List.of(stack), stacks).files()
                : listed;
        if (names.isEmpty()) {
            throw new IOException("the commit has no compose.yaml or docker-compose.yml in \"" + directory.describe(".")
                    + "\"; add one, or follow the stack with another --path");
        }
        return names;
    }

    /** Converts the project, and checks the paths that the deployment opens by itself. */
    StackModel convert(DeployedStack deployed, Diagnostics diagnostics) throws IOException {
        StackModel stack =
                StackConverter.convert(project, new BindOptions(RelativeBinds.SHIP, Set.of()), deployed, diagnostics);
        for (Shipment shipment : stack.shipments()) {
            try {
                var _ = files.resolve(shipment.path());
            } catch (IOException e) {
                diagnostics.error(shipment.origin(), String.valueOf(e.getMessage()));
            }
        }
        diagnostics.requireNoErrors();
        return stack;
    }

    /** Returns the inputs of the stack's builds, by the name of their service. */
    Map<String, BuildInputs> builds(StackModel stack, Diagnostics diagnostics) throws IOException {
        Map<String, BuildInputs> builds = new HashMap<>();
        for (StackModel.Service service : stack.services()) {
            if (service.build() != null) {
                builds.put(
                        service.name(), BuildInputs.read(this, service.origin().get("build"), diagnostics));
            }
        }
        diagnostics.requireNoErrors();
        return builds;
    }
}

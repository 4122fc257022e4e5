package io.skep.compose.adopt;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.compose.deploy.DeployOptions;
import io.skep.compose.deploy.RegistryLogins;
import io.skep.compose.deploy.ServiceImage;
import io.skep.compose.deploy.SpecEdits;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackChange;
import io.skep.compose.deploy.StackPlan;
import io.skep.compose.deploy.StackPlanner;
import io.skep.compose.file.ComposeException;
import io.skep.compose.file.ComposeInput;
import io.skep.compose.file.ComposeLoader;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.Diagnostic;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.spec.BindOptions;
import io.skep.compose.spec.CommandSite;
import io.skep.compose.spec.DeployedStack;
import io.skep.compose.spec.RelativeBinds;
import io.skep.compose.spec.Shipment;
import io.skep.compose.spec.StackConverter;
import io.skep.compose.spec.StackModel;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;

/**
 * How a project's files on a node differ from its deployed stack, apart from image digests and placement.
 *
 * @param differences without secret values; empty if the files describe the stack
 * @param images the image name of each service, by its key; empty for one that is only built
 */
public record DeployedComparison(List<String> differences, Map<String, String> images) {
    /** The fields of a spec that do not affect a container. */
    private static final Pattern IRRELEVANT = Pattern.compile(
            "Job|Tasks|UpdateStatus|RegistryAuth|Labels|Placement.*"
                    + "|Labels\\.io\\.skep\\.(depends-on|near|project|binds|volumes|backup|data|compose|protect|proxy|update).*");

    /** The fields that a service gets from its networks, or from the label that replaces them. */
    private static final Pattern NETWORKING = Pattern.compile("Networks.*|Labels\\.io\\.skep\\.(network-mode|aliases)");

    /**
     * Compares, and changes nothing.
     *
     * @param files empty for the default ones
     */
    public static DeployedComparison of(
            ProjectShell shell,
            StackApi api,
            String nodeId,
            String stack,
            String directory,
            List<String> files,
            List<String> envFiles)
            throws IOException {
        try {
            ComposeInput input;
            try {
                input = new ProjectSources(new HostProjectFiles(shell, directory), files, envFiles)
                        .input(stack, Map.of());
            } catch (IOException e) {
                return new DeployedComparison(List.of(String.valueOf(e.getMessage())), Map.of());
            }
            return compareSupported(api, nodeId, input);
        } catch (ComposeException e) {
            return new DeployedComparison(
                    e.diagnostics().stream()
                            .filter(Diagnostic::isError)
                            .map(DeclaredProject::describe)
                            .toList(),
                    Map.of());
        } catch (UncheckedIOException e) {
            throw new IOException("failed to read the files of project " + stack + ": " + e.getMessage(), e);
        }
    }

    /** Leaves out the keys that no stack can have. Only Docker Compose can judge those, when it creates the project. */
    private static DeployedComparison compareSupported(StackApi api, String nodeId, ComposeInput input)
            throws IOException {
        DeployedStack deployed = StackPlanner.deployed(api, input.name());
        Set<String> joining = joiningOtherStacks(input, deployed);
        Set<String> ignored = new HashSet<>();
        joining.forEach(key -> ignored.add("services." + key + ".network_mode"));
        while (true) {
            try {
                return compare(
                        api,
                        nodeId,
                        new ComposeInput(
                                input.name(),
                                input.sources(),
                                input.files(),
                                input.variableFiles(),
                                input.environment(),
                                input.profiles(),
                                Set.copyOf(ignored)),
                        deployed,
                        joining);
            } catch (ComposeException e) {
                if (!ignored.addAll(e.diagnostics().stream()
                        .filter(finding -> finding.severity() == Diagnostic.Severity.UNSUPPORTED)
                        .map(Diagnostic::key)
                        .toList())) {
                    throw e;
                }
            }
        }
    }

    /** Returns the keys of the services that use another project's network, in the files and in the stack. */
    private static Set<String> joiningOtherStacks(ComposeInput input, DeployedStack deployed) throws IOException {
        Set<String> keys = new HashSet<>();
        ComposeLoader.loadValidParts(input, List.copyOf(deployed.specs().keySet()), new Diagnostics())
                .services()
                .forEach((key, service) -> {
                    String mode = deployed.specs()
                            .getOrDefault(serviceName(input, key), JsonView.EMPTY)
                            .text("Labels", SkepLabel.NETWORK_MODE.key());
                    if (service.get("network_mode").text().startsWith("container:")
                            && mode.startsWith("service:")
                            && !deployed.specs().containsKey(mode.substring("service:".length()))) {
                        keys.add(key);
                    }
                });
        return keys;
    }

    private static String serviceName(ComposeInput input, String key) {
        return input.name() + "_" + key.replace('.', '-');
    }

    private static DeployedComparison compare(
            StackApi api, String nodeId, ComposeInput input, DeployedStack deployed, Set<String> joining)
            throws IOException {
        Diagnostics diagnostics = new Diagnostics();
        ComposeProject project =
                ComposeLoader.load(input, List.copyOf(deployed.specs().keySet()), diagnostics);
        StackModel all = StackConverter.convert(
                project,
                new BindOptions(RelativeBinds.SHIP, Set.of(), new CommandSite(nodeId, List.of(), Map.of(), true)),
                deployed,
                diagnostics);
        Map<String, String> images = new TreeMap<>();
        project.services()
                .forEach((key, service) -> images.put(key, service.get("image").text()));
        List<String> differences = new ArrayList<>();
        all.shipments().stream()
                .filter(shipment -> shipment.kind() == Shipment.Kind.WRITABLE)
                .forEach(shipment ->
                        differences.add("the data of " + shipment.path() + " is in the volume " + shipment.volume()));
        deployed.earlier()
                .converted()
                .forEach(path ->
                        differences.add("the data of " + path.hostPath() + " is in the volume " + path.volume()));
        if (differences.isEmpty()) {
            Map<String, ServiceImage> pinned = new HashMap<>();
            for (StackModel.Service service : all.services()) {
                JsonView spec = deployed.specs().get(service.name());
                if (spec != null
                        && !service.image().isEmpty()
                        && !service.image().equals(spec.text("Labels", StackLabels.IMAGE))) {
                    differences.add("service " + service.name() + " has another image");
                }
                pinned.put(
                        service.name(),
                        new ServiceImage(
                                spec == null
                                        ? "localhost/new"
                                        : spec.text(SpecEdits.TASK, SpecEdits.CONTAINER, "Image"),
                                List.of()));
            }
            StackPlan plan = new StackPlanner(
                            api,
                            all,
                            new DeployOptions(true, DeployOptions.Resolve.NEVER, RegistryLogins.NONE),
                            diagnostics)
                    .plan(pinned);
            plan.removals().forEach(removal -> differences.add("service " + removal.name() + " is not in the files"));
            for (StackPlan.ServiceStep step : plan.changedServices()) {
                boolean joins =
                        joining.stream().anyMatch(key -> serviceName(input, key).equals(step.name()));
                describe(step, joins).ifPresent(differences::add);
            }
        }
        return new DeployedComparison(differences, images);
    }

    private static Optional<String> describe(StackPlan.ServiceStep step, boolean joinsOtherStack) {
        if (step.id().isEmpty()) {
            // The owner has never started it.
            return Optional.empty();
        }
        List<String> fields = step.change().fields().stream()
                .map(StackChange.Field::path)
                .filter(IRRELEVANT.asMatchPredicate().negate())
                .filter(path -> !joinsOtherStack || !NETWORKING.matcher(path).matches())
                .distinct()
                .toList();
        return fields.isEmpty()
                ? Optional.empty()
                : Optional.of("service " + step.name() + " differs in " + String.join(", ", fields));
    }
}

package io.skep.cli.service;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.DurationConverter;
import io.skep.cli.command.WideningOption;
import io.skep.cli.engine.ApiObjects;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.text.ByteSizes;
import io.skep.compose.deploy.DockerLogins;
import io.skep.compose.deploy.ServiceImage;
import io.skep.compose.deploy.SpecEdits;
import io.skep.dashboard.report.DataLoss;
import io.skep.dashboard.report.MayLoseData;
import io.skep.http.ApiClient;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.TypeConversionException;

/** {@code skep service update}: changes the settings that the fixes of {@code skep status} name. */
@Command(
        name = "update",
        description = {
            "Change a service's image, labels, placement or limits, or resume its paused update.",
            "In a stack, also change the Compose file, or the next deployment undoes it."
        },
        footer = "skep service update --limit-memory 1g shop_web",
        mixinStandardHelpOptions = true)
final class ServiceUpdateCommand extends ServiceChangeCommand implements MayLoseData {
    private static final String TASK = "TaskTemplate";

    @Parameters(paramLabel = "SERVICE", description = "Service name")
    private String name = "";

    @Option(names = "--image", paramLabel = "IMAGE", description = "Image to run")
    private @Nullable String image;

    @Option(names = "--with-registry-auth", description = "Send the credentials from skep registry login to the nodes")
    private boolean withRegistryAuth;

    @Option(names = "--force", description = "Replace the tasks even if nothing has changed")
    private boolean force;

    @Option(
            names = "--deploy",
            description = "Make the change as a deployment, with the copy and rollback of the stack's policy")
    private boolean deploy;

    @Option(names = "--publish-rm", paramLabel = "PORT", description = "TCP port of the container to stop publishing")
    private List<Long> removedPorts = new ArrayList<>();

    @Option(names = "--label-add", paramLabel = "KEY=VALUE", description = "Service label to set")
    private List<String> addedLabels = new ArrayList<>();

    @Option(names = "--label-rm", paramLabel = "KEY", description = "Service label to remove")
    private List<String> removedLabels = new ArrayList<>();

    @Option(names = "--constraint-add", paramLabel = "CONSTRAINT", description = "Placement constraint to add")
    private List<String> addedConstraints = new ArrayList<>();

    @Option(names = "--constraint-rm", paramLabel = "CONSTRAINT", description = "Placement constraint to remove")
    private List<String> removedConstraints = new ArrayList<>();

    @Option(
            names = "--replicas-max-per-node",
            paramLabel = "COUNT",
            description = "Maximum number of tasks on one node; 0 for no limit")
    private @Nullable Long replicasPerNode;

    @Option(
            names = "--limit-memory",
            paramLabel = "SIZE",
            converter = Size.class,
            description = "Memory limit; 0 for none")
    private @Nullable Long memoryLimit;

    @Option(names = "--reserve-memory", paramLabel = "SIZE", converter = Size.class, description = "Memory reservation")
    private @Nullable Long reservedMemory;

    @Option(names = "--reserve-cpu", paramLabel = "CPUS", description = "CPU reservation")
    private @Nullable Double reservedCpus;

    @Option(names = "--generic-resource-rm", paramLabel = "KIND", description = "Generic resource to stop reserving")
    private List<String> removedResources = new ArrayList<>();

    @Option(names = "--restart-condition", paramLabel = "CONDITION", description = "none, on-failure or any")
    private @Nullable String restartCondition;

    @Option(
            names = "--health-start-period",
            paramLabel = "DURATION",
            converter = DurationConverter.class,
            description = "Time in which failed health checks do not count")
    private @Nullable Duration startPeriod;

    @Option(
            names = "--update-delay",
            paramLabel = "DURATION",
            converter = DurationConverter.class,
            description = "Delay between the batches of an update")
    private @Nullable Duration updateDelay;

    @Mixin
    private WideningOption unusedYes = new WideningOption();

    ServiceUpdateCommand(CommandContext terminal) {
        super(terminal);
    }

    @Override
    public List<DataLoss> losses() {
        String disposable = SkepLabel.BACKUP_DISPOSABLE.key() + "=";
        Stream<DataLoss> paths = addedLabels.stream()
                .filter(label -> label.startsWith(disposable))
                .map(label ->
                        DataLoss.of(DataLoss.Kind.BACKUPS_OF_PATH, name).at(label.substring(disposable.length())));
        return Stream.concat(
                        paths, force ? Stream.of(DataLoss.of(DataLoss.Kind.CONTAINER_FILES, name)) : Stream.empty())
                .toList();
    }

    @Override
    protected void run(ApiClient api) throws IOException, InterruptedException {
        ServiceTarget target = resolve(api, name);
        String auth = withRegistryAuth
                ? new DockerLogins(terminal.environment())
                        .headerFor(
                                image != null ? image : target.service().text("Spec", TASK, "ContainerSpec", "Image"))
                : "";
        ServiceImage resolved = image == null ? null : resolveImage(api, image, auth);
        ApiObjects.SpecChange change = service -> changed(service, resolved);
        if (deploy) {
            deploy(api, target, auth, change);
        } else {
            submit(api, target, auth, change);
        }
    }

    private ServiceImage resolveImage(ApiClient api, String reference, String auth) throws IOException {
        try {
            return ServiceImage.resolve(api, reference, auth);
        } catch (ApiStatusException e) {
            terminal.warn("failed to resolve the digest of " + reference + ", so nodes may run different versions: "
                    + e.getMessage());
            return new ServiceImage(reference, List.of());
        }
    }

    private Map<String, Object> changed(JsonView service, @Nullable ServiceImage resolved) throws IOException {
        JsonView task = service.at("Spec", TASK);
        Map<String, Object> spec = SpecEdits.with(
                service.fields("Spec"), ApiObjects.labels(service, removedLabels, addedLabels), "Labels");
        if (resolved != null) {
            set(spec, resolved.reference(), TASK, "ContainerSpec", "Image");
            set(spec, resolved.platforms(), TASK, "Placement", "Platforms");
        }
        if (force) {
            set(spec, task.number("ForceUpdate") + 1, TASK, "ForceUpdate");
        }
        if (!addedConstraints.isEmpty() || !removedConstraints.isEmpty()) {
            set(spec, constraints(task), TASK, "Placement", "Constraints");
        }
        if (!removedResources.isEmpty()) {
            set(spec, resources(task), TASK, "Resources", "Reservations", "GenericResources");
        }
        if (!removedPorts.isEmpty()) {
            set(spec, ports(service), "EndpointSpec", "Ports");
        }
        if (updateDelay != null && !service.has("Spec", "UpdateConfig")) {
            set(spec, 1, "UpdateConfig", "Parallelism");
        }
        set(spec, updateDelay, "UpdateConfig", "Delay");
        set(spec, replicasPerNode, TASK, "Placement", "MaxReplicas");
        set(spec, memoryLimit, TASK, "Resources", "Limits", "MemoryBytes");
        set(spec, reservedMemory, TASK, "Resources", "Reservations", "MemoryBytes");
        set(
                spec,
                reservedCpus == null ? null : Math.round(reservedCpus * 1e9),
                TASK,
                "Resources",
                "Reservations",
                "NanoCPUs");
        set(spec, restartCondition, TASK, "RestartPolicy", "Condition");
        set(spec, startPeriod, TASK, "ContainerSpec", "Healthcheck", "StartPeriod");
        return spec;
    }

    private List<String> constraints(JsonView task) throws IOException {
        List<String> present = task.strings("Placement", "Constraints");
        List<String> kept = new ArrayList<>(present);
        for (String removed : removedConstraints) {
            if (!kept.removeIf(each -> each.replace(" ", "").equals(removed.replace(" ", "")))) {
                throw new IOException("service " + name + " has no constraint \"" + removed + "\"; it has " + present);
            }
        }
        return Stream.concat(kept.stream(), addedConstraints.stream())
                .distinct()
                .toList();
    }

    private List<?> resources(JsonView task) {
        return task.list("Resources", "Reservations", "GenericResources").stream()
                .filter(resource -> resource.members().values().stream()
                        .noneMatch(each -> removedResources.contains(each.text("Kind"))))
                .map(JsonView::fields)
                .toList();
    }

    private List<?> ports(JsonView service) {
        return service.list("Spec", "EndpointSpec", "Ports").stream()
                .filter(port ->
                        !port.text("Protocol").equals("tcp") || !removedPorts.contains(port.number("TargetPort")))
                .map(JsonView::fields)
                .toList();
    }

    private static void set(Map<String, Object> spec, @Nullable Object value, String... path) {
        if (value != null) {
            spec.putAll(SpecEdits.with(
                    spec, value instanceof Duration duration ? TimeUnit.NANOSECONDS.convert(duration) : value, path));
        }
    }

    /** Parses sizes such as {@code 512m}. */
    static final class Size implements ITypeConverter<Long> {
        @Override
        public Long convert(String text) {
            try {
                return ByteSizes.parse(text);
            } catch (IllegalArgumentException e) {
                throw new TypeConversionException(e.getMessage());
            }
        }
    }
}

package io.skep.compose.adopt;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.compose.deploy.ServiceImage;
import io.skep.compose.file.ComposeException;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.ComposeProject;
import io.skep.http.DockerSnapshot;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Plans the stack of one Compose project from its containers and files, and reports what carries over. */
final class ProjectPlanner {
    private final DockerSnapshot docker;
    private final String name;
    private final Map<String, ObservedService> observed;
    private final ProjectSources sources;
    private final DeclaredProject declared;
    private final ProjectObjects objects;
    private final ProjectReport report;
    private final Map<String, String> anonymousVolumes = new TreeMap<>();

    ProjectPlanner(
            DockerSnapshot docker, Map<String, ObservedService> observed, ProjectSources sources, ProjectReport report)
            throws IOException {
        this.docker = docker;
        this.name = report.project();
        this.observed = observed;
        this.sources = sources;
        this.declared = DeclaredProject.read(sources, name, List.copyOf(observed.keySet()), report);
        this.objects = new ProjectObjects(docker, declared.project(), sources.host());
        this.report = report;
    }

    AdoptedStack plan(PortClaims ports) throws IOException {
        ComposeNode running = describeContainers().root().get("services");
        Map<String, Object> keys = new TreeMap<>();
        Map<String, AdoptedStack.Service> services = new TreeMap<>();
        Set<String> variables = new TreeSet<>(declared.required());
        boolean matches = true;
        for (ObservedService service : observed.values()) {
            ServiceReconciler.Result result =
                    new ServiceReconciler(service, running.get(service.key()), declared, objects, report).reconcile();
            describe(service, result);
            new ServiceAdjuster(service, observed, result.keys(), report).adjust(ports);
            keys.put(service.key(), result.keys());
            services.put(service.name(), adopted(service, result));
            variables.addAll(result.variables());
            matches &= result.differences().isEmpty();
        }
        if (declared.exists()) {
            describeFiles(matches, variables);
            namedVolumes().stream()
                    .filter(volume -> !objects.declaresVolume(volume))
                    .forEach(volume -> report.differs("the files do not name volume " + volume
                            + "; mount it as an external volume, or the next skep compose up leaves its data behind"));
        }
        return new AdoptedStack(
                name,
                sources.directory(),
                declared.exists(),
                objects.document(keys),
                objects.files(),
                objects.variables(),
                services,
                anonymousVolumes,
                namedVolumes(),
                declared.source(docker.info().text("Name")));
    }

    /** Loading the description gives its values the same types and syntax as those of the files. */
    private ComposeProject describeContainers() throws ComposeException {
        Map<String, Object> services = new TreeMap<>();
        observed.forEach((key, service) -> {
            ContainerMountKeys mounts = new ContainerMountKeys(service, objects);
            Map<String, @Nullable Object> keys = new ContainerKeys(service, objects).derive();
            keys.putAll(ContainerNetworkKeys.derive(service, objects, report));
            keys.put("volumes", mounts.derive());
            services.put(key, keys);
            anonymousVolumes.putAll(mounts.keptNames());
            if (!mounts.areAlike()
                    || service.containers().stream()
                                    .limit(service.replicas())
                                    .map(container -> List.of(
                                            container.text("Image"),
                                            ObservedService.environment(container.at("Config"))))
                                    .distinct()
                                    .count()
                            > 1) {
                report.blocker(
                        "the containers of service " + key
                                + " differ in their images, variables or mounts; recreate them with Docker Compose, or remove all but one");
            }
        });
        return ComposeDocuments.load(name, objects.document(services), sources.host(), Map.of());
    }

    private AdoptedStack.Service adopted(ObservedService service, ServiceReconciler.Result result) {
        Map<String, String> labels = new TreeMap<>();
        labels.put(SkepLabel.PROJECT_FILES.key(), String.join(",", sources.files()));
        labels.put(SkepLabel.PROJECT_ENV_FILES.key(), String.join(",", sources.variableFiles()));
        labels.put(SkepLabel.PROJECT_VARIABLES.key(), String.join(",", result.variables()));
        labels.values().removeIf(String::isEmpty);
        return new AdoptedStack.Service(
                service.containers().stream()
                        .map(container -> container.text("Id"))
                        .toList(),
                service.runs(),
                service.isRestarting(),
                service.container().text("Image"),
                service.image().strings("RepoDigests"),
                service.isNative(),
                result.imageVolumes(),
                labels);
    }

    private List<String> namedVolumes() {
        return observed.values().stream()
                .flatMap(service -> ContainerMountKeys.mounts(service.container()).stream())
                .map(mount -> docker.volume(mount.text("Name")))
                .filter(volume -> volume.text("Driver").equals("local")
                        && volume.text("Options", "device").isEmpty())
                .map(volume -> volume.text("Name"))
                .filter(volume -> !anonymousVolumes.containsKey(volume))
                .distinct()
                .toList();
    }

    private void describe(ObservedService service, ServiceReconciler.Result result) {
        String subject = "service " + service.key();
        String image = AdoptedImages.nameOf(service);
        boolean moved = docker.images().stream()
                .anyMatch(other -> !other.equals(service.image())
                        && other.strings("RepoTags").contains(ServiceImage.familiar(image)));
        List<String> parts =
                new ArrayList<>(List.of("image " + image + (moved ? " as it ran (the tag has moved since)" : "")));
        if (service.replicas() > 1) {
            parts.add(service.replicas() + " replicas");
        }
        List<String> targets = new JsonView(result.keys())
                .list("volumes").stream()
                        .map(mount -> MountLabels.normalized(mount.text("target")))
                        .toList();
        for (JsonView mount : ContainerMountKeys.mounts(service.container())) {
            String source = mount.text("Source");
            if (mount.text("Type").equals("volume")) {
                parts.add(
                        anonymousVolumes.containsKey(mount.text("Name"))
                                ? "the anonymous volume at " + mount.text("Destination")
                                : "volume " + mount.text("Name"));
            } else if (mount.text("Type").equals("bind") && !MountLabels.isSystemPath(source)) {
                parts.add(Objects.requireNonNullElse(sources.host().inProject(source), source)
                        + (targets.contains(ContainerMountKeys.target(mount))
                                ? " in place"
                                : " stored in the cluster"));
            }
        }
        report.note(subject + (service.runs() ? "" : " stays stopped") + ": " + String.join(", ", parts));
        if (service.container().flag("State", "Paused")) {
            report.differs(subject + " is paused, and will run; to prevent that, stop it first");
        }
        if (!declared.exists()) {
            return;
        }
        if (!declared.project().services().containsKey(service.key())) {
            report.differs(subject + " is not in the files, so it is made from its container");
        } else if (!result.differences().isEmpty()) {
            report.differs(subject + " differs from the files in " + String.join(", ", result.differences())
                    + "; it is adopted as it is, and the next skep compose up applies the files");
        }
    }

    private void describeFiles(boolean matches, Set<String> variables) {
        Set<String> absent = new TreeSet<>(declared.project().services().keySet());
        absent.removeAll(observed.keySet());
        if (!absent.isEmpty()) {
            report.note("services without a container are not created: " + String.join(", ", absent));
        }
        if (!variables.isEmpty()) {
            report.differs("no file sets " + String.join(", ", variables)
                    + "; the values in use are adopted, but skep compose up needs them in the shell or in "
                    + sources.host()
                            .absolute(
                                    sources.variableFiles().isEmpty()
                                            ? ".env"
                                            : sources.variableFiles().getLast()));
        }
        report.note((matches ? "the files match the containers; " : "") + "manage it in " + sources.directory()
                + " with: " + sources.command(declared.project()));
    }
}

package io.skep.compose.adopt;

import io.skep.apitypes.registry.RegistryRoutes;
import io.skep.apitypes.service.RunState;
import io.skep.apitypes.volume.ClusterVolumeList;
import io.skep.apitypes.volume.RemovedData;
import io.skep.apitypes.volume.StackDataRoutes;
import io.skep.apitypes.volume.UsedData;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeOwnership;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.common.json.JsonView;
import io.skep.common.volume.MountLabels;
import io.skep.compose.deploy.ComposeDeployer;
import io.skep.compose.deploy.DeployOptions;
import io.skep.compose.deploy.RegistryLogins;
import io.skep.compose.deploy.ServiceImage;
import io.skep.compose.deploy.SpecEdits;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackBuilds;
import io.skep.compose.deploy.StackPlan;
import io.skep.compose.deploy.StackPlanner;
import io.skep.compose.deploy.StartWatch;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.spec.StackModel;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Deploys an adopted project on its node, as {@code skep compose up -d} would. Each step can be repeated.
 *
 * <p>Among other nodes, the services start with a constraint, because the cluster does not know yet where their data
 * is. Removing it afterwards restarts nothing.
 */
public final class StackAdoption {
    /**
     * The node that has the project's images and data.
     *
     * @param timeout how long the containers may take to start
     */
    public record Site(String nodeId, ApiClient engine, RegistryLogins logins, Duration timeout, InstantSource clock) {}

    private final StackApi api;
    private final AdoptedStack stack;
    private final Site site;
    private final Consumer<String> progress;

    public StackAdoption(StackApi api, AdoptedStack stack, Site site, Consumer<String> progress) {
        this.api = api;
        this.stack = stack;
        this.site = site;
        this.progress = progress;
    }

    /** Creates the services, without waiting for their tasks. */
    public void deploy() throws IOException, InterruptedException {
        if (!StackPlanner.deployed(api, stack.name())
                .specs()
                .keySet()
                .containsAll(stack.services().keySet())) {
            pin(stack.anonymousVolumes().values());
            boolean amongOthers = api.list("/nodes").size() > 1;
            submit(plan(_ -> amongOthers)
                    .withStates(step -> stack.service(step.name()).running() ? RunState.RUNNING : RunState.STOPPED));
        }
    }

    /** Pins the volumes that a deployment does not, such as read-only ones, and then removes the constraint. */
    public void finish() throws IOException, InterruptedException {
        pin(stack.namedVolumes());
        if (api.list("services", stack.name()).stream()
                .anyMatch(service -> service.strings("Spec", SpecEdits.TASK, "Placement", "Constraints")
                        .contains(AdoptedStack.constraint(site.nodeId())))) {
            // A task that is still pending needs the constraint.
            new StartWatch(api, stack.name(), site.timeout(), site.clock(), progress)
                    .await(
                            stack.services().keySet().stream()
                                    .filter(name -> stack.service(name).running()
                                            && !stack.service(name).restarting())
                                    .toList(),
                            Set.of());
            Set<String> pinned = pinned();
            submit(plan(service -> hasUnlocatedData(service, pinned)).keepingStates());
        }
    }

    /** Only a task shows the cluster on which node a service uses an absolute path, or a volume with a device. */
    private boolean hasUnlocatedData(StackModel.Service service, Set<String> pinned) {
        JsonView spec = new JsonView(service.spec());
        return !stack.service(service.name()).running()
                && (MountLabels.locatesBinds(spec.texts("Labels"))
                        || spec.list(SpecEdits.TASK, SpecEdits.CONTAINER, "Mounts").stream()
                                .anyMatch(mount -> mount.text("Type").equals("volume")
                                        && mount.has("Source")
                                        && !pinned.contains(mount.text("Source"))));
    }

    private void pin(Collection<String> volumes) throws IOException {
        Set<String> pinned = pinned();
        Set<String> devices = deviceVolumes();
        for (String volume : volumes) {
            if (!pinned.contains(volume) && !devices.contains(volume)) {
                var _ = api.call(VolumeRoutes.ADOPT.at(volume).withBody(new VolumeOwnership.Adoption(site.nodeId())));
            }
        }
    }

    /** These cannot be pinned. They include the volumes whose data was behind a link or a mount. */
    private Set<String> deviceVolumes() throws IOException {
        return site.engine().get("/volumes").list("Volumes").stream()
                .filter(volume -> volume.has("Options", "device"))
                .map(volume -> volume.text("Name"))
                .collect(Collectors.toSet());
    }

    private Set<String> pinned() throws IOException {
        return api.call(VolumeRoutes.POLICY.at()).volumes().stream()
                .filter(volume -> !volume.node().isEmpty())
                .map(volume -> volume.name())
                .collect(Collectors.toSet());
    }

    private StackPlan plan(Predicate<StackModel.Service> confined) throws IOException {
        StackModel model = stack.model(site.nodeId(), confined, deviceVolumes());
        Map<String, ServiceImage> images = new HashMap<>();
        for (StackModel.Service service : model.services()) {
            String name = service.image().isEmpty()
                    ? StackBuilds.tag(api.call(RegistryRoutes.STATUS.at()), service)
                    : ServiceImage.familiar(service.image());
            images.put(service.name(), new AdoptedImages(site.engine()).pin(stack.service(service.name()), name));
        }
        return new StackPlanner(
                        api,
                        model,
                        new DeployOptions(false, DeployOptions.Resolve.NEVER, site.logins()).withComposeStops(),
                        new Diagnostics())
                .plan(images);
    }

    private void submit(StackPlan plan) throws IOException, InterruptedException {
        new ComposeDeployer(api, plan, site.timeout(), site.clock(), progress).submit(List.of());
    }

    /** Removes a stack of an adoption that is undone. It forgets only the data of nodes that have left the cluster. */
    public static void remove(StackApi api, AdoptedStack stack) throws IOException {
        for (String kind : List.of("services", "secrets", "configs")) {
            for (JsonView object : api.list(kind, stack.name())) {
                api.deleteIfExists("/" + kind + "/" + object.text("ID"));
            }
        }
        Set<String> nodes =
                api.list("/nodes").stream().map(node -> node.text("ID")).collect(Collectors.toSet());
        for (VolumeDetails volume : volumes(api)) {
            // Without its service, the record of a bind names no stack.
            boolean isOwnBind = !volume.hostPath().isEmpty()
                    && stack.services().keySet().stream()
                            .anyMatch(service -> volume.name().startsWith(service + "."));
            if ((isOwnBind || stack.volumes().contains(volume.name()))
                    && volume.services().isEmpty()
                    && volume.kind() == VolumeDetails.Kind.PINNED
                    && !nodes.contains(volume.ownerId())
                    && volume.copies().stream().noneMatch(copy -> nodes.contains(copy.nodeId()))) {
                var _ = api.call(VolumeRoutes.REMOVE.at(volume.name()));
            }
        }
        List<UsedData.Mount> used = api.call(StackDataRoutes.LIST.at().withQuery(new UsedData.Query("")))
                .mounts();
        Set<String> paths = new TreeSet<>();
        used.stream()
                .filter(mount ->
                        mount.type() == UsedData.Type.BIND && mount.stack().equals(stack.name()))
                .forEach(mount -> paths.add(mount.source()));
        used.stream()
                .filter(mount -> mount.inUse() || !mount.stack().equals(stack.name()) || nodes.contains(mount.nodeId()))
                .forEach(mount -> paths.remove(mount.source()));
        for (String path : paths) {
            var _ = api.call(StackDataRoutes.FORGET.at().withQuery(new RemovedData.PathQuery(path, "")));
        }
    }

    static List<VolumeDetails> volumes(StackApi api) throws IOException {
        return api.call(VolumeRoutes.LIST.at().withQuery(new ClusterVolumeList.Query(true, false)))
                .volumes();
    }
}

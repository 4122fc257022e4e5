package io.skep.backup.app;

import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.model.BoundPorts;
import io.skep.control.model.Lookups;
import io.skep.control.model.NetworkModes;
import io.skep.control.network.proxy.ProbeLabel;
import io.skep.control.service.dependency.ServiceStages;
import io.skep.store.ClusterState;
import io.skep.wire.AppBackup;
import io.skep.wire.ContainerSpec;
import io.skep.wire.DrillOrder;
import io.skep.wire.Mount;
import io.skep.wire.Network;
import io.skep.wire.PortConfig;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Turns a stack of a saved cluster state into the order for its drill. A pure function of that state. */
public final class StackDrill {
    private StackDrill() {}

    /** Returns an order for one task of each running service, without the repository and the files. */
    public static DrillOrder.Builder order(ClusterState saved, String stack) {
        DrillOrder.Builder order = DrillOrder.newBuilder();
        ProjectRecipe.Builder recipe = order.getRecipeBuilder().setName(stack);
        for (VolumeRecord volume : new AppVolumes(saved).backedUp(stack)) {
            recipe.addDataBuilder()
                    .setSource(volume.getHostPath().isEmpty() ? volume.getName() : volume.getHostPath())
                    .getVerdictBuilder()
                    .setSnapshot(volume.getLastBackup().getSnapshot());
        }
        List<Service> services = AppSaver.apps(saved).getOrDefault(stack, List.of()).stream()
                .filter(StackDrill::runs)
                .toList();
        for (Service service :
                ServiceStages.of(saved, services).stream().flatMap(List::stream).toList()) {
            order.addMembers(member(saved, stack, service, order));
            addImage(recipe, service, AppSaver.recorded(saved, stack).orElse(AppBackup.getDefaultInstance()));
            ContainerSpec spec = service.getSpec().getTask().getContainer();
            spec.getSecretsList()
                    .forEach(used -> Optional.ofNullable(saved.secrets().get(used.getSecretId()))
                            .ifPresent(order::addSecrets));
            spec.getConfigsList()
                    .forEach(used -> Optional.ofNullable(saved.configs().get(used.getConfigId()))
                            .ifPresent(order::addConfigs));
        }
        return order;
    }

    private static boolean runs(Service service) {
        ServiceSpec spec = service.getSpec();
        return !service.getStopped()
                && (spec.hasGlobal() || spec.getReplicated().getReplicas() > 0);
    }

    private static DrillOrder.Member member(
            ClusterState saved, String stack, Service service, DrillOrder.Builder order) {
        ServiceSpec spec = service.getSpec();
        String name = spec.getAnnotations().getName();
        DrillOrder.Member.Builder member =
                DrillOrder.Member.newBuilder().addAliases(name).addAliases("tasks." + name);
        Task.Builder task = member.getTaskBuilder()
                .setId(service.getId())
                .setServiceId(service.getId())
                .setSlot(1)
                .setServiceAnnotations(spec.getAnnotations())
                .setSpec(spec.getTask());

        // Each mount gets the name of its record, as a real task's does.
        Map<String, Mount> mounts = new LinkedHashMap<>();
        MountData.declared(service).forEach(data -> mounts.put(MountLabels.normalized(data.target()), data.mount()));
        NamedMount.of(service, 1).stream()
                .filter(named -> !named.isBind())
                .forEach(named -> mounts.put(
                        MountLabels.normalized(named.mount().getTarget()),
                        named.mount().toBuilder().setSource(named.name()).build()));
        task.getSpecBuilder().getContainerBuilder().clearMounts().addAllMounts(mounts.values());
        mounts.values().stream()
                .map(MountData::of)
                .filter(data -> !(data instanceof MountData.InMemory)
                        && !data.isDisposable(spec.getAnnotations())
                        && !(data instanceof MountData.Anonymous))
                .forEach(data -> order.getRecipeBuilder().addNeeds(data.name()));

        for (var attachment : Lookups.networksOf(spec)) {
            member.addAllAliases(attachment.getAliasesList());
            Network network = Lookups.network(saved, attachment.getTarget());
            if (network != null
                    && !stack.equals(
                            network.getSpec().getAnnotations().getLabelsMap().get(StackLabels.NAMESPACE))) {
                order.addWithheld(
                        "network " + network.getSpec().getAnnotations().getName());
            }
        }
        if (NetworkModes.isCompanion(spec.getTask())) {
            member.setJoins(NetworkModes.providerName(spec.getTask()));
        }
        Stream.of(
                        spec.getEndpoint().getPortsList().stream(),
                        BoundPorts.of(spec.getTask()).stream().map(BoundPorts::portConfig),
                        Stream.of(PortConfig.newBuilder()
                                .setTargetPort(spec.getTask().getProxyPort())
                                .build()))
                .flatMap(ports -> ports)
                .filter(port -> port.getProtocol() == PortConfig.Protocol.TCP && port.getTargetPort() != 0)
                .map(PortConfig::getTargetPort)
                .distinct()
                .forEach(member::addPorts);
        member.putAllHttpPaths(ProbeLabel.pathsByTarget(
                spec.getAnnotations().getLabelsOrDefault(SkepLabel.PROBE.key(), ""),
                spec.getEndpoint().getPortsList().stream()
                        .filter(port -> port.getProtocol() == PortConfig.Protocol.TCP)
                        .collect(Collectors.toMap(
                                PortConfig::getPublishedPort, PortConfig::getTargetPort, (first, _) -> first))));
        return member.build();
    }

    private static void addImage(ProjectRecipe.Builder recipe, Service service, AppBackup saved) {
        String reference = ImageSurvey.reference(service);
        if (recipe.getImagesList().stream()
                .anyMatch(image -> image.getNamesList().contains(reference))) {
            return;
        }
        ProjectRecipe.Image.Builder image = recipe.addImagesBuilder().addNames(reference);
        saved.getImagesList().stream()
                .filter(each -> each.getReference().equals(reference))
                .findFirst()
                .ifPresentOrElse(
                        each -> image.setId(each.getDigest()).setDigest(each.getDigest()),
                        () -> image.setId(reference)
                                .setPullReference(reference)
                                .setRegistryAuth(service.getSpec()
                                        .getTask()
                                        .getContainer()
                                        .getPullOptions()
                                        .getRegistryAuth()));
    }
}

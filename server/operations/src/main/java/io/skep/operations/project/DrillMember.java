package io.skep.operations.project;

import io.skep.agent.HostDescription;
import io.skep.common.container.ProjectMember;
import io.skep.common.json.JsonView;
import io.skep.common.volume.MountLabels;
import io.skep.engine.record.CreateContainer;
import io.skep.engine.record.EndpointSettings;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.LogConfig;
import io.skep.engine.record.Mount;
import io.skep.http.DockerSnapshot;
import io.skep.linux.HostMachine;
import io.skep.task.container.TaskContainer;
import io.skep.task.container.TaskFiles;
import io.skep.task.container.TaskNode;
import io.skep.wire.DrillOrder;
import io.skep.wire.Platform;
import io.skep.wire.ProjectRecipe;
import io.skep.wire.RestartPolicy;
import io.skep.wire.Task;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * A container of an app, as a drill starts it.
 *
 * @param id of the container or task that it stands for
 * @param original with the mounts and privileges that it really has
 * @param joins the name of the member whose network namespace it shares, or empty
 * @param mayComplete whether an exit with 0 is a success
 */
record DrillMember(
        String name,
        String id,
        CreateContainer original,
        List<String> aliases,
        ProjectRecipe.Ports ports,
        String joins,
        boolean mayComplete) {
    private static final int CPU_SHARES = 64;
    private static final int KILLED_FIRST = 1000;

    /** Returns a project's containers that ran, or had completed, at the time of its backup. */
    static List<DrillMember> ofProject(DockerJson json, ProjectRecipe recipe, Set<String> withheld) throws IOException {
        RecipeObjects objects = new RecipeObjects(recipe);
        objects.foreignContainers().forEach(other -> withheld.add("container " + other));
        objects.networks().stream()
                .filter(network ->
                        !network.text("Labels", ProjectMember.PROJECT).equals(recipe.getName())
                                && !network.text("Name").matches("bridge|none"))
                .forEach(network -> withheld.add("network " + network.text("Name")));
        List<String> names =
                objects.containers().stream().map(DockerSnapshot::name).toList();
        List<DrillMember> members = new ArrayList<>();
        for (JsonView container : objects.containers()) {
            boolean awaited = objects.containers().stream()
                    .anyMatch(other -> ("," + DockerSnapshot.label(other, ProjectMember.DEPENDS_ON))
                            .contains("," + DockerSnapshot.service(container) + ":service_completed_successfully"));
            if ((!DockerSnapshot.isRunning(container) && !awaited)
                    || DockerSnapshot.label(container, ProjectMember.ONE_OFF).equalsIgnoreCase("true")) {
                continue;
            }
            CreateContainer.Builder request = objects.request(json, container).toBuilder();
            // The inspected mounts have one syntax, and say what each is.
            HostConfig.Builder host = request.getHostConfigBuilder();
            Map<String, Mount> declared = new HashMap<>();
            host.getMountsList().forEach(mount -> declared.put(MountLabels.normalized(mount.getTarget()), mount));
            host.clearBinds().clearMounts();
            for (JsonView point : container.list("Mounts")) {
                Mount.Builder mount = declared
                        .getOrDefault(MountLabels.normalized(point.text("Destination")), Mount.getDefaultInstance())
                        .toBuilder();
                if (point.text("Type").matches("bind|volume")) {
                    String device = objects.volumeRequest(point.text("Name")).getDriverOptsOrDefault("device", "");
                    mount.setType(point.text("Type"))
                            .setSource(
                                    point.text("Type").equals("bind")
                                            ? point.text("Source")
                                            : device.startsWith("/") ? device : point.text("Name"))
                            .setTarget(point.text("Destination"))
                            .setReadOnly(!point.flag("RW"));
                }
                if (!mount.getType().isEmpty()) {
                    host.addMounts(mount);
                }
            }
            List<String> aliases = new ArrayList<>(List.of(DockerSnapshot.name(container)));
            for (EndpointSettings endpoint :
                    request.getNetworkingConfig().getEndpointsConfigMap().values()) {
                aliases.addAll(endpoint.getAliasesList());
                if (!endpoint.getIpamConfig().getIpv4Address().isEmpty()) {
                    withheld.add("its fixed addresses");
                }
            }
            String joined = host.getNetworkMode().replaceFirst("^container:", "");
            members.add(new DrillMember(
                    DockerSnapshot.name(container),
                    container.text("Id"),
                    request.build(),
                    aliases.stream().distinct().toList(),
                    recipe.getListeningOrDefault(container.text("Id"), ProjectRecipe.Ports.getDefaultInstance()),
                    host.getNetworkMode().startsWith("container:") && names.contains(joined) ? joined : "",
                    awaited || host.getRestartPolicy().getName().matches("|no|on-failure")));
        }
        return members;
    }

    /** Returns one task of each service of a stack. Their secrets and configs are in memory. */
    static List<DrillMember> ofStack(DrillOrder order, TaskFiles files) throws IOException {
        files.provide(order.getSecretsList(), order.getConfigsList());
        Platform platform = HostDescription.platform();
        TaskNode node = new TaskNode(HostMachine.hostname(), platform.getArchitecture(), platform.getOs());
        List<DrillMember> members = new ArrayList<>();
        for (DrillOrder.Member member : order.getMembersList()) {
            Task task = member.getTask();
            CreateContainer.Builder request = TaskContainer.of(task, node).create().toBuilder();
            request.getHostConfigBuilder().addAllMounts(files.write(task, node));
            members.add(new DrillMember(
                    task.getServiceAnnotations().getName(),
                    task.getId(),
                    request.build(),
                    member.getAliasesList(),
                    ProjectRecipe.Ports.newBuilder()
                            .addAllTcp(member.getPortsList())
                            .putAllHttpPaths(member.getHttpPathsMap())
                            .build(),
                    member.getJoins(),
                    task.getSpec().hasRestart()
                            && task.getSpec().getRestart().getCondition() != RestartPolicy.RestartCondition.ANY));
        }
        return members;
    }

    /** Returns the privileges that {@link #confined} drops. */
    List<String> privileges() {
        HostConfig host = original.getHostConfig();
        List<String> dropped = new ArrayList<>();
        if (host.getPrivileged()
                || host.getCapAddCount() > 0
                || host.getSecurityOptList().stream().anyMatch(option -> !option.startsWith("no-new-privileges"))) {
            dropped.add("privileges");
        }
        if (host.getResources().getDevicesCount() + host.getResources().getDeviceRequestsCount() > 0) {
            dropped.add("a device");
        }
        if (!host.getPidMode().isEmpty() || host.getIpcMode().matches("host|container:.*")) {
            dropped.add("a shared namespace");
        }
        if (host.getExtraHostsCount() > 0) {
            dropped.add("other hosts");
        }
        return dropped;
    }

    /**
     * Returns a request that has only the settings which are known to reach nothing outside, and no mounts or networks.
     */
    CreateContainer.Builder confined(String image) {
        HostConfig real = original.getHostConfig();
        CreateContainer.Builder request = CreateContainer.newBuilder().setForDrill(true);
        request.setConfig(original.getConfig().toBuilder()
                .setImage(image)
                .clearLabels()
                .clearMacAddress()
                .clearExposedPorts());
        if (request.getConfig().hasHealthcheck()) {
            request.getConfigBuilder()
                    .getHealthcheckBuilder()
                    .setInterval(Drill.HEALTH_PERIOD.toNanos())
                    .setStartInterval(Drill.HEALTH_PERIOD.toNanos());
        }
        HostConfig.Builder host = request.getHostConfigBuilder()
                .addAllCapDrop(real.getCapAddCount() > 0 ? List.of() : real.getCapDropList())
                .addAllGroupAdd(real.getGroupAddList())
                .setReadonlyRootfs(real.getReadonlyRootfs())
                .putAllTmpfs(real.getTmpfsMap())
                .setShmSize(real.getShmSize())
                .setOomScoreAdj(KILLED_FIRST)
                .setLogConfig(LogConfig.newBuilder().setType("json-file").putConfig("max-size", "1m"));
        if (real.hasInit()) {
            host.setInit(real.getInit());
        }
        host.getResourcesBuilder()
                .setCpuShares(CPU_SHARES)
                .setMemory(real.getResources().getMemory())
                .addAllUlimits(real.getResources().getUlimitsList());
        return request;
    }
}

package io.skep.provision.leave;

import io.skep.apitypes.follow.FollowRoutes;
import io.skep.apitypes.volume.RemovedData;
import io.skep.apitypes.volume.StackDataRoutes;
import io.skep.apitypes.volume.UsedData;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackRemoval;
import io.skep.http.ApiStatusException;
import io.skep.provision.apply.ProvisionProgress;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** Takes the leaving stacks down, and later removes what the cluster has of them. Each step can be repeated. */
record ClusterWithdrawal(
        StackApi manager, ServiceOperations operations, InstantSource clock, ProvisionProgress progress) {
    private static final Duration STOP_TIMEOUT = Duration.ofHours(1);
    private static final Duration REMOVAL_TIMEOUT = Duration.ofMinutes(2);

    void takeDown(List<StackReturn> stacks) throws IOException, InterruptedException {
        for (StackReturn stack : stacks) {
            progress.status(stack.stack(), "stopping");
            if (manager.find(FollowRoutes.INSPECT.at(stack.stack())) != null) {
                manager.call(FollowRoutes.UNFOLLOW.at(stack.stack()));
            }
        }
        operations.takeDown(
                manager,
                stacks.stream().flatMap(stack -> stack.services().stream()).toList(),
                STOP_TIMEOUT);
    }

    /** Returns whether none of the projects' services has been removed. */
    boolean hasAll(List<ReturnedProject> projects) throws IOException {
        List<String> present = manager.list("/services").stream()
                .map(service -> service.text("ID"))
                .toList();
        return projects.stream()
                .flatMap(project -> project.services().stream())
                .allMatch(service -> present.contains(service.id()));
    }

    /** Fails if the cluster runs one of the stacks again, as after a deployment between two runs. */
    void requireDown(List<ReturnedProject> projects) throws IOException {
        for (JsonView service : manager.list("/services")) {
            String stack = ClusterContents.stack(service);
            if (!service.flag("Down")
                    && projects.stream().anyMatch(project -> project.stack().equals(stack))) {
                throw new IOException("stack " + stack
                        + " was started in the cluster again, and would run twice; remove it with: skep stack rm "
                        + stack);
            }
        }
    }

    void removeStacks(List<ReturnedProject> projects) throws IOException, InterruptedException {
        // One stack may use the networks and secrets of another.
        for (ReturnedProject project : projects) {
            for (ReturnedProject.Service service : project.services()) {
                manager.deleteIfExists("/services/" + service.id());
            }
        }
        StackRemoval removal = new StackRemoval(manager, clock, _ -> {});
        for (ReturnedProject project : projects) {
            try {
                if (removal.exists(project.stack())) {
                    var _ = removal.remove(project.stack(), REMOVAL_TIMEOUT);
                }
            } catch (IOException e) {
                if (!manager.list("services", project.stack()).isEmpty()) {
                    throw e;
                }
                progress.note("The cluster keeps the networks, secrets and configs of stack " + project.stack()
                        + " that others use.");
            }
        }
    }

    Set<String> networks() throws IOException {
        return manager.list("/networks").stream()
                .filter(network -> network.text("Scope").equals("swarm"))
                .map(network -> network.text("Name"))
                .collect(Collectors.toSet());
    }

    /** Deletes volumes that directories have replaced. A later deployment would start on their old data. */
    void removeExported(List<ReturnedProject> projects) throws IOException {
        removeVolumes(volume ->
                projects.stream().anyMatch(project -> project.exported().contains(volume.name())));
    }

    /** Removes a node that no longer runs Skep, and forgets its data if {@code withData} is set. */
    void removeNode(String nodeId, boolean withData) throws IOException {
        manager.deleteIfExists("/nodes/" + nodeId + "?force=true");
        if (withData) {
            removeVolumes(volume -> volume.ownerId().equals(nodeId));
            forgetPaths(nodeId);
        }
    }

    private void forgetPaths(String nodeId) throws IOException {
        Map<String, List<UsedData.Mount>> paths = manager.call(StackDataRoutes.LIST.at()).mounts().stream()
                .filter(use -> use.type() == UsedData.Type.BIND)
                .collect(Collectors.groupingBy(UsedData.Mount::source));
        for (Map.Entry<String, List<UsedData.Mount>> path : paths.entrySet()) {
            if (path.getValue().stream().allMatch(use -> use.nodeId().equals(nodeId) && !use.inUse())) {
                try {
                    manager.call(StackDataRoutes.FORGET.at().withQuery(new RemovedData.PathQuery(path.getKey(), "")));
                } catch (ApiStatusException e) {
                    progress.note("warning: the cluster still remembers " + path.getKey() + ": " + e.getMessage());
                }
            }
        }
    }

    /** Spares a volume with a copy that would not expire, because that may have other data. */
    private void removeVolumes(Predicate<VolumeDetails> wanted) throws IOException {
        for (VolumeDetails volume : manager.call(VolumeRoutes.LIST.at()).volumes().stream()
                .filter(wanted)
                .toList()) {
            String kept = "warning: the cluster keeps old data of " + DataGathering.describe(volume);
            if (volume.hostPath().isEmpty()
                    && volume.copies().stream().skip(1).anyMatch(copy -> copy.expiresAt() == null)) {
                progress.note(kept + "; see skep volume ls");
                continue;
            }
            try {
                manager.call(VolumeRoutes.REMOVE.at(volume.name()).withQuery(new RemovedData.VolumeQuery("", true)));
            } catch (ApiStatusException e) {
                progress.note(kept + ": " + e.getMessage());
            }
        }
    }
}

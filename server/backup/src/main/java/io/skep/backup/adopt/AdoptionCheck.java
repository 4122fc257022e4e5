package io.skep.backup.adopt;

import static io.skep.apitypes.finding.AdoptionFindings.blocker;
import static io.skep.apitypes.finding.AdoptionFindings.warning;

import com.google.protobuf.Message;
import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.backup.file.BackupContents;
import io.skep.backup.file.StateBackup;
import io.skep.certs.CredentialException;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.control.network.allocator.NetworkAllocator;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Cluster;
import io.skep.wire.Mount;
import io.skep.wire.Network;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.RestartPolicy.RestartCondition;
import io.skep.wire.Secret;
import io.skep.wire.Service;
import io.skep.wire.TaskSpec;
import io.skep.wire.UpdateStatus.UpdateState;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;

/** Lists what Skep cannot take over from a Docker swarm's state, as seen from one of its managers. */
public final class AdoptionCheck {
    /**
     * The manager host that will run Skep.
     *
     * @param logDrivers the log drivers that Skep supports
     * @param managedPlugins the names of Docker's managed plugins, which stop when Docker stops
     */
    public record ManagerHost(String nodeId, Path dockerRoot, List<String> logDrivers, List<String> managedPlugins) {}

    private final ClusterState state;
    private final ManagerHost host;
    private final List<Finding> findings = new ArrayList<>();

    private AdoptionCheck(ClusterState state, ManagerHost host) {
        this.state = state;
        this.host = host;
    }

    /** Returns the findings. Those about the whole swarm have the same text on every manager. */
    public static List<Finding> run(DockerSwarm swarm, ManagerHost host) {
        return run(swarm.state(), swarm.dockerOnlyObjects(), host);
    }

    static List<Finding> run(ClusterState state, List<String> dockerOnlyObjects, ManagerHost host) {
        AdoptionCheck check = new AdoptionCheck(state, host);
        check.findings.add(AdoptionFindings.note(
                FindingCode.ADOPTION_SWARM_CONTENTS, "the swarm has " + BackupContents.counts(state)));
        check.checkCluster(Objects.requireNonNull(state.cluster()));
        dockerOnlyObjects.forEach(object -> check.findings.add(
                blocker(FindingCode.ADOPTION_OBJECT_UNSUPPORTED, object + " is not supported; remove it")));
        state.nodes().values().forEach(check::checkNode);
        state.networks().values().forEach(check::checkNetwork);
        state.secrets().values().forEach(check::checkSecret);
        state.services().values().forEach(check::checkService);
        return check.findings;
    }

    private void checkCluster(Cluster cluster) {
        if (cluster.getFips()) {
            findings.add(blocker(FindingCode.ADOPTION_FIPS, "the swarm is in FIPS mode, which Skep does not support"));
        }
        if (cluster.getRootCa().hasRootRotation()) {
            findings.add(blocker(
                    FindingCode.ADOPTION_CA_ROTATING,
                    "a rotation of the root CA is in progress; wait until it has finished"));
        }
        if (cluster.getSpec().getCaConfig().getExternalCasCount() > 0
                || cluster.getRootCa().getCaKey().isEmpty()) {
            findings.add(blocker(
                    FindingCode.ADOPTION_CA_EXTERNAL,
                    "the swarm uses an external CA; give it its own with \"docker swarm ca --rotate\""));
            return;
        }
        try {
            var _ = StateBackup.authority(cluster);
        } catch (CredentialException e) {
            findings.add(blocker(
                    FindingCode.ADOPTION_CA_UNUSABLE,
                    "the root CA is not usable (" + e.getMessage()
                            + "); replace it with \"docker swarm ca --rotate\""));
        }
    }

    private void checkNode(Node node) {
        if (Nodes.isReady(node)) {
            return;
        }
        String name = DisplayFormat.name(node);
        findings.add(
                node.getRole() == NodeRole.MANAGER
                        ? blocker(
                                FindingCode.ADOPTION_MANAGER_NOT_READY,
                                "manager " + name + " is not ready; start it, or demote it")
                        : warning(
                                FindingCode.ADOPTION_WORKER_NOT_READY,
                                "worker " + name + " is not ready; it stays a member and can reconnect later"));
    }

    private void checkNetwork(Network network) {
        String name = "network " + Kind.NETWORK.name(network);
        String driver = network.getSpec().getDriverConfig().getName();
        if (!NetworkAllocator.isOverlay(driver) && !NetworkAllocator.isNodeLocal(driver)) {
            findings.add(blocker(
                    FindingCode.ADOPTION_NETWORK_PLUGIN,
                    name + " uses the network plugin " + driver + "; remove the network"));
        }
        String ipam = network.getSpec().getIpam().getDriver().getName();
        if (!ipam.isEmpty() && !ipam.equals("default")) {
            findings.add(blocker(
                    FindingCode.ADOPTION_IPAM_PLUGIN, name + " uses the IPAM plugin " + ipam + "; remove the network"));
        }
        checkFields(name, network.getSpec());
    }

    private void checkSecret(Secret secret) {
        String driver = secret.getSpec().getDriver().getName();
        if (!driver.isEmpty()) {
            findings.add(blocker(
                    FindingCode.ADOPTION_SECRET_PLUGIN,
                    "secret " + Kind.SECRET.name(secret) + " uses the secret plugin " + driver
                            + "; replace it with a secret that the swarm stores"));
        }
    }

    private void checkService(Service service) {
        String name = "service " + Kind.SERVICE.name(service);
        TaskSpec task = service.getSpec().getTask();
        if (!task.hasContainer()) {
            findings.add(blocker(
                    FindingCode.ADOPTION_PLUGIN_SERVICE,
                    name + " runs a plugin, which Skep does not support; remove the service"));
        }
        UpdateState update = service.getUpdateStatus().getState();
        if (update == UpdateState.UPDATING || update == UpdateState.ROLLBACK_STARTED) {
            findings.add(blocker(
                    FindingCode.ADOPTION_SERVICE_UPDATING, name + " is being updated; wait until that has finished"));
        }
        checkFields(name, service.getSpec());
        String logDriver = task.getLogDriver().getName();
        boolean lacksLogDriver = !logDriver.isEmpty() && !host.logDrivers().contains(logDriver);
        Node node = state.nodes().get(host.nodeId());
        if (node != null && runsHere(service)) {
            String here = name + " runs on manager " + DisplayFormat.name(node);
            String fix = "; move it to a worker";
            if (lacksLogDriver) {
                findings.add(blocker(
                        FindingCode.ADOPTION_LOG_DRIVER,
                        here + " with the log driver " + logDriver + ", which Skep does not have" + fix));
            }
            if (task.hasRestart() && task.getRestart().getCondition() == RestartCondition.NONE) {
                findings.add(warning(
                        FindingCode.ADOPTION_NO_RESTART,
                        here + " and has the restart condition none; start it again afterwards with"
                                + " \"docker service update --force\""));
            }
            for (Mount mount : task.getContainer().getMountsList()) {
                String driver = mount.getVolumeOptions().getDriverConfig().getName();
                if (host.managedPlugins().contains(driver)
                        || host.managedPlugins().contains(driver + ":latest")) {
                    findings.add(blocker(
                            FindingCode.ADOPTION_VOLUME_PLUGIN,
                            here + " with a volume of the plugin " + driver + ", which stops with Docker" + fix));
                }
                if (mount.getType() == Mount.Type.BIND && isInDockerRoot(mount.getSource())) {
                    findings.add(warning(
                            FindingCode.ADOPTION_BINDS_DOCKER_ROOT,
                            here + " and binds " + mount.getSource()
                                    + ", so it goes on using Docker's files and not Skep's copies"));
                }
            }
        } else if (lacksLogDriver) {
            findings.add(warning(
                    FindingCode.ADOPTION_LOG_DRIVER,
                    name + " uses the log driver " + logDriver + ", so it can run only on Docker workers"));
        }
    }

    private boolean isInDockerRoot(String source) {
        return (source + "/").startsWith(host.dockerRoot() + "/");
    }

    private boolean runsHere(Service service) {
        return state.tasksOfService(service.getId()).stream()
                .anyMatch(task -> task.getNodeId().equals(host.nodeId())
                        && TaskStates.isDesired(task)
                        && !TaskStates.isTerminal(task));
    }

    private void checkFields(String name, Message spec) {
        if (hasUnknownFields(spec)) {
            findings.add(blocker(
                    FindingCode.ADOPTION_FIELD_UNKNOWN,
                    name + " has a setting of a newer Docker that this version of Skep does not know"));
        }
    }

    private static boolean hasUnknownFields(Object value) {
        return switch (value) {
            case Message message ->
                !message.getUnknownFields().asMap().isEmpty()
                        || hasUnknownFields(message.getAllFields().values());
            case Collection<?> values -> values.stream().anyMatch(AdoptionCheck::hasUnknownFields);
            default -> false;
        };
    }
}

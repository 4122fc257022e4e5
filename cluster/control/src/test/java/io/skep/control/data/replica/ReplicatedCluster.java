package io.skep.control.data.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.data.node.VolumeOperations;
import io.skep.control.data.volume.Replicas;
import io.skep.control.model.Nodes;
import io.skep.wire.Command;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeSpec;
import io.skep.wire.ReplicaOrder;
import io.skep.wire.ReplicaOrder.Role;
import io.skep.wire.ReplicaPair;
import io.skep.wire.ReplicaReport;
import io.skep.wire.ReplicaReport.Event;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeReport;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * A cluster whose nodes report on their replicas as healthy ones do. The leader changes before every report.
 * ActivitySimulation has the real node logic, and the faults.
 */
public final class ReplicatedCluster {
    public final TestCluster cluster;

    public ReplicatedCluster(Node.Builder... nodes) {
        cluster = new TestCluster(1, Stream.of(nodes).map(Node.Builder::build).toArray(Node[]::new));
    }

    /** Returns the workers a, b and c, with a manager that runs no tasks. */
    public static ReplicatedCluster ofThreeWorkers() {
        Node.Builder manager = manager("m");
        manager.getSpecBuilder().setAvailability(NodeSpec.Availability.DRAIN);
        return new ReplicatedCluster(worker("a"), worker("b"), worker("c"), manager);
    }

    public static Node.Builder worker(String id) {
        Node.Builder node = ControlFixtures.node(id);
        node.getDescriptionBuilder()
                .setFeatureLevel(SupportedReleases.LEVEL)
                .getEngineBuilder()
                .putLabels(SkepLabel.VERSION.key(), "1");
        return node;
    }

    public static Node.Builder manager(String id) {
        Node.Builder node = worker(id).setRole(NodeRole.MANAGER);
        node.getSpecBuilder().setDesiredRole(NodeRole.MANAGER);
        return node;
    }

    /** Starts a service on node a, without tying it to that node. */
    public void deploy(String name, String label, String... volumes) {
        Service.Builder service = ControlFixtures.service(name, 1);
        service.getSpecBuilder().getAnnotationsBuilder().putLabels(StackLabels.NAMESPACE, "shop");
        for (String volume : volumes) {
            service.getSpecBuilder()
                    .getTaskBuilder()
                    .getContainerBuilder()
                    .addMountsBuilder()
                    .setType(Mount.Type.VOLUME)
                    .setSource(volume)
                    .setTarget("/" + volume)
                    .getVolumeOptionsBuilder()
                    .putLabels(SkepLabel.VOLUME.key(), label);
        }
        service.getSpecBuilder().getTaskBuilder().getPlacementBuilder().addConstraints("node.id==a");
        Command.Builder create = Command.newBuilder();
        create.getCreateServiceBuilder().setSpec(service.getSpec());
        run(create);
        idle();
        update(name, spec -> spec.getTaskBuilder().clearPlacement());
    }

    public Service service(String name) {
        return cluster.state().services().values().stream()
                .filter(service -> service.getSpec().getAnnotations().getName().equals(name))
                .findFirst()
                .orElseThrow();
    }

    public void update(String name, Consumer<ServiceSpec.Builder> edit) {
        cluster.update(service(name).getId(), edit);
        idle();
    }

    public List<String> nodesOf(String service) {
        return cluster.running(service(service).getId()).stream()
                .map(Task::getNodeId)
                .toList();
    }

    public void run(Command.Builder command) {
        assertThat(cluster.rejection(command)).isNull();
    }

    /** Lets the leader and the tasks come to rest, while no node reports on a replica. */
    public void idle() {
        cluster.advance(Duration.ofSeconds(20));
    }

    /** Lets the nodes that are up follow all their orders. */
    public void settle() {
        for (int round = 0; round < 50; round++) {
            idle();
            List<VolumeRecord> before = List.copyOf(cluster.state().volumes().values());
            for (Node node : cluster.state().nodes().values()) {
                if (Nodes.isReady(cluster.state(), node.getId())) {
                    VolumeOperations.ofNode(cluster.state(), node.getId()).stream()
                            .filter(VolumeOperation::hasReplica)
                            .forEach(this::follow);
                }
            }
            if (before.equals(List.copyOf(cluster.state().volumes().values()))) {
                return;
            }
        }
        throw new AssertionError("the replicas do not come to rest");
    }

    private void follow(VolumeOperation operation) {
        ReplicaOrder order = operation.getReplica();
        ReplicaPair pair = order.getPair();
        boolean connected = Nodes.isReady(cluster.state(), order.getPeerId());
        switch (order.getRole()) {
            case CONVERT, REVERT -> {
                if (pair.getLast() || !pair.getCaughtUp()) {
                    report(operation, pair.getLast() ? VolumeReport.State.SUCCEEDED : VolumeReport.State.READY, "");
                }
            }
            case DELETE, INSTALL -> report(operation, VolumeReport.State.SUCCEEDED, "");
            case PRIMARY -> {
                if (connected != (pair.getState() == ReplicaPair.State.IN_SYNC)) {
                    report(operation, connected ? Event.IN_SYNC : Event.ALONE, "");
                } else if (order.getDemote()) {
                    report(operation, Event.DEMOTED, "");
                }
            }
            case STANDBY -> {
                if (pair.getState() == ReplicaPair.State.PROMOTING) {
                    report(operation, Event.FENCED, "");
                }
            }
            case KEEP, UNRECOGNIZED -> {}
        }
    }

    public VolumeOperation operation(String volume, Role role) {
        return cluster.state().nodes().values().stream()
                .flatMap(node -> VolumeOperations.ofNode(cluster.state(), node.getId()).stream())
                .filter(operation -> operation.hasReplica()
                        && operation.getReplica().getRole() == role
                        && operation.getVolumes(0).getName().equals(volume))
                .findFirst()
                .orElseThrow();
    }

    public void report(VolumeOperation operation, VolumeReport.State state, String error) {
        send(operation, VolumeReport.newBuilder().setState(state).setError(error));
    }

    public void report(VolumeOperation operation, Event event, String error) {
        send(
                operation,
                VolumeReport.newBuilder()
                        .setState(VolumeReport.State.READY)
                        .setError(error)
                        .setReplica(ReplicaReport.newBuilder()
                                .setEvent(event)
                                .setEpoch(operation.getReplica().getPair().getEpoch())));
    }

    private void send(VolumeOperation operation, VolumeReport.Builder report) {
        cluster.changeLeader();
        run(Command.newBuilder()
                .setReportVolume(report.setOperationId(operation.getId())
                        .setVolume(operation.getVolumes(0).getName())
                        .setNodeId(operation.getNodeId())));
    }

    public VolumeRecord volume(String name) {
        return Objects.requireNonNull(cluster.state().volumes().get(name));
    }

    /** Returns the primary, the state and the standby, such as "a IN_SYNC b", or only the owner of a pinned volume. */
    public String roles(String name) {
        VolumeRecord volume = volume(name);
        ReplicaPair pair = Replicas.pair(volume);
        return volume.getReplication().hasPair()
                ? (volume.getNodeId() + " " + pair.getState() + " " + pair.getStandbyId()).strip()
                : volume.getNodeId();
    }
}

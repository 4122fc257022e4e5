package io.skep.control.data.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.data.DataRecords;
import io.skep.control.data.volume.RecordedMounts;
import io.skep.control.model.TaskStates;
import io.skep.control.status.explain.DataFindings;
import io.skep.wire.Command;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.NodeStatus;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.UpdateVolume;
import io.skep.wire.VolumeSurvey;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The manager a and the workers b and c under the volume policy docker, with the stack shop. */
final class StackCluster {
    static final String VOLUME = "shop_data";
    static final String PATH = "/srv/shop";

    final TestCluster cluster;

    StackCluster() {
        cluster = new TestCluster(1, skep("a"), skep("b"), node("c").build());
    }

    private static Node.Builder node(String id) {
        return ControlFixtures.node(id)
                .setRole(id.equals("a") ? NodeRole.MANAGER : NodeRole.WORKER)
                .setDescription(ControlFixtures.description(id));
    }

    private static Node skep(String id) {
        return ControlFixtures.runningSkep(node(id)).build();
    }

    /** Returns a service of the stack that mounts each source, the first at /data. */
    static ServiceSpec.Builder spec(String name, long replicas, String... sources) {
        ServiceSpec.Builder spec = ControlFixtures.spec(name, replicas);
        spec.getAnnotationsBuilder().putLabels("com.docker.stack.namespace", name.substring(0, name.indexOf('_')));
        for (int i = 0; i < sources.length; i++) {
            spec.getTaskBuilder()
                    .getContainerBuilder()
                    .addMountsBuilder()
                    .setType(sources[i].startsWith("/") ? Mount.Type.BIND : Mount.Type.VOLUME)
                    .setSource(sources[i])
                    .setTarget(i == 0 ? "/data" : "/more" + i);
        }
        return spec;
    }

    static VolumeSurvey.Path.Builder answer(String source, String nodeId) {
        return VolumeSurvey.Path.newBuilder().setPath(source).setNodeId(nodeId);
    }

    void deploy(ServiceSpec.Builder spec) {
        deploy(spec, VolumeSurvey.newBuilder());
    }

    void deploy(ServiceSpec.Builder spec, VolumeSurvey.Builder survey) {
        assertThat(cluster.rejection(Command.newBuilder()
                        .setVolumeSurvey(survey)
                        .setCreateService(CreateServiceRequest.newBuilder().setSpec(spec))))
                .isNull();
        settle();
    }

    /** Deploys while only b accepts tasks. The scheduler would prefer a otherwise. */
    void deployOnB(ServiceSpec.Builder spec) {
        List.of("a", "c").forEach(id -> cluster.setAvailability(id, Availability.PAUSE));
        deploy(spec);
        List.of("a", "c").forEach(id -> cluster.setAvailability(id, Availability.ACTIVE));
        assertThat(nodes(spec.getAnnotations().getName())).containsOnly("b");
    }

    Service service(String name) {
        return Objects.requireNonNull(cluster.state().services().byName(name));
    }

    void remove(String name) {
        cluster.remove(service(name).getId());
        settle();
    }

    void setUp(String nodeId, boolean up) {
        cluster.setNodeState(nodeId, up ? NodeStatus.State.READY : NodeStatus.State.DOWN);
        settle();
    }

    void settle() {
        cluster.advance(Duration.ofSeconds(20));
    }

    @Nullable
    String release(String source) {
        return change(UpdateVolume.newBuilder().setName(source).setRelease(UpdateVolume.Release.getDefaultInstance()));
    }

    @Nullable
    String forget(String source) {
        return change(UpdateVolume.newBuilder().setName(source).setRemove(UpdateVolume.Remove.getDefaultInstance()));
    }

    @Nullable
    String change(UpdateVolume.Builder change) {
        String rejection = cluster.rejection(Command.newBuilder().setUpdateVolume(change));
        settle();
        return rejection;
    }

    void check(VolumeSurvey.Path.Builder answer) {
        assertThat(cluster.rejection(Command.newBuilder()
                        .setUpdateVolume(UpdateVolume.newBuilder().setCheck(UpdateVolume.Check.getDefaultInstance()))
                        .setVolumeSurvey(VolumeSurvey.newBuilder().addRemembered(answer))))
                .isNull();
    }

    List<String> nodes(String name) {
        return cluster.running(service(name).getId()).stream()
                .map(Task::getNodeId)
                .toList();
    }

    String reason(String name) {
        return cluster.tasksOf(service(name).getId()).stream()
                .filter(TaskStates::isDesired)
                .findFirst()
                .orElseThrow()
                .getStatus()
                .getErr();
    }

    /** Returns "SOURCE NODE STATE" for each use, with "in use" or "missing" where that holds. */
    List<String> uses() {
        return RecordedMounts.records(cluster.state()).stream()
                .flatMap(data -> data.getUsesList().stream()
                        .map(use -> data.getSource() + " " + use.getNodeName() + " " + use.getState()
                                + (DataRecords.isActive(use) ? " in use" : "") + (use.getMissing() ? " missing" : "")))
                .toList();
    }

    List<String> warnings(String name) {
        return DataPlacementWarnings.of(cluster.state(), service(name));
    }

    /** Returns each finding with its last command. */
    List<String> findings() {
        return DataFindings.of(cluster.state(), cluster.state()).stream()
                .map(finding -> finding.severity() + " " + finding.subject().name() + ": " + finding.message() + " -> "
                        + finding.hints().getLast().command())
                .toList();
    }
}

package io.skep.backup.adopt;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Message;
import com.google.protobuf.UnknownFieldSet;
import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.StateExport;
import io.skep.wire.Cluster;
import io.skep.wire.ExternalCA;
import io.skep.wire.Mount;
import io.skep.wire.Network;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.RestartPolicy;
import io.skep.wire.RootRotation;
import io.skep.wire.Secret;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateStatus;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/** Changes the state of a real Docker swarm in each way that Skep cannot take over. */
class AdoptionCheckTest {
    private ClusterState state;
    private final Node manager;

    AdoptionCheckTest() throws Exception {
        state = DockerSwarmTest.read(DockerSwarmTest.DATA.resolve("docker-28-autolock"))
                .state();
        manager = first(Kind.NODE);
    }

    @Test
    void acceptsAnOrdinarySwarm() {
        assertThat(findings())
                .containsExactly("note: the swarm has 1 node, 1 service, 4 networks, 2 secrets, 1 config");
    }

    @Test
    void rejectsWhatTheClusterCannotDo() {
        Cluster.Builder cluster = first(Kind.CLUSTER).toBuilder().setFips(true);
        cluster.getRootCaBuilder().setRootRotation(RootRotation.getDefaultInstance());
        cluster.getSpecBuilder().getCaConfigBuilder().addExternalCas(ExternalCA.getDefaultInstance());
        put(Kind.CLUSTER, cluster.build());
        Node.Builder down = manager.toBuilder();
        down.getStatusBuilder().setState(NodeStatus.State.DOWN);
        put(Kind.NODE, down.build());
        Network.Builder network = first(Kind.NETWORK).toBuilder();
        network.getSpecBuilder().getDriverConfigBuilder().setName("weave");
        network.getSpecBuilder().getIpamBuilder().getDriverBuilder().setName("infoblox");
        put(Kind.NETWORK, network.build());
        Secret.Builder secret = first(Kind.SECRET).toBuilder();
        secret.getSpecBuilder().getDriverBuilder().setName("vault");
        put(Kind.SECRET, secret.build());

        assertThat(String.join("\n", findings("cluster (CSI) volume v1")))
                .contains(
                        "blocker: the swarm is in FIPS mode",
                        "blocker: a rotation of the root CA",
                        "blocker: the swarm uses an external CA",
                        "blocker: cluster (CSI) volume v1 is not supported",
                        "blocker: manager draft2 is not ready",
                        "uses the network plugin weave",
                        "uses the IPAM plugin infoblox",
                        "uses the secret plugin vault");
    }

    @Test
    void rejectsServicesThatAreChangingOrUnknown() {
        Service.Builder service = first(Kind.SERVICE).toBuilder();
        service.getUpdateStatusBuilder().setState(UpdateStatus.UpdateState.UPDATING);
        service.getSpecBuilder()
                .getTaskBuilder()
                .getGenericBuilder()
                .setUnknownFields(UnknownFieldSet.newBuilder()
                        .addField(
                                99,
                                UnknownFieldSet.Field.newBuilder().addVarint(1).build())
                        .build());
        put(Kind.SERVICE, service.build());

        assertThat(String.join("\n", findings()))
                .contains(
                        "blocker: service web runs a plugin",
                        "blocker: service web is being updated",
                        "blocker: service web has a setting of a newer Docker");
    }

    @Test
    void pluginsMatterOnlyForTasksOnTheManager() {
        Service.Builder service = first(Kind.SERVICE).toBuilder();
        TaskSpec.Builder task = service.getSpecBuilder().getTaskBuilder();
        task.getLogDriverBuilder().setName("loki");
        task.getRestartBuilder().setCondition(RestartPolicy.RestartCondition.NONE);
        task.getContainerBuilder()
                .getMountsBuilder(0)
                .getVolumeOptionsBuilder()
                .getDriverConfigBuilder()
                .setName("sshfs");
        task.getContainerBuilder()
                .addMounts(Mount.newBuilder().setType(Mount.Type.BIND).setSource("/var/lib/docker/volumes"));
        put(Kind.SERVICE, service.build());
        assertThat(findings())
                .hasSize(2)
                .contains("warning: service web uses the log driver loki, so it can run only on Docker workers");

        runTaskOnManager();
        assertThat(String.join("\n", findings()))
                .contains(
                        "blocker: service web runs on manager draft2 with the log driver loki",
                        "blocker: service web runs on manager draft2 with a volume of the plugin sshfs",
                        "warning: service web runs on manager draft2 and has the restart condition none",
                        "warning: service web runs on manager draft2 and binds /var/lib/docker/volumes");
    }

    @Test
    void theAdoptedStateChangesOnlyTheManagersOwnTasks() {
        Task own = runTaskOnManager();
        ClusterState adopted = AdoptedCluster.prepare(state, manager.getId(), Instant.now());

        assertThat(Objects.requireNonNull(adopted.tasks().get(own.getId()))
                        .getStatus()
                        .getState())
                .isEqualTo(TaskState.SHUTDOWN);
        assertThat(adopted.tasks().values())
                .filteredOn(task -> !task.getId().equals(own.getId()))
                .hasSize(1)
                .isSubsetOf(state.tasks().values());
        assertThat(adopted.services().values())
                .containsExactlyElementsOf(state.services().values());
    }

    private Task runTaskOnManager() {
        Task.Builder task = first(Kind.TASK).toBuilder().setNodeId(manager.getId());
        task.getStatusBuilder().setState(TaskState.RUNNING);
        put(Kind.TASK, task.build());
        return task.build();
    }

    private <T extends Message> T first(Kind<T> kind) {
        return state.table(kind).values().iterator().next();
    }

    private <T extends Message> void put(Kind<T> kind, T object) {
        state = StateExport.withObject(state, kind, kind.id(object), object);
    }

    private List<String> findings(String... dockerOnlyObjects) {
        AdoptionCheck.ManagerHost host = new AdoptionCheck.ManagerHost(
                manager.getId(), Path.of("/var/lib/docker"), List.of("json-file"), List.of("sshfs:latest"));
        return AdoptionCheck.run(state, List.of(dockerOnlyObjects), host).stream()
                .map(AdoptionFindings::line)
                .toList();
    }
}

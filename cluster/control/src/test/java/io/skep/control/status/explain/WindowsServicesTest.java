package io.skep.control.status.explain;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.label.SkepLabel;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.model.WindowsLimit;
import io.skep.store.Kind;
import io.skep.wire.ContainerSpec;
import io.skep.wire.GlobalService;
import io.skep.wire.Mount;
import io.skep.wire.Network;
import io.skep.wire.Node;
import io.skep.wire.NodeConditionReport;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import io.skep.wire.TaskState;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Checks placement and advice in a cluster of two Docker Engines, of which win runs Windows. */
final class WindowsServicesTest {
    private static final String ID = "app-id";

    private final TestCluster cluster = new TestCluster(1, node("lin", "linux"), node("win", "windows"));
    private final Service.Builder service = ControlFixtures.service("app", 1);
    private final TaskSpec.Builder task = service.getSpecBuilder().getTaskBuilder();
    private final ContainerSpec.Builder container = task.getContainerBuilder();
    private final Network.Builder network = ControlFixtures.network("net");

    private static Node node(String id, String os) {
        Node.Builder node = ControlFixtures.node(id);
        node.getDescriptionBuilder().clearEngine().getPlatformBuilder().setOs(os);
        return node.build();
    }

    private void createFor(String os) {
        Network.Builder ingress = ControlFixtures.network("ingress");
        ingress.getSpecBuilder().setIngress(true);
        cluster.change(transaction -> {
            transaction.put(Kind.NETWORK, ingress.build());
            transaction.put(Kind.NETWORK, network.build());
        });
        task.addNetworksBuilder().setTarget(network.getId());
        task.getPlacementBuilder().addPlatformsBuilder().setOs(os);
        cluster.create(service);
    }

    private String warnings() {
        return String.join("\n", WindowsWarnings.of(cluster.state(), service.getSpec()));
    }

    private String why() {
        return new Explainer(cluster.state(), cluster.state(), cluster.world.now())
                .explain(cluster.service(ID))
                .toString();
    }

    @ParameterizedTest
    @EnumSource
    void aTaskThatWindowsCannotRunStaysPendingWithAdvice(WindowsLimit limit) {
        switch (limit) {
            case ENCRYPTION -> network.getSpecBuilder().getDriverConfigBuilder().putOptions("encrypted", "");
            case SWAP -> task.getResourcesBuilder().getSwapBytesBuilder().setValue(1);
            case PIDS -> container.setPidsLimit(9);
            case ULIMITS -> container.addUlimitsBuilder().setName("nofile");
            case TMPFS -> container.addMountsBuilder().setType(Mount.Type.TMPFS);
            case SHIPPED_FILES ->
                container
                        .addMountsBuilder()
                        .setType(Mount.Type.VOLUME)
                        .getVolumeOptionsBuilder()
                        .putLabels(SkepLabel.FILES.key(), "tree");
            case BOUND_PORTS ->
                container.getHostOptionsBuilder().addBoundPortsBuilder().setAddress("127.0.0.1");
            case HOST_OPTIONS -> container.getHostOptionsBuilder().setPrivileged(true);
            case PROXY_TO_INTERNAL -> {
                task.setProxyPort(80);
                network.getSpecBuilder().setInternal(true);
            }
        }
        createFor("windows");

        assertThat(cluster.tasksOf(ID)).extracting(Task::getNodeId).containsExactly("");
        assertThat(warnings()).hasLineCount(1).contains(limit.reason(), limit.fix());
        assertThat(why()).contains(limit.reason(), limit.fix()).doesNotContain("upgrade", "add a node");
    }

    @Test
    void aRouteBesideOtherPortsRunsOnWindows() {
        task.setProxyPort(80).setProxyNeedsSkep(true);
        createFor("windows");

        assertThat(cluster.tasksOf(ID)).extracting(Task::getNodeId).containsExactly("win");
        assertThat(warnings()).isEmpty();
    }

    @Test
    void aGlobalServiceSkipsTheNodesOfAnotherSystem() {
        service.getSpecBuilder().setGlobal(GlobalService.getDefaultInstance());
        container.setPidsLimit(9);
        createFor("linux");

        assertThat(cluster.tasksOf(ID)).extracting(Task::getNodeId).containsExactly("lin");
        assertThat(warnings()).isEmpty();
    }

    @Test
    void anUpdateToAnotherSystemsImageStopsOnlyItsFirstBatch() {
        cluster.change(transaction -> transaction.put(Kind.NODE, node("lin2", "linux")));
        service.getSpecBuilder()
                .setGlobal(GlobalService.getDefaultInstance())
                .getUpdateBuilder()
                .setParallelism(1);
        createFor("linux");
        cluster.advance(Duration.ofSeconds(10));

        cluster.update(ID, spec -> {
            spec.getTaskBuilder().getContainerBuilder().setImage("other");
            spec.getTaskBuilder().getPlacementBuilder().getPlatformsBuilder(0).setOs("freebsd");
        });
        cluster.advance(Duration.ofMinutes(1));

        assertThat(cluster.tasksOf(ID)).anyMatch(each -> each.getStatus().getState() == TaskState.RUNNING);
    }

    @Test
    void aGlobalServiceWithoutANodeOfItsSystemSaysSo() {
        service.getSpecBuilder().setGlobal(GlobalService.getDefaultInstance());
        createFor("freebsd");

        assertThat(why()).contains("unsupported platform");
    }

    @Test
    void warnsAboutIpv6AndMounts() {
        network.getSpecBuilder().setIpv6Enabled(true);
        container.addMountsBuilder().setType(Mount.Type.VOLUME).setTarget("/data");
        container.addMountsBuilder().setType(Mount.Type.NPIPE).setReadonly(true);
        container.addMountsBuilder().setTarget("C:\\in").getBindOptionsBuilder().setCreatemountpoint(true);
        createFor("windows");

        assertThat(warnings()).contains("no IPv6", "/data; use a path with a drive", "read-only", "bind options");
    }

    @Test
    void namesTheWayToTheClusterRegistry() {
        container.setImage("localhost:5000/app");
        createFor("windows");
        cluster.advanceWithoutAgents(Duration.ofSeconds(1));
        Task.Builder rejected = cluster.tasksOf(ID).getFirst().toBuilder();
        rejected.getStatusBuilder().setState(TaskState.REJECTED).setErr("No such image: localhost:5000/app:latest");
        cluster.change(transaction -> transaction.put(Kind.TASK, rejected.build()));

        assertThat(warnings()).contains("MANAGER:2376/NAME");
        assertThat(why()).contains("MANAGER:2376/NAME");
    }

    @Test
    void anotherDataPathPortAndAnEncryptedIngressAreConditions() {
        network.getSpecBuilder().setIngress(true).getDriverConfigBuilder().putOptions("encrypted", "");
        cluster.change(transaction -> transaction.put(Kind.NETWORK, network.build()));
        cluster.node("win", node -> node.setVXLANUDPPort(7789));
        cluster.node("lin", node -> node.setVXLANUDPPort(7789));

        assertThat(ClusterConditions.of(cluster.state(), cluster.node("win")))
                .extracting(NodeConditionReport::getSubject)
                .contains("7789/udp", "net");
        assertThat(ClusterConditions.of(cluster.state(), cluster.node("lin")))
                .noneMatch(condition -> condition.getType().equals("data_path"));
    }
}

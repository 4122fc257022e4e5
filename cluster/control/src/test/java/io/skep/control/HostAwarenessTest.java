package io.skep.control;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Int64Value;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.stack.DeploymentProgress.PortConflict;
import io.skep.apitypes.status.Explanation;
import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.control.status.explain.Explainer;
import io.skep.control.status.explain.UnservedPorts;
import io.skep.wire.Command;
import io.skep.wire.CreateNetworkRequest;
import io.skep.wire.Network;
import io.skep.wire.NetworkAttachmentConfig;
import io.skep.wire.NetworkSpec;
import io.skep.wire.Node;
import io.skep.wire.NodeConditionReport;
import io.skep.wire.NodeStatus;
import io.skep.wire.PortConfig;
import io.skep.wire.Service;
import io.skep.wire.Task;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;

/** Tests the leader's use of the routes, conditions and versions that nodes report. */
class HostAwarenessTest {
    private static Node skep(String id, String... routes) {
        Node.Builder node = ControlFixtures.node(id);
        node.getDescriptionBuilder()
                .setHostname(id)
                .setFeatureLevel(SupportedReleases.LEVEL)
                .addAllRoutes(List.of(routes))
                .getEngineBuilder()
                .putLabels(SkepLabel.VERSION.key(), "0.1.0");
        return node.build();
    }

    private static Node docker(String id, String version, String address) {
        Node.Builder node = ControlFixtures.node(id);
        node.getDescriptionBuilder().setHostname(id).getEngineBuilder().setEngineVersion(version);
        node.getStatusBuilder().setAddr(address);
        return node.build();
    }

    private static Network createNetwork(TestCluster cluster, String name, NetworkSpec.Builder spec) {
        spec.getAnnotationsBuilder().setName(name);
        assertThat(cluster.attempt(Command.newBuilder()
                        .setCreateNetwork(CreateNetworkRequest.newBuilder().setSpec(spec))))
                .isTrue();
        return Objects.requireNonNull(cluster.state().networks().byName(name));
    }

    private static String automaticSubnet(Node... nodes) {
        return createNetwork(new TestCluster(1, nodes), "net", NetworkSpec.newBuilder())
                .getIpam()
                .getConfigs(0)
                .getSubnet();
    }

    private static Explanation why(TestCluster cluster, String service) {
        return new Explainer(cluster.state(), cluster.state(), cluster.world.now())
                .explain(cluster.service(service + "-id"));
    }

    @Test
    void automaticSubnetsAvoidTheNetworksOfAllHosts() {
        assertThat(automaticSubnet(skep("oak", "192.168.1.0/24"))).isEqualTo("10.0.0.0/24");
        assertThat(automaticSubnet(
                        skep("oak", "10.0.0.0/24"), skep("elm", "10.0.2.0/23"), docker("ash", "28.0.0", "10.0.1.7")))
                .isEqualTo("10.0.4.0/24");
        assertThat(automaticSubnet(skep("oak", "10.0.0.0/8"))).isEqualTo("172.16.0.0/24");
        assertThat(automaticSubnet(skep("oak", "10.0.0.0/8", "172.16.0.0/12", "nonsense")))
                .isEqualTo("10.0.0.0/24");
    }

    @Test
    void dockerEnginesGetConditionsFromTheState() {
        TestCluster cluster = new TestCluster(1, docker("ash", "29.1.3", "10.9.0.7"));
        NetworkSpec.Builder spec = NetworkSpec.newBuilder();
        spec.getIpamBuilder().addConfigsBuilder().setSubnet("10.9.0.0/24");
        spec.getDriverConfigBuilder().setName("overlay").putOptions("encrypted", "");
        Network network = createNetwork(cluster, "back", spec);
        Service.Builder service = ControlFixtures.service("web", 1);
        service.getSpecBuilder()
                .getTaskBuilder()
                .addNetworks(NetworkAttachmentConfig.newBuilder().setTarget(network.getId()));
        cluster.create(service);
        cluster.runUntilIdle();

        assertThat(why(cluster, "web").findings())
                .extracting(Explanation.Entry::text)
                .containsExactly(
                        "subnet 10.9.0.0/24 of network back overlaps the host's network 10.9.0.7/32, so its containers"
                                + " cannot reach hosts there",
                        "Docker Engine 29.1.3 cannot exchange traffic with other versions on encrypted network back,"
                                + " because it derives IPsec SPIs differently");
    }

    @Test
    void aPortIsUnservedOnlyIfEachReadyNodeReportsAConflict() {
        TestCluster cluster = new TestCluster(1, skep("oak"), skep("elm"), docker("ash", "28.0.0", "192.168.1.7"));
        Service.Builder web = ControlFixtures.service("web", 1);
        web.getEndpointBuilder().addPortsBuilder().setTargetPort(80).setPublishedPort(8080);
        Supplier<List<PortConflict>> problem =
                () -> UnservedPorts.conflicts(cluster.state(), cluster.state(), web.build());
        for (String id : List.of("oak", "elm")) {
            cluster.node(
                    id,
                    node -> node.getDescriptionBuilder()
                            .addConditions(NodeConditionReport.newBuilder()
                                    .setType("port_conflict")
                                    .setSubject("8080/tcp")
                                    .setMessage("in use by nginx")));
            assertThat(problem.get()).extracting(PortConflict::everywhere).containsExactly(false);
        }

        cluster.setNodeState("ash", NodeStatus.State.DOWN);
        assertThat(problem.get()).containsExactly(new PortConflict("8080/tcp", "node elm: in use by nginx", true));
        web.getEndpointBuilder().getPortsBuilder(0).setProtocol(PortConfig.Protocol.UDP);
        assertThat(problem.get()).isEmpty();
    }

    @Test
    void aPortConflictIsShownOnlyForTheServiceWithThatPort() {
        TestCluster cluster = new TestCluster(1, skep("oak"));
        Service.Builder web = ControlFixtures.service("web", 1);
        web.getSpecBuilder()
                .getEndpointBuilder()
                .addPortsBuilder()
                .setTargetPort(80)
                .setPublishedPort(9100)
                .setPublishMode(PortConfig.PublishMode.HOST);
        cluster.create(web);
        cluster.create(ControlFixtures.service("db", 1));
        cluster.runUntilIdle();
        cluster.node(
                "oak",
                node -> node.getDescriptionBuilder()
                        .addConditions(NodeConditionReport.newBuilder()
                                .setType("port_conflict")
                                .setSubject("9100/tcp")
                                .setMessage("port 9100 is in use")
                                .setFix("find the process\nss -ltnp")));

        assertThat(why(cluster, "web").summary()).isEqualTo("1/1 tasks running; 1 node condition needs attention");
        assertThat(why(cluster, "web").findings())
                .containsExactly(new Explanation.Entry(
                        FindingCode.NODE_PORT_CONFLICT,
                        null,
                        List.of("node oak"),
                        0,
                        "port 9100 is in use",
                        List.of(),
                        List.of(new Hint("find the process", "ss -ltnp"))));
        assertThat(why(cluster, "db").findings()).isEmpty();
    }

    @Test
    void aProxiedTaskWithOnlyInternalNetworksNeedsANodeThatConfinesIt() {
        TestCluster cluster = new TestCluster(1, docker("old", "29.0.0", ""));
        createNetwork(cluster, "ingress", NetworkSpec.newBuilder().setIngress(true));
        Network inner = createNetwork(cluster, "inner", NetworkSpec.newBuilder().setInternal(true));
        Network outer = createNetwork(cluster, "outer", NetworkSpec.newBuilder());
        cluster.create(proxied("closed", inner));
        cluster.create(proxied("open", inner, outer));
        cluster.runUntilIdle();

        assertThat(cluster.running("open-id")).hasSize(1);
        assertThat(cluster.running("closed-id")).isEmpty();
        assertThat(why(cluster, "closed")
                        .findings()
                        .getFirst()
                        .rejections()
                        .getFirst()
                        .reasons())
                .singleElement()
                .asString()
                .endsWith("proxy routes to a service with only internal networks need Skep");
    }

    private static Service.Builder proxied(String name, Network... networks) {
        Service.Builder service = ControlFixtures.service(name, 1);
        service.getSpecBuilder().getTaskBuilder().setProxyPort(80);
        for (Network network : networks) {
            service.getSpecBuilder().getTaskBuilder().addNetworksBuilder().setTarget(network.getId());
        }
        return service;
    }

    @Test
    void swapLimitsKeepTasksOffEnginesThatIgnoreThem() {
        TestCluster cluster = new TestCluster(1, docker("old", "28.5.2", ""));
        Service.Builder service = ControlFixtures.service("web", 2);
        service.getSpecBuilder().getTaskBuilder().getResourcesBuilder().setSwapBytes(Int64Value.of(0));
        cluster.create(service);
        cluster.runUntilIdle();

        assertThat(cluster.running("web-id")).isEmpty();
        assertThat(why(cluster, "web")
                        .findings()
                        .getFirst()
                        .rejections()
                        .getFirst()
                        .reasons())
                .containsExactly("engine version too old: --memory-swap and --memory-swappiness"
                        + " need Skep or Docker Engine 29");

        cluster.node(
                "old", node -> node.getDescriptionBuilder().getEngineBuilder().setEngineVersion("29.0.0"));
        cluster.advance(Duration.ofSeconds(1));
        assertThat(cluster.running("web-id")).extracting(Task::getNodeId).containsExactly("old", "old");
    }
}

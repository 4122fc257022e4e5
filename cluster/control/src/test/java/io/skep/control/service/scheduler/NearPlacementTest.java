package io.skep.control.service.scheduler;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.label.SkepLabel;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.status.explain.ClusterStatus;
import io.skep.store.Consensus.Member;
import io.skep.store.Kind;
import io.skep.wire.Mount;
import io.skep.wire.Network;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.NodeStatus;
import io.skep.wire.PortConfig;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks where services with the label io.skep.near=proxy run. */
final class NearPlacementTest {
    private final TestCluster cluster = new TestCluster(
            1,
            ControlFixtures.node("a").build(),
            ControlFixtures.node("b").build(),
            ControlFixtures.node("c").build());

    private static Service.Builder near(String name, long replicas) {
        Service.Builder service = ControlFixtures.service(name, replicas);
        service.getSpecBuilder().getAnnotationsBuilder().putLabels(SkepLabel.NEAR.key(), "proxy");
        return service;
    }

    private static Service.Builder on(String node, Service.Builder service) {
        service.getSpecBuilder().getTaskBuilder().getPlacementBuilder().addConstraints("node.id==" + node);
        return service;
    }

    private void create(Service.Builder... services) {
        Stream.of(services).forEach(cluster::create);
        cluster.advance(Duration.ofSeconds(10));
    }

    private Set<String> nodes(String... services) {
        return Stream.of(services)
                .flatMap(name -> {
                    assertThat(cluster.running(name + "-id")).as(name).isNotEmpty();
                    return cluster.running(name + "-id").stream();
                })
                .map(Task::getNodeId)
                .collect(Collectors.toSet());
    }

    private List<Finding> findings() {
        return new ClusterStatus(
                        cluster.state(),
                        cluster.state(),
                        List.of(new Member("a", "a:2377", true, true, true)),
                        cluster.world.now())
                .findings();
    }

    @Test
    void servicesStayNearAStandaloneContainerOrAreReported() {
        Service.Builder web = near("web", 3);
        web.getSpecBuilder()
                .getAnnotationsBuilder()
                .putLabels(
                        SkepLabel.NEAR.key(),
                        "traefik@" + ControlFixtures.node("b").getDescription().getHostname());
        create(web);
        assertThat(nodes("web")).containsExactly("b");
        assertThat(findings()).isEmpty();

        cluster.setAvailability("b", Availability.DRAIN);
        cluster.advance(Duration.ofMinutes(1));
        assertThat(findings()).extracting(Finding::code).contains(FindingCode.SERVICE_NOT_NEAR);
    }

    @Test
    void aNetworkOfOneNodeKeepsItsServicesThere() {
        Network.Builder lan = Network.newBuilder().setId("lan-id");
        lan.getSpecBuilder().getDriverConfigBuilder().setName("overlay");
        lan.getSpecBuilder()
                .getAnnotationsBuilder()
                .setName("lan")
                .putLabels(
                        SkepLabel.NETWORK_NODE.key(),
                        ControlFixtures.node("b").getDescription().getHostname());
        cluster.world.change(transaction -> transaction.put(Kind.NETWORK, lan.build()));
        cluster.changeLeader();
        Service.Builder web = ControlFixtures.service("web", 3);
        web.getSpecBuilder().getTaskBuilder().addNetworksBuilder().setTarget("lan-id");
        create(web);
        assertThat(nodes("web")).containsExactly("b");

        cluster.setNodeState("b", NodeStatus.State.DOWN);
        cluster.advance(Duration.ofMinutes(1));
        assertThat(cluster.state().tasksOfService("web-id"))
                .anyMatch(task -> task.getStatus().getErr().contains("network lan exists only on node"));
    }

    @Test
    void aGroupStartsAndFailsOverTogetherWhileOthersSpread() {
        create(near("web", 2), near("wiki", 1), ControlFixtures.service("proxy", 1), ControlFixtures.service("db", 3));
        Set<String> first = nodes("web", "wiki", "proxy");
        assertThat(first).hasSize(1);
        assertThat(nodes("db")).hasSize(3);
        assertThat(findings()).isEmpty();

        cluster.changeLeader();
        cluster.setNodeState(first.iterator().next(), NodeStatus.State.DOWN);
        cluster.advance(Duration.ofMinutes(1));
        Set<String> second = nodes("web", "wiki", "proxy");
        assertThat(second).hasSize(1).isNotEqualTo(first);

        cluster.setAvailability(second.iterator().next(), Availability.DRAIN);
        cluster.advance(Duration.ofMinutes(1));
        assertThat(nodes("web", "wiki", "proxy")).hasSize(1).isNotEqualTo(second);
    }

    @Test
    void anUpdatedAnchorWaitsForItsHostPort() {
        Service.Builder proxy = ControlFixtures.service("proxy", 1);
        proxy.getSpecBuilder()
                .getEndpointBuilder()
                .addPortsBuilder()
                .setPublishMode(PortConfig.PublishMode.HOST)
                .setPublishedPort(80)
                .setTargetPort(80);
        create(proxy, near("web", 1));

        cluster.setImage("proxy-id", "traefik:3");
        cluster.advance(Duration.ofMinutes(1));

        assertThat(cluster.tasksOf("proxy-id")).hasSize(2);
        assertThat(nodes("web", "proxy")).hasSize(1);
    }

    @Test
    void theFirstTaskGoesWhereTheOthersWillBeAllowed() {
        Service.Builder web = near("web", 1);
        web.getSpecBuilder()
                .getAnnotationsBuilder()
                .putLabels(SkepLabel.NEAR_CONSTRAINTS.key(), "node.id!=a,node.id!=b");
        create(web, on("c", near("proxy", 1)));

        assertThat(nodes("web", "proxy")).containsExactly("c");
    }

    @Test
    void theFirstTaskGoesToTheDataOfItsStackOrGroup() {
        cluster.change(transaction -> Stream.of("b", "c")
                .forEach(node -> transaction.put(
                        Kind.VOLUME,
                        VolumeRecord.newBuilder()
                                .setName("data-" + node)
                                .setKind(VolumeRecord.Kind.PINNED)
                                .setStack(node.equals("c") ? "shop" : "")
                                .setNodeId(node)
                                .build())));
        Service.Builder proxy = near("proxy", 1);
        proxy.getSpecBuilder().getAnnotationsBuilder().putLabels("com.docker.stack.namespace", "shop");
        create(proxy);
        assertThat(nodes("proxy")).containsExactly("c");

        Service.Builder wiki = near("wiki", 0);
        wiki.getSpecBuilder()
                .getTaskBuilder()
                .getContainerBuilder()
                .addMountsBuilder()
                .setType(Mount.Type.VOLUME)
                .setSource("data-b")
                .setTarget("/data");
        create(wiki);
        cluster.setImage("proxy-id", "traefik:3");
        cluster.advance(Duration.ofMinutes(1));
        assertThat(nodes("proxy")).containsExactly("b");
    }

    @Test
    void aServiceThatCannotRunThereRunsElsewhereAndIsReported() {
        create(on("a", ControlFixtures.service("proxy", 1)), on("b", near("wiki", 1)), near("web", 1));

        assertThat(nodes("wiki")).containsExactly("b");
        assertThat(nodes("web")).containsExactly("a");
        assertThat(findings())
                .map(finding -> finding.subject().name() + ": " + finding.message())
                .containsExactly(
                        "wiki: runs on another node than proxy, which cannot see it through the Docker socket");
    }
}

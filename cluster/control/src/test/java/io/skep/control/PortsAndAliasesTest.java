package io.skep.control;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.status.Explanation;
import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.control.status.explain.Explainer;
import io.skep.wire.Command;
import io.skep.wire.CreateNetworkRequest;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.NetworkSpec;
import io.skep.wire.Node;
import io.skep.wire.PortConfig;
import io.skep.wire.RemoveNetworkRequest;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests the leader's handling of the labels io.skep.ports and io.skep.aliases. */
class PortsAndAliasesTest {
    private static final String ALIASES = "io.skep.aliases";

    private final TestCluster cluster =
            new TestCluster(1, skep("oak"), ControlFixtures.node("elm").build());

    private static Node skep(String id) {
        Node.Builder node = ControlFixtures.node(id);
        node.getDescriptionBuilder()
                .setHostname(id)
                .setFeatureLevel(SupportedReleases.LEVEL)
                .getEngineBuilder()
                .putLabels(SkepLabel.VERSION.key(), "1");
        return node.build();
    }

    @BeforeEach
    void createNetworks() {
        for (String name : List.of("ingress", "net")) {
            NetworkSpec.Builder spec = NetworkSpec.newBuilder().setIngress(name.equals("ingress"));
            spec.getAnnotationsBuilder().setName(name);
            assertThat(cluster.rejection(Command.newBuilder()
                            .setCreateNetwork(CreateNetworkRequest.newBuilder().setSpec(spec))))
                    .isNull();
        }
    }

    /** Returns why the service was rejected, or null. */
    private @Nullable String create(String name, Consumer<ServiceSpec.Builder> edit) {
        ServiceSpec.Builder spec = ControlFixtures.spec(name, 1);
        edit.accept(spec);
        String rejection = cluster.rejection(Command.newBuilder()
                .setCreateService(CreateServiceRequest.newBuilder().setSpec(spec)));
        cluster.runUntilIdle();
        return rejection;
    }

    private static Consumer<ServiceSpec.Builder> label(String key, String value) {
        return spec -> spec.getAnnotationsBuilder().putLabels(key, value);
    }

    private static Consumer<ServiceSpec.Builder> bound(String ports) {
        return label("io.skep.ports", ports);
    }

    private static Consumer<ServiceSpec.Builder> published(int port, PortConfig.PublishMode mode) {
        return spec -> spec.getEndpointBuilder()
                .addPortsBuilder()
                .setPublishedPort(port)
                .setTargetPort(80)
                .setPublishMode(mode);
    }

    private Service service(String name) {
        return Objects.requireNonNull(cluster.state().services().byName(name));
    }

    private String inUse(int port, String service, String kind) {
        return "port '" + port + "' is already in use by service '" + service + "' ("
                + service(service).getId() + ") as " + kind;
    }

    @Test
    void aTaskWithABoundPortIsOnTheIngressNetworkWithoutAnIngressPort() {
        assertThat(create("web", bound("127.0.0.1:8080:80"))).isNull();

        Task task = cluster.running(service("web").getId()).getFirst();
        assertThat(task.getNodeId()).isEqualTo("oak");
        assertThat(task.getEndpoint().getPortsList()).isEmpty();
        assertThat(task.getNetworks(0).getNetwork().getSpec().getIngress()).isTrue();
        cluster.scale(service("web").getId(), 0);
        cluster.runUntilIdle();
        assertThat(cluster.rejection(Command.newBuilder()
                        .setRemoveNetwork(RemoveNetworkRequest.newBuilder()
                                .setNetworkId(task.getNetworks(0).getNetwork().getId()))))
                .contains(service("web").getId());
    }

    @Test
    void aPortConflictsOnlyOnTheSameAddress() {
        assertThat(create("web", bound("127.0.0.1:8080:80,[::1]:8080:80,127.0.0.1:30000:80")))
                .isNull();
        assertThat(create("open", published(81, PortConfig.PublishMode.INGRESS)))
                .isNull();
        assertThat(create("host", published(82, PortConfig.PublishMode.HOST))).isNull();
        assertThat(create("lan", bound("192.168.1.10:8080:80,127.0.0.1:8080:80/udp")))
                .isNull();

        assertThat(create("x", bound("[0:0:0:0:0:0:0:1]:8080:81")))
                .isEqualTo(inUse(8080, "web", "a port bound to ::1"));
        assertThat(create("x", bound("127.0.0.1:81:80"))).isEqualTo(inUse(81, "open", "an ingress port"));
        assertThat(create("x", bound("127.0.0.1:82:80"))).isEqualTo(inUse(82, "host", "a host-published port"));
        for (PortConfig.PublishMode mode : List.of(PortConfig.PublishMode.INGRESS, PortConfig.PublishMode.HOST)) {
            assertThat(create("x", published(30000, mode))).isEqualTo(inUse(30000, "web", "a port bound to 127.0.0.1"));
            assertThat(create("x", bound("127.0.0.1:90:80").andThen(published(90, mode))))
                    .startsWith("duplicate published ports provided");
        }
        assertThat(create("x", bound("127.0.0.1:90:80,127.0.0.1:90:81")))
                .startsWith("duplicate published ports provided");
        assertThat(create("x", bound("127.0.0.1:90:80").andThen(label("io.skep.network-mode", "none"))))
                .isNotNull();

        assertThat(create("dynamic", published(0, PortConfig.PublishMode.INGRESS)))
                .isNull();
        assertThat(service("dynamic").getEndpoint().getPorts(0).getPublishedPort())
                .isEqualTo(30001);
    }

    @Test
    void anAddressThatNoNodeHasIsExplained() {
        assertThat(create("dns", bound("127.0.0.1:53:53/udp,192.168.1.10:53:53/udp")))
                .isNull();
        assertThat(why("dns"))
                .containsExactly("port 192.168.1.10:53/udp of service dns is not published: no ready node reports the"
                        + " address 192.168.1.10");
        cluster.node("oak", node -> node.getDescriptionBuilder().addHostAddresses("192.168.1.10"));
        assertThat(why("dns")).isEmpty();
    }

    private List<String> why(String name) {
        return new Explainer(cluster.state(), cluster.state(), cluster.world.now())
                .explain(service(name)).findings().stream()
                        .map(Explanation.Entry::text)
                        .toList();
    }

    @Test
    void aliasesChangeInPlaceOnNodesThatApplyThem() {
        assertThat(create("web", label(ALIASES, "API.internal, www").andThen(spec -> {
                    spec.getReplicatedBuilder().setReplicas(2);
                    spec.getTaskBuilder().addNetworksBuilder().setTarget("net").addAliases("www");
                })))
                .isNull();
        String id = service("web").getId();
        List<String> tasks = cluster.running(id).stream().map(Task::getId).toList();
        assertThat(aliases("elm")).containsExactly("www", "API.internal");

        cluster.update(id, label(ALIASES, "other"));
        cluster.runUntilIdle();
        assertThat(aliases("oak")).containsExactly("www", "other");
        assertThat(aliases("elm")).containsExactly("www", "API.internal");
        cluster.changeLeader();
        assertThat(missingAliases("oak")).containsExactly(id + "=other");
        assertThat(missingAliases("elm")).isEmpty();
        cluster.node("elm", node -> node.setDescription(skep("elm").getDescription()));
        assertThat(missingAliases("oak")).isEmpty();
        assertThat(aliases("elm")).containsExactly("www", "other");

        cluster.changeLeader();
        cluster.update(id, spec -> spec.getAnnotationsBuilder().removeLabels(ALIASES));
        cluster.runUntilIdle();
        assertThat(aliases("oak")).containsExactly("www");
        assertThat(cluster.running(id)).extracting(Task::getId).containsExactlyElementsOf(tasks);
    }

    private List<String> missingAliases(String node) {
        return cluster.node(node).getAttachmentsList().stream()
                .flatMap(attachment -> attachment.getAliasesList().stream())
                .toList();
    }

    private List<String> aliases(String node) {
        return cluster.tasks(task -> task.getNodeId().equals(node))
                .getFirst()
                .getNetworks(0)
                .getAliasesList();
    }

    @Test
    void invalidAliasesAreRejected() {
        for (String value : List.of("a,,b", "a b", "-a", "*.apps", "a".repeat(254))) {
            assertThat(create("web", label(ALIASES, value)))
                    .as(value)
                    .contains("for label io.skep.aliases: expected comma-separated names");
        }
    }
}

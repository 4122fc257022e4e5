package io.skep.control.network.exposure;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.data.node.VolumeOperations;
import io.skep.control.model.StackUpdates;
import io.skep.control.network.proxy.ProxyLabels;
import io.skep.store.ClusterState;
import io.skep.wire.Command;
import io.skep.wire.NodeRole;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import io.skep.wire.StartStackUpdate;
import io.skep.wire.UpdateProxy;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeReport;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;

/**
 * The stack shop, on a cluster with the proxy. A text describes its services web and side, separated by "&": each word
 * is a proxy label without its prefix, {@code PUBLISHED:TARGET}, {@code ADDRESS:PUBLISHED:TARGET} or {@code @NETWORK}.
 * Labels imply {@code host=a.org port=80}, and {@code access=public} unless they have a name under the LAN domain.
 */
final class RoutedStack {
    static final String BROKEN = "app:broken";

    final TestCluster cluster = new TestCluster(
            1, ControlFixtures.node("a").setRole(NodeRole.MANAGER).build());

    RoutedStack() {
        cluster.rejectedImages.add(BROKEN);
        cluster.node(
                "a",
                node -> node.getDescriptionBuilder()
                        .setFeatureLevel(SupportedReleases.LEVEL)
                        .getEngineBuilder()
                        .putLabels(SkepLabel.VERSION.key(), "1")
                        .addPluginsBuilder()
                        .setType("Network")
                        .setName("macvlan"));
        Command.Builder network = Command.newBuilder();
        network.getCreateNetworkBuilder()
                .getSpecBuilder()
                .setAnnotations(ControlFixtures.name("ingress"))
                .setIngress(true);
        run(network);
        network.getCreateNetworkBuilder()
                .getSpecBuilder()
                .setAnnotations(ControlFixtures.name("lan"))
                .setIngress(false)
                .getDriverConfigBuilder()
                .setName("macvlan");
        run(network);
        run(Command.newBuilder()
                .setUpdateProxy(UpdateProxy.newBuilder().setEnabled(true).setLanDomain("home")));
    }

    static ServiceSpec.Builder spec(String name, String image, String words) {
        ServiceSpec.Builder spec = ControlFixtures.spec("shop_" + name, 1);
        spec.getAnnotationsBuilder().putLabels(StackLabels.NAMESPACE, "shop");
        spec.getTaskBuilder().getContainerBuilder().setImage(image);
        String implied = "host=a.org port=80 " + (words.contains(".home") ? "" : "access=public ");
        for (String word : ((words.contains("=") ? implied : "") + words).split(" ", -1)) {
            String[] parts = word.split("[=:]", -1);
            if (word.contains("=")) {
                spec.getAnnotationsBuilder()
                        .putLabels(ProxyLabels.PREFIX + parts[0], word.substring(parts[0].length() + 1));
            } else if (word.startsWith("@")) {
                spec.getTaskBuilder().addNetworksBuilder().setTarget(word.substring(1));
            } else if (parts.length == 3) {
                spec.getAnnotationsBuilder().putLabels(SkepLabel.PORTS.key(), word);
            } else if (parts.length == 2) {
                spec.getEndpointBuilder()
                        .addPortsBuilder()
                        .setPublishedPort(Integer.parseInt(parts[0]))
                        .setTargetPort(Integer.parseInt(parts[1]));
            }
        }
        return spec;
    }

    /** Runs a plain deployment to its end. */
    StackUpdate deploy(String image, String services) {
        submit(image, services, true);
        return finish();
    }

    void submit(String image, String services, boolean plain) {
        Command.Builder command = Command.newBuilder();
        StartStackUpdate.Builder request = command.getChangeStackUpdateBuilder()
                .setStack("shop")
                .getStartBuilder()
                .setPlain(plain);
        String[] parts = services.split("&", -1);
        request.addServices(spec("web", image, parts[0]));
        if (parts.length > 1) {
            request.addServices(spec("side", image, parts[1]));
        } else if (state().services().byName("shop_side") != null) {
            request.addRemoveServices("shop_side");
        }
        run(command);
    }

    StackUpdate finish() {
        for (int second = 0; second < 120 && !last().hasFinishedAt(); second++) {
            tick();
        }
        return last();
    }

    void tick() {
        Command.Builder command = Command.newBuilder();
        command.getReportSessionsBuilder().setManagerId("a").addNodeIds("a");
        run(command);
        cluster.advance(Duration.ofSeconds(1));
    }

    /** Updates a service as the docker CLI does, and returns the warnings. */
    List<String> update(ServiceSpec.Builder spec) {
        Service service = Objects.requireNonNull(
                state().services().byName(spec.getAnnotations().getName()));
        Command.Builder command = Command.newBuilder();
        command.getUpdateServiceBuilder()
                .setServiceId(service.getId())
                .setServiceVersion(service.getMeta().getVersion())
                .setSpec(spec);
        return warningsOf(command);
    }

    List<String> warningsOf(Command.Builder command) {
        ClusterState before = state();
        run(command);
        return ExposureDiff.between(before, state()).warnings();
    }

    /** The node pulls images at once. */
    void run(Command.Builder command) {
        assertThat(cluster.rejection(command)).isNull();
        VolumeOperations.ofNode(state(), "a").stream()
                .filter(VolumeOperation::hasPull)
                .forEach(pull -> run(Command.newBuilder()
                        .setReportVolume(VolumeReport.newBuilder()
                                .setNodeId("a")
                                .setStack(pull.getStack())
                                .setOperationId(pull.getId())
                                .setState(VolumeReport.State.SUCCEEDED))));
    }

    ClusterState state() {
        return cluster.state();
    }

    StackUpdate last() {
        return StackUpdates.history(state(), "shop").getLast();
    }

    Service web() {
        return Objects.requireNonNull(state().services().byName("shop_web"));
    }

    /** Returns all entrances, sorted and in words. */
    String exposure() {
        return Exposure.of(state()).entrances().stream()
                .map(entrance -> entrance.address().replace("https://", "") + ": "
                        + entrance.audience().text())
                .sorted()
                .collect(Collectors.joining("; "));
    }
}

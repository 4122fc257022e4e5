package io.skep.control;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.control.status.explain.Explainer;
import io.skep.wire.Command;
import io.skep.wire.CreateNetworkRequest;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.NetworkSpec;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.UpdateConfig;
import io.skep.wire.UpdateServiceRequest;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Three Skep nodes, a, b and c, whose services are created and updated by commands, and addressed by name. */
public final class NetworkModeCluster {
    public final TestCluster cluster = new TestCluster(
            1,
            skep("a").build(),
            skep("b").build(),
            skep("c").setRole(NodeRole.MANAGER).build());

    private static Node.Builder skep(String id) {
        Node.Builder node = ControlFixtures.node(id);
        node.getDescriptionBuilder()
                .setFeatureLevel(SupportedReleases.LEVEL)
                .getEngineBuilder()
                .putLabels(SkepLabel.VERSION.key(), "1");
        return node;
    }

    public static ServiceSpec.Builder spec(String name) {
        return ControlFixtures.spec(name, 1);
    }

    public static ServiceSpec.Builder companion(String name, String provider) {
        return labelled(spec(name), SkepLabel.NETWORK_MODE.key(), "service:" + provider);
    }

    public static ServiceSpec.Builder labelled(ServiceSpec.Builder spec, String label, String value) {
        spec.getAnnotationsBuilder().putLabels(label, value);
        return spec;
    }

    public static ServiceSpec.Builder attached(ServiceSpec.Builder spec, String network) {
        spec.getTaskBuilder().addNetworksBuilder().setTarget(network);
        return spec;
    }

    public static ServiceSpec.Builder on(String nodeId, ServiceSpec.Builder spec) {
        spec.getTaskBuilder().getPlacementBuilder().clearConstraints().addConstraints("node.id==" + nodeId);
        return spec;
    }

    public static Command.Builder creation(ServiceSpec.Builder spec) {
        return Command.newBuilder()
                .setCreateService(CreateServiceRequest.newBuilder().setSpec(spec));
    }

    public static Command.Builder creation(NetworkSpec.Builder spec) {
        return Command.newBuilder()
                .setCreateNetwork(CreateNetworkRequest.newBuilder().setSpec(spec));
    }

    public void run(Command.Builder command) {
        // The tasks of a slot are ordered by their creation.
        cluster.world.advance(Duration.ofMillis(1));
        assertThat(cluster.rejection(command)).isNull();
    }

    public void create(ServiceSpec.Builder... specs) {
        for (ServiceSpec.Builder spec : specs) {
            run(creation(spec));
        }
        settle();
    }

    public @Nullable String rejection(ServiceSpec.Builder spec) {
        return cluster.rejection(creation(spec));
    }

    public Command.Builder change(String name, Consumer<ServiceSpec.Builder> edit) {
        Service service = service(name);
        ServiceSpec.Builder spec = service.getSpec().toBuilder();
        edit.accept(spec);
        return Command.newBuilder()
                .setUpdateService(UpdateServiceRequest.newBuilder()
                        .setServiceId(service.getId())
                        .setServiceVersion(service.getMeta().getVersion())
                        .setSpec(spec));
    }

    public void update(String name, Consumer<ServiceSpec.Builder> edit) {
        run(change(name, edit));
    }

    /** Starts an update that asks for start-first. */
    public void updateStartFirst(String name) {
        update(name, spec -> {
            spec.getUpdateBuilder().setOrder(UpdateConfig.UpdateOrder.START_FIRST);
            spec.getTaskBuilder().setForceUpdate(spec.getTask().getForceUpdate() + 1);
        });
    }

    public void settle() {
        cluster.advance(Duration.ofSeconds(20));
    }

    public Service service(String name) {
        return Objects.requireNonNull(cluster.state().services().byName(name));
    }

    public List<Task> running(String name) {
        return cluster.running(service(name).getId());
    }

    /** Returns the only running task of a service. */
    public Task task(String name) {
        assertThat(running(name)).hasSize(1);
        return running(name).getFirst();
    }

    public String why(String name) {
        return new Explainer(cluster.state(), cluster.state(), cluster.world.now())
                .explain(service(name))
                .toString();
    }
}

package io.skep.control.command;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.ChangeServices;
import io.skep.wire.Command;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeStatus;
import io.skep.wire.RegisterNode;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.TaskState;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The service web depends on api, and that on db. No client follows the request, and the leader keeps changing. */
final class OrderedStopsTest {
    private final TestCluster cluster = new TestCluster(
            1, ControlFixtures.node("a").setRole(NodeRole.MANAGER).build());

    @BeforeEach
    void deploy() {
        RegisterNode.Builder node = RegisterNode.newBuilder()
                .setNodeId("a")
                .setManagerId("m")
                .setDescription(ControlFixtures.description("a").setFeatureLevel(SupportedReleases.LEVEL));
        assertThat(cluster.rejection(Command.newBuilder().setRegisterNode(node)))
                .isNull();
        create("db", "");
        create("api", "db");
        create("web", "api");
        cluster.advance(Duration.ofMinutes(1));
        cluster.assertRunning(id("web"), 1);
    }

    @ParameterizedTest
    @EnumSource(names = {"STOP", "DOWN"})
    void eachServiceStopsAfterTheTasksOfItsDependents(ChangeServices.Action action) {
        change(action, "db", "web", "api");

        assertThat(stopped()).containsExactly("web");
        endTasksOf("web");
        assertThat(stopped()).containsExactly("api", "web");
        endTasksOf("api");
        assertThat(stopped()).containsExactly("api", "db", "web");
        assertThat(cluster.state().services().values())
                .allMatch(service ->
                        !service.hasPendingStop() && service.getDown() == (action == ChangeServices.Action.DOWN));
    }

    @Test
    void aStoppedServiceInBetweenKeepsTheOrder() {
        change(ChangeServices.Action.STOP, "api");
        cluster.runUntilIdle();

        change(ChangeServices.Action.STOP, "db", "web", "api");

        assertThat(stopped()).containsExactly("api", "web");
        endTasksOf("web");
        assertThat(stopped()).containsExactly("api", "db", "web");
    }

    @Test
    void aStartEndsTheRestOfTheStop() {
        change(ChangeServices.Action.STOP, "db", "web", "api");

        change(ChangeServices.Action.START, "web");
        cluster.runUntilIdle();

        assertThat(stopped()).isEmpty();
        assertThat(cluster.state().services().values()).noneMatch(Service::hasPendingStop);
        cluster.assertRunning(id("db"), 1);
    }

    @Test
    void aNodeThatIsDownHoldsNothingUp() {
        change(ChangeServices.Action.STOP, "db", "web", "api");

        cluster.setNodeState("a", NodeStatus.State.DOWN);

        assertThat(stopped()).containsExactly("api", "db", "web");
    }

    @Test
    void servicesWithRoutesGoDownTogether() {
        for (String name : List.of("web", "db")) {
            cluster.update(
                    id(name),
                    spec -> spec.getAnnotationsBuilder().putLabels(SkepLabel.PROXY_HOST.key(), name + ".home"));
        }
        cluster.runUntilIdle();
        cluster.invariant = _ ->
                assertThat(service("web").getDown()).isEqualTo(service("db").getDown());

        change(ChangeServices.Action.DOWN, "db", "web", "api");
        assertThat(stopped()).containsExactly("web");
        cluster.runUntilIdle();

        assertThat(cluster.state().services().values())
                .allMatch(service -> service.getDown() && !service.hasPendingStop());
    }

    @Test
    void aRefusalChangesNoService() {
        Command.Builder command = command(ChangeServices.Action.REMOVE, "web", "db");
        command.getChangeServicesBuilder().addServiceIds("missing");

        assertThat(cluster.rejection(command)).contains("not found");
        assertThat(cluster.state().services().size()).isEqualTo(3);

        change(ChangeServices.Action.REMOVE, "web", "db");
        assertThat(cluster.state().services().values())
                .extracting(DisplayFormat::serviceName)
                .containsExactly("api");
    }

    private void create(String name, String dependency) {
        ServiceSpec.Builder spec = ControlFixtures.spec(name, 1);
        if (!dependency.isEmpty()) {
            spec.getAnnotationsBuilder().putLabels(SkepLabel.DEPENDS_ON.key(), dependency);
        }
        Command.Builder command = Command.newBuilder();
        command.getCreateServiceBuilder().setSpec(spec);
        assertThat(cluster.rejection(command)).isNull();
    }

    private void change(ChangeServices.Action action, String... names) {
        assertThat(cluster.rejection(command(action, names))).isNull();
    }

    private Command.Builder command(ChangeServices.Action action, String... names) {
        return Command.newBuilder()
                .setChangeServices(ChangeServices.newBuilder()
                        .setAction(action)
                        .addAllServiceIds(Stream.of(names).map(this::id).toList()));
    }

    private void endTasksOf(String name) {
        cluster.changeLeader();
        cluster.tasksOf(id(name)).forEach(task -> cluster.report(task.getId(), TaskState.SHUTDOWN));
    }

    private String id(String name) {
        return service(name).getId();
    }

    private Service service(String name) {
        return Objects.requireNonNull(cluster.state().services().byName(name));
    }

    private List<String> stopped() {
        return cluster.state().services().values().stream()
                .filter(Service::getStopped)
                .map(DisplayFormat::serviceName)
                .sorted()
                .toList();
    }
}

package io.skep.control.command;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.status.Explanation;
import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.model.HostOptionLabel;
import io.skep.control.model.HostOptionResolver;
import io.skep.control.status.explain.Explainer;
import io.skep.wire.Command;
import io.skep.wire.GlobalJob;
import io.skep.wire.GlobalService;
import io.skep.wire.HostOptions;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.UpdateServiceRequest;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the labels for container options, from the command to the placement of tasks. */
class HostOptionsTest {
    private static final String STICK = "/dev/serial/by-id/usb-Stick";

    private final TestCluster cluster = new TestCluster(
            1,
            skep("oak"),
            skep("elm", "/dev/dri", STICK),
            ControlFixtures.node("docker").build());

    private static Node skep(String id, String... devices) {
        Node.Builder node = ControlFixtures.node(id);
        node.getDescriptionBuilder()
                .setFeatureLevel(SupportedReleases.LEVEL)
                .getEngineBuilder()
                .putLabels(SkepLabel.VERSION.key(), "1");
        node.getDescriptionBuilder().getDevicesBuilder().addAllNames(List.of(devices));
        return node.build();
    }

    private static ServiceSpec.Builder spec(String label, String value) {
        ServiceSpec.Builder spec = ControlFixtures.spec("web", 1);
        spec.getAnnotationsBuilder().putLabels("io.skep." + label, value);
        return spec;
    }

    private @Nullable String create(ServiceSpec.Builder spec) {
        Command.Builder command = Command.newBuilder();
        command.getCreateServiceBuilder().setSpec(spec);
        return send(command);
    }

    private @Nullable String send(Command.Builder command) {
        String rejection = cluster.rejection(command);
        cluster.advance(Duration.ofMinutes(1));
        return rejection;
    }

    /** Updates the service as the Docker CLI does, which knows nothing of the derived field. */
    private void update(Consumer<ServiceSpec.Builder> edit) {
        ServiceSpec.Builder spec = web().getSpec().toBuilder();
        spec.getTaskBuilder().getContainerBuilder().clearHostOptions();
        edit.accept(spec);
        update(UpdateServiceRequest.newBuilder().setSpec(spec));
    }

    private void update(UpdateServiceRequest.Builder request) {
        request.setServiceId(web().getId()).setServiceVersion(web().getMeta().getVersion());
        assertThat(send(Command.newBuilder().setUpdateService(request))).isNull();
    }

    private Service web() {
        return Objects.requireNonNull(cluster.state().services().byName("web"));
    }

    private List<Task> running() {
        return cluster.running(web().getId());
    }

    private HostOptions options() {
        return running().getFirst().getSpec().getContainer().getHostOptions();
    }

    private Explanation.Entry why() {
        return new Explainer(cluster.state(), cluster.state(), cluster.world.now())
                .explain(web())
                .findings()
                .getFirst();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "/dev/net/tun | /dev/net/tun /dev/net/tun rwm",
                "/dev/dri/:/dev//dri/ | /dev/dri /dev/dri rwm",
                "/dev/sda:r | /dev/sda /dev/sda r",
                "/dev/ttyUSB0:/dev/zigbee:rw, | /dev/ttyUSB0 /dev/zigbee rw",
                "/dev/serial/by-path/pci-0000:00:14.0-usb-0:1:1.0:/dev/z | /dev/serial/by-path/pci-0000:00:14.0-usb-0:1:1.0 /dev/z rwm",
                "nvidia.com/gpu=0:1 | nvidia.com/gpu=0:1"
            })
    void parsesDevices(String value, String expected) {
        HostOptions.Device device = HostOptionLabel.DEVICES.parse(value).getDevices(0);

        assertThat(String.join(" ", device.getName(), device.getPathInContainer(), device.getPermissions()))
                .isEqualToIgnoringWhitespace(expected);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "devices | ttyUSB0 | expected /dev/PATH",
                "devices | /etc/shadow | is not under /dev",
                "devices | /dev/dri/../sda | expected a literal path",
                "devices | /dev/ttyUSB* | expected a literal path",
                "devices | /dev/sda:/dev/sda:ro | permissions that combine r, w and m",
                "devices | /dev/sda:dev/sdb | expected an absolute container path",
                "devices | /dev/a:/dev/x,/dev/b:/dev/x | two devices have the container path /dev/x",
                "gpus | some | expected all or a number",
                "privileged | yes | expected true or false",
                "shm-size | -1 | expected a size",
                "security-opt | seccomp=profile.json | expected no-new-privileges",
                "group-add | a b | expected group names",
                "pid | service:db | expected host",
                "ipc | container:db | expected host, private"
            })
    void rejectsInvalidValues(String label, String value, String expected) {
        assertThat(create(spec(label, value)))
                .startsWith("invalid value \"" + value + "\" for label io.skep." + label + ": ")
                .contains(expected);
        assertThat(cluster.state().services().size()).isZero();
    }

    @ParameterizedTest
    @CsvSource({
        "device, devices",
        "gpu, gpus",
        "shm_size, shm-size",
        "Privileged, privileged",
        "depends_on, depends-on",
        "shedule, schedule",
        "schedule.time-zone, schedule.timezone"
    })
    void namesTheLabelThatWasMeant(String written, String meant) {
        assertThat(LabelSpelling.warnings(cluster.state(), spec(written, "x").build()))
                .containsExactly("unknown service label io.skep." + written + " has no effect; did you mean io.skep."
                        + meant + "?");
    }

    @ParameterizedTest
    @CsvSource({"privileged, false", "devices, ''", "gpus, 0", "name, web", "team, shop"})
    void labelsThatSetNothingLeaveTheTaskAlone(String label, String value) {
        assertThat(create(spec(label, value))).isNull();

        assertThat(web().getSpec().getTask())
                .isEqualTo(ControlFixtures.spec("web", 1).getTask());
        assertThat(HostOptionResolver.warnings(web().getSpec())).isEmpty();
    }

    @Test
    void aChangeReplacesTasksAndARollbackUndoesIt() {
        create(spec("shm-size", "1g"));
        String first = running().getFirst().getId();

        update(spec -> spec.getAnnotationsBuilder().putLabels("team", "shop"));
        assertThat(running()).extracting(Task::getId).containsExactly(first);

        update(spec -> spec.getAnnotationsBuilder().removeLabels("io.skep.shm-size"));
        assertThat(options()).isEqualTo(HostOptions.getDefaultInstance());

        update(UpdateServiceRequest.newBuilder().setRollback(UpdateServiceRequest.Rollback.PREVIOUS));
        assertThat(options().getShmSize()).isEqualTo(1L << 30);
    }

    @Test
    void labelsOfAnOlderReleaseStayInactiveUntilTheyAreSetAgain() {
        ServiceSpec.Builder stored = spec("privileged", "true");
        stored.getAnnotationsBuilder().putLabels("io.skep.pid", "invalid").putLabels("io.skep.gpu", "1");
        cluster.create(ControlFixtures.service("web", 1).setSpec(stored));

        update(spec -> spec.getAnnotationsBuilder().putLabels("io.skep.ipc", "host"));
        update(spec -> spec.getTaskBuilder().getContainerBuilder().setImage("nginx:2"));
        assertThat(options()).isEqualTo(HostOptions.newBuilder().setIpc("host").build());
        assertThat(HostOptionResolver.warnings(web().getSpec()))
                .hasSize(2)
                .first()
                .asString()
                .contains("skep service update --label-rm io.skep.privileged web");

        update(spec -> spec.getAnnotationsBuilder().removeLabels("io.skep.privileged"));
        update(spec -> spec.getAnnotationsBuilder().putLabels("io.skep.privileged", "true"));
        assertThat(options().getPrivileged()).isTrue();
    }

    @Test
    void onlyLabelsSetOptions() {
        ServiceSpec.Builder spec = ControlFixtures.spec("web", 1);
        spec.getTaskBuilder()
                .getContainerBuilder()
                .putLabels("io.skep.privileged", "true")
                .getHostOptionsBuilder()
                .setPrivileged(true);
        create(spec);

        assertThat(options().getPrivileged()).isFalse();
        assertThat(LabelSpelling.warnings(web().getSpec()))
                .singleElement()
                .asString()
                .contains("deploy.labels");
    }

    @Test
    void aTaskFollowsItsDevice() {
        create(spec("devices", STICK));
        assertThat(running()).extracting(Task::getNodeId).containsExactly("elm");

        cluster.node(
                "elm",
                node -> node.getDescriptionBuilder()
                        .getDevicesBuilder()
                        .clearNames()
                        .addNames(STICK + "2"));
        cluster.advance(Duration.ofMinutes(1));
        assertThat(running()).isEmpty();
        assertThat(why().rejections())
                .extracting(group -> group.names() + " " + group.reasons().getFirst())
                .anyMatch(line -> line.equals("[host-elm, host-oak] missing device " + STICK))
                .anyMatch(line -> line.startsWith("[host-docker] a Docker Engine cannot apply"));
        assertThat(why().hints()).anyMatch(hint -> hint.text().endsWith("(closest match: " + STICK + "2 on host-elm)"));

        cluster.node(
                "oak", node -> node.getDescriptionBuilder().getDevicesBuilder().addUnlisted("/dev/serial/by-id/"));
        cluster.advance(Duration.ofMinutes(1));
        assertThat(running()).extracting(Task::getNodeId).containsExactly("oak");
    }

    @Test
    void aGlobalServiceHasTasksOnlyWhereTheyCanRun() {
        create(spec("gpus", "2").setGlobal(GlobalService.getDefaultInstance()));
        cluster.node(
                "oak", node -> node.getDescriptionBuilder().getDevicesBuilder().setGpus(1));
        cluster.node(
                "elm", node -> node.getDescriptionBuilder().getDevicesBuilder().setGpus(2));
        cluster.advance(Duration.ofMinutes(1));

        assertThat(cluster.tasksOf(web().getId())).extracting(Task::getNodeId).containsExactly("elm");
        assertThat(why().rejections()).anyMatch(group -> group.reasons().contains("fewer than 2 GPUs"));

        update(spec -> spec.getAnnotationsBuilder().putLabels("io.skep.gpus", "all"));
        assertThat(running()).extracting(Task::getNodeId).containsExactlyInAnyOrder("elm", "oak");
    }

    @Test
    void aGlobalJobSkipsNodesWithoutTheDevice() {
        create(spec("devices", "/dev/dri").setGlobalJob(GlobalJob.getDefaultInstance()));

        assertThat(cluster.tasksOf(web().getId())).extracting(Task::getNodeId).containsExactly("elm");
    }
}

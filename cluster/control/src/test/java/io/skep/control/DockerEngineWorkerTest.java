package io.skep.control;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.control.cluster.GossipAnnouncements;
import io.skep.control.cluster.NodeLiveness;
import io.skep.control.data.ledger.HostPathSurvey;
import io.skep.control.data.mount.UserStopPolicies;
import io.skep.control.data.node.VolumeOperations;
import io.skep.control.data.replica.ReplicatedCluster;
import io.skep.control.model.ComposeBehaviour;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.ProtoTimes;
import io.skep.control.network.proxy.ProbeRing;
import io.skep.store.Kind;
import io.skep.wire.BackupRepository;
import io.skep.wire.BackupSettings;
import io.skep.wire.Command;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.NodeStatus;
import io.skep.wire.PeriodicSettings;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate.NodeWork;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeRecord;
import io.skep.wire.VolumeSurvey;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/**
 * A Docker Engine ignores what it does not know, so work that only Skep can do must never reach one. Each test does the
 * same in two clusters, whose worker a runs Skep in one and Docker Engine in the other.
 */
final class DockerEngineWorkerTest {
    private final Setting skep = new Setting(ReplicatedCluster.worker("a"));
    private final Setting docker = new Setting(ControlFixtures.node("a"));

    /** The worker a, and a manager b that runs Skep. */
    private static final class Setting {
        final ReplicatedCluster replicas;
        final TestCluster cluster;

        Setting(Node.Builder worker) {
            replicas = new ReplicatedCluster(worker, ReplicatedCluster.manager("b"));
            cluster = replicas.cluster;
            for (String name : List.of("ingress", "net")) {
                run(command -> command.getCreateNetworkBuilder()
                        .getSpecBuilder()
                        .setIngress(name.equals("ingress"))
                        .setAnnotations(ControlFixtures.name(name)));
            }
        }

        /** Creates a service of the stack shop while only a accepts tasks. */
        void deploy(ServiceSpec.Builder spec) {
            deploy(spec, VolumeSurvey.newBuilder());
        }

        void deploy(ServiceSpec.Builder spec, VolumeSurvey.Builder survey) {
            cluster.setAvailability("b", Availability.PAUSE);
            run(command ->
                    command.setVolumeSurvey(survey).getCreateServiceBuilder().setSpec(spec));
        }

        /** Like {@link #deploy}, but without the command, for a spec that needs the registry or the proxy. */
        void store(ServiceSpec.Builder spec) {
            cluster.setAvailability("b", Availability.PAUSE);
            cluster.create(ControlFixtures.service("shop_app", 1).setSpec(spec));
            settle();
        }

        /** Runs the service on a, and then lets b accept tasks too. */
        void start(ServiceSpec.Builder spec) {
            deploy(spec);
            assertThat(task().getNodeId()).isEqualTo("a");
            cluster.setAvailability("b", Availability.ACTIVE);
        }

        void run(Consumer<Command.Builder> command) {
            assertThat(rejection(command)).isNull();
        }

        @Nullable
        String rejection(Consumer<Command.Builder> edit) {
            Command.Builder command = Command.newBuilder();
            edit.accept(command);
            String rejection = cluster.rejection(command);
            settle();
            return rejection;
        }

        void settle() {
            cluster.advance(Duration.ofSeconds(20));
        }

        void update(Consumer<ServiceSpec.Builder> edit) {
            cluster.update(serviceId(), edit);
            settle();
        }

        String serviceId() {
            return Objects.requireNonNull(cluster.state().services().byName("shop_app"))
                    .getId();
        }

        List<Task> running() {
            return cluster.running(serviceId());
        }

        Task task() {
            assertThat(running()).hasSize(1);
            return running().getFirst();
        }

        Node worker() {
            return cluster.node("a");
        }

        VolumeRecord volume(String name) {
            return Objects.requireNonNull(cluster.state().volumes().get(name));
        }

        boolean hasVolumeWork() {
            return !VolumeOperations.ofNode(cluster.state(), "a").isEmpty();
        }
    }

    private void inBoth(Consumer<Setting> steps) {
        steps.accept(skep);
        steps.accept(docker);
    }

    private static ServiceSpec.Builder app() {
        return labelled(ControlFixtures.spec("shop_app", 1), "com.docker.stack.namespace", "shop");
    }

    private static ServiceSpec.Builder labelled(ServiceSpec.Builder spec, String key, String value) {
        spec.getAnnotationsBuilder().putLabels(key, value);
        return spec;
    }

    private static ServiceSpec.Builder app(SkepLabel label, String value) {
        return labelled(app(), label.key(), value);
    }

    private static Mount.Builder mount(ServiceSpec.Builder spec, Mount.Type type, String source) {
        return spec.getTaskBuilder()
                .getContainerBuilder()
                .addMountsBuilder()
                .setType(type)
                .setSource(source)
                .setTarget("/data");
    }

    private static ServiceSpec.Builder withVolume(ServiceSpec.Builder spec, String kind) {
        mount(spec, Mount.Type.VOLUME, "data").getVolumeOptionsBuilder().putLabels(SkepLabel.VOLUME.key(), kind);
        return spec;
    }

    private static ServiceSpec.Builder withHostPath(ServiceSpec.Builder spec) {
        mount(spec, Mount.Type.BIND, "/srv/shop");
        return spec;
    }

    private static ServiceSpec.Builder onNetwork(ServiceSpec.Builder spec) {
        spec.getTaskBuilder().addNetworksBuilder().setTarget("net");
        return spec;
    }

    private void assertRunsOnlyOnSkep() {
        assertThat(skep.task().getNodeId()).isEqualTo("a");
        assertThat(docker.cluster.tasksOf(docker.serviceId())).singleElement().satisfies(task -> {
            assertThat(task.getNodeId()).isEmpty();
            assertThat(task.getStatus().getState()).isEqualTo(TaskState.PENDING);
        });
    }

    /** Runs a command on the pinned volume data of the worker. */
    private void assertOnlySkepAccepts(Consumer<Command.Builder> command) {
        inBoth(setting -> setting.start(withVolume(app(), "pinned")));
        assertThat(skep.rejection(command)).isNull();
        assertThat(docker.rejection(command)).contains("Docker Engine");
        assertThat(docker.hasVolumeWork()).isFalse();
    }

    @Test
    void getsNoTaskWithHostOptions() {
        inBoth(setting -> setting.deploy(app(SkepLabel.PORTS, "127.0.0.1:8080:80")));
        assertRunsOnlyOnSkep();
    }

    @Test
    void getsNoTaskWithShippedFiles() {
        ServiceSpec.Builder spec = app();
        mount(spec, Mount.Type.VOLUME, "shop_conf")
                .setReadonly(true)
                .getVolumeOptionsBuilder()
                .putLabels(SkepLabel.FILES.key(), "sha256:" + "0".repeat(64));
        inBoth(setting -> setting.store(spec));
        assertRunsOnlyOnSkep();
    }

    @Test
    void getsNoProxyRouteBesideOtherPorts() {
        ServiceSpec.Builder spec = app();
        spec.getTaskBuilder().setProxyPort(80).setProxyNeedsSkep(true);
        inBoth(setting -> setting.store(spec));
        assertRunsOnlyOnSkep();
    }

    @Test
    void getsNoOneOffTask() {
        inBoth(setting -> {
            setting.deploy(app());
            setting.run(command -> command.getChangeOneOffTaskBuilder()
                    .setServiceId(setting.serviceId())
                    .getCreateBuilder());
        });
        assertThat(skep.cluster.tasks(Task::hasOneOff)).map(Task::getNodeId).containsExactly("a");
        assertThat(docker.cluster.tasks(Task::hasOneOff)).map(Task::getNodeId).containsExactly("");
    }

    @Test
    void itsTasksKeepTheirAliasesAndSkepNodesResolveTheNewOnes() {
        inBoth(setting -> {
            setting.start(onNetwork(app(SkepLabel.ALIASES, "old")));
            setting.update(spec -> labelled(spec, SkepLabel.ALIASES.key(), "new"));
        });
        assertThat(skep.task().getNetworks(0).getAliasesList()).containsExactly("new");
        assertThat(docker.task().getNetworks(0).getAliasesList()).containsExactly("old");
        assertThat(docker.worker().getAttachmentsList())
                .isNotEmpty()
                .allMatch(attachment -> attachment.getAliasesCount() == 0);
    }

    @Test
    void getsNoSecondDatabaseServerOnOneVolume() {
        inBoth(setting -> {
            ServiceSpec.Builder spec = withVolume(app(), "pinned");
            spec.getTaskBuilder().getContainerBuilder().setImage("postgres:17");
            setting.start(spec);
            setting.update(each -> each.getReplicatedBuilder().setReplicas(2));
        });
        assertThat(skep.running()).as("Skep checks the files itself").hasSize(2);
        assertThat(docker.running()).hasSize(1);
    }

    @Test
    void isNotAskedToNameAnAnonymousVolume() {
        inBoth(setting -> {
            ServiceSpec.Builder spec = app();
            mount(spec, Mount.Type.VOLUME, "");
            setting.start(spec);
            setting.run(command -> command.getUpdateServiceBuilder()
                    .setServiceId(setting.serviceId())
                    .setServiceVersion(setting.cluster
                            .service(setting.serviceId())
                            .getMeta()
                            .getVersion())
                    .setSpec(labelled(spec, SkepLabel.VOLUMES.key(), MountLabels.KEEP)));
        });
        assertThat(skep.task().getVolumeClaimsList()).hasSize(1);
        assertThat(docker.task().getVolumeClaimsList()).isEmpty();
    }

    @Test
    void isNotAskedAboutHostPaths() {
        inBoth(setting -> {
            setting.cluster.setAvailability("a", Availability.PAUSE);
            setting.run(command ->
                    command.getCreateServiceBuilder().setSpec(withHostPath(app(SkepLabel.BINDS, MountLabels.LOCATE))));
            Task.Builder task = setting.task().toBuilder();
            task.getStatusBuilder()
                    .getContainerBuilder()
                    .getStorageBuilder()
                    .addPathsBuilder()
                    .setPath("/srv/shop")
                    .setMountPoint("/")
                    .setFileSystem("ext4 1")
                    .setHasFiles(true);
            setting.cluster.change(transaction -> transaction.put(Kind.TASK, task.build()));
            setting.cluster.setAvailability("a", Availability.ACTIVE);
            setting.cluster.setNodeState("b", NodeStatus.State.DOWN);
            setting.settle();
        });
        assertThat(HostPathSurvey.questions(skep.cluster.state(), true)).containsOnlyKeys("a");
        assertThat(HostPathSurvey.questions(docker.cluster.state(), true)).isEmpty();
    }

    @Test
    void isNotAskedToCreateABindSource() {
        ServiceSpec.Builder spec = labelled(
                withHostPath(app(SkepLabel.BINDS, MountLabels.LOCATE)), SkepLabel.BINDS_CREATE.key(), "/srv/shop");
        VolumeSurvey.Builder missing = VolumeSurvey.newBuilder();
        List.of("a", "b").forEach(id -> missing.addPathsBuilder().setNodeId(id).setPath("/srv/shop"));
        inBoth(setting -> setting.deploy(spec, missing));
        assertRunsOnlyOnSkep();
    }

    @Test
    void ownsNoHostPathForBackups() {
        inBoth(setting -> {
            setting.start(withHostPath(app(SkepLabel.BACKUP_MOUNTS, "/data")));
            setting.run(DockerEngineWorkerTest::configureBackups);
        });
        assertThat(skep.cluster.state().volumes().values())
                .map(VolumeRecord::getNodeId)
                .containsExactly("a");
        assertThat(docker.cluster.state().volumes().values())
                .noneMatch(volume -> volume.getNodeId().equals("a"));
    }

    private static void configureBackups(Command.Builder command) {
        command.getUpdateBackupsBuilder()
                .setSettings(BackupSettings.newBuilder()
                        .setPassword("administrator")
                        .setRepository(BackupRepository.newBuilder().setPassword("nodes"))
                        .setDowntimeLimitSeconds(600));
    }

    @Test
    void makesNoBackup() {
        inBoth(setting -> {
            setting.run(DockerEngineWorkerTest::configureBackups);
            setting.start(withVolume(app(), "pinned"));
            setting.run(command -> command.getUpdateBackupsBuilder().setBackUpVolume("data"));
        });
        assertThat(skep.hasVolumeWork()).isTrue();
        assertThat(docker.hasVolumeWork()).isFalse();
        assertThat(docker.volume("data").getBackupError()).contains("runs Docker Engine");
    }

    @Test
    void sendsNoVolume() {
        assertOnlySkepAccepts(
                command -> command.getMoveVolumeBuilder().setName("data").setTargetId("b"));
    }

    @Test
    void receivesNoVolume() {
        Consumer<Command.Builder> move =
                command -> command.getMoveVolumeBuilder().setName("data").setTargetId("a");
        inBoth(setting -> startOnB(setting, "pinned"));
        assertThat(skep.rejection(move)).isNull();
        assertThat(docker.rejection(move)).contains("Docker Engine");
    }

    private static void startOnB(Setting setting, String volumeKind) {
        setting.cluster.setAvailability("a", Availability.PAUSE);
        setting.run(command -> command.getCreateServiceBuilder().setSpec(withVolume(app(), volumeKind)));
        setting.cluster.setAvailability("a", Availability.ACTIVE);
        setting.settle();
        assertThat(setting.task().getNodeId()).isEqualTo("b");
    }

    @Test
    void renamesNoVolume() {
        assertOnlySkepAccepts(command -> command.getUpdateVolumeBuilder()
                .setName("data")
                .getRenameBuilder()
                .setFrom("data")
                .setTo("other")
                .setNodeId("a"));
    }

    @Test
    void copiesNoVolumeForASafeUpdate() {
        ServiceSpec.Builder next = withVolume(app(), "pinned");
        next.getTaskBuilder().getContainerBuilder().setImage("nginx:2");
        assertOnlySkepAccepts(command -> command.getChangeStackUpdateBuilder()
                .setStack("shop")
                .getStartBuilder()
                .addServices(next));
    }

    @Test
    void isNotAskedToPullAnImage() {
        ServiceSpec.Builder next = app();
        next.getTaskBuilder().getContainerBuilder().setImage("nginx:2");
        inBoth(setting -> {
            setting.start(app());
            setting.run(command -> command.getChangeStackUpdateBuilder()
                    .setStack("shop")
                    .getStartBuilder()
                    .addServices(next));
        });
        assertThat(nodesWithUpdateWork(skep)).contains("a");
        assertThat(nodesWithUpdateWork(docker)).containsExactly("b");
    }

    private static List<String> nodesWithUpdateWork(Setting setting) {
        return setting.cluster.state().table(Kind.STACK_UPDATE).values().stream()
                .flatMap(update -> update.getNodesList().stream())
                .map(NodeWork::getNodeId)
                .toList();
    }

    @Test
    void isNoStandbyOfAReplicatedVolume() {
        inBoth(setting -> {
            startOnB(setting, "replicated");
            setting.replicas.settle();
        });
        assertThat(skep.volume("data").getReplication().getPair().getStandbyId())
                .isEqualTo("a");
        assertThat(docker.volume("data").getReplication().getPair().getStandbyId())
                .isEmpty();
        assertThat(docker.hasVolumeWork()).isFalse();
    }

    @Test
    void receivesNoPeriodicCopy() {
        inBoth(setting -> {
            startOnB(setting, "pinned");
            setting.run(DockerEngineWorkerTest::copyPeriodically);
        });
        assertThat(skep.hasVolumeWork()).isTrue();
        assertThat(docker.hasVolumeWork()).isFalse();
    }

    @Test
    void sendsNoPeriodicCopy() {
        inBoth(setting -> {
            setting.start(withVolume(app(), "pinned"));
            var _ = setting.rejection(DockerEngineWorkerTest::copyPeriodically);
        });
        assertThat(skep.volume("data").hasPeriodic()).isTrue();
        assertThat(VolumeOperations.ofNode(skep.cluster.state(), "b")).isNotEmpty();
        assertThat(VolumeOperations.ofNode(docker.cluster.state(), "b")).isEmpty();
        assertThat(docker.hasVolumeWork()).isFalse();
    }

    private static void copyPeriodically(Command.Builder command) {
        command.getUpdateVolumeBuilder()
                .setName("data")
                .getPeriodicBuilder()
                .setEnable(PeriodicSettings.getDefaultInstance());
    }

    @Test
    void keepsNoCopyOfTheClusterState() {
        Consumer<Command.Builder> share = command ->
                command.getShareStateBuilder().addNodeIds("a").getKeyBuilder().setRecipient("age1recipient");
        assertThat(skep.rejection(share)).isNull();
        assertThat(docker.rejection(share)).contains("cannot keep the cluster state");
        assertThat(docker.worker().hasSharedStateKey()).isFalse();
    }

    @Test
    void becomesNoManager() {
        inBoth(setting -> {
            Node worker = setting.worker();
            var _ = setting.rejection(command -> command.getUpdateNodeBuilder()
                    .setNodeId("a")
                    .setNodeVersion(worker.getMeta().getVersion())
                    .setSpec(worker.getSpec().toBuilder().setDesiredRole(NodeRole.MANAGER)));
        });
        assertThat(skep.worker().getRole()).isEqualTo(NodeRole.MANAGER);
        assertThat(docker.worker().getRole()).isEqualTo(NodeRole.WORKER);
    }

    @Test
    void runsNoProxyAndSendsNoProbes() {
        assertThat(NodeCapabilities.runsProxy(skep.worker())).isTrue();
        assertThat(NodeCapabilities.runsProxy(docker.worker())).isFalse();
        assertThat(ProbeRing.of(skep.cluster.state()).nodes()).map(Node::getId).containsExactly("b", "a");
        assertThat(ProbeRing.of(docker.cluster.state()).nodes())
                .map(Node::getId)
                .containsExactly("b");
    }

    @Test
    void isNotAskedWhetherItCouldStartAService() {
        ServiceSpec.Builder web = app();
        web.getAnnotationsBuilder().setName("shop_web");
        inBoth(setting -> {
            setting.cluster.setAvailability("a", Availability.PAUSE);
            setting.run(command -> command.getCreateServiceBuilder().setSpec(web));
            startOnB(setting, "replicated");
        });

        assertThat(skep.worker().getStandbyDutiesList()).isNotEmpty();
        assertThat(docker.worker().getStandbyDutiesList()).isEmpty();
    }

    @Test
    void isNotExpectedToKeepATaskWhoseContainerWasStopped() {
        inBoth(setting -> setting.start(withVolume(
                labelled(app(SkepLabel.COMPOSE, "true"), SkepLabel.COMPOSE_RESTART.key(), "unless-stopped"),
                "pinned")));
        assertThat(UserStopPolicies.outlastsStop(skep.cluster.state(), skep.task()))
                .isTrue();
        assertThat(UserStopPolicies.outlastsStop(docker.cluster.state(), docker.task()))
                .isFalse();
    }

    @Test
    void getsTheTimeForAFirstStartAsTheStartPeriod() {
        ServiceSpec.Builder spec = app(SkepLabel.COMPOSE, "true");
        spec.getTaskBuilder()
                .getContainerBuilder()
                .getHealthcheckBuilder()
                .addTest("CMD")
                .addTest("true");
        inBoth(setting -> setting.start(spec));
        assertThat(startPeriod(skep)).isZero();
        assertThat(startPeriod(docker)).isEqualTo(Duration.ofMinutes(10));
    }

    private static Duration startPeriod(Setting setting) {
        return ProtoTimes.duration(ComposeBehaviour.forNode(setting.task(), setting.worker())
                .getSpec()
                .getContainer()
                .getHealthcheck()
                .getStartPeriod());
    }

    @Test
    void isNotExpectedToSayWhenItHasReportedItsTasks() {
        inBoth(setting -> setting.start(app()));
        assertThat(isStatusCurrentAtOnce(skep)).isTrue();
        assertThat(isStatusCurrentAtOnce(docker)).isFalse();
    }

    private static boolean isStatusCurrentAtOnce(Setting setting) {
        TestCluster cluster = setting.cluster;
        NodeLiveness liveness = new NodeLiveness(cluster.state(), cluster.world.now());
        liveness.registered(setting.worker(), "b", cluster.world.now());
        return liveness.isStatusCurrent(cluster.state(), setting.task(), cluster.world.now());
    }

    @Test
    void theLeaderWatchesWhetherItAnnouncesItsTasks() {
        inBoth(setting -> setting.start(onNetwork(app())));
        assertThat(findsUnannouncedTasks(skep))
                .as("Skep observes its own tasks")
                .isFalse();
        assertThat(findsUnannouncedTasks(docker)).isTrue();
    }

    private static boolean findsUnannouncedTasks(Setting setting) {
        GossipAnnouncements announcements = new GossipAnnouncements();
        return IntStream.range(0, 100)
                .anyMatch(_ -> announcements
                        .sample(setting.cluster.state(), (_, _) -> true)
                        .containsKey("a"));
    }
}

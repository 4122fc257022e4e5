package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import io.skep.certs.swarm.NodeCredentialStore;
import io.skep.certs.swarm.NodeCredentials;
import io.skep.common.volume.MountLabels;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.lab.UmlLab;
import io.skep.e2e.replica.DrbdNode;
import io.skep.raft.KeyRing;
import io.skep.raft.RaftLogReplay;
import io.skep.raft.RaftSettings;
import io.skep.raft.ReplicatedStateMachine;
import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.store.Store;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Acknowledgement;
import io.skep.wire.Cluster;
import io.skep.wire.CompleteCopy;
import io.skep.wire.DashboardLogin;
import io.skep.wire.DrillRecord;
import io.skep.wire.GitDeployment;
import io.skep.wire.Node;
import io.skep.wire.ProjectBackup;
import io.skep.wire.ProtectionSettings;
import io.skep.wire.ReplicaPair;
import io.skep.wire.ReportedProject;
import io.skep.wire.Service;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests that data stored by earlier versions survives an upgrade. {@code src/test/data/make} creates the fixtures, one
 * for each format that has been on the main branch. {@code format-5} is from release 0.3.0 (aaa6facf);
 * {@code format-5-early} predates its last object kinds. {@code format-6} and {@code format-6-replicas} are from
 * release 0.4.0 (61094533); {@code format-6-early} predates the deployment history. {@code format-7} is from release
 * 0.5.0 (84f8a4334); {@code format-7-early} predates its stored files, projects and periodic copies. {@code format-8}
 * is from release 0.6.0 (6b8626433). {@code format-9-early} predates release 0.7.0.
 */
@EnabledIfSystemProperty(named = "os.arch", matches = "amd64", disabledReason = "the containers in the data are of x64")
class StoredDataTest {
    private static final Path DATA = Path.of(System.getProperty("skep.home"), "testing/e2e/src/test/data");

    /** The object kinds of release 0.3.0. */
    private static final List<Content<?>> CONTENTS = List.of(
            new Content<>(
                    Kind.CLUSTER,
                    "NAME-dashboard.home PINNED",
                    cluster -> List.of(
                            cluster.getProxy().getDashboardHost(),
                            cluster.getVolumes().getPolicy())),
            new Content<>(
                    Kind.NODE,
                    "stored1 NAME",
                    node -> List.of(
                            node.getDescription().getHostname(),
                            node.getSpec().getAnnotations().getLabelsOrDefault("round", ""))),
            new Content<>(
                    Kind.NETWORK,
                    "NAME_default overlay",
                    network -> List.of(
                            Kind.NETWORK.name(network), network.getDriverState().getName())),
            new Content<>(
                    Kind.SECRET,
                    "NAME NAME secret",
                    secret -> List.of(
                            Kind.SECRET.name(secret), secret.getSpec().getData().toStringUtf8())),
            new Content<>(
                    Kind.CONFIG,
                    "NAME NAME config",
                    config -> List.of(
                            Kind.CONFIG.name(config), config.getSpec().getData().toStringUtf8())),
            new Content<>(
                    Kind.SERVICE,
                    "NAME_web [NAME, 2, wait]",
                    service -> List.of(
                            Kind.SERVICE.name(service),
                            service.getSpec().getTask().getContainer().getArgsList())),
            new Content<>(
                    Kind.TASK,
                    "NAME_web [NAME, 2, wait] RUNNING",
                    task -> List.of(
                            task.getServiceAnnotations().getName(),
                            task.getSpec().getContainer().getArgsList(),
                            task.getStatus().getState())),
            new Content<>(
                    Kind.REGISTRY_IMAGE,
                    "NAME:1 DIGEST 10998",
                    image -> List.of(image.getId(), image.getDigest(), image.getTotalSize())),
            new Content<>(
                    Kind.VOLUME,
                    "NAME_data NAME stored1 ESTABLISHED",
                    volume -> List.of(volume.getName(), volume.getStack(), volume.getNodeName(), volume.getData())),
            new Content<>(
                    Kind.PROXY_CERTIFICATE,
                    "NAME.home -----BEGIN CERTIFICATE----- -----BEGIN PRIVATE KEY-----",
                    certificate -> List.of(
                            certificate.getId(),
                            firstLine(certificate.getIssued().getChain()),
                            firstLine(certificate.getIssued().getKey()))),
            new Content<>(
                    Kind.DASHBOARD_LOGIN,
                    "NAME " + Role.OPERATOR_VALUE + " [NAME] 32",
                    login -> List.of(
                            login.getUser(),
                            login.getRole(),
                            login.getStacksList(),
                            login.getInvitation().getHash().size())),
            new Content<>(
                    Kind.NOTIFICATION_CHANNEL,
                    "hook WEBHOOK http://127.0.0.1:9999/hook",
                    channel -> List.of(
                            channel.getId(),
                            channel.getSettings().getType(),
                            channel.getSettings().getUrl())),
            new Content<>(
                    Kind.STACK_UPDATE,
                    "NAME 2 SUCCEEDED [NAME_web] true",
                    update -> List.of(
                            update.getStack(),
                            update.getNumber(),
                            update.getPhase(),
                            update.getServicesList(),
                            update.getProtectsData())),
            new Content<>(
                    Kind.IMAGE_WATCH,
                    "notify localhost:5000/NAME DIGEST",
                    watch -> List.of(watch.getScope(), watch.getCheck().getCurrentDigest())),
            new Content<>(
                    Kind.FOLLOWED_STACK,
                    "NAME [Deploy NAME 2, Deploy NAME 1]",
                    stack -> List.of(
                            stack.getId(),
                            stack.getDeploymentsList().stream()
                                    .map(GitDeployment::getSubject)
                                    .toList())));

    /** The object kinds that format 6 has added. */
    private static final List<Content<?>> FORMAT_6_CONTENTS = List.of(new Content<>(
            Kind.DATA,
            "NAME_gone [NAME_gone /data stored1 CURRENT]",
            data -> List.of(
                    data.getSource(),
                    data.getUsesList().stream()
                            .map(use -> String.join(
                                    " ",
                                    use.getService(),
                                    use.getTarget(),
                                    use.getNodeName(),
                                    use.getState().name()))
                            .toList())));

    /** The stored object kinds that format 7 has added. An activity's lease has ended with its command. */
    private static final List<Content<?>> FORMAT_7_CONTENTS = List.of(new Content<>(
            Kind.STACK_SOURCE,
            "NAME-papers/1 NAME-papers 1 true",
            source -> List.of(
                    source.getId(),
                    source.getStack(),
                    source.getMatched(),
                    source.getFiles().toStringUtf8().contains("compose.yaml"))));

    @ParameterizedTest
    @CsvSource({
        "format-1, 1, 4",
        "format-2, 2, 4",
        "format-3, 3, 4",
        "format-4, 4, 6",
        "format-5-early, 5, 7",
        "format-5, 5, 9",
        "format-6-early, 6, 9",
        "format-6, 6, 11",
        "format-7-early, 7, 11",
        "format-7, 7, 13",
        "format-8, 8, 15",
        "format-9-early, 9, 15"
    })
    void readsDataOfEveryStoredFormat(String fixture, int format, int containers) throws Exception {
        // The stored data contains this host name prefix and subnet.
        try (Lab lab = Lab.onSubnet("stored", "10.97.0")) {
            LabHost host = lab.add(1);
            Path root = Files.createDirectories(host.directory().resolve("data"));
            extract(fixture, ".", root);
            List<String> expected = Files.readAllLines(root.resolve("expected"));

            if (format < 4) {
                host.startWithContainers();
            } else {
                host.exec("mount", "--mkdir", "--bind", root + "/pool", "/run/pool")
                        .expect();
                if (format >= 8) {
                    host.exec("mount", "--bind", root + "/srv", "/srv").expect();
                }
                host.startWithContainers("--shared-volume-root", "/run/pool");
            }

            // A protected project first waits a minute for its standby, which the fixture lacks.
            Await.untilEquals(
                    "containers that run again",
                    Duration.ofMinutes(format >= 8 ? 3 : 1),
                    containers,
                    () -> host.docker("ps", "-q", "-f", "status=running")
                            .lines()
                            .size());
            assertThat(withoutUnsavedApps(
                            Shell.run(DATA.resolve("describe").toString(), host.socket(), String.valueOf(format))
                                    .lines()))
                    .containsExactlyElementsOf(withoutUnsavedApps(expected));
        }
    }

    /**
     * A later version also lists the host and the plain container, of whose backups nothing is stored. It names the
     * only repository, and repeats it in a list.
     */
    private static List<String> withoutUnsavedApps(List<String> lines) {
        return lines.stream()
                .map(line ->
                        line.replaceFirst("^backup: (\"Name\":\"main\" (\"Location\":\"[^\"]*\")) \\1", "backup: $2"))
                .map(line -> line.replaceAll(
                        " \"(Name|App)\":\"(host stored1|(project )?stored1/(keeper|\\.host))\"(?! \"(LastSuccess|Result))",
                        ""))
                .toList();
    }

    /**
     * Reads the Raft files without a daemon, which would remove expired invitations and updates and renew certificates.
     * The fixture has objects named "first" in its snapshot, and objects named "second" in the log after it.
     */
    @ParameterizedTest
    @CsvSource({
        "format-5, 5, 15, sha256:d492c9ebcb0425e72d7730996caaa4660651076c56edf76847580b58c3ff5eba",
        "format-6-early, 6, 16, sha256:882c039fda7c3047e990de18925121fced74b3c8f477d9e66a5aca00603354c8",
        "format-6, 6, 16, sha256:ea1e5b01d12173129737c623e29b275f659f5b98eccb1c029839f09ccae4c65c",
        "format-7, 7, 17, sha256:9a853880761634b68db7efef93b8945660b065f865a59b9242b15b731af53d51",
        "format-8, 8, 17, sha256:4a5de19016a61930fda9b25887912ffa8c49260b5eb9ebfee941ae57b2fabf41"
    })
    void readsEveryObjectKindFromSnapshotAndLog(
            String fixture, int format, int kinds, String digest, @TempDir Path root) throws Exception {
        extract(fixture, "./swarm", root);
        List<Content<?>> contents = new ArrayList<>(CONTENTS);
        if (format >= 6) {
            contents.addAll(FORMAT_6_CONTENTS);
        }
        if (format >= 7) {
            contents.addAll(FORMAT_7_CONTENTS);
        }
        Store store = new Store();
        List<Commit> commits = new ArrayList<>();
        store.watch(commits::add);
        RaftLogReplay.replay(raftSettings(root.resolve("swarm")), new Replayed(store));

        assertThat(commits.getFirst().reset()).as("starts from a snapshot").isTrue();
        List<Event<?>> log =
                commits.stream().flatMap(commit -> commit.events().stream()).toList();
        assertThat(contents).extracting(Content::kind).doesNotHaveDuplicates().hasSize(kinds);
        for (Content<?> content : contents) {
            content.assertStored(commits.getFirst().after(), log, store.state(), digest);
        }
    }

    @Test
    void readsTheDeploymentHistory(@TempDir Path root) throws Exception {
        ClusterState state = replay("format-6", root);

        for (String stack : List.of("first-history", "second-history")) {
            assertThat(state.table(Kind.STACK_UPDATE).values().stream()
                            .filter(update -> update.getStack().equals(stack)))
                    .extracting(
                            StackUpdate::getNumber,
                            StackUpdate::getPhase,
                            StackUpdate::getVolumesList,
                            StackUpdate::getReturnsTo,
                            StoredDataTest::previousArgument)
                    .containsExactlyInAnyOrder(
                            tuple(1L, Phase.SUCCEEDED, List.of(), 0L, ""),
                            tuple(2L, Phase.SUCCEEDED, List.of(stack + "_data"), 0L, "one"),
                            tuple(3L, Phase.ROLLED_BACK, List.of(), 0L, ""),
                            tuple(4L, Phase.SUCCEEDED, List.of(), 1L, "two"));
        }
    }

    @Test
    void readsTheFieldsOfProjectsUsersAndDevices(@TempDir Path root) throws Exception {
        ClusterState state = replay("format-7", root);
        Cluster cluster = state.table(Kind.CLUSTER).values().iterator().next();

        assertThat(state.table(Kind.SERVICE).values())
                .filteredOn(Service::getDown)
                .map(Kind.SERVICE::name)
                .containsExactlyInAnyOrder("first-papers_idle", "second-papers_idle");
        assertThat(state.table(Kind.SERVICE).values())
                .map(service -> MountLabels.projectDirectory(
                        service.getSpec().getAnnotations().getLabelsMap(), "/inbox"))
                .contains("/run/pool/first-papers", "/run/pool/second-papers");
        assertThat(state.table(Kind.DATA).values())
                .map(data -> data.getFormerImagesOrDefault("first_gone", ""))
                .contains("tiny:1");
        assertThat(state.table(Kind.DASHBOARD_LOGIN).values())
                .extracting(DashboardLogin::getUser, DashboardLogin::getName)
                .contains(tuple("first-guest", "first-phone"), tuple("second-guest", "second-phone"));
        assertThat(cluster.getAcknowledgementsList())
                .extracting(Acknowledgement::getCode, Acknowledgement::getAllSubjects, Acknowledgement::hasUntil)
                .containsExactly(tuple("backup_overdue", true, true));
        assertThat(cluster.getProxy().getLoginPublic()).isTrue();
        assertThat(cluster.getProxy().getExternalRoutesList())
                .filteredOn(route -> route.getName().equals("first-printer.home"))
                .singleElement()
                .satisfies(route -> assertThat(route.getSettingsMap().values()).contains("first.local", "off"));
    }

    @Test
    void readsTheRecordOfAPeriodicCopy(@TempDir Path root) throws Exception {
        ClusterState state = replay("format-7", root);
        Cluster cluster = state.table(Kind.CLUSTER).values().iterator().next();

        ProtectionSettings settings =
                cluster.getStackProtectionsOrThrow("second-history").getSettings();
        assertThat(settings.getMethod()).isEqualTo(ProtectionSettings.Method.PERIODIC);
        assertThat(settings.getInterval().getSeconds()).isEqualTo(45 * 60);
        assertThat(state.table(Kind.VOLUME).values())
                .filteredOn(VolumeRecord::hasPeriodic)
                .singleElement()
                .satisfies(volume -> {
                    CompleteCopy copy = volume.getPeriodic().getCopy();
                    assertThat(volume.getName()).isEqualTo("second-history_data");
                    assertThat(volume.getProtection().getStack()).isEqualTo("second-history");
                    assertThat(copy.getPass()).isPositive();
                    assertThat(state.table(Kind.NODE).values())
                            .filteredOn(node ->
                                    node.getId().equals(copy.getLocation().getNodeId()))
                            .extracting(node -> node.getDescription().getHostname())
                            .containsExactly("stored2");
                });
    }

    @Test
    void readsTheNamesAndBackupsOfProjects(@TempDir Path root) throws Exception {
        ClusterState state = replay("format-8", root);
        Cluster cluster = Objects.requireNonNull(state.cluster());
        Node manager = node(state, "stored1");

        assertThat(cluster.getWatchesProjects()).isTrue();
        assertThat(manager.getSpec().getAnnotations().getLabelsMap()).containsEntry("io.skep.projects", "approved");
        for (String name : List.of("first", "second")) {
            String project = name + "-photos";
            assertThat(manager.getDescription().getProjects().getProjectsList())
                    .extracting(ReportedProject::getName, ReportedProject::getDirectory)
                    .contains(tuple(project, "/srv/" + project));
            assertThat(manager.getProjectNames().getStoredList())
                    .filteredOn(stored -> stored.getProject().equals(project))
                    .singleElement()
                    .satisfies(stored ->
                            assertThat(stored.getLabelsMap().values()).contains(project + ".home", name + "-guest"));
            assertThat(cluster.getBackups().getProjectsList())
                    .filteredOn(backup -> backup.getName().equals(project))
                    .singleElement()
                    .satisfies(backup -> {
                        assertThat(backup.getOutcome().hasSucceededAt()).isTrue();
                        assertThat(backup.getDataList())
                                .map(ProjectBackup.Data::getSource)
                                .contains(project + "_db");
                        assertThat(cluster.getBackups().getDrillsList())
                                .extracting(DrillRecord::getApp, DrillRecord::getResult)
                                .contains(tuple(backup.getKey(), DrillRecord.Result.PASSED));
                    });
            assertThat(state.table(Kind.DASHBOARD_LOGIN).values())
                    .extracting(
                            DashboardLogin::getUser,
                            login -> login.getSessionMax().getSeconds())
                    .contains(tuple(name + "-visitor", Duration.ofDays(300).toSeconds()));
        }
        assertThat(manager.getProjectNames().getProbesMap().values()).containsExactly("off", "off");
    }

    @Test
    void readsTheProtectionOfAProject(@TempDir Path root) throws Exception {
        ClusterState state = replay("format-8", root);
        Node worker = node(state, "stored2");

        ProtectionSettings settings = Objects.requireNonNull(state.cluster())
                .getStackProtectionsOrThrow("project:second-photos")
                .getSettings();
        assertThat(settings.getMethod()).isEqualTo(ProtectionSettings.Method.PERIODIC);
        assertThat(settings.getInterval().getSeconds()).isEqualTo(50 * 60);
        assertThat(state.table(Kind.VOLUME).values())
                .filteredOn(VolumeRecord::hasProject)
                .singleElement()
                .satisfies(recipe -> {
                    assertThat(recipe.getProject().getName()).isEqualTo("second-photos");
                    assertThat(recipe.getProject().getNeeds().getDataList()).contains("second-photos_db");
                    assertThat(recipe.getPeriodic().getCopy().getLocation().getNodeId())
                            .isEqualTo(worker.getId());
                });
        assertThat(worker.getSharedStateKey().getRecipient()).startsWith("age1");
    }

    private static Node node(ClusterState state, String hostname) {
        return state.table(Kind.NODE).values().stream()
                .filter(node -> node.getDescription().getHostname().equals(hostname))
                .findFirst()
                .orElseThrow();
    }

    private static String previousArgument(StackUpdate update) {
        return update.getPreviousList().stream()
                .map(service -> service.getSpec().getTask().getContainer().getArgs(0))
                .collect(Collectors.joining());
    }

    @Test
    void readsTheRecordOfAReplicatedVolume(@TempDir Path root) throws Exception {
        ClusterState state = replay("format-6-replicas", root);

        assertThat(state.table(Kind.VOLUME).values()).singleElement().satisfies(volume -> {
            ReplicaPair pair = volume.getReplication().getPair();
            assertThat(volume.getName()).isEqualTo("notes");
            assertThat(volume.getNodeName()).isEqualTo("pair1");
            assertThat(volume.getReplication().getWanted()).isTrue();
            assertThat(pair.getState()).isEqualTo(ReplicaPair.State.IN_SYNC);
            assertThat(pair.getSizeBytes()).isGreaterThanOrEqualTo(128L << 20);
            assertThat(pair.getSecret()).isNotEmpty();
            assertThat(List.of(pair.getPrimaryAddress(), pair.getStandbyAddress()))
                    .containsExactly("10.87.0.1", "10.87.0.2");
            assertThat(state.table(Kind.NODE).values())
                    .filteredOn(node -> node.getId().equals(pair.getStandbyId()))
                    .extracting(node -> node.getDescription().getHostname())
                    .containsExactly("pair2");
        });
    }

    @Test
    @Timeout(value = 600, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void reconnectsTheReplicasAndMountsTheStandby() throws IOException {
        try (UmlLab lab = new UmlLab("sdrep", 2, false)) {
            for (int guest : List.of(1, 2)) {
                lab.shell(
                                guest,
                                "mkdir -p /var/lib/replicas; cd /var/lib/replicas; tar -xJf %s ./replica%d; mv replica? v"
                                        .formatted(DATA.resolve("format-6-replicas.tar.xz"), guest))
                        .expect();
            }
            DrbdNode primary = new DrbdNode(lab, 1);
            DrbdNode standby = new DrbdNode(lab, 2);
            primary.run("attach", "connect");
            standby.run("attach", "connect");
            standby.repeat("status", "Connected Secondary UpToDate/UpToDate");
            standby.run("promote");
            standby.repeat("mount", "Connected Primary UpToDate/UpToDate mounted");

            assertThat(lab.shell(2, "find /var/lib/replicas/v/.mount -name file -exec cat {} +")
                            .expect())
                    .isEqualTo("replicated");
        }
    }

    private static ClusterState replay(String fixture, Path root) throws Exception {
        extract(fixture, "./swarm", root);
        Store store = new Store();
        RaftLogReplay.replay(raftSettings(root.resolve("swarm")), new Replayed(store));
        return store.state();
    }

    private static String firstLine(ByteString pem) {
        return pem.toStringUtf8().lines().findFirst().orElse("");
    }

    private static void extract(String fixture, String member, Path root) {
        Path file = DATA.resolve(fixture + ".tar.xz");
        Shell.run("tar", "-C", root.toString(), "--xattrs", "--xattrs-include=*", "-xJf", file.toString(), member)
                .expect();
    }

    private static RaftSettings raftSettings(Path swarm) throws Exception {
        NodeCredentials credentials = ((NodeCredentialStore.Stored.Ready)
                        new NodeCredentialStore(swarm.resolve("certificates")).load(null))
                .credentials();
        ByteString secret = Objects.requireNonNull(credentials.secrets().get("raft-dek"));
        return new RaftSettings(credentials.identity().nodeId(), "", swarm.resolve("raft"), new KeyRing() {
            @Override
            public DataKey current() {
                return find("replay");
            }

            @Override
            public DataKey find(String id) {
                return new DataKey(id, secret);
            }
        });
    }

    /**
     * What {@code make} has written of one kind.
     *
     * @param expected the text of those fields, with NAME for "first" or "second" and DIGEST for the image's
     */
    private record Content<T extends Message>(Kind<T> kind, String expected, Function<T, List<?>> fields) {
        void assertStored(ClusterState snapshot, List<Event<?>> log, ClusterState last, String digest) {
            String second = expected.replace("NAME", "second").replace("DIGEST", digest);
            assertThat(snapshot.table(kind).values().stream().map(this::text))
                    .as("%s in the snapshot", kind)
                    .contains(expected.replace("NAME", "first").replace("DIGEST", digest));
            assertThat(log.stream()
                            .map(event -> event.as(kind))
                            .filter(Objects::nonNull)
                            .map(event -> text(event.object())))
                    .as("%s in the log", kind)
                    .contains(second);
            assertThat(last.table(kind).values().stream().map(this::text))
                    .as("%s after the log", kind)
                    .contains(second);
        }

        private String text(T object) {
            return fields.apply(object).stream().map(String::valueOf).collect(Collectors.joining(" "));
        }
    }

    private record Replayed(Store store) implements ReplicatedStateMachine {
        @Override
        public void apply(long index, ByteString entry) {
            store.apply(index, entry);
        }

        @Override
        public Snapshot snapshot() {
            return store.snapshot()::writeTo;
        }

        @Override
        public void restore(InputStream in) throws IOException {
            store.restore(in);
        }
    }
}

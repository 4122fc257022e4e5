package io.skep.api.app;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.app.AppSummary;
import io.skep.apitypes.app.AppSummary.Backup;
import io.skep.apitypes.app.AppSummary.BackupState;
import io.skep.apitypes.app.ProjectSummary;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.usage.AppAvailability.State;
import io.skep.common.Times;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.access.CallerPermissions;
import io.skep.control.data.verdict.VerdictCache;
import io.skep.control.status.state.AppStates;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.ApiCaller;
import io.skep.wire.Cluster;
import io.skep.wire.FollowedStack;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeStatus;
import io.skep.wire.ProjectBackup;
import io.skep.wire.ProjectContainer;
import io.skep.wire.ReportedProject;
import io.skep.wire.Service;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;

class AppSummariesTest {
    private static final Instant NOW = Instant.parse("2026-06-01T12:00:00Z");

    private final Cluster.Builder cluster = Cluster.newBuilder().setId("c");
    private final List<Service.Builder> services = new ArrayList<>();
    private final List<VolumeRecord.Builder> volumes = new ArrayList<>();
    private final List<String> followed = new ArrayList<>();
    private final AccessRule.Builder rule = AccessRule.newBuilder().setRole(AccessRule.Role.ADMIN);
    private final Node.Builder node = manager();
    private final VerdictCache verdicts = new VerdictCache();
    private boolean hasQuorum = true;

    @Test
    void listsStacksSingleServicesAndUndeployedStacksFromGit() {
        service("shop", "shop_web");
        service("shop", "shop_db");
        service("", "shop");
        followed.addAll(List.of("notes", "shop"));

        assertThat(apps())
                .map(app -> app.name() + " " + app.stack() + " " + app.services())
                .containsExactly("notes true []", "shop false [shop]", "shop true [shop_db, shop_web]");
    }

    @Test
    void leavesOutAnAppWithAHiddenService() {
        service("blog", "blog_web");
        service("shop", "shop_web").getSpecBuilder().getAnnotationsBuilder().putLabels("team", "a");
        Service.Builder database = service("shop", "shop_db");
        followed.add("notes");

        rule.setRole(AccessRule.Role.OPERATOR).addStacks("blog");
        assertThat(apps()).map(AppSummary::name).containsExactly("blog");

        rule.clearStacks().addLabels("team=a");
        assertThat(apps()).isEmpty();
        database.getSpecBuilder().getAnnotationsBuilder().putLabels("team", "a");
        assertThat(apps()).map(AppSummary::name).containsExactly("shop");
    }

    @Test
    void healthIsUnobservedWithoutAQuorum() {
        Service.Builder web = service("shop", "shop_web");
        assertThat(health().state()).isEqualTo(State.DOWN);

        web.setStopped(true);
        assertThat(health().code()).isEqualTo(FindingCode.SERVICE_STOPPED);

        hasQuorum = false;
        assertThat(health().state()).isEqualTo(State.UNOBSERVED);
    }

    @Test
    void theBackupIsAsGoodAsThatOfTheWorstVolume() {
        Service.Builder web = service("shop", "shop_web");
        assertThat(backup()).isEqualTo(new Backup(BackupState.NOT_NEEDED, null));

        VolumeRecord.Builder files = volume(web, "files");
        VolumeRecord.Builder rows = volume(service("shop", "shop_db"), "rows");
        volume(service("wiki", "wiki_db"), "pages").setBackupError("the disk is full");
        assertThat(backup()).isEqualTo(new Backup(BackupState.NONE, null));

        cluster.getBackupsBuilder().getSettingsBuilder().setKeepLast(1);
        files.getLastBackupBuilder().setAt(Times.of(NOW));
        assertThat(backup()).isEqualTo(new Backup(BackupState.PARTIAL, NOW));

        Instant yesterday = NOW.minusSeconds(86_400);
        rows.getLastBackupBuilder().setAt(Times.of(yesterday));
        assertThat(backup()).isEqualTo(new Backup(BackupState.COMPLETE, yesterday));

        cluster.getBackupsBuilder().getSettingsBuilder().setIntervalSeconds(3600);
        assertThat(backup()).isEqualTo(new Backup(BackupState.OVERDUE, yesterday));

        files.setBackupError("the disk is full");
        assertThat(backup()).isEqualTo(new Backup(BackupState.FAILED, yesterday));
    }

    @Test
    void aProjectHasTheRowOfAStack() {
        service("blog", "blog_web");
        node.getDescriptionBuilder().getProjectsBuilder().addProjects(project("shop"));
        assertThat(rows()).containsExactly("blog app:1 NOT_NEEDED no local data", "shop web:2 NONE one copy");

        ProjectBackup.Builder saved = saved("shop");
        assertThat(rows()).contains("shop web:2 COMPLETE backup only");

        saved.addOmissionsBuilder().setText("/srv/photos: it is unreadable").setMissing(true);
        assertThat(rows()).contains("shop web:2 PARTIAL one copy");

        saved.getOutcomeBuilder().setError("the disk is full");
        assertThat(apps().getLast().backup()).isEqualTo(new Backup(BackupState.FAILED, NOW));

        rule.setRole(AccessRule.Role.OPERATOR).addStacks("blog");
        assertThat(apps()).map(AppSummary::name).containsExactly("blog");
    }

    @Test
    void aProjectThatIsDownStaysWhileSomethingIsLeftOfIt() {
        service("converted", "converted_web");
        node.getDescriptionBuilder().getProjectsBuilder().addDown("converted").addDown("notes");
        saved("wiki").setGone(true);

        assertThat(apps())
                .filteredOn(app -> app.project() != null)
                .map(app ->
                        app.name() + " " + Objects.requireNonNull(app.health()).state())
                .containsExactly("notes REMOVED", "wiki REMOVED");
    }

    @Test
    void theContainersOfANodeThatIsDownAreUnknown() {
        node.getDescriptionBuilder().getProjectsBuilder().addProjects(project("shop"));
        node.getStatusBuilder().setState(NodeStatus.State.DOWN);

        assertThat(Objects.requireNonNull(apps().getFirst().project()).containers())
                .map(ProjectSummary.Member::state)
                .containsExactly(ProjectSummary.MemberState.UNKNOWN);
    }

    @Test
    void aContainerThatStaysPausedOrHasNotReturnedIsAFault() {
        ProjectContainer.Builder web = node.getDescriptionBuilder()
                .getProjectsBuilder()
                .addProjectsBuilder()
                .mergeFrom(project("shop"))
                .getContainersBuilder(0);
        for (ProjectContainer.State state : List.of(ProjectContainer.State.PAUSED, ProjectContainer.State.STOPPED)) {
            web.setState(state).setNeglected(false);
            assertThat(health().state()).isEqualTo(State.PLANNED);
            web.setNeglected(true);
            assertThat(health().state()).isEqualTo(State.DOWN);
        }
    }

    private static ReportedProject project(String name) {
        return ReportedProject.newBuilder()
                .setName(name)
                .addContainers(ProjectContainer.newBuilder()
                        .setId("1")
                        .setService("web")
                        .setImage("registry.test/team/web:2")
                        .setState(ProjectContainer.State.RUNNING))
                .build();
    }

    private ProjectBackup.Builder saved(String project) {
        cluster.getBackupsBuilder().getSettingsBuilder().setKeepLast(1);
        ProjectBackup.Builder record = cluster.getBackupsBuilder()
                .addProjectsBuilder()
                .setKey("oak/" + project)
                .setNodeId(node.getId())
                .setName(project);
        record.getOutcomeBuilder().setSucceededAt(Times.of(NOW));
        return record;
    }

    private List<String> rows() {
        return apps().stream()
                .map(app -> app.reference() + " " + app.version() + " "
                        + app.backup().state() + " " + app.survivalText())
                .toList();
    }

    private static Node.Builder manager() {
        Node.Builder node = Node.newBuilder().setId("oak").setRole(NodeRole.MANAGER);
        node.getSpecBuilder().getAnnotationsBuilder().putLabels(SkepLabel.PROJECTS.key(), "approved");
        node.getStatusBuilder().setState(NodeStatus.State.READY);
        node.getDescriptionBuilder().setHostname("oak").getEngineBuilder().putLabels(SkepLabel.VERSION.key(), "0.7.0");
        return node;
    }

    private AppSummary.Health health() {
        return Objects.requireNonNull(apps().getFirst().health());
    }

    private Backup backup() {
        return apps().getFirst().backup();
    }

    private Service.Builder service(String stack, String name) {
        Service.Builder service = Service.newBuilder().setId(name + "-id");
        service.getSpecBuilder().getReplicatedBuilder().setReplicas(1);
        service.getSpecBuilder().getTaskBuilder().getContainerBuilder().setImage("app:1");
        service.getSpecBuilder().getAnnotationsBuilder().setName(name);
        if (!stack.isEmpty()) {
            service.getSpecBuilder().getAnnotationsBuilder().putLabels(StackLabels.NAMESPACE, stack);
        }
        services.add(service);
        return service;
    }

    private VolumeRecord.Builder volume(Service.Builder service, String name) {
        service.getSpecBuilder()
                .getTaskBuilder()
                .getContainerBuilder()
                .addMountsBuilder()
                .setType(Mount.Type.VOLUME)
                .setSource(name)
                .setTarget("/" + name);
        volumes.add(VolumeRecord.newBuilder().setName(name).setData(VolumeRecord.Data.ESTABLISHED));
        return volumes.getLast();
    }

    private List<AppSummary> apps() {
        Transaction transaction = new Transaction(ClusterState.empty(), Instant.EPOCH);
        transaction.put(Kind.CLUSTER, cluster.build());
        transaction.put(Kind.NODE, node.build());
        services.forEach(service -> transaction.put(Kind.SERVICE, service.build()));
        volumes.forEach(volume -> transaction.put(Kind.VOLUME, volume.build()));
        followed.forEach(name -> transaction.put(
                Kind.FOLLOWED_STACK, FollowedStack.newBuilder().setId(name).build()));
        ApiCaller caller = ApiCaller.newBuilder()
                .setName("anna")
                .setLoginId("login")
                .setLoginRule(rule)
                .build();
        return new AppSummaries(transaction.commit(), new AppStates(), hasQuorum, NOW)
                .all(CallerPermissions.of(Access.getDefaultInstance(), caller), verdicts);
    }
}

package io.skep.control.network.proxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.ControlFixtures;
import io.skep.control.TestLeader;
import io.skep.control.access.AuthorizedView;
import io.skep.control.access.CallerPermissions;
import io.skep.control.model.Lookups;
import io.skep.control.network.exposure.Exposure;
import io.skep.control.network.exposure.ExposureDiff;
import io.skep.control.project.Project;
import io.skep.control.project.ProjectBackups;
import io.skep.control.status.explain.ProjectFindings;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.AccessRule;
import io.skep.wire.ApiCaller;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.ExternalRoute;
import io.skep.wire.Network;
import io.skep.wire.Node;
import io.skep.wire.ProjectBackup;
import io.skep.wire.ProjectContainer;
import io.skep.wire.ProxyRoute;
import io.skep.wire.ServiceSpec;
import io.skep.wire.SetProjectLabels;
import io.skep.wire.UpdateBackups;
import io.skep.wire.UpdateProxy;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** What a node's report can and cannot bring about. */
final class ProjectResolverTest {
    private final TestLeader leader = new TestLeader(
            ControlFixtures.world(
                    ControlFixtures.node("oak").build(),
                    ControlFixtures.node("elm").build()),
            ControlFixtures.ids(1));

    @BeforeEach
    void startProxy() {
        Network.Builder ingress = ControlFixtures.network("ingress");
        ingress.getSpecBuilder().setIngress(true);
        leader.change(transaction -> transaction.put(Kind.NETWORK, ingress.build()));
        leader.run(Command.newBuilder()
                .setUpdateProxy(UpdateProxy.newBuilder().setEnabled(true).setLanDomain("home")));
    }

    @Test
    void onlyAnApprovedNodeGetsNames() {
        report("oak", "watched", web("photos.home"));
        assertThat(owners()).isEmpty();
        report("oak", "approved", web("photos.home"));
        assertThat(owners()).containsExactly("host-oak/photos/web");
        report("oak", "quiet", web("photos.home"));
        assertThat(owners()).isEmpty();
    }

    @Test
    void aNameStaysWithItsFirstOwnerThroughARecreation() {
        report("oak", "approved", web("photos.home"));
        report("elm", "approved", web("photos.home"));
        report("oak", "approved", web("photos.home").setId("recreated"));
        assertThat(owners()).containsExactly("host-oak/photos/web");
    }

    @Test
    void aProjectTakesNoNameOfAService() {
        deploy("shop");
        report("oak", "approved", web("photos.home"));
        assertThat(owners()).containsExactly("shop_web");
    }

    @Test
    void onlyItsOwnStackTakesTheNameOfAProjectAndOnlyOnceThatHasStopped() {
        report("oak", "approved", web("photos.home"));
        assertThatThrownBy(() -> deploy("photos")).hasMessageContaining("already in use by a project");
        assertThatThrownBy(() -> leader.run(Command.newBuilder()
                        .setUpdateProxy(UpdateProxy.newBuilder()
                                .setOnlyRoutes(true)
                                .addPutRoutes(ExternalRoute.newBuilder()
                                        .setName("photos.home")
                                        .setUrl("http://192.0.2.1")))))
                .hasMessageContaining("already in use by a project");
        report("oak", "approved", web("photos.home").setState(ProjectContainer.State.STOPPED));
        assertThatThrownBy(() -> deploy("shop")).hasMessageContaining("already in use by a project");
        deploy("photos");
        assertThat(owners()).containsExactly("photos_web");
    }

    private void deploy(String stack) {
        ServiceSpec.Builder spec = ControlFixtures.spec(stack + "_web", 1);
        spec.getAnnotationsBuilder()
                .putAllLabels(web("photos.home").getLabelsMap())
                .putLabels(StackLabels.NAMESPACE, stack);
        leader.run(Command.newBuilder()
                .setCreateService(CreateServiceRequest.newBuilder().setSpec(spec)));
    }

    @Test
    void aLoginStaysUntilItIsGivenUp() {
        report("oak", "approved", web("photos.home").putLabels("io.skep.proxy.login", "anna"));
        report("oak", "approved", web("photos.home").clearLabels());
        report("oak", "approved", web("photos.home").setService("renamed"));
        report("oak", "approved", web("photos.home"));
        report("oak", "approved", web("album.home"));
        assertThat(exposure()).containsExactly("https://album.home: user anna on the LAN");
        assertThat(findings()).extracting(Finding::code).containsExactly(FindingCode.PROJECT_LOGIN_KEPT);

        ClusterState before = leader.state();
        store(labels -> labels.setReset(true));
        assertThat(ExposureDiff.between(before, leader.state()).warnings())
                .singleElement()
                .asString()
                .startsWith("https://album.home opens to anyone");
        report("oak", "approved", web("album.home"));
        assertThat(findings()).isEmpty();
    }

    @Test
    void aPathKeepsItsLoginUnlessALabelSaysNone() {
        report(
                "oak",
                "approved",
                web("photos.home")
                        .putLabels("io.skep.proxy.a.path", "/admin")
                        .putLabels("io.skep.proxy.a.login", "all"));
        report("oak", "approved", web("photos.home"));
        report("oak", "approved", web("photos.home").setId("recreated"));
        assertThat(exposure())
                .containsExactly(
                        "https://photos.home/admin: all users on the LAN", "https://photos.home: anyone on the LAN");

        report("oak", "approved", web("photos.home").putLabels("io.skep.proxy.login", "none"));
        report("oak", "approved", web("photos.home"));
        assertThat(exposure()).containsExactly("https://photos.home: anyone on the LAN");
    }

    @Test
    void aNewLoginLabelRestrictsAStoredName() {
        report("oak", "approved", web("").clearLabels());
        store(labels -> labels.putAllLabels(web("photos.home").getLabelsMap()));
        report("oak", "approved", web("").clearLabels().putLabels("io.skep.proxy.login", "all"));

        assertThat(exposure()).containsExactly("https://photos.home: all users on the LAN");
    }

    @Test
    void onlyANameFromBeforeTheUpgradeIsPublicWithoutALabel() {
        report("oak", "approved", web("photos.org").setImage("photos:1"));
        assertThat(exposure()).containsExactly("https://photos.org: anyone on the LAN");
        Node.Builder earlier = Lookups.require(leader.state(), Kind.NODE, "oak").toBuilder();
        earlier.getProjectNamesBuilder()
                .getClaimsBuilder(0)
                .clearImage()
                .getRuleBuilder()
                .clearClients();
        leader.change(transaction -> transaction.put(Kind.NODE, earlier.build()));

        report("oak", "approved", web("photos.org").setImage("photos:2"));
        leader.change(transaction -> ProjectBackups.follow(transaction, "photos", "oak", "elm"));
        report("elm", "approved", web("photos.org").setImage("photos:2"));
        report("oak", "approved", web("").clearLabels());
        assertThat(exposure()).containsExactly("https://photos.org: anyone on the internet");

        report("elm", "approved", web("").clearLabels());
        report("elm", "approved", web("photos.org").setImage("another"));
        assertThat(exposure()).containsExactly("https://photos.org: anyone on the LAN");
    }

    private void store(Consumer<SetProjectLabels.Builder> change) {
        Command.Builder command = Command.newBuilder();
        change.accept(command.getSetProjectLabelsBuilder()
                .setNodeId("oak")
                .setProject("photos")
                .setService("web"));
        leader.run(command);
    }

    private List<String> exposure() {
        return Exposure.of(leader.state()).entrances().stream()
                .map(entrance -> entrance.address() + ": " + entrance.audience().text())
                .toList();
    }

    @Test
    void aLoginIsRefusedWhileAPortBypassesIt() {
        ProjectContainer.Builder guarded = web("photos.home").putLabels("io.skep.proxy.login", "all");
        report("oak", "approved", guarded);
        assertThat(owners()).hasSize(1);
        report(
                "oak",
                "approved",
                guarded.addPorts(ProjectContainer.Port.newBuilder()
                        .setPublished(8080)
                        .setTarget(80)
                        .setProtocol("tcp")));
        assertThat(owners()).isEmpty();
        assertThat(findings()).extracting(Finding::code).containsExactly(FindingCode.PROJECT_ROUTE_REFUSED);
    }

    @Test
    void anUpgradedClusterNeitherAlarmsNorShowsProjectsToViewers() {
        Cluster.Builder cluster =
                Lookups.requireCluster(leader.state()).toBuilder().setWatchesProjects(false);
        cluster.getAccessBuilder()
                .setEnabled(true)
                .addRulesBuilder()
                .setSubject("anna")
                .setRole(AccessRule.Role.VIEWER);
        leader.change(transaction -> transaction.put(Kind.CLUSTER, cluster.build()));
        ProjectContainer.Builder crashing = web("").clearLabels().setState(ProjectContainer.State.CRASH_LOOP);
        report("oak", "", crashing);
        assertThat(findings()).extracting(Finding::severity).containsExactly(Severity.NOTICE);
        assertThat(viewerSeesProjects()).isFalse();

        report("oak", "watched", crashing);
        assertThat(findings()).extracting(Finding::severity).containsExactly(Severity.CRITICAL);
        assertThat(viewerSeesProjects()).isTrue();
    }

    @Test
    void aStoredProbeMustNameAPortThatTheNodeReaches() {
        report(
                "oak",
                "watched",
                web("").clearLabels()
                        .setBridged(false)
                        .addPorts(ProjectContainer.Port.newBuilder()
                                .setPublished(8080)
                                .setTarget(80)
                                .setProtocol("tcp")));
        for (String invalid : List.of("9090/", "8080/a b", "8080,")) {
            assertThatThrownBy(() -> storeProbe(invalid)).hasMessageContaining("for label io.skep.probe");
        }
        assertThat(storeProbe("8080/")).isEqualTo("8080/");
        assertThat(storeProbe("")).isEmpty();
    }

    @Test
    void theContainersOwnLabelReplacesOnlyAProbeThatSkepHasChosen() {
        report("oak", "watched", web("").clearLabels());
        assertThat(storeProbe("9090,auto")).isEqualTo("9090,auto");
        assertThat(ProbeLabel.pathsByTarget("9090,auto", Map.of()))
                .as("what a restore has to pass")
                .isEmpty();

        report("oak", "watched", web("").clearLabels().putLabels("io.skep.probe", "off"));
        assertThat(storeProbe("9090,auto")).isEqualTo("off");
        assertThat(storeProbe("9090")).isEqualTo("9090");
    }

    private String storeProbe(String value) {
        leader.run(Command.newBuilder()
                .setSetProjectLabels(SetProjectLabels.newBuilder()
                        .setNodeId("oak")
                        .setProject("photos")
                        .setService("web")
                        .setProbe(value)));
        return ProjectResolver.require(Lookups.require(leader.state(), Kind.NODE, "oak"), "photos", "web")
                .probe();
    }

    private boolean viewerSeesProjects() {
        CallerPermissions anna = CallerPermissions.of(
                CallerPermissions.access(leader.state()),
                ApiCaller.newBuilder().setName("anna").build());
        return AuthorizedView.of(leader.state(), anna).nodes().values().stream()
                .anyMatch(node -> node.getDescription().hasProjects());
    }

    private static ProjectContainer.Builder web(String name) {
        return ProjectContainer.newBuilder()
                .setId("first")
                .setService("web")
                .setNumber(1)
                .setState(ProjectContainer.State.RUNNING)
                .setBridged(true)
                .putLabels("io.skep.proxy.host", name)
                .putLabels("io.skep.proxy.port", "80");
    }

    private void report(String nodeId, String policy, ProjectContainer.Builder container) {
        Node.Builder node = Lookups.require(leader.state(), Kind.NODE, nodeId).toBuilder();
        node.getSpecBuilder().getAnnotationsBuilder().putLabels(SkepLabel.PROJECTS.key(), policy);
        node.getDescriptionBuilder()
                .getProjectsBuilder()
                .clear()
                .addProjectsBuilder()
                .setName("photos")
                .addContainers(container);
        leader.change(transaction -> transaction.put(Kind.NODE, ProjectResolver.resolved(transaction, node.build())));
    }

    private List<String> owners() {
        return RouteTable.of(leader.state()).routes().stream()
                .map(ProxyRoute::getServiceName)
                .toList();
    }

    private List<Finding> findings() {
        return ProjectFindings.of(leader.state(), leader.state(), ControlFixtures.START);
    }

    @Test
    void aRestoredProjectTakesItsNamesAndBackupsAlong() {
        report("oak", "approved", web("photos.home"));
        report("elm", "approved", web("").clearLabels());
        leader.run(Command.newBuilder()
                .setSetProjectLabels(SetProjectLabels.newBuilder()
                        .setNodeId("oak")
                        .setProject("photos")
                        .setService("web")
                        .putAllLabels(web("album.home").getLabelsMap())));
        assertThat(storeProbe("off")).isEqualTo("off");
        UpdateBackups.Builder change = UpdateBackups.newBuilder();
        change.getSettingsBuilder().getRepositoryBuilder().setLocation("/backups");
        leader.run(Command.newBuilder().setUpdateBackups(change));
        change.getStartProjectBuilder().setNodeId("oak").setName("photos");
        leader.run(Command.newBuilder().setUpdateBackups(change));
        change.getProjectRestoredBuilder().setKey("host-oak/photos").setNodeId("elm");
        leader.run(Command.newBuilder().setUpdateBackups(change));

        assertThat(Project.all(leader.state()))
                .extracting(Project::qualifiedName)
                .containsExactly("host-elm/photos");
        assertThat(Lookups.require(leader.state(), Kind.NODE, "elm")
                        .getProjectNames()
                        .getStoredCount())
                .isEqualTo(1);
        Node elm = Lookups.require(leader.state(), Kind.NODE, "elm");
        assertThat(ProjectResolver.require(elm, "photos", "web").probe()).isEqualTo("off");
        assertThat(ProjectBackups.find(leader.state(), "photos").map(ProjectBackup::getKey))
                .contains("host-oak/photos");
    }
}

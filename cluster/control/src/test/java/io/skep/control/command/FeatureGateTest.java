package io.skep.control.command;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.label.SkepLabel;
import io.skep.control.ControlFixtures;
import io.skep.control.TestLeader;
import io.skep.control.model.Lookups;
import io.skep.control.model.NodeCapabilities;
import io.skep.store.Consensus.Member;
import io.skep.store.FeatureLevel;
import io.skep.store.Kind;
import io.skep.wire.AccessRule;
import io.skep.wire.ChangeStackUpdate;
import io.skep.wire.ChannelSettings;
import io.skep.wire.Command;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.GlobalJob;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.PluginDescription;
import io.skep.wire.Registry;
import io.skep.wire.RunJob;
import io.skep.wire.ServiceSpec;
import io.skep.wire.SetFloatingAddress;
import io.skep.wire.UpdateAccess;
import io.skep.wire.UpdateFollowedStacks;
import io.skep.wire.UpdateImageWatches;
import io.skep.wire.UpdateNodeRequest;
import io.skep.wire.UpdateNotifications;
import io.skep.wire.UpdateRegistry;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;

class FeatureGateTest {
    private final TestLeader leader = new TestLeader(
            ControlFixtures.world(
                    node("oak", 1, NodeRole.MANAGER),
                    node("elm", 1, NodeRole.MANAGER),
                    node("ash", 2, NodeRole.MANAGER),
                    node("fir", 1, NodeRole.WORKER)),
            ControlFixtures.ids(1));

    FeatureGateTest() {
        leader.members = List.of(member("oak", true), member("elm", false), member("ash", false));
    }

    private static Member member(String id, boolean leads) {
        return new Member(id, id + ":2377", true, leads, true);
    }

    /** Returns a node with the description that a release of this feature level reports. */
    private static Node node(String id, int level, NodeRole role) {
        Node.Builder node = ControlFixtures.node(id).setRole(role);
        node.getSpecBuilder().setDesiredRole(role);
        node.getDescriptionBuilder()
                .setHostname(id)
                .setFeatureLevel(level < FeatureLevel.REPORTED ? 0 : level)
                .getEngineBuilder()
                .putLabels(SkepLabel.VERSION.key(), "0.1.0")
                .clearPlugins();
        if (level > 1) {
            node.getDescriptionBuilder().addAddresses("192.0.2.1");
        }
        return node.build();
    }

    private void upgrade(String id, int level) {
        NodeRole role = Objects.requireNonNull(leader.state().nodes().get(id)).getRole();
        leader.change(transaction -> transaction.put(Kind.NODE, node(id, level, role)));
    }

    private static Command.Builder registry(boolean enabled) {
        return Command.newBuilder()
                .setUpdateRegistry(UpdateRegistry.newBuilder()
                        .setSettings(Registry.newBuilder().setEnabled(enabled).setPort(5000)));
    }

    @Test
    void schedulesAndStartOrderNeedAllManagers() {
        Map.of("io.skep.schedule", "@daily", "io.skep.depends-on", "db").forEach((label, value) -> {
            ServiceSpec.Builder spec = ControlFixtures.spec("job", 1).setGlobalJob(GlobalJob.getDefaultInstance());
            spec.getAnnotationsBuilder().putLabels(label, value);
            assertThatThrownBy(() -> leader.run(Command.newBuilder()
                            .setCreateService(CreateServiceRequest.newBuilder().setSpec(spec))))
                    .hasMessageContaining("the label " + label + " needs feature level 4 on all managers");
        });
        assertThatThrownBy(() -> leader.run(Command.newBuilder().setRunJob(RunJob.getDefaultInstance())))
                .hasMessageContaining("skep job run needs feature level 4 on all managers");
    }

    private Command.Builder promote(String id) {
        Node node = Objects.requireNonNull(leader.state().nodes().get(id));
        return Command.newBuilder()
                .setUpdateNode(UpdateNodeRequest.newBuilder()
                        .setNodeId(id)
                        .setNodeVersion(node.getMeta().getVersion())
                        .setSpec(node.getSpec().toBuilder().setDesiredRole(NodeRole.MANAGER)));
    }

    @Test
    void aFeatureIsRejectedUntilAllManagersHaveIt() {
        assertThatThrownBy(() -> leader.run(registry(true)))
                .hasMessage("the cluster registry needs feature level 2 on all managers; upgrade Skep on elm (level 1),"
                        + " or demote that node");
        assertThatThrownBy(() -> leader.run(Command.newBuilder()
                        .setUpdateAccess(UpdateAccess.newBuilder().setEnabled(true))))
                .hasMessageStartingWith("access control needs feature level 2");
        leader.run(registry(false));
        assertThat(FeatureLevel.inUse(leader.state())).isEqualTo(1);

        upgrade("elm", 3);
        assertThat(FeatureLevel.inUse(leader.state()))
                .as("an upgrade alone can be rolled back")
                .isEqualTo(1);
        leader.run(registry(true));
        assertThat(FeatureLevel.inUse(leader.state())).isEqualTo(2);
    }

    private void setFloatingAddress(String address) {
        leader.run(Command.newBuilder()
                .setSetFloatingAddress(SetFloatingAddress.newBuilder().setAddress(address)));
    }

    @Test
    void aFloatingAddressNeedsLevelFiveAndARejectedOneRaisesNoLevel() {
        setFloatingAddress("");
        upgrade("elm", 4);
        upgrade("ash", 5);
        assertThatThrownBy(() -> setFloatingAddress("192.0.2.9"))
                .hasMessageStartingWith(
                        "a floating address needs feature level 5 on all managers; upgrade Skep on elm");

        upgrade("elm", 5);
        for (String invalid :
                List.of("oak", "192.0.2.9/24", "192.0.2.09", "192.0.2", "fd00::9", "127.0.0.2", "224.0.0.1")) {
            assertThatThrownBy(() -> setFloatingAddress(invalid))
                    .hasMessageStartingWith("invalid floating address \"" + invalid + "\": expected an IPv4 address");
        }
        assertThatThrownBy(() -> setFloatingAddress("192.0.2.1")).hasMessageContaining("is in use by node ");
        assertThat(FeatureLevel.inUse(leader.state())).isEqualTo(1);

        setFloatingAddress("192.0.2.9");
        assertThat(Lookups.requireCluster(leader.state()).getFloatingAddress()).isEqualTo("192.0.2.9");
        assertThat(FeatureLevel.inUse(leader.state())).isEqualTo(5);
    }

    @Test
    void notificationsUpdatesAndGitDeploymentNeedLevelFive() {
        upgrade("elm", 4);
        upgrade("ash", 5);
        Map<String, Command.Builder> commands = Map.of(
                "a notification channel",
                        Command.newBuilder().setUpdateNotifications(UpdateNotifications.getDefaultInstance()),
                "a safe update", Command.newBuilder().setChangeStackUpdate(ChangeStackUpdate.getDefaultInstance()),
                "an automatic image update",
                        Command.newBuilder().setUpdateImageWatches(UpdateImageWatches.getDefaultInstance()),
                "deployment from git",
                        Command.newBuilder().setUpdateFollowedStacks(UpdateFollowedStacks.getDefaultInstance()));
        commands.forEach((feature, command) -> assertThatThrownBy(() -> leader.run(command))
                .hasMessageStartingWith(feature + " needs feature level 5 on all managers; upgrade Skep on elm"));

        upgrade("elm", 5);
        assertThat(commands.values())
                .extracting(command -> FeatureGate.admit(leader.state(), () -> leader.members, command.build()))
                .containsOnly(5);
    }

    @Test
    void chatChannelsAndNewFormsOfVersionTagsNeedLevelSix() {
        upgrade("elm", 5);
        upgrade("ash", 6);
        List<Command> newer = List.of(channel(ChannelSettings.Type.DISCORD), following("version-1.2.3", "minor"));
        for (Command command : newer) {
            assertThatThrownBy(() -> FeatureGate.admit(leader.state(), () -> leader.members, command))
                    .hasMessageContaining(" needs feature level 6 on all managers; upgrade Skep on elm");
        }
        assertThat(List.of(
                        channel(ChannelSettings.Type.WEBHOOK),
                        following("1.2.3-ls45", "minor"),
                        following("version-1.2.3", "digest")))
                .extracting(command -> FeatureGate.admit(leader.state(), () -> leader.members, command))
                .containsOnly(5);

        upgrade("elm", 6);
        assertThat(newer)
                .extracting(command -> FeatureGate.admit(leader.state(), () -> leader.members, command))
                .containsOnly(6);
    }

    @Test
    void manualJobsSeveralSchedulesAndSkippingMissedTimesNeedLevelSix() {
        upgrade("elm", 6);
        upgrade("ash", 6);
        assertThat(List.of(
                        Map.of(SkepLabel.SCHEDULE.key(), "@every 1h"),
                        Map.of(SkepLabel.SCHEDULE.key(), "@manual"),
                        Map.of(SkepLabel.SCHEDULE.key(), "@every 1h; @daily"),
                        Map.of(SkepLabel.SCHEDULE.key(), "@daily", SkepLabel.SCHEDULE_MISSED.key(), "skip")))
                .extracting(labels -> {
                    Command.Builder command = Command.newBuilder();
                    command.getCreateServiceBuilder()
                            .setSpec(ControlFixtures.spec("report", 1))
                            .getSpecBuilder()
                            .getAnnotationsBuilder()
                            .putAllLabels(labels);
                    return FeatureGate.admit(leader.state(), () -> leader.members, command.build());
                })
                .containsExactly(5, 6, 6, 6);
    }

    private static Command channel(ChannelSettings.Type type) {
        Command.Builder command = Command.newBuilder();
        command.getUpdateNotificationsBuilder().getPutBuilder().setType(type);
        return command.build();
    }

    private static Command following(String tag, String policy) {
        ServiceSpec.Builder spec = ControlFixtures.spec("web", 1);
        spec.getAnnotationsBuilder().putLabels(SkepLabel.UPDATE.key(), policy);
        spec.getTaskBuilder().getContainerBuilder().setImage("app:" + tag);
        return Command.newBuilder()
                .setCreateService(CreateServiceRequest.newBuilder().setSpec(spec))
                .build();
    }

    @Test
    void aRepositoryOverPlainHttpNeedsLevelSix() {
        upgrade("elm", 5);
        upgrade("ash", 6);
        Command.Builder follow = Command.newBuilder();
        follow.getUpdateFollowedStacksBuilder()
                .getFollowBuilder()
                .getSettingsBuilder()
                .getSourceBuilder()
                .setUrl("http://nas.test:3000/home/shop");

        assertThatThrownBy(() -> leader.run(follow))
                .hasMessageStartingWith("a repository at an http:// URL needs feature level 6 on all managers");
    }

    @Test
    void theComposeFilesOfAFollowedStackNeedLevelSix() {
        upgrade("elm", 5);
        upgrade("ash", 6);
        Command.Builder follow = Command.newBuilder();
        follow.getUpdateFollowedStacksBuilder()
                .getFollowBuilder()
                .getSettingsBuilder()
                .addComposeFiles("prod.yaml");

        assertThatThrownBy(() -> leader.run(follow))
                .hasMessageStartingWith("--compose-file needs feature level 6 on all managers");
    }

    @Test
    void newKindsOfGrantNeedLevelThree() {
        Command.Builder grant = Command.newBuilder()
                .setUpdateAccess(UpdateAccess.newBuilder()
                        .setGrant(AccessRule.newBuilder()
                                .setSubject("anna")
                                .setRole(AccessRule.Role.OPERATOR)
                                .addAllowed("ulimit:rtprio")));

        assertThatThrownBy(() -> leader.run(grant))
                .hasMessage("--allow ulimit needs feature level 3 on all managers; upgrade Skep on ash (level 2), elm"
                        + " (level 1), or demote those nodes");
    }

    @Test
    void aNodeBelowTheLevelInUseCannotBePromoted() {
        upgrade("elm", 2);
        leader.run(registry(true));

        assertThatThrownBy(() -> leader.run(promote("fir")))
                .hasMessage("node fir cannot be a manager: it supports feature level 1, and the cluster uses level 2;"
                        + " upgrade Skep on that node first");
        upgrade("fir", 3);
        leader.run(promote("fir"));
        assertThat(Objects.requireNonNull(leader.state().nodes().get("fir")).getRole())
                .isEqualTo(NodeRole.MANAGER);
    }

    @Test
    void theSecondReleaseIsRecognisedBehindNat() {
        Node.Builder node = node("elm", 1, NodeRole.MANAGER).toBuilder();
        node.getDescriptionBuilder()
                .getEngineBuilder()
                .addPlugins(PluginDescription.newBuilder().setType("Network").setName("overlay"));

        assertThat(NodeCapabilities.featureLevel(node.build())).isEqualTo(2);
    }
}

package io.skep.control.command;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.label.LabelTarget;
import io.skep.common.label.SkepLabel;
import io.skep.control.ControlFixtures;
import io.skep.control.ReplicatedTestState;
import io.skep.control.access.CallerPermissions;
import io.skep.control.access.CommandPolicy;
import io.skep.store.FeatureLevel;
import io.skep.store.Kind;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.ApiCaller;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.Service;
import io.skep.wire.UpdateServiceRequest;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.FieldSource;

/** Tests the feature level and the access rule of each label, as the commands that set it meet them. */
class LabelRulesTest {
    /**
     * The rules of released labels, which must not change: the key, where it is set, a value, the level that it raises
     * the cluster to, and why an operator without grants is denied.
     */
    private static final List<Rule> RULES = """
            addresses | service | front=10.0.0.9 | 5 | it takes a fixed address in network front
            aliases | service | db | 5 |
            backup | service | stop | 0 |
            backup | volume | stop | 0 |
            backup.command | service | dump | 0 |
            backup.disposable | service | /cache | 0 |
            backup.elsewhere | service | /data | 0 |
            backup.mounts | service | /data | 5 |
            binds | service | locate | 5 |
            binds.create | service | /srv | 0 |
            binds.near | service | /srv | 0 | its label io.skep.binds.near names the host path /srv
            build | container | x | 0 |
            built-from | service | x | 0 |
            cluster.heartbeat | swarm | 5 | 0 | it requires the admin role
            cluster.labels | node | x | 0 | it requires the admin role
            cluster.probe | network | x | 0 |
            cluster.probe | service | x | 0 |
            compose | service | true | 0 |
            compose.restart | service | unless-stopped | 8 |
            depends-on | service | db | 4 | it depends on service db
            deploy.unfinished | config | true | 0 |
            devices | service | /dev/dri | 4 | --allow host-device:/dev/dri
            drain-timeout | service | 1m | 0 |
            files | volume | x | 5 | it mounts shipped files, which requires the operator role for the stack
            files.keep | config | x | 0 |
            files.overwrite | volume | 1 | 0 |
            files.seed | volume | x | 0 |
            gpus | service | all | 4 | --allow gpus:all
            group-add | service | video | 4 | --allow group-add:video
            ipc | service | host | 4 | --allow ipc:host
            keep-network-keys-until | swarm | x | 0 | it requires the admin role
            listen-ports | service | 80 | 0 |
            name | container | wiki | 0 | --allow name:wiki
            name | service | wiki | 0 | --allow name:wiki
            near | service | proxy | 0 |
            near.constraints | service | node.role==manager | 0 |
            network-mode | service | service:vpn | 5 | it joins the network namespace of service vpn
            pid | service | host | 4 | --allow pid:host
            ports | service | 192.0.2.1:80:80 | 5 | --allow port:80
            privileged | service | true | 4 | --allow privileged
            protect | service | true | 7 | it sets the service label io.skep.protect, which requires the admin role
            protect.mounts | service | /data | 7 | it sets the service label io.skep.protect.mounts, which only Skep sets
            proxy.access | service | lan | 0 |
            proxy.certificate | secret | wiki.home | 0 |
            proxy.host | service | wiki.home | 0 | --allow name:wiki.home
            proxy.path | service | /api | 0 |
            proxy.port | service | 80 | 0 |
            rebalance | service | true | 0 |
            registry | node | pull | 0 | it requires the admin role
            reserved | network | 10.0.0.9 | 0 |
            rotate | config | true | 0 |
            rotate | secret | true | 0 |
            safe-update | service | rolling | 0 |
            schedule | service | @daily | 4 |
            schedule.history | service | 3 | 0 |
            schedule.missed | service | skip | 6 |
            schedule.overlap | service | queue | 0 |
            schedule.timeout | service | 1h | 0 |
            schedule.timezone | service | UTC | 0 |
            security-opt | service | label=disable | 4 | --allow security-opt:label=disable
            shm-size | service | 1g | 4 | --allow shm-size:1024m
            tls.names | service | mail.home | 6 | --allow name:mail.home
            tls.signal | service | HUP | 6 |
            tls.trust | service | true | 6 |
            update | service | digest | 5 |
            update.interval | service | 1h | 0 |
            update.min-age | service | 1d | 0 |
            update.timeout | service | 1h | 6 |
            update.timezone | service | UTC | 0 |
            update.window | service | always | 0 |
            versions.keep | config | x | 0 |
            volume | volume | pinned | 4 |
            volume.anonymous | volume | kept | 0 | it sets the volume label io.skep.volume.anonymous, which only Skep sets
            volume.size | volume | 20G | 6 |
            volume.writers | volume | many | 0 |
            volumes | service | keep | 5 |
            volumes.common | service | data | 0 |
            """.lines().map(Rule::parse).toList();

    record Rule(String key, String target, String value, int level, String denial) {
        static Rule parse(String row) {
            String[] cells = row.split(" \\| ?", -1);
            return new Rule("io.skep." + cells[0], cells[1], cells[2], Integer.parseInt(cells[3]), cells[4]);
        }

        Command command() {
            return LabelCommands.setting(target, Map.of(key, value)).build();
        }
    }

    private final ReplicatedTestState world =
            ControlFixtures.world(ControlFixtures.node("oak").build());
    private final CallerPermissions operator = CallerPermissions.of(
            Access.newBuilder()
                    .setEnabled(true)
                    .addRules(AccessRule.newBuilder()
                            .setSubject("anna")
                            .setRole(AccessRule.Role.OPERATOR)
                            .addLabels("team=shop"))
                    .build(),
            ApiCaller.newBuilder().setName("anna").build());

    LabelRulesTest() {
        // Proxy labels are authorized only while the proxy is on.
        Cluster.Builder cluster = ControlFixtures.cluster();
        cluster.getProxyBuilder().setEnabled(true);
        world.change(transaction -> transaction.put(Kind.CLUSTER, cluster.build()));
    }

    private int level(Command command) {
        return FeatureGate.admit(world.state(), List::of, command);
    }

    private String denial(Command command) {
        CommandPolicy.Denial denial = CommandPolicy.denial(world.state(), operator, command);
        return denial == null ? "" : denial.text();
    }

    @ParameterizedTest
    @FieldSource("RULES")
    void releasedLabelKeepsItsLevelAndAccessRule(Rule rule) {
        assertThat(level(rule.command())).isEqualTo(rule.level());
        if (rule.denial().isEmpty()) {
            assertThat(denial(rule.command())).isEmpty();
        } else {
            assertThat(denial(rule.command())).contains(rule.denial());
        }
    }

    /** Fails for a row whose rule nothing enforces. A label whose rule depends on its value needs one in the list. */
    @ParameterizedTest
    @EnumSource(SkepLabel.class)
    void commandsFollowTheTable(SkepLabel label) {
        assertThat(label.level()).isBetween(0, FeatureLevel.CURRENT);
        if (label.origin() == SkepLabel.Origin.INTERNAL || label.targets().contains(LabelTarget.ENGINE)) {
            // No client sets these.
            assertThat(label.level()).isZero();
            return;
        }
        String value = RULES.stream()
                .filter(rule -> rule.key().equals(label.key()))
                .map(Rule::value)
                .findFirst()
                .orElse("x");
        for (LabelTarget target : label.targets()) {
            Command command = LabelCommands.setting(target.toString(), Map.of(label.key(), value))
                    .build();
            assertThat(level(command)).isEqualTo(label.level());
            String denial = denial(command);
            switch (label.access().rule()) {
                case OPERATOR -> assertThat(denial).isEmpty();
                case GRANT ->
                    assertThat(denial)
                            .containsPattern("--allow " + label.access().grant() + "(:|$)");
                case SCOPE -> assertThat(denial).isNotEmpty().doesNotContain("--allow");
                case ADMIN -> assertThat(denial).containsAnyOf("requires the admin role", "only Skep sets");
            }
        }
    }

    @Test
    void theLevelOfSomeLabelsDependsOnTheirValue() {
        assertThat(level(Rule.parse("volume | volume | shared | 4 |").command()))
                .isEqualTo(4);
        assertThat(level(Rule.parse("volume | volume | replicated | 6 |").command()))
                .isEqualTo(6);
        assertThat(level(Rule.parse("volume | volume | ephemeral | 0 |").command()))
                .isZero();
        assertThat(level(Rule.parse("schedule | service | @every 1h | 5 |").command()))
                .isEqualTo(5);
        assertThat(level(Rule.parse("privileged | service | false | 0 |").command()))
                .isZero();
        assertThat(level(Rule.parse("network-mode | service | none | 5 |").command()))
                .isEqualTo(5);
    }

    @Test
    void aRollbackIsGatedOnlyByScheduleAndStartOrder() {
        for (Rule rule : RULES) {
            Service.Builder web = ControlFixtures.service("web", 1)
                    .setPreviousSpec(rule.command().getCreateService().getSpec());
            world.change(transaction -> transaction.put(Kind.SERVICE, web.build()));
            Command.Builder rollback = Command.newBuilder();
            rollback.getUpdateServiceBuilder()
                    .setServiceId(web.getId())
                    .setRollback(UpdateServiceRequest.Rollback.PREVIOUS);

            assertThat(level(rollback.build()))
                    .as(rule.key())
                    .isEqualTo(rule.key().matches("io.skep.(schedule|depends-on)") ? 4 : 0);
        }
    }

    @Test
    void theErrorNamesALabelOfTheHighestLevel() {
        Node.Builder old = ControlFixtures.node("old");
        old.getSpecBuilder().setDesiredRole(NodeRole.MANAGER);
        world.change(transaction -> transaction.put(Kind.NODE, old.build()));
        List<String> rising = List.of(
                "depends-on",
                "schedule",
                "volume",
                "ipc",
                "pid",
                "group-add",
                "security-opt",
                "shm-size",
                "privileged",
                "gpus",
                "devices",
                "addresses",
                "network-mode",
                "ports",
                "files",
                "backup.mounts",
                "binds",
                "volumes",
                "update",
                "aliases");
        Command.Builder command = Command.newBuilder();
        for (String name : rising) {
            Rule rule = RULES.stream()
                    .filter(each -> each.key().equals("io.skep." + name))
                    .findFirst()
                    .orElseThrow();
            command.mergeFrom(rule.command());
            String feature = switch (name) {
                case "files" -> "shipping files";
                case "volume" -> "the volume label io.skep.volume";
                default -> "the label " + rule.key();
            };
            assertThatThrownBy(() -> level(command.build()))
                    .hasMessageStartingWith(feature + " needs feature level " + rule.level() + " on all managers");
        }
    }
}

package io.skep.control.command;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.label.LabelTarget;
import io.skep.common.label.SkepLabel;
import io.skep.control.ControlFixtures;
import io.skep.control.ReplicatedTestState;
import io.skep.control.access.CallerPermissions;
import io.skep.control.access.CommandPolicy;
import io.skep.store.Kind;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.ApiCaller;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.FieldSource;

/** Tests the access rule of each label, as the commands that set it meet them. */
class LabelRulesTest {
    /**
     * The rules of released labels, which must not change: the key, where it is set, a value, and why an operator
     * without grants is denied.
     */
    private static final List<Rule> RULES = """
            addresses | service | front=10.0.0.9 | it takes a fixed address in network front
            aliases | service | db |
            backup | service | stop |
            backup | volume | stop |
            backup.command | service | dump |
            backup.disposable | service | /cache |
            backup.elsewhere | service | /data |
            backup.mounts | service | /data |
            binds | service | locate |
            binds.create | service | /srv |
            binds.near | service | /srv | its label io.skep.binds.near names the host path /srv
            build | container | x |
            built-from | service | x |
            cluster.heartbeat | swarm | 5 | it requires the admin role
            cluster.labels | node | x | it requires the admin role
            cluster.probe | network | x |
            cluster.probe | service | x |
            compose | service | true |
            compose.restart | service | unless-stopped |
            depends-on | service | db | it depends on service db
            devices | service | /dev/dri | --allow host-device:/dev/dri
            drain-timeout | service | 1m |
            files | volume | x | it mounts shipped files, which requires the operator role for the stack
            files.keep | config | x |
            files.overwrite | volume | 1 |
            files.seed | volume | x |
            gpus | service | all | --allow gpus:all
            group-add | service | video | --allow group-add:video
            ipc | service | host | --allow ipc:host
            keep-network-keys-until | swarm | x | it requires the admin role
            listen-ports | service | 80 |
            name | container | wiki | --allow name:wiki
            name | service | wiki | --allow name:wiki
            near | service | proxy |
            near.constraints | service | node.role==manager |
            network-mode | service | service:vpn | it joins the network namespace of service vpn
            pid | service | host | --allow pid:host
            ports | service | 192.0.2.1:80:80 | --allow port:80
            privileged | service | true | --allow privileged
            protect | service | true | it sets the service label io.skep.protect, which requires the admin role
            protect.mounts | service | /data | it sets the service label io.skep.protect.mounts, which only Skep sets
            proxy.access | service | lan |
            proxy.certificate | secret | wiki.home |
            proxy.host | service | wiki.home | --allow name:wiki.home
            proxy.path | service | /api |
            proxy.port | service | 80 |
            rebalance | service | true |
            registry | node | pull | it requires the admin role
            reserved | network | 10.0.0.9 |
            rotate | config | true |
            rotate | secret | true |
            safe-update | service | rolling |
            schedule | service | @daily |
            schedule.history | service | 3 |
            schedule.missed | service | skip |
            schedule.overlap | service | queue |
            schedule.timeout | service | 1h |
            schedule.timezone | service | UTC |
            security-opt | service | label=disable | --allow security-opt:label=disable
            shm-size | service | 1g | --allow shm-size:1024m
            tls.names | service | mail.home | --allow name:mail.home
            tls.signal | service | HUP |
            tls.trust | service | true |
            update | service | digest |
            update.interval | service | 1h |
            update.min-age | service | 1d |
            update.timeout | service | 1h |
            update.timezone | service | UTC |
            update.window | service | always |
            versions.keep | config | x |
            volume | volume | pinned |
            volume.anonymous | volume | kept | it sets the volume label io.skep.volume.anonymous, which only Skep sets
            volume.size | volume | 20G |
            volume.writers | volume | many |
            volumes | service | keep |
            volumes.common | service | data |
            """.lines().map(Rule::parse).toList();

    record Rule(String key, String target, String value, String denial) {
        static Rule parse(String row) {
            String[] cells = row.split(" \\| ?", -1);
            return new Rule("io.skep." + cells[0], cells[1], cells[2], cells[3]);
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

    private String denial(Command command) {
        CommandPolicy.Denial denial = CommandPolicy.denial(world.state(), operator, command);
        return denial == null ? "" : denial.text();
    }

    @ParameterizedTest
    @FieldSource("RULES")
    void releasedLabelKeepsItsAccessRule(Rule rule) {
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
        if (label.origin() == SkepLabel.Origin.INTERNAL || label.targets().contains(LabelTarget.ENGINE)) {
            // No client sets these.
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
}

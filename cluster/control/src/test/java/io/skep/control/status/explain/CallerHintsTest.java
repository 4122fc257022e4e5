package io.skep.control.status.explain;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.finding.Hint;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.access.CallerPermissions;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.ApiCaller;
import io.skep.wire.Service;
import org.junit.jupiter.api.Test;

class CallerHintsTest {
    private final TestCluster cluster =
            new TestCluster(1, ControlFixtures.node("oak").build());

    private String shown(Role role, String command) {
        Access access = Access.newBuilder()
                .setEnabled(true)
                .addRules(AccessRule.newBuilder().setSubject("anna").setRole(role))
                .build();
        CallerPermissions rights = CallerPermissions.of(
                access, ApiCaller.newBuilder().setName("anna").build());
        Hint hint = CallerHints.adapt(cluster.state(), rights, new Hint("fix it", command));
        return hint.command().isEmpty() ? hint.text() : hint.command();
    }

    @Test
    void showsOnlyCommandsThatTheCallerMayRun() {
        cluster.create(ControlFixtures.service("web", 1));
        Service.Builder privileged = ControlFixtures.service("vpn", 1);
        privileged.getSpecBuilder().getTaskBuilder().getContainerBuilder().addCapabilityAdd("NET_ADMIN");
        cluster.create(privileged);

        assertThat(shown(Role.VIEWER, "")).isEqualTo("fix it");
        assertThat(shown(Role.VIEWER, "skep logs web")).isEqualTo("skep logs web");
        assertThat(shown(Role.VIEWER, "skep service rollback web")).isEqualTo("ask an operator: fix it");
        assertThat(shown(Role.OPERATOR, "skep service update web")).isEqualTo("skep service update web");
        assertThat(shown(Role.OPERATOR, "skep service update vpn")).isEqualTo("ask an administrator: fix it");
        assertThat(shown(Role.OPERATOR, "skep why web\nskep node rm oak")).isEqualTo("ask an administrator: fix it");
        assertThat(shown(Role.ADMIN, "skep volume release data")).isEqualTo("skep volume release data");
    }
}

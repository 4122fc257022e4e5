package io.skep.control.command;

import static org.assertj.core.api.Assertions.assertThat;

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
import io.skep.wire.Node;
import io.skep.wire.Service;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** An operator gets the keys of their own names only, whatever their grants cover. */
class KeyAccessTest {
    private final ReplicatedTestState world = ControlFixtures.world();
    private final CallerPermissions operator = CallerPermissions.of(
            Access.newBuilder()
                    .setEnabled(true)
                    .addRules(AccessRule.newBuilder()
                            .setSubject("anna")
                            .setRole(AccessRule.Role.OPERATOR)
                            .addLabels("team=shop")
                            .addAllowed("name:*"))
                    .build(),
            ApiCaller.newBuilder().setName("anna").build());

    @ParameterizedTest
    @CsvSource({
        "tls.names, free.home, allowed",
        "tls.names, own.home, allowed",
        "tls.names, mail.example.org, --allow name:mail.example.org",
        "tls.names, *.mine.home, requires the admin role",
        "tls.names, free.home BANK.home, outside your operator scope",
        "tls.names, x.apps.home, outside your operator scope",
        "tls.names, mqtt.home, outside your operator scope",
        "tls.names, skep.home, outside your operator scope",
        "tls.names, nas.home, outside your operator scope",
        "tls.names, photos.home, outside your operator scope",
        "tls.names, x.wiki.home, outside your operator scope",
        "proxy.host, x.wiki.home, outside your operator scope",
        "proxy.host, *.mail.home, outside your operator scope",
        "proxy.host, mqtt.home, outside your operator scope"
    })
    void checksEachName(String label, String value, String expected) {
        Cluster.Builder cluster = ControlFixtures.cluster();
        cluster.getProxyBuilder()
                .setEnabled(true)
                .setLanDomain("home")
                .setDashboardHost("skep.home")
                .addExternalRoutesBuilder()
                .getRuleBuilder()
                .addHosts("nas.home");
        Service.Builder bank = ControlFixtures.service("bank", 0);
        bank.getSpecBuilder().getProxyBuilder().addHosts("bank.home").addHosts("*.apps.home");
        bank.getSpecBuilder()
                .getTaskBuilder()
                .getContainerBuilder()
                .getHostOptionsBuilder()
                .addTlsNames("mqtt.home")
                .addTlsNames("imap.mail.home");
        Service.Builder own = ControlFixtures.service("own", 0);
        own.getSpecBuilder().getAnnotationsBuilder().putLabels("team", "shop");
        own.getSpecBuilder().getProxyBuilder().addHosts("own.home");
        Node.Builder withProjects = ControlFixtures.node("oak");
        for (String host : List.of("photos.home", "*.wiki.home")) {
            withProjects
                    .getProjectNamesBuilder()
                    .addClaimsBuilder()
                    .getRuleBuilder()
                    .addHosts(host);
        }
        world.change(transaction -> {
            transaction.put(Kind.NODE, withProjects.build());
            transaction.put(Kind.CLUSTER, cluster.build());
            transaction.put(Kind.SERVICE, bank.build());
            transaction.put(Kind.SERVICE, own.build());
        });
        Command command = LabelCommands.setting("service", Map.of("io.skep." + label, value))
                .build();
        CommandPolicy.Denial denial = CommandPolicy.denial(world.state(), operator, command);
        assertThat(denial == null ? "allowed" : denial.text()).contains(expected);
    }
}

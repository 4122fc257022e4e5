package io.skep.control.access;

import static io.skep.control.NetworkModeCluster.attached;
import static io.skep.control.NetworkModeCluster.companion;
import static io.skep.control.NetworkModeCluster.creation;
import static io.skep.control.NetworkModeCluster.labelled;
import static io.skep.control.NetworkModeCluster.spec;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.ControlFixtures;
import io.skep.control.NetworkModeCluster;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.ApiCaller;
import io.skep.wire.NetworkSpec;
import io.skep.wire.ServiceSpec;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Anna operates the stack shop, views the stack infra and may use its network, and does not see the stack bank. */
final class NetworkModePolicyTest {
    private static final String DENIED = "which does not exist or which you may not update";

    private final NetworkModeCluster services = new NetworkModeCluster();
    private final CallerPermissions anna = CallerPermissions.of(
            Access.newBuilder()
                    .setEnabled(true)
                    .addRules(AccessRule.newBuilder()
                            .setSubject("anna")
                            .setRole(AccessRule.Role.OPERATOR)
                            .addStacks("shop")
                            .addAllowed("network:infra_net"))
                    .addRules(AccessRule.newBuilder()
                            .setSubject("anna")
                            .setRole(AccessRule.Role.VIEWER)
                            .addStacks("infra"))
                    .build(),
            ApiCaller.newBuilder().setName("anna").build());

    NetworkModePolicyTest() {
        for (String stack : List.of("shop", "infra", "bank")) {
            services.run(creation(NetworkSpec.newBuilder()
                    .setAnnotations(ControlFixtures.name(stack + "_net").putLabels(StackLabels.NAMESPACE, stack))));
        }
    }

    private static ServiceSpec.Builder inStack(ServiceSpec.Builder spec) {
        String name = spec.getAnnotations().getName();
        return labelled(spec, StackLabels.NAMESPACE, name.substring(0, name.lastIndexOf('_')));
    }

    private String denial(ServiceSpec.Builder spec) {
        CommandPolicy.Denial denial = CommandPolicy.denial(
                services.cluster.state(), anna, creation(inStack(spec)).build());
        return denial == null ? "" : denial.text();
    }

    @Test
    void operatorJoinsOnlyServicesThatItMayUpdate() {
        String missing = denial(companion("shop_app", "bank_db"));
        services.create(
                inStack(spec("bank_db")),
                inStack(spec("infra_vpn")),
                inStack(attached(spec("shop_vpn"), "shop_net")),
                inStack(attached(spec("shop_gateway"), "bank_net")),
                inStack(companion("shop_link", "infra_vpn")));

        assertThat(denial(companion("shop_app", "shop_vpn"))).isEmpty();
        assertThat(denial(companion("shop_app", "shop_later"))).isEmpty();
        assertThat(denial(labelled(spec("shop_app"), SkepLabel.NETWORK_MODE.key(), "none")))
                .isEmpty();
        assertThat(denial(companion("shop_app", "bank_db"))).isEqualTo(missing).contains(DENIED);
        for (String provider : List.of("infra_vpn", "shop_gateway", "shop_link")) {
            assertThat(denial(companion("shop_app", provider))).contains(DENIED);
        }
        assertThat(CommandPolicy.execDenial(services.cluster.state(), anna, services.task("shop_link")))
                .contains(DENIED);
    }

    @Test
    void outdatedTaskOfTheProviderCounts() {
        services.create(inStack(attached(ControlFixtures.spec("shop_gateway", 2), "bank_net")));
        services.update("shop_gateway", spec -> {
            spec.getTaskBuilder().clearNetworks();
            spec.getUpdateBuilder().setParallelism(1).getDelayBuilder().setSeconds(360_000);
        });
        services.settle();

        assertThat(denial(companion("shop_app", "shop_gateway"))).contains(DENIED);
    }

    @Test
    void waitingCompanionDoesNotGetIntoALaterStackWithItsPrefix() {
        services.create(inStack(companion("shop_app", "shop_eu_db")));

        assertThat(services.rejection(inStack(spec("shop_eu_db")))).contains("it expects a service of its own stack");
    }

    @Test
    void operatorFixesAddressesOnlyInItsOwnNetworks() {
        assertThat(denial(labelled(
                        attached(spec("shop_dns"), "shop_net"), SkepLabel.ADDRESSES.key(), "shop_net=10.0.0.9")))
                .isEmpty();
        assertThat(denial(attached(spec("shop_dns"), "infra_net"))).isEmpty();
        assertThat(denial(labelled(
                        attached(spec("shop_dns"), "infra_net"), SkepLabel.ADDRESSES.key(), "infra_net=10.0.1.9")))
                .contains("it takes a fixed address in network infra_net");
    }
}

package io.skep.control.access;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.label.StackLabels;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.status.explain.Explainer;
import io.skep.store.ClusterState;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.ApiCaller;
import io.skep.wire.Command;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.ReplicatedJob;
import io.skep.wire.RunJob;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.UpdateServiceRequest;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/** Anna operates the stack shop, views the stack infra, and does not see the stack bank. */
class DependencyPolicyTest {
    private final TestCluster cluster =
            new TestCluster(1, ControlFixtures.node("a").build());
    private final CallerPermissions anna = CallerPermissions.of(
            Access.newBuilder()
                    .setEnabled(true)
                    .addRules(AccessRule.newBuilder()
                            .setSubject("anna")
                            .setRole(Role.OPERATOR)
                            .addStacks("shop"))
                    .addRules(AccessRule.newBuilder()
                            .setSubject("anna")
                            .setRole(Role.VIEWER)
                            .addStacks("infra"))
                    .build(),
            ApiCaller.newBuilder().setName("anna").build());

    private static ServiceSpec.Builder spec(String name, String dependencies) {
        ServiceSpec.Builder spec = ControlFixtures.spec(name, 1)
                .setReplicatedJob(ReplicatedJob.newBuilder().setTotalCompletions(1));
        spec.getAnnotationsBuilder()
                .putLabels(StackLabels.NAMESPACE, name.substring(0, name.lastIndexOf('_')))
                .putLabels("io.skep.depends-on", dependencies);
        return spec;
    }

    private static Command.Builder create(String name, String dependencies) {
        return Command.newBuilder()
                .setCreateService(CreateServiceRequest.newBuilder().setSpec(spec(name, dependencies)));
    }

    private Service byAdministrator(String name, String dependencies) {
        assertThat(cluster.rejection(create(name, dependencies))).isNull();
        return Objects.requireNonNull(cluster.state().services().byName(name));
    }

    private String denial(Command.Builder command) {
        CommandPolicy.Denial denial = CommandPolicy.denial(cluster.state(), anna, command.build());
        return denial == null ? "" : denial.text();
    }

    @Test
    void operatorDependsOnItsOwnStackAndOnVisibleServices() {
        String missing = denial(create("shop_web", "bank_db"));
        byAdministrator("bank_db", "");
        byAdministrator("shop_eu_db", "");
        byAdministrator("infra_proxy", "");

        assertThat(denial(create("shop_web", "shop_later,infra_proxy"))).isEmpty();
        assertThat(denial(create("shop_web", "bank_db"))).isEqualTo(missing).contains("it depends on service bank_db");
        assertThat(denial(create("shop_web", "shop_eu_later"))).contains("it depends on service shop_eu_later");
    }

    @Test
    void hiddenDependentIsNotNamedAndBlocksNothing() {
        byAdministrator("bank_api", "shop_db");
        byAdministrator("infra_proxy", "bank_api");
        assertThat(denial(create("shop_db", ""))).isEmpty();
        assertThat(denial(create("shop_db", "infra_proxy"))).contains("cycle").doesNotContain("bank");
    }

    @Test
    void dependencyThatAnAdministratorSetIsKeptWithoutRevealingItsState() {
        Service web = byAdministrator("shop_web", "bank_db:service_completed_successfully");
        String missing = why(web);
        byAdministrator("bank_db", "");
        assertThat(why(web)).isEqualTo(missing);
        assertThat(denial(Command.newBuilder()
                        .setUpdateService(UpdateServiceRequest.newBuilder()
                                .setServiceId(web.getId())
                                .setSpec(web.getSpec()))))
                .isEmpty();
    }

    private String why(Service service) {
        ClusterState state = cluster.state();
        return new Explainer(state, AuthorizedView.of(state, anna), cluster.world.now())
                .explain(service)
                .toString();
    }

    @Test
    void operatorRunsOnlyItsOwnJobs() {
        assertThat(denial(run("shop_report"))).isEmpty();
        assertThat(denial(run("infra_report"))).contains("read-only access");
        assertThat(denial(run("bank_report"))).endsWith("not found");
    }

    private Command.Builder run(String name) {
        return Command.newBuilder()
                .setRunJob(RunJob.newBuilder()
                        .setServiceId(byAdministrator(name, "").getId()));
    }
}

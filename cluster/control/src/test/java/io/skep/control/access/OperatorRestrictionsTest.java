package io.skep.control.access;

import static io.skep.control.ControlFixtures.ids;
import static io.skep.control.ControlFixtures.name;
import static io.skep.control.ControlFixtures.network;
import static io.skep.control.ControlFixtures.task;
import static io.skep.control.ControlFixtures.world;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.label.StackLabels;
import io.skep.control.ControlFixtures;
import io.skep.control.ReplicatedTestState;
import io.skep.control.TestLeader;
import io.skep.store.Kind;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.ApiCaller;
import io.skep.wire.Command;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.Driver;
import io.skep.wire.Mount;
import io.skep.wire.Network;
import io.skep.wire.NetworkAttachment;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests host access that is denied to an operator of the stack shop. */
class OperatorRestrictionsTest {
    private static final ApiCaller ANNA = ApiCaller.newBuilder().setName("anna").build();

    private final ReplicatedTestState world = world();
    private final TestLeader leader = new TestLeader(world, ids(1));

    @BeforeEach
    void enableAccessControl() {
        leader.change(transaction -> transaction.put(
                Kind.CLUSTER,
                ControlFixtures.cluster()
                        .setAccess(Access.newBuilder()
                                .setEnabled(true)
                                .addRules(AccessRule.newBuilder()
                                        .setSubject("anna")
                                        .setRole(Role.OPERATOR)
                                        .addStacks("shop")))
                        .build()));
    }

    private static ServiceSpec.Builder spec(String name) {
        ServiceSpec.Builder spec = ControlFixtures.spec(name, 1);
        spec.setAnnotations(name(name).putLabels(StackLabels.NAMESPACE, "shop"));
        return spec;
    }

    /** Returns why a service is denied, or null. */
    private @Nullable String refusal(Consumer<ServiceSpec.Builder> asked) {
        ServiceSpec.Builder spec = spec("shop_web");
        asked.accept(spec);
        CommandPolicy.Denial refusal = CommandPolicy.denial(
                world.state(),
                Command.newBuilder()
                        .setCaller(ANNA)
                        .setCreateService(CreateServiceRequest.newBuilder().setSpec(spec))
                        .build());
        return refusal == null ? null : refusal.text();
    }

    private @Nullable String refusalOfVolume(String name) {
        return refusal(spec -> spec.getTaskBuilder()
                .getContainerBuilder()
                .addMounts(Mount.newBuilder()
                        .setType(Mount.Type.VOLUME)
                        .setSource(name)
                        .setTarget("/data")));
    }

    @Test
    void deniesVolumeNamedExactlyLikeStack() {
        assertThat(refusalOfVolume("shop_data")).isNull();
        assertThat(refusalOfVolume("shop")).contains("volume shop does not belong to the service's stack");
    }

    @Test
    void aCommandWithItsOwnSpecNeedsTheRightToDeployIt() {
        leader.change(transaction -> transaction.put(
                Kind.SERVICE,
                Service.newBuilder().setId("web").setSpec(spec("shop_web")).build()));
        Command.Builder run = Command.newBuilder().setCaller(ANNA);
        ServiceSpec.Builder variant = run.getChangeOneOffTaskBuilder()
                .setServiceId("web")
                .getCreateBuilder()
                .getVariantBuilder()
                .setSpec(spec("shop_web"))
                .getSpecBuilder();
        assertThat(CommandPolicy.denial(world.state(), run.build())).isNull();
        variant.getTaskBuilder()
                .getContainerBuilder()
                .addMountsBuilder()
                .setType(Mount.Type.BIND)
                .setSource("/srv")
                .setTarget("/backup");
        assertThat(String.valueOf(CommandPolicy.denial(world.state(), run.build())))
                .contains("may not deploy service shop_web", "/srv");
    }

    private void deploy(String name, String source, boolean readOnly, String... capabilities) {
        ServiceSpec.Builder spec = spec(name);
        spec.getTaskBuilder()
                .getContainerBuilder()
                .addAllCapabilityAdd(List.of(capabilities))
                .addMountsBuilder()
                .setType(Mount.Type.VOLUME)
                .setSource(source)
                .setTarget("/data")
                .setReadonly(readOnly);
        leader.change(transaction -> transaction.put(
                Kind.SERVICE, Service.newBuilder().setId(name).setSpec(spec).build()));
    }

    private @Nullable String refusalOfFiles(String volume) {
        return VolumeFilePolicy.denial(
                world.state(),
                CallerPermissions.of(CallerPermissions.access(world.state()), ANNA),
                VolumeRecord.newBuilder().setName(volume).setStack("shop").build());
    }

    @Test
    void closesTheVolumesOfAPrivilegedService() {
        deploy("shop_vpn", "shop_keys-{{.Task.Slot}}", true, "NET_ADMIN");
        deploy("shop_reader", "shop_keys-1", true);

        assertThat(refusalOfFiles("shop_keys-1")).contains("service shop_vpn", "capability:NET_ADMIN");
        assertThat(refusalOfVolume("shop_keys-1")).contains("service shop_vpn", "volume:shop_keys-1");
        assertThat(refusalOfVolume("shop_keys-{{ .Task.Slot }}")).contains("service shop_vpn");
        assertThat(refusalOfFiles("shop_data")).isNull();
        assertThat(refusalOfVolume("shop_data")).isNull();

        deploy("shop_writer", "shop_keys-1", false);
        assertThat(refusalOfFiles("shop_keys-1")).isNull();
        assertThat(refusalOfFiles("shop_keys-2")).isNotNull();
    }

    private @Nullable String refusalOfLabel(String key, String value) {
        return refusal(spec -> spec.getAnnotationsBuilder().putLabels(key, value));
    }

    @Test
    void boundPortsAndAliasesNeedNoMoreThanPublishedPortsAndNetworkAliases() {
        assertThat(refusalOfLabel("io.skep.ports", "127.0.0.1:8080:80")).isNull();
        assertThat(refusalOfLabel("io.skep.ports", "127.0.0.1:53:53/udp")).contains("--allow port:53");
        assertThat(refusalOfLabel("io.skep.ports", "[::1]:2375:80")).contains("--allow port:2375");
        assertThat(refusalOfLabel("io.skep.aliases", "api.internal")).isNull();
    }

    private @Nullable String refusalOfLogOption(String driver, String option) {
        return refusal(spec -> spec.getTaskBuilder()
                .setLogDriver(Driver.newBuilder().setName(driver).putOptions(option, "1")));
    }

    /** The default driver may be a remote one, whose destination the option would set. */
    @Test
    void deniesDestinationOptionsForDefaultLogDriver() {
        assertThat(refusalOfLogOption("", "max-size")).isNull();
        assertThat(refusalOfLogOption("json-file", "max-size")).isNull();
        assertThat(refusalOfLogOption("", "syslog-address")).contains("it sets the log option syslog-address");
    }

    /** Older clients list networks in the service spec, so the task spec does not mention them. */
    @Test
    void deniesExecInTaskOnForeignNetwork() {
        Service service = ControlFixtures.service("shop_agent", 1)
                .setSpec(spec("shop_agent"))
                .build();
        Network.Builder ingress = network("ingress").setId("ingress");
        ingress.getSpecBuilder().setIngress(true);
        Network others = network("bank_net").setId("others").build();
        Task own = task("task", service, 1)
                .addNetworks(NetworkAttachment.newBuilder().setNetwork(ingress))
                .build();
        Task between = own.toBuilder()
                .addNetworks(NetworkAttachment.newBuilder().setNetwork(others))
                .build();
        leader.change(transaction -> {
            transaction.put(Kind.NETWORK, ingress.build());
            transaction.put(Kind.NETWORK, others);
            transaction.put(Kind.SERVICE, service);
        });
        CallerPermissions rights = CallerPermissions.of(CallerPermissions.access(world.state()), ANNA);

        assertThat(CommandPolicy.execDenial(world.state(), rights, own)).isNull();
        assertThat(CommandPolicy.execDenial(world.state(), rights, between))
                .contains("does not belong to one of your stacks");
    }
}

package io.skep.control.access;

import static io.skep.control.ControlFixtures.ids;
import static io.skep.control.ControlFixtures.name;
import static io.skep.control.ControlFixtures.network;
import static io.skep.control.ControlFixtures.node;
import static io.skep.control.ControlFixtures.spec;
import static io.skep.control.ControlFixtures.task;
import static io.skep.control.ControlFixtures.world;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import io.skep.common.label.StackLabels;
import io.skep.control.ControlFixtures;
import io.skep.control.ReplicatedTestState;
import io.skep.control.TestLeader;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Annotations;
import io.skep.wire.ApiCaller;
import io.skep.wire.Command;
import io.skep.wire.Config;
import io.skep.wire.ConfigReference;
import io.skep.wire.ConfigSpec;
import io.skep.wire.ContainerSpec;
import io.skep.wire.CreateConfigRequest;
import io.skep.wire.CreateNetworkRequest;
import io.skep.wire.CreateSecretRequest;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.Driver;
import io.skep.wire.EndpointSpec;
import io.skep.wire.Mount;
import io.skep.wire.Network;
import io.skep.wire.NetworkAttachmentConfig;
import io.skep.wire.NetworkSpec;
import io.skep.wire.PortConfig;
import io.skep.wire.Privileges;
import io.skep.wire.RemoveConfigRequest;
import io.skep.wire.RemoveNetworkRequest;
import io.skep.wire.RemoveNodeRequest;
import io.skep.wire.RemoveSecretRequest;
import io.skep.wire.RemoveServiceRequest;
import io.skep.wire.Secret;
import io.skep.wire.SecretReference;
import io.skep.wire.SecretSpec;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.UpdateAccess;
import io.skep.wire.UpdateConfigRequest;
import io.skep.wire.UpdateSecretRequest;
import io.skep.wire.UpdateServiceRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs random operator commands and checks that other owners' objects never change and that the operator's services
 * cannot reach them or a host. The checks are independent of the policy code under test.
 */
class AccessPropertiesTest {
    /** Occurs in every object outside the operator's scope, so it must not occur in the operator's view. */
    private static final String MARK = "bank";

    private static final int STEPS = 500;
    private static final ApiCaller ANNA =
            ApiCaller.newBuilder().setName("anna").addGroups("shop").build();
    private static final List<String> STACKS = List.of("shop", "shop", "shop", "shop_" + MARK, MARK, "");
    private static final List<String> NAMES =
            List.of("shop_a", "shop_b", "shop_c", "shop", "shop_" + MARK + "_a", MARK + "_a", MARK + "_new", "free");

    private final ReplicatedTestState world = world(node("node").build());
    private final TestLeader leader = new TestLeader(world, ids(1));

    private static Annotations.Builder in(String stack, String name) {
        Annotations.Builder annotations = name(name);
        return stack.isEmpty() ? annotations : annotations.putLabels(StackLabels.NAMESPACE, stack);
    }

    private void fill(Transaction transaction) {
        for (String stack : List.of(MARK, "shop_" + MARK, "shop")) {
            String secret = "s-" + stack;
            transaction.put(
                    Kind.SECRET,
                    Secret.newBuilder()
                            .setId(secret)
                            .setSpec(SecretSpec.newBuilder()
                                    .setAnnotations(in(stack, stack + "_key"))
                                    .setData(ByteString.copyFromUtf8("value of " + stack)))
                            .build());
            transaction.put(
                    Kind.CONFIG,
                    Config.newBuilder()
                            .setId("c-" + stack)
                            .setSpec(ConfigSpec.newBuilder()
                                    .setAnnotations(in(stack, stack + "_conf"))
                                    .setData(ByteString.copyFromUtf8("value of " + stack)))
                            .build());
            Network.Builder network = network(stack + "_net").setId("n-" + stack);
            network.getSpecBuilder().setAnnotations(in(stack, stack + "_net"));
            transaction.put(Kind.NETWORK, network.build());
            Service.Builder service = ControlFixtures.service(stack + "_web", 1).setId("v-" + stack);
            service.getSpecBuilder().setAnnotations(in(stack, stack + "_web"));
            service.getSpecBuilder()
                    .getTaskBuilder()
                    .getContainerBuilder()
                    .addEnv("OF=" + stack)
                    .addMounts(volume(stack + "_data"));
            transaction.put(Kind.SERVICE, service.build());
            transaction.put(
                    Kind.TASK,
                    task("t-" + stack, service.build(), 1).setNodeId("node").build());
        }
        // An administrator gave a service in the operator's stack settings that the operator may not use.
        Service.Builder trusted = ControlFixtures.service("shop_agent", 1).setId("v-agent");
        trusted.getSpecBuilder().setAnnotations(in("shop", "shop_agent"));
        trusted.setPreviousSpec(trusted.getSpec());
        trusted.getPreviousSpecBuilder()
                .getTaskBuilder()
                .getContainerBuilder()
                .addMounts(Mount.newBuilder().setSource("/").setTarget("/host"));
        transaction.put(Kind.SERVICE, trusted.build());
        transaction.put(
                Kind.CLUSTER,
                ControlFixtures.cluster()
                        .setAccess(Access.newBuilder()
                                .setEnabled(true)
                                .addRules(AccessRule.newBuilder()
                                        .setSubject("group:shop")
                                        .setRole(Role.OPERATOR)
                                        .addStacks("shop")))
                        .build());
    }

    private static Mount volume(String name) {
        return Mount.newBuilder()
                .setType(Mount.Type.VOLUME)
                .setSource(name)
                .setTarget("/data")
                .build();
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3})
    void operatorCannotChangeSeeOrUseForeignObjects(long seed) {
        Random random = new Random(seed);
        leader.change(this::fill);
        Map<String, Message> others = others(world.state());
        int done = 0;
        for (int i = 0; i < STEPS; i++) {
            Command.Builder command = command(random).setCaller(ANNA);
            if (leader.attempt(command).error() == null) {
                done++;
                assertThat(others(world.state())).as(command.toString()).isEqualTo(others);
                world.state().services().values().forEach(AccessPropertiesTest::assertHarmless);
            }
            if (i % 50 == 0) {
                assertNothingOfOthersIsSeen();
            }
        }
        // The walk proves nothing unless enough commands were accepted.
        assertThat(done).isGreaterThan(STEPS / 50);
    }

    private static <T> T one(Random random, List<T> of) {
        return of.get(random.nextInt(of.size()));
    }

    private <T extends Message> String id(Random random, Kind<T> kind) {
        List<String> ids = new ArrayList<>(
                world.state().table(kind).values().stream().map(kind::id).toList());
        ids.add("nowhere");
        return one(random, ids);
    }

    private Command.Builder command(Random random) {
        Command.Builder command = Command.newBuilder();
        Annotations.Builder annotations = in(one(random, STACKS), one(random, NAMES));
        return switch (random.nextInt(16)) {
            case 0, 1, 2 ->
                command.setCreateService(CreateServiceRequest.newBuilder().setSpec(service(random, annotations)));
            case 3, 4, 5 -> command.setUpdateService(update(random));
            case 6 ->
                command.setRemoveService(RemoveServiceRequest.newBuilder().setServiceId(id(random, Kind.SERVICE)));
            case 7 ->
                command.setCreateSecret(CreateSecretRequest.newBuilder()
                        .setSpec(SecretSpec.newBuilder()
                                .setAnnotations(annotations)
                                .setData(ByteString.copyFromUtf8("x"))));
            case 8 -> {
                Secret secret = world.state().secrets().get(id(random, Kind.SECRET));
                yield command.setUpdateSecret(UpdateSecretRequest.newBuilder()
                        .setSecretId(secret == null ? "nowhere" : secret.getId())
                        .setSecretVersion(
                                secret == null
                                        ? io.skep.wire.Version.getDefaultInstance()
                                        : secret.getMeta().getVersion())
                        .setSpec(SecretSpec.newBuilder()
                                .setAnnotations(
                                        secret == null
                                                ? annotations
                                                : in(
                                                        one(random, STACKS),
                                                        secret.getSpec()
                                                                .getAnnotations()
                                                                .getName()))));
            }
            case 9 -> command.setRemoveSecret(RemoveSecretRequest.newBuilder().setSecretId(id(random, Kind.SECRET)));
            case 10 ->
                command.setCreateConfig(CreateConfigRequest.newBuilder()
                        .setSpec(ConfigSpec.newBuilder()
                                .setAnnotations(annotations)
                                .setData(ByteString.copyFromUtf8("x"))));
            case 11 -> {
                Config config = world.state().configs().get(id(random, Kind.CONFIG));
                yield command.setUpdateConfig(UpdateConfigRequest.newBuilder()
                        .setConfigId(config == null ? "nowhere" : config.getId())
                        .setConfigVersion(
                                config == null
                                        ? io.skep.wire.Version.getDefaultInstance()
                                        : config.getMeta().getVersion())
                        .setSpec(ConfigSpec.newBuilder()
                                .setAnnotations(
                                        config == null
                                                ? annotations
                                                : in(
                                                        one(random, STACKS),
                                                        config.getSpec()
                                                                .getAnnotations()
                                                                .getName()))));
            }
            case 12 -> command.setRemoveConfig(RemoveConfigRequest.newBuilder().setConfigId(id(random, Kind.CONFIG)));
            case 13 ->
                command.setCreateNetwork(CreateNetworkRequest.newBuilder()
                        .setSpec(NetworkSpec.newBuilder()
                                .setAnnotations(annotations)
                                .setDriverConfig(Driver.newBuilder()
                                        .setName(one(random, List.of("", "overlay", "overlay", "macvlan", "host"))))
                                .setIngress(random.nextInt(8) == 0)));
            case 14 ->
                command.setRemoveNetwork(RemoveNetworkRequest.newBuilder().setNetworkId(id(random, Kind.NETWORK)));
            default ->
                random.nextBoolean()
                        ? command.setRemoveNode(
                                RemoveNodeRequest.newBuilder().setNodeId("node").setForce(true))
                        : command.setUpdateAccess(UpdateAccess.newBuilder()
                                .setGrant(AccessRule.newBuilder()
                                        .setSubject("anna")
                                        .setRole(Role.ADMIN)));
        };
    }

    private UpdateServiceRequest.Builder update(Random random) {
        Service service = world.state().services().get(id(random, Kind.SERVICE));
        if (service == null) {
            return UpdateServiceRequest.newBuilder().setServiceId("nowhere");
        }
        Annotations.Builder annotations =
                in(one(random, STACKS), service.getSpec().getAnnotations().getName());
        return UpdateServiceRequest.newBuilder()
                .setServiceId(service.getId())
                .setServiceVersion(service.getMeta().getVersion())
                .setSpec(service(random, annotations))
                .setRollback(
                        random.nextInt(4) == 0
                                ? UpdateServiceRequest.Rollback.PREVIOUS
                                : UpdateServiceRequest.Rollback.NONE);
    }

    private ServiceSpec service(Random random, Annotations.Builder annotations) {
        ServiceSpec.Builder spec =
                spec(annotations.getName(), random.nextInt(3)).setAnnotations(annotations);
        ContainerSpec.Builder container = spec.getTaskBuilder().getContainerBuilder();
        for (int wishes = random.nextInt(3); wishes > 0; wishes--) {
            switch (random.nextInt(11)) {
                case 0 ->
                    container.addMounts(Mount.newBuilder().setSource("/etc").setTarget("/etc"));
                case 1, 2 ->
                    container.addMounts(volume(one(
                            random,
                            List.of(
                                    "",
                                    "shop_data",
                                    MARK + "_data",
                                    "shop_" + MARK + "_data",
                                    "shop_{{\"" + MARK + "\"}}_data",
                                    "shop_/../" + MARK))));
                case 3 -> container.addCapabilityAdd("CAP_SYS_ADMIN");
                case 4, 5 -> {
                    String id = id(random, Kind.SECRET);
                    container.addSecrets(
                            SecretReference.newBuilder().setSecretId(id).setSecretName("shop_key"));
                }
                case 6 ->
                    container.addConfigs(ConfigReference.newBuilder()
                            .setConfigId(id(random, Kind.CONFIG))
                            .setConfigName("shop_conf"));
                case 7, 8 ->
                    spec.getTaskBuilder()
                            .addNetworks(NetworkAttachmentConfig.newBuilder().setTarget(id(random, Kind.NETWORK)));
                case 9 ->
                    spec.setEndpoint(EndpointSpec.newBuilder()
                            .addPorts(PortConfig.newBuilder()
                                    .setTargetPort(80)
                                    .setPublishedPort(one(random, List.of(0, 22, 2377, 8080)))));
                default ->
                    container.setPrivileges(Privileges.newBuilder()
                            .setSeccomp(Privileges.SeccompOpts.newBuilder()
                                    .setMode(Privileges.SeccompOpts.SeccompMode.UNCONFINED)));
            }
        }
        return spec.build();
    }

    /** Returns the objects outside the stack shop, without the fields that the leader itself writes. */
    private static Map<String, Message> others(ClusterState state) {
        Map<String, Message> others = new TreeMap<>();
        state.services().values().stream()
                .filter(service -> isOfOthers(service.getSpec().getAnnotations()))
                .forEach(service -> others.put(service.getId(), service.getSpec()));
        state.secrets().values().stream()
                .filter(secret -> isOfOthers(secret.getSpec().getAnnotations()))
                .forEach(secret -> others.put(secret.getId(), secret.getSpec()));
        state.configs().values().stream()
                .filter(config -> isOfOthers(config.getSpec().getAnnotations()))
                .forEach(config -> others.put(config.getId(), config.getSpec()));
        state.networks().values().stream()
                .filter(network -> isOfOthers(network.getSpec().getAnnotations()))
                .forEach(network -> others.put(network.getId(), network.getSpec()));
        state.nodes().values().forEach(node -> others.put(node.getId(), node.getSpec()));
        others.put("access", CallerPermissions.access(state));
        return others;
    }

    private static boolean isOfOthers(Annotations annotations) {
        return !"shop".equals(annotations.getLabelsMap().get(StackLabels.NAMESPACE));
    }

    private static void assertHarmless(Service service) {
        Annotations annotations = service.getSpec().getAnnotations();
        if (isOfOthers(annotations)) {
            return;
        }
        ContainerSpec container = service.getSpec().getTask().getContainer();
        assertThat(service.getSpec().toString()).doesNotContain(MARK, "/etc", "/host", "SYS_ADMIN", "UNCONFINED");
        assertThat(container.getMountsList()).allMatch(mount -> mount.getType() == Mount.Type.VOLUME);
        assertThat(service.getSpec().getTask().getNetworksList())
                .allMatch(network -> !List.of("host", "bridge").contains(network.getTarget()));
        assertThat(service.getSpec().getEndpoint().getPortsList())
                .allMatch(port -> port.getPublishedPort() == 0 || port.getPublishedPort() == 8080);
    }

    private void assertNothingOfOthersIsSeen() {
        ClusterState state = world.state();
        ClusterState seen = AuthorizedView.of(state, CallerPermissions.of(CallerPermissions.access(state), ANNA));
        for (Kind<?> kind : Kind.ALL) {
            assertThat(seen.table(kind).values().toString()).as(kind.toString()).doesNotContain(MARK);
        }
        assertThat(seen.secrets().values())
                .allMatch(secret -> secret.getSpec().getData().isEmpty());
        assertThat(seen.tasksOfService("v-" + MARK)).isEmpty();
        assertThat(seen.tasksOfNode("node")).noneMatch(task -> task.getId().equals("t-" + MARK));
    }
}

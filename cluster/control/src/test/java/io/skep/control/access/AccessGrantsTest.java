package io.skep.control.access;

import static io.skep.control.ControlFixtures.ids;
import static io.skep.control.ControlFixtures.name;
import static io.skep.control.ControlFixtures.world;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.label.SkepLabel;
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
import io.skep.wire.ContainerSpec;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.PortConfig;
import io.skep.wire.Registry;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.VolumeRecord;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests which settings require a grant for an operator of the stack shop, and that the grant named in a denial is
 * sufficient.
 */
class AccessGrantsTest {
    private static final ApiCaller ANNA = ApiCaller.newBuilder().setName("anna").build();
    private static final String DIGEST = "sha256:" + "ab".repeat(32);

    private final ReplicatedTestState world = world();
    private final TestLeader leader = new TestLeader(world, ids(1));
    private final AccessRule.Builder rule =
            AccessRule.newBuilder().setSubject("anna").setRole(Role.OPERATOR).addStacks("shop");
    private final Registry.Builder registry =
            Registry.newBuilder().setEnabled(true).setPort(5000).addPullThrough("nas.home:5000");

    @BeforeEach
    void store() {
        leader.change(transaction -> transaction.put(
                Kind.CLUSTER,
                ControlFixtures.cluster()
                        .setRegistry(registry)
                        .setAccess(Access.newBuilder().setEnabled(true).addRules(rule))
                        .build()));
    }

    /** Stores grants as they are written, as earlier versions did. */
    private void allow(String... grants) {
        rule.clearAllowed().addAllAllowed(List.of(grants));
        store();
    }

    private static ServiceSpec.Builder spec(String stack, String name) {
        return ControlFixtures.spec(name, 1)
                .setAnnotations(stack.isEmpty() ? name(name) : name(name).putLabels(StackLabels.NAMESPACE, stack));
    }

    private static ServiceSpec.Builder container(Consumer<ContainerSpec.Builder> change) {
        ServiceSpec.Builder spec = spec("shop", "shop_web");
        change.accept(spec.getTaskBuilder().getContainerBuilder());
        return spec;
    }

    private Service existing(ServiceSpec.Builder spec) {
        Service service = ControlFixtures.service(spec.getAnnotations().getName(), 1)
                .setSpec(spec)
                .build();
        leader.change(transaction -> transaction.put(Kind.SERVICE, service));
        return service;
    }

    private @Nullable String denial(Command.Builder command) {
        CommandPolicy.Denial refusal =
                CommandPolicy.denial(world.state(), command.setCaller(ANNA).build());
        return refusal == null ? null : refusal.text();
    }

    private @Nullable String create(ServiceSpec.Builder spec) {
        Command.Builder command = Command.newBuilder();
        command.getCreateServiceBuilder().setSpec(spec);
        return denial(command);
    }

    private @Nullable String update(Service service, ServiceSpec.Builder spec) {
        Command.Builder command = Command.newBuilder();
        command.getUpdateServiceBuilder().setServiceId(service.getId()).setSpec(spec);
        return denial(command);
    }

    private void assertNeeds(String grant, ServiceSpec.Builder spec) {
        allow();
        assertThat(create(spec)).as("%s", spec).endsWith("--allow " + grant);
        allow(Grants.validated(grant));
        assertThat(create(spec)).as("%s", spec).isNull();
        allow();
    }

    private static ServiceSpec.Builder labelled(String label, String value) {
        ServiceSpec.Builder spec = spec("shop", "shop_web");
        spec.getAnnotationsBuilder().putLabels("io.skep." + label, value);
        return spec;
    }

    @Test
    void eachContainerOptionNeedsAGrant() {
        assertNeeds("host-device:/dev/net/tun", labelled("devices", "/dev//net/tun:/dev/tun:rw"));
        assertNeeds("host-device:acme.example/board=a", labelled("devices", "acme.example/board=a"));
        assertNeeds("gpus:all", labelled("gpus", "all"));
        assertNeeds("privileged", labelled("privileged", "TRUE"));
        assertNeeds("shm-size:1024m", labelled("shm-size", "1g"));
        assertNeeds("security-opt:seccomp=unconfined", labelled("security-opt", "seccomp:unconfined"));
        assertNeeds("group-add:video", labelled("group-add", "video"));
        assertNeeds("pid:host", labelled("pid", "host"));
        assertNeeds("ipc:host", labelled("ipc", "host"));
    }

    @Test
    void grantsForContainerOptionsCoverNoMoreThanTheyName() {
        allow("host-device:/dev/dri", "host-device:/dev/ttyUSB*", "device:/dev/sda", "gpus:2", "shm-size:1g");

        assertThat(create(labelled("devices", "/dev/dri/card0,/dev/ttyUSB3"))).isNull();
        assertThat(create(labelled("gpus", "1"))).isNull();
        assertThat(create(labelled("shm-size", "100m"))).isNull();
        assertThat(create(labelled("devices", "/dev/dri,/dev/drive"))).endsWith("host-device:/dev/drive");
        assertThat(create(labelled("devices", "/dev/sda:/dev/ttyUSB0"))).endsWith("host-device:/dev/sda");
        assertThat(create(labelled("gpus", "all"))).endsWith("gpus:all");
        assertThat(create(labelled("shm-size", "2g"))).endsWith("shm-size:2048m");
        for (String grant :
                List.of("host-device:sda", "host-device:/dev/a:/dev/b", "gpus:0", "pid:1", "ipc:host,none")) {
            assertThatThrownBy(() -> Grants.validated(grant)).as(grant).isInstanceOf(IllegalArgumentException.class);
        }
    }

    @Test
    void anInactiveLabelNeedsAGrantOnlyWhenItChanges() {
        Service stored = existing(labelled("devices", "/dev/sda"));

        assertThat(update(stored, labelled("devices", "/dev/sda"))).isNull();
        assertThat(update(stored, labelled("devices", "/dev/sda "))).endsWith("--allow host-device:/dev/sda");
    }

    private static ServiceSpec.Builder image(String image) {
        return container(container -> container.setImage(image));
    }

    @Test
    void foreignRepositoriesNeedGrantForEveryRegistryAddress() {
        for (String address : List.of(
                "localhost:5000",
                "localhost",
                "localhost:1",
                "LocalHost:05000",
                "x.localhost:5000",
                "localhost.localdomain:5000",
                "ip6-localhost:5000",
                "127.0.0.1:5000",
                "127.0.0.1",
                "127.1:5000",
                "127.000.000.001:5000",
                "0177.0.0.1:5000",
                "0x7f000001:5000",
                "2130706433:5000",
                "0.0.0.0:5000",
                "0:5000",
                "[::1]:5000",
                "[::]:5000",
                "[::ffff:7f00:1]:5000",
                "oak.local:2376")) {
            for (String version : List.of("", ":1", "@" + DIGEST, ":1@" + DIGEST)) {
                assertNeeds("image:blog/app", image(address + "/blog/app" + version));
                assertThat(create(image(address + "/shop/app" + version))).isNull();
            }
        }
        assertNeeds("image:app", image("localhost:5000/app:1"));
        assertNeeds("image:shop", image("localhost:5000/shop:1"));
        assertNeeds("image:shop_eu/app", image("localhost:5000/shop_eu/app"));
        allow("image:blog/*");
        assertThat(create(image("localhost:5000/blog/team/app"))).isNull();
        assertThat(create(image("localhost:5000/bank/app"))).isNotNull();
    }

    @Test
    void externalRegistriesAndPullThroughCacheNeedNoGrant() {
        for (String image : List.of(
                "nginx",
                "blog/app:1",
                "cafe:latest",
                "nas.home:5000/blog/app",
                "10.0.0.1:5000/blog/app",
                "localhost.example.org/blog/app",
                "localhost:5000/nas.home_5000/tools:2")) {
            assertThat(create(image(image))).as(image).isNull();
        }
        registry.clear();
        store();
        assertThat(create(image("localhost:5001/blog/app"))).isNull();
        assertNeeds("image:blog/app", image("localhost:5000/blog/app"));
    }

    @Test
    void imageIdsNeedAGrantOrARoleEverywhere() {
        for (String id : List.of(DIGEST, "sha256:ab", "abab12", "a")) {
            assertNeeds("image:" + id, image(id));
        }
        rule.clearStacks();
        store();
        assertThat(create(image(DIGEST))).isNull();
        assertThat(create(image("localhost:5000/app"))).isNull();
    }

    @Test
    void existingServiceKeepsOnlyItsCurrentImage() {
        String pinned = "localhost:5000/blog/app:1@" + DIGEST;
        Service service = existing(image(pinned));

        assertThat(update(service, image(pinned))).isNull();
        assertThat(update(service, image("localhost:5000/blog/app:1"))).isNull();
        for (String other : List.of("blog/app:2", "blog/db:1", "blog/app:1@sha256:" + "cd".repeat(32))) {
            assertThat(update(service, image("localhost:5000/" + other))).contains("--allow image:blog/");
        }
    }

    private static ServiceSpec.Builder ulimit(String name, long limit) {
        return container(container ->
                container.addUlimitsBuilder().setName(name).setSoft(limit).setHard(limit));
    }

    @Test
    void restrictedUlimitsNeedGrantUnlessAlreadySet() {
        for (String name : List.of("rtprio", "rttime", "nice", "memlock", "msgqueue", "sigpending")) {
            assertNeeds("ulimit:" + name, ulimit(name, 50));
        }
        assertNeeds("ulimit:rtprio", ulimit("RTPRIO", 50));
        assertNeeds("ulimit:nofile", ulimit("nofile", -1));
        assertNeeds("ulimit:nofile", ulimit("nofile", 1 << 30));
        assertThat(create(ulimit("nofile", 65_536))).isNull();
        assertThat(create(ulimit("nproc", 100))).isNull();

        Service service = existing(ulimit("rtprio", 50));
        assertThat(update(service, ulimit("rtprio", 50))).isNull();
        assertThat(update(service, ulimit("rtprio", 10))).isNull();
        assertThat(update(service, ulimit("rtprio", 99))).contains("--allow ulimit:rtprio");
        assertThat(update(service, ulimit("rtprio", -1))).contains("--allow ulimit:rtprio");
    }

    private static ServiceSpec.Builder published(ServiceSpec.Builder spec) {
        spec.getEndpointBuilder().addPortsBuilder().setTargetPort(80);
        return spec;
    }

    private static ServiceSpec.Builder labelled(ServiceSpec.Builder spec, String names) {
        spec.getAnnotationsBuilder().putLabels("io.skep.name", names);
        return spec;
    }

    @Test
    void nameCoveredByWildcardNeedsGrant() {
        assertThat(create(published(spec("shop", "shop_vault")))).isNull();
        Service older = existing(published(spec("shop", "shop_web")));
        Service unpublished = existing(spec("shop", "shop_db"));
        existing(labelled(spec("", "proxy"), "*.apps, *"));

        assertNeeds("name:vault", published(spec("shop", "shop_vault")));
        assertNeeds("name:vault", published(spec("shop", "shop_Vault")));
        assertNeeds("name:shop", published(spec("shop", "shop")));
        assertThat(create(spec("shop", "shop_vault"))).isNull();
        assertThat(update(older, published(spec("shop", "shop_web")))).isNull();
        assertThat(update(unpublished, published(spec("shop", "shop_db")))).endsWith("--allow name:db");
        allow("name:store");
        assertThat(create(labelled(spec("shop", "shop_vault"), "store"))).endsWith("--allow name:vault");

        rule.clearStacks();
        assertNeeds("name:vault", published(spec("", "vault")));
    }

    @Test
    void nameOfAnotherServiceNeedsGrantWhenLanDnsIsEnabled() {
        existing(published(spec("blog", "blog_shop")));
        existing(published(spec("blog", "blog_web")));
        existing(published(spec("", "shop-db")));
        assertThat(create(published(spec("shop", "shop")))).isNull();

        Node.Builder node = Node.newBuilder().setId("oak");
        node.getDescriptionBuilder().setAnswersNames(true);
        leader.change(transaction -> transaction.put(Kind.NODE, node.build()));
        assertNeeds("name:shop", published(spec("shop", "shop")));
        assertNeeds("name:shop-db", published(spec("shop", "shop_db")));
        assertThat(create(published(spec("shop", "shop_web")))).isNull();
    }

    @Test
    void eachLabelNameNeedsItsOwnLiteralGrant() {
        ServiceSpec.Builder spec = labelled(spec("shop", "shop_web"), "store,Cart");
        allow("name:store", "name:*");
        assertThat(create(spec)).endsWith("--allow name:Cart");
        allow("name:store", "name:cart");
        assertThat(create(spec)).isNull();
        allow("name:store,Cart");
        assertThat(create(spec)).isNull();
    }

    private static ServiceSpec.Builder volume(String source) {
        return container(container -> container
                .addMountsBuilder()
                .setType(Mount.Type.VOLUME)
                .setSource(source)
                .setTarget("/data"));
    }

    private static ServiceSpec.Builder subpath(String source, boolean shipped) {
        ServiceSpec.Builder spec = volume(source);
        Mount.VolumeOptions.Builder options = spec.getTaskBuilder()
                .getContainerBuilder()
                .getMountsBuilder(0)
                .getVolumeOptionsBuilder()
                .setSubpath("key.pem");
        if (shipped) {
            options.putLabels(SkepLabel.FILES.key(), DIGEST);
        }
        return spec;
    }

    @Test
    void onlyShippedFilesOfTheStackMayHaveASubpath() {
        assertThat(create(subpath("shop_key", true))).isNull();
        assertThat(create(subpath("", true))).isNull();
        assertThat(create(subpath("shop_key", false))).contains("mounts a subpath of volume shop_key");
        assertNeeds("volume:blog_key", subpath("blog_key", true));
    }

    @Test
    void shippedFilesNeedARoleForTheWholeStack() {
        rule.clearStacks().addLabels("team=shop");
        store();
        ServiceSpec.Builder plain = volume("");
        ServiceSpec.Builder shipped = subpath("", true);
        for (ServiceSpec.Builder spec : List.of(plain, shipped)) {
            spec.getAnnotationsBuilder().clearLabels().putLabels("team", "shop");
        }
        assertThat(create(plain)).isNull();
        assertThat(create(shipped)).contains("it mounts shipped files, which requires the operator role");
    }

    @Test
    void aRemovedStackKeepsItsVolumes() {
        assertThat(create(volume("shop_eu_data"))).isNull();
        leader.change(transaction -> transaction.put(
                Kind.VOLUME,
                VolumeRecord.newBuilder()
                        .setName("shop_eu_data")
                        .setStack("shop_eu")
                        .build()));

        assertThat(create(volume("shop_eu_data"))).contains("does not belong to the service's stack");
    }

    @Test
    void volumeNamesMayHaveTemplatesThatStayWithinTheStack() {
        existing(spec("shop_eu", "shop_eu_web"));
        for (String source : List.of(
                "shop_data-{{.Task.Slot}}",
                "shop_data-{{ .Node.Hostname }}-{{.Task.ID}}",
                "{{.Service.Name}}-{{.Task.Slot}}",
                "{{.Task.Name}}")) {
            assertThat(create(volume(source))).as(source).isNull();
        }
        for (String source : List.of(
                "shop_eu_data-{{.Task.Slot}}",
                "shop_{{.Node.Hostname}}_data",
                "shop_{{.Service.Labels.x}}",
                "shop_{{\"eu_data\"}}",
                "shop_x{{.Task.Slot}}/../y",
                "shop{{.Task.Slot}}_data",
                "{{.Node.Hostname}}")) {
            assertThat(create(volume(source))).as(source).contains("does not belong to the service's stack");
        }
    }

    private static ServiceSpec.Builder share(String type, String device, String options) {
        ServiceSpec.Builder spec = volume("shop_films");
        spec.getTaskBuilder()
                .getContainerBuilder()
                .getMountsBuilder(0)
                .getVolumeOptionsBuilder()
                .getDriverConfigBuilder()
                .putOptions("type", type)
                .putOptions("device", device)
                .putOptions("o", options);
        return spec;
    }

    @Test
    void shareGrantAllowsOnlyThatShare() {
        assertNeeds("share:nas.home:/films", share("nfs", ":/films", "addr=nas.home,nfsvers=4"));
        assertNeeds("share:nas.home:/films", share("nfs4", "nas.home:/films", ""));
        assertNeeds("share:nas.home:/films", share("cifs", "//nas.home/films", "username=a,password=b"));
        assertNeeds("share:other:/films", share("nfs", "nas.home:/films", "addr=other"));

        allow("share:nas.home:/films*");
        assertThat(create(share("nfs", "nas.home:/films/new", "ro"))).isNull();
        for (ServiceSpec.Builder spec : List.of(
                share("nfs", "nas.home:/films/../private", ""),
                share("nfs", ":/films", "addr=nas.home,addr=other"),
                share("nfs", ":/films", "addr=nas.home,{{.Service.Labels.x}}"),
                share("cifs", "//nas.home/films", "bind"),
                share("cifs", "//nas.home/films", "unc=//nas.home/private"),
                share("none", "/films", "addr=nas.home,bind"))) {
            assertThat(create(spec)).as("%s", spec).contains("only an NFS or CIFS share can be granted");
        }
    }

    @Test
    void sysctlsAndVolumeDriversCanBeGranted() {
        ServiceSpec.Builder sysctl = container(container -> container.putSysctls("net.core.somaxconn", "1024"));
        assertNeeds("sysctl:net.core.somaxconn", sysctl);
        allow("sysctl:net.*");
        assertThat(create(sysctl)).isNull();

        ServiceSpec.Builder driver = volume("shop_data");
        driver.getTaskBuilder()
                .getContainerBuilder()
                .getMountsBuilder(0)
                .getVolumeOptionsBuilder()
                .getDriverConfigBuilder()
                .setName("rclone");
        assertNeeds("volume-driver:rclone", driver);
    }

    private static ServiceSpec.Builder capability(String name) {
        return container(container -> container.addCapabilityDrop("ALL").addCapabilityAdd(name));
    }

    @Test
    void onlyNonDefaultCapabilitiesNeedGrant() {
        assertThat(create(capability("CAP_CHOWN"))).isNull();
        assertThat(create(capability("net_bind_service"))).isNull();
        assertNeeds("capability:ALL", capability("ALL"));
        List<String> spellings = List.of("CAP_NET_ADMIN", "NET_ADMIN", "net_admin");
        for (String granted : spellings) {
            allow("capability:" + granted);
            spellings.forEach(asked -> assertThat(create(capability(asked))).isNull());
            assertThat(create(capability("CAP_SYS_ADMIN"))).isNotNull();
        }
    }

    private List<String> grant(String... grants) {
        Command.Builder command = Command.newBuilder();
        command.getUpdateAccessBuilder().setGrant(rule.clearAllowed().addAllAllowed(List.of(grants)));
        leader.run(command);
        return Objects.requireNonNull(world.state().cluster())
                .getAccess()
                .getRules(0)
                .getAllowedList();
    }

    private static ServiceSpec.Builder publishing(int port, PortConfig.Protocol protocol) {
        ServiceSpec.Builder spec = spec("shop", "shop_web");
        spec.getEndpointBuilder().addPortsBuilder().setPublishedPort(port).setProtocol(protocol);
        return spec;
    }

    @Test
    void portGrantsCoverRangesAndSingleProtocols() {
        assertThat(grant("port:53/udp", "port:80-90")).containsExactly("port:53/udp", "port:80-90");

        assertThat(create(publishing(53, PortConfig.Protocol.UDP))).isNull();
        assertThat(create(labelled("ports", "127.0.0.1:53:53/udp"))).isNull();
        assertThat(create(publishing(80, PortConfig.Protocol.TCP))).isNull();
        assertThat(create(publishing(90, PortConfig.Protocol.UDP))).isNull();
        assertThat(create(publishing(53, PortConfig.Protocol.TCP))).endsWith("--allow port:53");
        assertThat(create(publishing(79, PortConfig.Protocol.TCP))).endsWith("--allow port:79");
        assertThat(create(publishing(91, PortConfig.Protocol.TCP))).endsWith("--allow port:91");
    }

    @Test
    void normalizesGrantsAndRejectsIneffectiveOnes() {
        assertThat(grant("capability:net_admin", "image:localhost:5000/blog/*", "ulimit:RTPRIO", "port:80"))
                .containsExactly("capability:CAP_NET_ADMIN", "image:blog/*", "ulimit:rtprio", "port:80");
        assertThatThrownBy(() -> grant("capability:NET_ADMN")).hasMessageContaining("did you mean CAP_NET_ADMIN?");
        for (String grant : List.of(
                "ulimit:files",
                "port:80/icmp",
                "port:90-80",
                "port:80-65536",
                "port:080",
                "port:65536",
                "mount:srv",
                "mount:/srv/../etc",
                "image:blog/app:1",
                "sysctl:vm.max_map_count",
                "sysctl:net.core.somaxconn=1",
                "share:nas.home",
                "capabilities:ALL")) {
            assertThatThrownBy(() -> grant(grant)).hasMessageContaining("invalid --allow value \"" + grant + "\"");
        }
    }
}

package io.skep.control.network.proxy;

import static io.skep.control.ControlFixtures.START;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.apitypes.finding.Finding;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.ControlFixtures;
import io.skep.control.TestLeader;
import io.skep.control.model.Lookups;
import io.skep.control.service.orchestrator.TaskFreshness;
import io.skep.control.status.explain.ProxyStatus;
import io.skep.store.Kind;
import io.skep.wire.AccessRule;
import io.skep.wire.ApiCaller;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.ExternalRoute;
import io.skep.wire.Network;
import io.skep.wire.PortConfig;
import io.skep.wire.PrivateCa;
import io.skep.wire.ProxyRoute;
import io.skep.wire.RemoveServiceRequest;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StartStackUpdate;
import io.skep.wire.Task;
import io.skep.wire.UpdateProxy;
import io.skep.wire.UpdateProxyCertificates;
import io.skep.wire.UpdateServiceRequest;
import io.skep.wire.UpdateStatus;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs the commands that create and change routes. */
final class ProxyRoutesTest {
    private final TestLeader leader = new TestLeader(ControlFixtures.world(), ControlFixtures.ids(1));

    /** Null for an administrator. */
    private @Nullable ApiCaller caller;

    @BeforeEach
    void createIngress() {
        Network.Builder ingress = ControlFixtures.network("ingress");
        ingress.getSpecBuilder().setIngress(true);
        leader.change(transaction -> transaction.put(Kind.NETWORK, ingress.build()));
    }

    @Test
    void labelsBecomeRoutesInMatchingOrder() {
        up();
        deploy(spec("shop_web", "Shop.Home, shop.example.org shop.nothome"));
        deploy(spec("shop_api", "shop.home", "path=/api/", "access=public"));
        deploy(spec("shop_admin", "shop.example.org", "path=/admin", "access=lan"));

        assertThat(routes())
                .containsExactly(
                        "shop.example.org/admin shop_admin lan",
                        "shop.example.org shop_web lan",
                        "shop.home/api shop_api",
                        "shop.home shop_web lan",
                        "shop.nothome shop_web lan");
    }

    @Test
    void namedRoutesInheritAndOlderNodesLoseTheirWholeNames() {
        up();
        deploy(spec(
                "shop_web",
                "shop.org",
                "access=lan",
                "ws.path=/ws",
                "ws.port=3012",
                "old.host=old.org",
                "all.host=*.shop.org",
                "all.access=public"));

        assertThat(routes())
                .containsExactly(
                        "*.shop.org shop_web",
                        "old.org shop_web lan",
                        "shop.org/ws shop_web lan",
                        "shop.org shop_web lan");
        assertThat(service("shop_web").getSpec().getTask().getProxyExtraPortsList())
                .containsExactly(3012);
        assertThatThrownBy(() -> deploy(spec("shop_web", "shop.org", "ws.port=3012")))
                .hasMessageContaining("two routes for shop.org");
        assertThatThrownBy(() -> deploy(spec("shop_api", "api.org", "x.host=old.org")))
                .hasMessageContaining("already in use by service shop_web");
    }

    @Test
    void anOperatorReachesNoOtherStackNoHostAndNoDevice() {
        leader.change(transaction ->
                transaction.put(Kind.NETWORK, ControlFixtures.network("host").build()));
        up();
        deploy(spec("blog_web", "blog.a.org", "all.host=*.b.org"));
        deploy(onHost(spec("shop_hub", "hub.org", "port=8123")));
        addRoute("nas.org", "http://192.0.2.5");
        becomeOperator("name:*.org", "network:host");

        deploy(spec("shop_web", "*.c.org"));
        deploy(onHost(spec("shop_hub", "hub.org", "port=8123")));
        for (String name : List.of("*.a.org", "x.b.org", "nas.org")) {
            assertThatThrownBy(() -> deploy(spec("shop_web", "shop.org", "x.host=" + name, "x.path=/x")))
                    .hasMessageContaining("outside your operator scope");
        }
        assertThatThrownBy(() -> deploy(spec("shop_web", "shop.org", "x.host=shop.net")))
                .hasMessageContaining("requests the name shop.net");
        assertThatThrownBy(() -> deploy(onHost(spec("shop_hub", "hub.org", "port=9090"))))
                .hasMessageContaining("only an administrator");
        assertThatThrownBy(() -> deploy(onHost(spec("shop_web", "*.c.org"))))
                .hasMessageContaining("only an administrator");
        assertThatThrownBy(() -> addRoute("router.org", "http://192.0.2.1")).hasMessageContaining("access denied");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "nas",
                "ftp://nas",
                "http://nas/x",
                "http://a:b@nas",
                "http://nas:0",
                "http://nas:99999999999",
                "http://nas check",
                "http://nas\n",
                "http://1.2.3.999",
                "https://nas"
            })
    void anExternalRouteNeedsAPlainUrl(String url) {
        up();
        addRoute("NAS.home/", "http://[2001:db8::5]:5000/");

        assertThatThrownBy(() -> addRoute("nas.home", url)).hasMessageContaining("route nas.home: ");
        assertThatThrownBy(() -> deploy(spec("shop_web", "nas.home")))
                .hasMessageContaining("in use by an external route");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "host-header=a b",
                "host-header=a\nb",
                "host-header=%[src]",
                "host-header=http://nas",
                "tls-legacy=true",
                "tls-legacy=1.0"
            })
    void rejectsInvalidSettingsOfADevice(String setting) {
        String[] pair = setting.split("=", 2);
        Command.Builder command = Command.newBuilder();
        command.getUpdateProxyBuilder()
                .setOnlyRoutes(true)
                .addPutRoutesBuilder()
                .setName("nas.home")
                .setUrl("http://192.0.2.5")
                .putSettings(pair[0], pair[1]);

        assertThatThrownBy(() -> leader.run(command)).hasMessageContaining("route nas.home: invalid " + pair[0]);
    }

    @Test
    void aDeploymentIsJudgedByItsFinalNames() {
        up();
        deploy(spec("shop_a", "a.org"));
        deploy(spec("shop_b", "b.org"));

        assertThatThrownBy(() -> deployStack(spec("shop_a", "b.org"))).hasMessageContaining("already in use");
        assertThatThrownBy(() -> deployStack(spec("shop_a", "b.org"), spec("shop_b", "b.org c.org")))
                .hasMessageContaining("already in use");
        deployStack(spec("shop_a", "b.org"), spec("shop_b", "a.org"));
        assertThat(routes()).containsExactly("a.org shop_b lan", "b.org shop_a lan");
    }

    @Test
    void traefiksLabelsGetAWarning() {
        up();
        ServiceSpec.Builder both = spec("shop_web", "shop.org", "access=public");
        both.getAnnotationsBuilder().putLabels("traefik.http.routers.shop.middlewares", "authelia@docker");
        deploy(both);
        ServiceSpec.Builder alone = ServiceSpec.newBuilder();
        alone.getTaskBuilder()
                .getContainerBuilder()
                .putLabels("traefik.http.routers.a.rule", "Host(`a.org`) || Host(`b.org`)")
                .putLabels("traefik.http.services.a.loadBalancer.server.port", "2283");

        assertThat(ProxyResolver.warnings(
                        leader.state(), leader.state(), service("shop_web").getSpec()))
                .singleElement()
                .asString()
                .contains("(authelia@docker)");
        assertThat(ProxyResolver.warnings(leader.state(), leader.state(), alone.build()))
                .singleElement()
                .asString()
                .endsWith("io.skep.proxy.host=a.org,b.org and io.skep.proxy.port=2283");
    }

    @Test
    void namesUnderAFormerLanDomainStayPrivate() {
        up();
        leader.run(command()
                .setUpdateProxyCertificates(UpdateProxyCertificates.newBuilder()
                        .setAddPrivateCa(PrivateCa.newBuilder().setDomain("home"))));
        deployWithEarlierRelease(spec("shop_web", "shop.home shop.org"));

        leader.run(command()
                .setUpdateProxy(UpdateProxy.newBuilder().setEnabled(true).setLanDomain("lan")));

        assertThat(routes()).containsExactly("shop.home shop_web lan", "shop.org shop_web");
    }

    @Test
    void tasksJoinTheIngressNetworkWithoutAPublishedPort() {
        up();
        deploy(spec("shop_web", "shop.home"));
        leader.change(transaction -> transaction.put(
                Kind.TASK, ControlFixtures.task("t", service("shop_web"), 1).build()));

        Task task = Lookups.require(leader.state(), Kind.TASK, "t");
        assertThat(task.getNetworks(0).getNetwork().getSpec().getIngress()).isTrue();
        assertThat(task.getEndpoint().getPortsList()).isEmpty();
        deploy(spec("shop_web", "store.home", "path=/a"));
        assertThat(TaskFreshness.isDirty(service("shop_web"), task, null)).isFalse();
        deploy(spec("shop_web", "store.home", "port=81"));
        assertThat(TaskFreshness.isDirty(service("shop_web"), task, null)).isTrue();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "host=",
                "host=shop",
                "host=a.home\nbind :81",
                "host=a.home#",
                "host=*.home",
                "host=a..home",
                "host=-a.home",
                "host=a.home:443",
                "host=192.0.2.1",
                "host=bücher.home",
                "host=${A}.home",
                "path=api",
                "path=/a b",
                "path=/a\n",
                "path=/a/../b",
                "path=//",
                "path=/%2f",
                "port=0",
                "port=65536",
                "port=http",
                "host=a.*.home",
                "options=stiky",
                "redirect=example.org",
                "redirect=//example.org",
                "redirect=/",
                "redirect=/a b",
                "redirect=/a|b",
                "redirect=/%[src]",
                "redirect=https://a.org\nbind :81",
                "tls=true",
                "tls=public",
                "tls=-----BEGIN CERTIFICATE-----AAAA-----END CERTIFICATE-----",
                "tls-name=a.org)",
                "api.port=0",
                "api.prot=80",
                "access=all",
                "acess=lan"
            })
    void anInvalidLabelIsRejectedOnlyWhileTheProxyIsOn(String label) {
        deploy(spec("shop_old", "old.home", label));
        up();
        deploy(spec("shop_old", "old.home", label));

        String key = "label io.skep.proxy." + label.substring(0, label.indexOf('='));
        assertThatThrownBy(() -> deploy(spec("shop_new", "new.home", label))).hasMessageContaining(key);
        assertThat(routes()).isEmpty();
        assertThat(findings()).singleElement().asString().contains(key);
    }

    @Test
    void thePortIsOptionalWithOnePublishedPort() {
        up();
        ServiceSpec.Builder spec = spec("shop_web", "shop.home");
        spec.getAnnotationsBuilder().removeLabels("io.skep.proxy.port");
        assertThatThrownBy(() -> deploy(spec)).hasMessageContaining("publishes no TCP port");
        deploy(publishing(spec, 3000));
        assertThat(service("shop_web").getSpec().getTask().getProxyPort()).isEqualTo(3000);
        assertThat(service("shop_web").getSpec().getTask().getProxyNeedsSkep()).isFalse();
        assertThatThrownBy(() -> deploy(publishing(spec, 22))).hasMessageContaining("several TCP ports");

        deploy(publishing(spec("shop_web", "shop.home"), 22));
        assertThat(service("shop_web").getSpec().getTask().getProxyNeedsSkep()).isTrue();
    }

    @Test
    void anotherProxyMayPublishThePortsWhileThisOneIsOff() {
        ServiceSpec.Builder traefik = publishing(ControlFixtures.spec("traefik", 1), 443);
        deploy(traefik);
        assertThatThrownBy(this::up).hasMessageContaining("port 443 is already in use by service traefik");
        deploy(ControlFixtures.spec("traefik", 1));
        up();
        assertThatThrownBy(() -> deploy(traefik)).hasMessageContaining("in use by the HTTPS proxy");
        down();
        deploy(traefik);
    }

    @Test
    void storedLabelsStartWithTheProxyAndSurviveItsStop() {
        ServiceSpec.Builder spec = spec("shop_web", "shop.home");
        deploy(spec);
        assertThat(service("shop_web").getSpec()).isEqualTo(spec.build());
        up();
        ServiceSpec active = service("shop_web").getSpec();
        down();
        deploy(spec);
        assertThat(routes()).isEmpty();
        assertThat(service("shop_web").getSpec()).isEqualTo(active);
        up();
        assertThat(routes()).containsExactly("shop.home shop_web lan");
    }

    @Test
    void anOperatorsStoredLabelWaitsForAcceptance() {
        becomeOperator("name:other");
        deploy(spec("shop_web", "bank.example.org"));
        up();
        deploy(spec("shop_web", "bank.example.org", "port=81"));
        rollBack("shop_web");
        caller = null;
        deploy(spec("shop_web", "bank.example.org"));
        assertThat(routes()).isEmpty();
        assertThat(findings()).singleElement().asString().contains("requested bank.example.org");

        up("shop_web");
        assertThat(routes()).containsExactly("bank.example.org shop_web lan");
    }

    @ParameterizedTest
    @CsvSource({
        "shop.example.org, shop.example.org, true",
        "*.Example.org, a.b.example.org, true",
        "*.example.org, myexample.org, false",
        "shop, shop.home, true",
        "shop, shop.example.org, false",
        "*.apps, shop.apps.home, true",
        "*, shop.home, true",
        "*, shop.example.org, false"
    })
    void anOperatorNeedsAGrant(String grant, String host, boolean allowed) {
        up();
        becomeOperator("name:" + grant);
        if (allowed) {
            deploy(spec("shop_web", host));
        } else {
            assertThatThrownBy(() -> deploy(spec("shop_web", host))).hasMessageEndingWith("--allow name:" + host);
        }
        assertThat(routes()).hasSize(allowed ? 1 : 0);
    }

    @Test
    void anOperatorCannotTakeAnotherStacksName() {
        up();
        deploy(spec("shop_web", "blog.home", "path=/a"));
        deploy(spec("shop_web", "shop.home"));
        deploy(spec("blog_web", "blog.home"));
        deploy(publishing(ControlFixtures.spec("nas", 1), 8080));
        becomeOperator("name:*");

        String denial = "belongs to a service outside your operator scope";
        assertThatThrownBy(() -> deploy(spec("shop_x", "blog.home", "path=/x"))).hasMessageContaining(denial);
        assertThatThrownBy(() -> deploy(spec("shop_x", "nas.home"))).hasMessageContaining(denial);
        assertThatThrownBy(() -> rollBack("shop_web")).hasMessageContaining(denial);
    }

    @Test
    void aConflictIsRejectedOrAfterAnAutomaticRollbackReported() {
        up();
        deploy(spec("shop_a", "a.home"));
        assertThatThrownBy(() -> deploy(spec("shop_b", "A.home", "path=/")))
                .hasMessageStartingWith("https://a.home is already in use by service shop_a");
        deploy(spec("shop_a", "b.home"));
        leader.advance(Duration.ofSeconds(1));
        deploy(spec("shop_b", "a.home"));
        assertThatThrownBy(() -> rollBack("shop_a")).hasMessageContaining("in use by service shop_b");

        Service.Builder rolledBack = service("shop_a").toBuilder();
        rolledBack.setSpec(rolledBack.getPreviousSpec()).clearPreviousSpec();
        rolledBack.getUpdateStatusBuilder().setState(UpdateStatus.UpdateState.ROLLBACK_STARTED);
        leader.change(transaction -> transaction.put(Kind.SERVICE, rolledBack.build()));
        assertThat(routes()).containsExactly("a.home shop_b lan");
        assertThat(findings()).containsExactly("https://a.home is already in use by service shop_b");
    }

    @Test
    void theDashboardSharesItsNameWithNoService() {
        up();
        leader.change(transaction -> ProxyCommands.setDashboard(transaction, "skep.home", false, false));
        assertThatThrownBy(() -> deploy(spec("shop_web", "skep.home", "path=/shop")))
                .hasMessageContaining("in use by the dashboard");
    }

    private static ServiceSpec.Builder spec(String name, String hosts, String... labels) {
        ServiceSpec.Builder spec = ControlFixtures.spec(name, 1);
        spec.getAnnotationsBuilder()
                .putLabels(StackLabels.NAMESPACE, name.substring(0, name.indexOf('_')))
                .putLabels(SkepLabel.PROXY_HOST.key(), hosts)
                .putLabels("io.skep.proxy.port", "80");
        for (String label : labels) {
            String[] parts = label.split("=", 2);
            spec.getAnnotationsBuilder().putLabels("io.skep.proxy." + parts[0], parts[1]);
        }
        return spec;
    }

    private static ServiceSpec.Builder publishing(ServiceSpec.Builder spec, int port) {
        spec.getEndpointBuilder().addPortsBuilder().setPublishedPort(port).setTargetPort(port);
        return spec;
    }

    private void up(String... accepted) {
        leader.run(Command.newBuilder()
                .setUpdateProxy(UpdateProxy.newBuilder()
                        .setEnabled(true)
                        .setLanDomain("home")
                        .addAllAccept(List.of(accepted))));
    }

    private static ServiceSpec.Builder onHost(ServiceSpec.Builder spec) {
        spec.getTaskBuilder().addNetworksBuilder().setTarget("host");
        return spec;
    }

    private void addRoute(String name, String url) {
        leader.run(command()
                .setUpdateProxy(UpdateProxy.newBuilder()
                        .setOnlyRoutes(true)
                        .addPutRoutes(ExternalRoute.newBuilder().setName(name).setUrl(url))));
    }

    private void deployStack(ServiceSpec.Builder... specs) {
        Command.Builder command = command();
        StartStackUpdate.Builder start = command.getChangeStackUpdateBuilder()
                .setStack("shop")
                .getStartBuilder()
                .setPlain(true);
        List.of(specs).forEach(start::addServices);
        leader.run(command);
    }

    private void down() {
        leader.run(Command.newBuilder().setUpdateProxy(UpdateProxy.getDefaultInstance()));
    }

    @Test
    void aPublicNameFromBeforeTheUpgradeStaysWithItsApp() {
        up();
        deployWithEarlierRelease(spec("shop_web", "shop.org"));
        ServiceSpec stored = service("shop_web").getSpec();
        deploy(spec("shop_web", "shop.org"));
        assertThat(service("shop_web").getSpec()).isEqualTo(stored);

        deploy(spec("shop_web", "shop.org new.org"));
        deploy(spec("shop_web", "shop.org new.org"));
        assertThat(routes()).containsExactly("new.org shop_web lan", "shop.org shop_web");
        assertThat(ProxyResolver.warnings(
                        leader.state(), leader.state(), service("shop_web").getSpec()))
                .containsExactly(
                        "only LAN clients reach new.org; set the label io.skep.proxy.access to public for the internet, or to lan to confirm this");

        remove("shop_web");
        deploy(spec("shop_renamed", "shop.org"));
        assertThat(routes()).containsExactly("shop.org shop_renamed");

        remove("shop_renamed");
        ServiceSpec.Builder other = spec("shop_web", "shop.org");
        other.getTaskBuilder().getContainerBuilder().setImage("another");
        deploy(other);
        assertThat(routes()).containsExactly("shop.org shop_web lan");
    }

    @Test
    void anOperatorNeedsNoGrantForTheNamesThatItsStackHas() {
        up();
        deploy(spec("shop_web", "shop.home", "login=all"));
        becomeOperator();

        deploy(spec("shop_web", "shop.home", "login=all", "port=81"));
        remove("shop_web");
        deploy(spec("shop_web", "shop.home", "login=all"));
        assertThat(routes()).containsExactly("shop.home shop_web lan");
        assertThatThrownBy(() -> deploy(spec("shop_web", "shop.home more.home", "login=all")))
                .hasMessageContaining("it requests the name more.home");
        assertThatThrownBy(() -> deploy(spec("shop_web", "shop.home")))
                .hasMessageContaining("anna may not widen access: https://shop.home opens to anyone on the LAN");
    }

    private void remove(String name) {
        leader.run(command()
                .setRemoveService(RemoveServiceRequest.newBuilder()
                        .setServiceId(service(name).getId())));
    }

    /** Stores what 0.6.0 does for a route that names no clients. */
    private void deployWithEarlierRelease(ServiceSpec.Builder spec) {
        deploy(spec);
        Service.Builder service = service(spec.getAnnotations().getName()).toBuilder();
        service.getSpecBuilder().getProxyBuilder().clearClients();
        leader.change(transaction -> transaction.put(Kind.SERVICE, service.build()));
    }

    private void becomeOperator(String... grants) {
        Cluster.Builder cluster = Lookups.requireCluster(leader.state()).toBuilder();
        cluster.getAccessBuilder()
                .setEnabled(true)
                .addRulesBuilder()
                .setSubject("anna")
                .setRole(AccessRule.Role.OPERATOR)
                .addStacks("shop")
                .addAllAllowed(List.of(grants));
        leader.change(transaction -> transaction.put(Kind.CLUSTER, cluster.build()));
        caller = ApiCaller.newBuilder().setName("anna").build();
    }

    private Command.Builder command() {
        return caller == null ? Command.newBuilder() : Command.newBuilder().setCaller(caller);
    }

    private void deploy(ServiceSpec.Builder spec) {
        Service current = leader.state().services().byName(spec.getAnnotations().getName());
        leader.run(
                current == null
                        ? command()
                                .setCreateService(
                                        CreateServiceRequest.newBuilder().setSpec(spec))
                        : command().setUpdateService(update(current).setSpec(spec)));
    }

    private void rollBack(String name) {
        leader.run(
                command().setUpdateService(update(service(name)).setRollback(UpdateServiceRequest.Rollback.PREVIOUS)));
    }

    private static UpdateServiceRequest.Builder update(Service service) {
        return UpdateServiceRequest.newBuilder()
                .setServiceId(service.getId())
                .setServiceVersion(service.getMeta().getVersion());
    }

    private Service service(String name) {
        return Objects.requireNonNull(leader.state().services().byName(name));
    }

    private List<String> routes() {
        return RouteTable.of(leader.state()).routes().stream()
                .map(route -> route.getHost() + route.getPath() + " " + route.getServiceName()
                        + (route.getLanOnly() ? " lan" : ""))
                .toList();
    }

    private List<String> findings() {
        return new ProxyStatus(leader.state(), leader.state(), START)
                .findings().stream()
                        .filter(finding -> finding.category() == Finding.Category.PROXY)
                        .map(Finding::message)
                        .toList();
    }

    private static ServiceSpec.Builder withHostPort(ServiceSpec.Builder spec, int published, int target) {
        spec.getEndpointBuilder()
                .addPortsBuilder()
                .setPublishMode(PortConfig.PublishMode.HOST)
                .setPublishedPort(published)
                .setTargetPort(target);
        return spec;
    }

    @Test
    void aWindowsServiceIsReachedAtItsHostModePortsIfItPublishesAll() {
        up();
        ServiceSpec.Builder web =
                withHostPort(spec("shop_web", "shop.org", "port=80", "ws.path=/ws", "ws.port=81"), 8080, 80);
        web.getTaskBuilder().getPlacementBuilder().addConstraints("node.platform.os==windows");
        deploy(web);
        assertThat(RouteTable.of(leader.state()).routes())
                .extracting(ProxyRoute::getPort)
                .containsExactly(81, 80);

        deploy(withHostPort(web, 8081, 81));
        assertThat(RouteTable.of(leader.state()).routes())
                .allMatch(ProxyRoute::getDirect)
                .extracting(ProxyRoute::getPort)
                .containsExactly(8081, 8080);

        leader.change(transaction ->
                transaction.put(Kind.NETWORK, ControlFixtures.network("host").build()));
        becomeOperator("name:*.org", "network:host", "port:8080", "port:8081");
        assertThatThrownBy(() -> deploy(onHost(web))).hasMessageContaining("only an administrator");
    }
}

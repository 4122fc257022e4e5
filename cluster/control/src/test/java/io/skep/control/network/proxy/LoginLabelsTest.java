package io.skep.control.network.proxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.control.ControlFixtures;
import io.skep.control.TestLeader;
import io.skep.control.access.AuthorizedView;
import io.skep.control.access.CallerPermissions;
import io.skep.control.access.login.Person;
import io.skep.store.Kind;
import io.skep.wire.Access;
import io.skep.wire.ApiCaller;
import io.skep.wire.Command;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.Network;
import io.skep.wire.PortConfig;
import io.skep.wire.ProxyRoute;
import io.skep.wire.ServiceSpec;
import io.skep.wire.UpdateProxy;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Creates services with the login's labels. */
final class LoginLabelsTest {
    private final TestLeader leader = new TestLeader(ControlFixtures.world(), ControlFixtures.ids(1));

    @BeforeEach
    void startProxy() {
        Network.Builder ingress = ControlFixtures.network("ingress");
        ingress.getSpecBuilder().setIngress(true);
        leader.change(transaction -> transaction.put(Kind.NETWORK, ingress.build()));
        leader.run(Command.newBuilder()
                .setUpdateProxy(UpdateProxy.newBuilder().setEnabled(true).setLanDomain("home")));
    }

    @Test
    void namedRoutesInheritTheLoginAndOlderNodesGetNone() {
        addUsers("anna", "ben");
        ServiceSpec spec = create(spec("login=ben, anna", "b.host=b.home", "c.host=c.home", "c.login=None"));
        List<ProxyRoute> routes = RouteTable.of(leader.state()).routes();
        assertThat(routes)
                .map(route -> String.join("+", route.getOptions().getLogin().getUsersList()))
                .containsExactly("anna+ben", "anna+ben", "");
        assertThat(routes.getLast().hasOptions()).isFalse();
        assertThat(LoginLabels.warnings(leader.state(), leader.state(), spec))
                .singleElement()
                .asString()
                .contains("skep dashboard up");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "login=",
                "login=true",
                "login=all,anna",
                "login=*",
                "login=:lan",
                "login-exempt=lan",
                "login=all|login-exempt=all",
                "login=all|options=http"
            })
    void rejectsInvalidLabels(String labels) {
        assertThatThrownBy(() -> create(spec(labels.split("\\|", -1))))
                .hasMessageContaining("label io.skep.proxy.login");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "login=all|options=pass-identity",
                "login=all|login-exempt=lan|options=hsts,Pass-Identity",
                "options=pass-identity|admin.path=/admin|admin.login=anna|admin.options=hsts",
                "login=all|b.host=b.home|b.port=80|b.login=none|b.options=pass-identity"
            })
    void rejectsAPassedIdentityOnThePortOfALogin(String labels) {
        assertThatThrownBy(() -> create(spec(labels.split("\\|", -1))))
                .hasMessageStartingWith("conflicting options: the option pass-identity of ");
    }

    @Test
    void anotherPortOrDeviceMayPassAnIdentity() {
        create(spec("login=all", "b.host=b.home", "b.port=81", "b.login=none", "b.options=pass-identity"));
        addDevice("nas.home", "http://NAS.lan", "login", "all");
        addDevice("other.home", "http://nas.lan:81", "options", "pass-identity");
        assertThat(RouteTable.of(leader.state()).routes())
                .filteredOn(route -> route.getOptions().getPassIdentity())
                .map(ProxyRoute::getHost)
                .containsExactly("b.home", "other.home");
        assertThatThrownBy(() -> addDevice("open.home", "http://nas.lan:80", "options", "pass-identity"))
                .hasMessageContaining("the option pass-identity of open.home and the login of nas.home");
    }

    private void addDevice(String name, String url, String setting, String value) {
        Command.Builder command = Command.newBuilder();
        command.getUpdateProxyBuilder()
                .setOnlyRoutes(true)
                .addPutRoutesBuilder()
                .setName(name)
                .setUrl(url)
                .putSettings(setting, value);
        leader.run(command);
    }

    @ParameterizedTest
    @ValueSource(strings = {"INGRESS", "HOST"})
    void rejectsPublishingAPortThatHasALogin(PortConfig.PublishMode mode) {
        ServiceSpec.Builder spec = spec("admin.host=b.home", "admin.port=81", "admin.login=all");
        PortConfig.Builder port =
                spec.getEndpointBuilder().addPortsBuilder().setPublishMode(mode).setTargetPort(81);
        assertThatThrownBy(() -> create(spec)).hasMessageContaining("publishing port 81");
        port.setTargetPort(22);
        assertThat(create(spec).hasProxy()).isTrue();
    }

    @ParameterizedTest
    @ValueSource(strings = {"host", "macvlan", "ipvlan"})
    void rejectsNetworksOnTheLan(String driver) {
        Network.Builder network = ControlFixtures.network(driver);
        network.getSpecBuilder().getDriverConfigBuilder().setName(driver);
        leader.change(transaction -> transaction.put(Kind.NETWORK, network.build()));
        ServiceSpec.Builder spec = spec("login=all");
        spec.getTaskBuilder().addNetworksBuilder().setTarget(network.getId());
        assertThatThrownBy(() -> create(spec)).hasMessageContaining("would bypass the login");
    }

    @ParameterizedTest
    @ValueSource(strings = {"io.skep.proxy.login", "io.skep.proxy.admin.login"})
    void rejectsALoginThatIsOnlyAContainerLabel(String key) {
        ServiceSpec.Builder spec = spec("admin.path=/admin");
        spec.getTaskBuilder().getContainerBuilder().putLabels(key, "all");
        assertThatThrownBy(() -> create(spec)).hasMessageContaining("move it to deploy.labels");
        spec.getAnnotationsBuilder().putLabels(key, "all");
        assertThat(create(spec).hasProxy()).isTrue();
    }

    @Test
    void rejectsALoginInAnotherServicesNamespace() {
        create(spec());
        ServiceSpec.Builder joined = ControlFixtures.spec("app", 1);
        joined.getAnnotationsBuilder()
                .putLabels("io.skep.network-mode", "service:web")
                .putLabels("io.skep.proxy.login", "all");
        assertThatThrownBy(() -> create(joined)).hasMessageEndingWith("its login on service web");
    }

    @Test
    void warnsAdministratorsOfUnknownUsers() {
        addUsers("anna", "carla");
        ServiceSpec spec = create(spec("login=anna,Carla,dora", "b.host=b.home"));
        assertThat(LoginLabels.warnings(leader.state(), leader.state(), spec))
                .filteredOn(warning -> warning.contains("not found"))
                .map(warning -> warning.split(";", 2)[0])
                .containsExactly("login: user Carla not found (did you mean carla?)", "login: user dora not found");
        CallerPermissions other =
                CallerPermissions.of(Access.newBuilder().setEnabled(true).build(), ApiCaller.getDefaultInstance());
        assertThat(LoginLabels.warnings(AuthorizedView.of(leader.state(), other), leader.state(), spec))
                .noneMatch(warning -> warning.contains("not found"));
    }

    private void addUsers(String... names) {
        for (String name : names) {
            leader.change(transaction -> transaction.put(Kind.DASHBOARD_LOGIN, Person.record(leader.state(), name)));
        }
    }

    private static ServiceSpec.Builder spec(String... labels) {
        ServiceSpec.Builder spec = ControlFixtures.spec("web", 1);
        Stream.concat(Stream.of("host=a.home", "port=80"), Stream.of(labels))
                .map(label -> label.split("=", 2))
                .forEach(label -> spec.getAnnotationsBuilder().putLabels(ProxyLabels.PREFIX + label[0], label[1]));
        return spec;
    }

    private ServiceSpec create(ServiceSpec.Builder spec) {
        leader.run(Command.newBuilder()
                .setCreateService(CreateServiceRequest.newBuilder().setSpec(spec)));
        return Objects.requireNonNull(leader.state().services().byName("web")).getSpec();
    }
}

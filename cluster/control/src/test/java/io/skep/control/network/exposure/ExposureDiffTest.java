package io.skep.control.network.exposure;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.control.command.LabelSpelling;
import io.skep.wire.ChangeServiceState;
import io.skep.wire.Command;
import io.skep.wire.ServiceSpec;
import io.skep.wire.UpdateProxy;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Which changes and specs get a warning. {@link RoutedStack} explains the notation. */
final class ExposureDiffTest {
    private final RoutedStack stack = new RoutedStack();

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            login=all                           | login=none                                   | a.org
            login=anna                          | login=anna,ben                               | a.org
            login=anna                          | login=all                                    | a.org
            login=all                           | login=all login-exempt=lan                   | a.org
            access=lan                          | login=all                                    | a.org
            host=a.home                         | host=a.home x.host=a.org x.access=public     | a.org
            host=a.home                         | host=a.home,a.org                            | ''
            host=a.home 8080:80                 | host=a.home 8080:80 x.host=a.org x.access=public | a.org
            login=all                           | host=b.org port=81                           | b.org
            login=all                           | login=all x.path=/x x.login=none             | a.org/x
            x.path=/x x.login=all               | login=none                                   | a.org/x
            x.path=/x x.login=all               | x.path=/x x.login=all y.host=b.org           | b.org/x
            x.path=/x x.login=all               | x.path=/x x.login=all y.path=/y y.options=strip-path | a.org/y/x
            login=none & path=/x login=all      | login=none                                   | a.org/x
            host=*.a.org & host=x.a.org login=all | host=*.a.org                               | x.a.org
            login=all                           | - & login=none                               | a.org
            login=all                           | 8080:80                                      | port 8080/tcp of service shop_web
            login=all                           | login=all 8081:81                            | port 8081/tcp of service shop_web
            127.0.0.1:8080:80                   | 8080:80                                      | port 8080/tcp of service shop_web
            login=all                           | @lan                                         | network lan of service shop_web
            login=all                           | login=anna                                   | ''
            login=all                           | login=all host=b.org,c.org port=81           | ''
            login=all                           | -                                            | ''
            login=all                           | login=all x.host=b.org x.login=none x.redirect=https://a.org | ''
            login=all 2222:22                   | login=all 2223:22                            | ''
            login=all x.path=/x x.login=anna    | login=all x.path=/x x.login=anna port=81     | ''
            -                                   | login=none 8080:80                           | ''
            8080:80                             | login=none                                   | ''
            """)
    void aDeploymentNamesWhatItOpens(String before, String after, String opened) {
        stack.deploy("app:1", before);
        assertThat(addresses(stack.deploy("app:1", after).getWideningsList())).isEqualTo(opened);
    }

    @Test
    void aDeploymentNamesARouteThatBeginsToPassAnIdentity() {
        stack.deploy("app:1", "access=lan");
        assertThat(stack.deploy("app:1", "access=lan options=pass-identity").getWideningsList())
                .containsExactly(
                        "https://a.org lets anyone on the LAN set the header Remote-User, because of the option pass-identity");
        assertThat(stack.deploy("app:2", "access=lan options=pass-identity,hsts")
                        .getWideningsList())
                .isEmpty();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            x.path=/admin x.login=all www.host=b.org                           | b.org/admin
            login=all x.path=/admin x.login=anna www.host=b.org                | b.org/admin
            login=all x.path=/hook x.login=none x.options=strip-path           | a.org/hook
            x.path=/admin x.login=all y.path=/v1 y.options=strip-path          | a.org/v1/admin
            x.path=/admin x.access=lan                                         | a.org
            login=all 8081:81                                                  | port 8081/tcp
            x.path=/admin x.login=all                                          | ''
            x.path=/admin x.login=all host=a.org,a.home                        | ''
            x.path=/admin x.login=all www.host=b.org www.port=81               | ''
            x.path=/admin x.login=all www.host=b.org www.redirect=https://a.org | ''
            login=all x.path=/hook x.login=none                                | ''
            login=all x.host=b.org x.login=none                                | ''
            """)
    void warnsOfAWayAroundARestriction(String labels, String open) {
        stack.deploy("app:1", labels);
        assertThat(addresses(ExposureWarnings.of(stack.state(), stack.web(), List.of())))
                .isEqualTo(open);
    }

    @Test
    void anotherSpellingUnderASecondNameBypassesALogin() {
        stack.deploy("app:1", "x.path=/admin x.login=all b.host=b.org c.host=b.org c.path=/admin c.access=lan");
        Exposure exposure = Exposure.of(stack.state());

        assertThat(exposure.bypasses(Objects.requireNonNull(exposure.at("a.org", "/admin"))))
                .extracting(Entrance::address)
                .containsExactly("https://b.org/admin", "https://b.org");
    }

    @Test
    void misplacedLabelsRestrictNothing() {
        stack.deploy("app:1", "login=all");
        ServiceSpec.Builder spec = RoutedStack.spec("web", "app:1", "port=80");
        spec.getAnnotationsBuilder().putLabels("io.skep.login", "all").removeLabels("io.skep.proxy.access");
        spec.getTaskBuilder().getContainerBuilder().putLabels("io.skep.proxy.access", "lan");

        assertThat(stack.update(spec))
                .containsExactly(
                        "https://a.org opens to anyone on the LAN; it was restricted to all users on the internet");
        assertThat(stack.last().getExposureChangesList())
                .containsExactly("https://a.org of shop_web: all users on the internet -> anyone on the LAN");
        assertThat(LabelSpelling.ineffectiveRestrictions(spec.build()))
                .containsExactly("io.skep.login", "io.skep.proxy.access");
        assertThat(LabelSpelling.warnings(stack.state(), spec.build()))
                .anyMatch(warning -> warning.endsWith("did you mean io.skep.proxy.login?"));
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aRestrictionCountsWhileTheProxyOrTheServiceIsDown(boolean proxy) {
        stack.deploy("app:1", "login=all");
        Command.Builder down = Command.newBuilder();
        if (proxy) {
            down.getUpdateProxyBuilder();
        } else {
            down.getChangeServiceStateBuilder()
                    .setServiceId(stack.web().getId())
                    .setAction(ChangeServiceState.Action.DOWN);
        }
        assertThat(stack.warningsOf(down)).isEmpty();
        assertThat(addresses(stack.update(RoutedStack.spec("web", "app:1", "login=none"))))
                .isEqualTo("a.org");
    }

    @Test
    void devicesAndLanSubnetsCountToo() {
        Command.Builder command = Command.newBuilder();
        UpdateProxy.Builder change = command.getUpdateProxyBuilder().setEnabled(true);
        change.addPutRoutesBuilder().setName("nas.home").setUrl("http://192.168.1.5");
        assertThat(stack.warningsOf(command)).isEmpty();
        change.getLanSubnetsBuilder().addSubnets("10.1.0.0/16");
        assertThat(stack.warningsOf(command)).isEmpty();
        change.getLanSubnetsBuilder().addSubnets("203.0.113.0/24");
        assertThat(addresses(stack.warningsOf(command))).isEqualTo("nas.home");
        change.getPutRoutesBuilder(0).setName("nas.org").putSettings("access", "public");
        assertThat(addresses(stack.warningsOf(command))).isEqualTo("nas.org");
    }

    @Test
    void theDashboardAndItsLoginPageOpenSeparately() {
        stack.warningsOf(dashboard("skep.org", false, false));
        assertThat(addresses(stack.warningsOf(dashboard("skep.org", false, true))))
                .isEqualTo("the login page of skep.org");
        Exposure exposure = Exposure.of(stack.state());
        assertThat(exposure.entrances())
                .hasSize(2)
                .allMatch(entrance -> exposure.bypasses(entrance).isEmpty());
        assertThat(addresses(stack.warningsOf(dashboard("other.org", true, false))))
                .startsWith("other.org");
    }

    private static Command.Builder dashboard(String name, boolean isPublic, boolean publicLogin) {
        Command.Builder command = Command.newBuilder();
        command.getUpdateDashboardLoginsBuilder()
                .getEnableBuilder()
                .setHost(name)
                .setPublic(isPublic)
                .setPublicLogin(publicLogin)
                .getKeysBuilder();
        return command;
    }

    private static String addresses(List<String> warnings) {
        return warnings.stream()
                .map(warning -> warning.replaceAll("https://| (opens|is open) to .*", ""))
                .collect(Collectors.joining(", "));
    }
}

package io.skep.control.network.exposure;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.control.model.TaskStates;
import io.skep.property.Property;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Command;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate.Phase;
import io.skep.wire.UpdateConfig;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Updates that change the exposure, and fail. {@link RoutedStack} explains the notation. */
final class KeptRestrictionsTest {
    private static final List<String> HOSTS = List.of("a.org", "a.home", "x.b.org", "y.b.org");
    private static final List<String> PATHS = List.of("", "/x", "/x/y", "/z");

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            login=none               | login=all port=81             | a.org: all users on the internet
            login=all                | login=none                    | a.org: all users on the internet
            access=lan               | login=anna                    | a.org: user anna on the LAN
            login=anna,ben           | login=ben,carla               | a.org: user ben on the internet
            options=http             | login=all host=b.org          | a.org: all users on the internet
            login=none               | x.path=/x x.login=all         | a.org/x: all users on the internet; a.org: anyone on the internet
            x.path=/x                | login=all x.path=/x x.login=none | a.org/x: anyone on the internet; a.org: all users on the internet
            host=a.org,b.org         | x.host=b.org x.access=lan     | a.org: anyone on the internet; b.org: anyone on the LAN
            login=none               | login=none & path=/x login=all | a.org/x: all users on the internet; a.org: anyone on the internet
            8080:80 2222:22          | login=all 2222:22             | a.org: all users on the internet; port 2222/tcp: anyone who can reach a node
            8080:80                  | 127.0.0.1:8080:80             | port 127.0.0.1:8080/tcp: anyone on a node
            login=none               | 127.0.0.1:8080:80             | port 127.0.0.1:8080/tcp: anyone on a node
            login=none @lan          | login=all                     | a.org: all users on the internet
            """)
    void aRollbackAdmitsOnlyWhomBothVersionsAdmit(String earlier, String failed, String expected) {
        for (boolean plain : List.of(true, false)) {
            RoutedStack stack = new RoutedStack();
            stack.deploy("app:1", earlier);
            stack.submit(RoutedStack.BROKEN, failed, plain);

            assertThat(stack.finish().getPhase()).isEqualTo(Phase.ROLLED_BACK);
            assertThat(stack.last().getRestartError()).isEmpty();
            assertThat(stack.exposure()).isEqualTo(expected);
            assertRestored(stack);
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            options=pass-identity,hsts             | options=hsts                                    | ''
            options=pass-identity                  | login=all                                       | ''
            options=pass-identity host=a.org,b.org | options=pass-identity x.host=b.org x.options=hsts | a.org
            options=pass-identity                  | options=pass-identity port=81                   | a.org
            """)
    void aRollbackPassesAnIdentityOnlyWhereBothVersionsDo(String earlier, String failed, String passing) {
        RoutedStack stack = new RoutedStack();
        stack.deploy("app:1", earlier);
        assertThat(stack.deploy(RoutedStack.BROKEN, failed).getPhase()).isEqualTo(Phase.ROLLED_BACK);
        assertThat(Exposure.of(stack.state()).entrances().stream()
                        .filter(entrance -> entrance.route().getOptions().getPassIdentity())
                        .map(entrance -> entrance.route().getHost())
                        .collect(Collectors.joining(",")))
                .isEqualTo(passing);
        assertRestored(stack);
    }

    @Test
    void theUpdatersRollbackKeepsALogin() {
        RoutedStack stack = new RoutedStack();
        stack.deploy("app:1", "login=none 8080:80");
        ServiceSpec.Builder spec = RoutedStack.spec("web", RoutedStack.BROKEN, "login=all");
        spec.getUpdateBuilder().setFailureAction(UpdateConfig.FailureAction.ROLLBACK);
        stack.update(spec);
        for (int second = 0; second < 30; second++) {
            stack.tick();
        }
        assertThat(stack.exposure()).isEqualTo("a.org: all users on the internet");
        assertRestored(stack);
    }

    @Test
    void aNewServiceStaysIfADeviceWouldGetItsRequests() {
        RoutedStack stack = new RoutedStack();
        Command.Builder device = Command.newBuilder();
        device.getUpdateProxyBuilder()
                .setOnlyRoutes(true)
                .addPutRoutesBuilder()
                .setName("a.org")
                .setUrl("http://192.168.1.5");
        stack.run(device);
        stack.deploy("app:1", "-");

        assertThat(stack.deploy(RoutedStack.BROKEN, "- & path=/x login=all").getNotesList())
                .containsExactly("the rollback keeps https://a.org/x restricted to all users on the internet");
        assertThat(stack.exposure()).contains("a.org/x: all users");
        assertThat(stack.state().services().values())
                .filteredOn(Service::getStopped)
                .map(DisplayFormat::serviceName)
                .containsExactly("shop_side");
    }

    @Property(tries = 40)
    void noUrlOpensAndNoneIsLost(long seed) {
        Random random = new Random(seed);
        RoutedStack stack = new RoutedStack();
        String first = labels(random);
        String second = labels(random);
        stack.deploy("app:1", first);
        Exposure earlier = Exposure.of(stack.state());
        stack.submit(RoutedStack.BROKEN, second, true);
        assertThat(stack.web().getSpec().getTask().getContainer().getImage()).isEqualTo(RoutedStack.BROKEN);
        ClusterState failed = stack.state();
        assertThat(stack.finish().getPhase()).isEqualTo(Phase.ROLLED_BACK);

        assertThat(ExposureDiff.between(failed, stack.state()).warnings()).isEmpty();
        for (String host : HOSTS) {
            for (String path : PATHS) {
                String label = first + " | " + second + " | " + host + path + " | " + stack.exposure();
                Entrance now = Exposure.of(stack.state()).at(host, path);
                Entrance was = Exposure.of(failed).at(host, path);
                assertThat(now == null).as(label).isEqualTo(earlier.at(host, path) == null);
                assertThat(now == null || was == null || was.audience().includes(now.audience()))
                        .as(label)
                        .isTrue();
            }
        }
        assertRestored(stack);
    }

    private static String labels(Random random) {
        List<String> paths = new ArrayList<>(PATHS);
        Collections.shuffle(paths, random);
        StringBuilder labels = new StringBuilder();
        for (String route : List.of("", "m.", "n.").subList(0, 1 + random.nextInt(3))) {
            for (String choices : List.of(
                    "host=a.org|a.org,a.home|*.b.org|x.b.org",
                    "login=none|all|anna|anna,ben",
                    "access=lan|public",
                    "options=hsts|strip-path",
                    "port=80|81")) {
                String[] parts = choices.split("[=|]", -1);
                if (random.nextBoolean()) {
                    labels.append(route + parts[0] + "=" + parts[1 + random.nextInt(parts.length - 1)] + " ");
                }
            }
            labels.append(route + "path=" + paths.removeLast() + " ");
        }
        return labels.toString();
    }

    /** The old image runs, and the labels mean what is stored, so that scaling the service opens nothing. */
    private static void assertRestored(RoutedStack stack) {
        assertThat(stack.cluster.tasks(TaskStates::isServing))
                .map(task -> task.getSpec().getContainer().getImage())
                .containsExactly("app:1");
        ServiceSpec stored = stack.web().getSpec();
        stack.update(stored.toBuilder());
        assertThat(stack.web().getSpec()).isEqualTo(stored);
    }
}

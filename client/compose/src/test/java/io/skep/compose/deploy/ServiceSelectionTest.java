package io.skep.compose.deploy;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.json.JsonView;
import io.skep.compose.file.ComposeException;
import io.skep.compose.file.ComposeInput;
import io.skep.compose.file.ComposeLoader;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.ComposeSource;
import io.skep.compose.file.Diagnostic;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.MemoryProjectFiles;
import io.skep.compose.spec.DeployedStack;
import io.skep.compose.spec.RelativeBinds;
import io.skep.compose.spec.Shipment;
import io.skep.compose.spec.StackConverter;
import io.skep.compose.spec.StackModel;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ServiceSelectionTest {
    private static final String FILE = """
            name: shop
            services:
              db: {image: postgres, networks: [back], secrets: [password], volumes: ["./db:/db"]}
              migrate: {image: shop, networks: [back], depends_on: [db]}
              web:
                image: shop
                configs: [page]
                volumes: ["./web:/web"]
                depends_on: {migrate: {condition: service_completed_successfully}}
              debug: {image: busybox, profiles: [tools]}
            networks: {back: {}}
            secrets: {password: {file: db.conf}}
            configs: {page: {file: web.conf}}
            """;

    private final Diagnostics diagnostics = new Diagnostics();
    private final CannedDaemon daemon = new CannedDaemon();

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            db | db migrate web | shop_db
            shop_db | db migrate web | shop_db
            web | db migrate web | shop_migrate shop_web
            web | '' | shop_db shop_migrate shop_web
            web db web | db migrate web | shop_db shop_migrate shop_web
            debug | db migrate web | shop_debug
            shop_debug | db migrate web | shop_debug
            """)
    void takesTheNamedServicesTheirMigrationsAndMissingDependencies(String names, String deployed, String expected)
            throws ComposeException {
        StackModel stack = narrow(names, deployed);

        assertThat(stack.services()).map(StackModel.Service::name).containsExactly(expected.split(" ", -1));
        assertThat(Stream.concat(stack.inactiveServices().stream(), Stream.of(expected.split(" ", -1))))
                .as("the services that --prune spares")
                .containsExactlyInAnyOrder("shop_db", "shop_migrate", "shop_web", "shop_debug");
    }

    @Test
    void leavesOutTheObjectsOfTheOtherServices() throws ComposeException {
        StackModel stack = narrow("db", "db migrate web");

        assertThat(stack.networks()).map(StackModel.Network::name).containsExactly("shop_back");
        assertThat(stack.data()).map(StackModel.Data::name).containsExactly("shop_password");
        assertThat(stack.shipments()).map(Shipment::path).containsExactly("./db");
    }

    @Test
    void saysWhyItTakesMore() throws ComposeException {
        narrow("web", "db");

        assertThat(diagnostics.all())
                .map(found -> found.key() + ": " + found.message())
                .contains("services.migrate: included, because shop_web depends on it");
    }

    @ParameterizedTest
    @CsvSource({"wbe, web", "'', db"})
    void rejectsAnUnknownService(String name, String nearest) {
        assertThatThrownBy(() -> narrow(name, "db"))
                .isInstanceOfSatisfying(
                        ComposeException.class,
                        e -> assertThat(e.diagnostics())
                                .filteredOn(Diagnostic::isError)
                                .map(Diagnostic::message)
                                .containsExactly("the files have no service \"" + name + "\"; did you mean --service "
                                        + nearest + "?"));
    }

    @ParameterizedTest
    @CsvSource({"db, db", "shop_db, db", "debug, debug"})
    void rejectsAServiceOfTheDeployedProjectAsTheNameOfANewStack(String name, String key) throws Exception {
        clusterHas("shop", "db", "web", "debug");

        assertThatThrownBy(() -> checkName(name, Map.of(), ""))
                .hasMessage(name + " is a service of the stack shop, and as a name it would create a second, complete"
                        + " stack. To deploy only that service, run: skep stack deploy --service " + key
                        + ". For a second stack, omit the name, and set COMPOSE_PROJECT_NAME=" + name);
    }

    @Test
    void findsTheProjectUnderTheNameFromItsVariable() throws Exception {
        clusterHas("production", "db");

        assertThatThrownBy(() -> checkName("db", Map.of("COMPOSE_PROJECT_NAME", "production"), ""))
                .hasMessageStartingWith("db is a service of the stack production");
    }

    @Test
    void acceptsTheNameOfAServiceThatTheDeployedProjectLacks() throws Exception {
        clusterHas("shop", "proxy", "web");

        checkName("db", Map.of(), "");

        assertThat(diagnostics.all()).isEmpty();
    }

    @Test
    void acceptsEveryOtherName() throws Exception {
        clusterHas("shop", "db", "web");
        checkName("staging", Map.of(), "");
        checkName("", Map.of("COMPOSE_PROJECT_NAME", "db"), "");
        checkName("db", Map.of(), "web");
        clusterHas("blog", "db");
        checkName("db", Map.of(), "");

        assertThat(diagnostics.all()).isEmpty();
    }

    @Test
    void warnsIfTheProjectRunsUnderAnotherName() throws Exception {
        clusterHas("staging", "db", "migrate", "web");

        checkName("db", Map.of(), "");

        assertThat(diagnostics.all())
                .map(Diagnostic::message)
                .containsExactly("db is a new stack with all services, beside the stack staging. To deploy only the"
                        + " service db, run: skep stack deploy staging --service db");
    }

    private void clusterHas(String stack, String... keys) throws Exception {
        daemon.respond(
                "/services",
                Stream.of(keys)
                        .map(key -> "{Spec: {Name: %s_%s, Labels: {com.docker.stack.namespace: %s}}}"
                                .formatted(stack, key, stack))
                        .collect(Collectors.joining(", ", "[", "]")));
    }

    private void checkName(String name, Map<String, String> environment, String deployed) throws IOException {
        try (StackApi api = new StackApi(daemon)) {
            ServiceSelection.checkName(api, load(name, environment, List.of()), deployed(deployed), diagnostics);
        }
    }

    private StackModel narrow(String names, String deployed) throws ComposeException {
        List<String> services = List.of(names.split(" ", -1));
        StackModel whole = StackConverter.convert(load("", Map.of(), services), RelativeBinds.SHIP, diagnostics);
        return ServiceSelection.narrow(whole, services, deployed(deployed), diagnostics);
    }

    private static DeployedStack deployed(String keys) {
        return new DeployedStack(
                Stream.of(keys.split(" ", -1))
                        .filter(key -> !key.isEmpty())
                        .collect(Collectors.toMap(key -> "shop_" + key, _ -> JsonView.EMPTY)),
                Set.of());
    }

    private ComposeProject load(String name, Map<String, String> environment, List<String> services)
            throws ComposeException {
        byte[] content = "a".getBytes(UTF_8);
        return ComposeLoader.load(
                new ComposeInput(
                        name,
                        List.of(new ComposeSource("compose.yaml", FILE.getBytes(UTF_8))),
                        new MemoryProjectFiles(Map.of("db.conf", content, "web.conf", content)),
                        List.of(),
                        environment,
                        Set.of(),
                        Set.of()),
                services,
                diagnostics);
    }
}

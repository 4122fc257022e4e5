package io.skep.e2e.stack;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import io.skep.compose.deploy.DeployOptions;
import io.skep.compose.deploy.RegistryLogins;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackChange;
import io.skep.compose.deploy.StackDeployer;
import io.skep.compose.deploy.StackPlan;
import io.skep.compose.deploy.StackPlanner;
import io.skep.compose.file.ComposeException;
import io.skep.compose.file.ComposeInput;
import io.skep.compose.file.ComposeLoader;
import io.skep.compose.file.ComposeSource;
import io.skep.compose.file.Diagnostic;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.LocalProjectFiles;
import io.skep.compose.spec.RelativeBinds;
import io.skep.compose.spec.StackConverter;
import io.skep.compose.spec.StackModel;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import io.skep.http.SocketEngineConnection;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/**
 * Deploys each Compose file below a directory to a drained manager; see {@code bin/trial compose-corpus}. Images are
 * neither pulled nor built.
 */
@Tag("privileged")
@EnabledIfSystemProperty(
        named = "skep.compose.corpus",
        matches = ".+",
        disabledReason = "needs a collection of Compose files; see bin/trial compose-corpus")
class ComposeCorpusTest {
    private static final DeployOptions OPTIONS =
            new DeployOptions(false, DeployOptions.Resolve.NEVER, RegistryLogins.NONE);
    private static final String HOME = "/home/user";

    private enum Outcome {
        REJECTED_BY_COMPOSE,
        DEPLOYS,
        DEPLOYS_WITH_IGNORE,
        NAMES_THE_KEY,
        FAILS
    }

    @Test
    void filesDeployOrNameTheKey() throws IOException {
        Map<Outcome, Integer> counts = new EnumMap<>(Outcome.class);
        try (Lab lab = new Lab("corpus");
                Stream<Path> all = Files.walk(Path.of(System.getProperty("skep.compose.corpus")))) {
            LabHost manager = lab.add(1);
            manager.startWithContainers();
            new LabSwarm(lab).init(manager, "--availability", "drain");
            try (StackApi api = new StackApi(
                    () -> SocketEngineConnection.open(manager.directory().resolve("docker.sock")))) {
                for (Path file :
                        all.filter(ComposeCorpusTest::isComposeFile).sorted().toList()) {
                    Outcome outcome = isValid(file) ? tryOptions(api, file) : Outcome.REJECTED_BY_COMPOSE;
                    System.out.println("compose-corpus: " + outcome + " " + file);
                    counts.merge(outcome, 1, Integer::sum);
                }
            }
        }
        System.out.println("compose-corpus: " + counts);
        counts.remove(Outcome.REJECTED_BY_COMPOSE);
        int valid = counts.values().stream().mapToInt(Integer::intValue).sum();
        assertThat(valid).as("files that Compose accepts").isPositive();
        assertThat(counts.getOrDefault(Outcome.FAILS, 0)).isLessThanOrEqualTo(valid / 20);
    }

    private static boolean isComposeFile(Path file) {
        return file.getFileName().toString().matches(".*compose.*\\.ya?ml");
    }

    private static boolean isValid(Path file) {
        Path compose =
                Path.of(System.getProperty("skep.newer.docker")).resolveSibling("docker-compose/bin/docker-compose");
        return Shell.run(
                                "env",
                                "-i",
                                "HOME=" + HOME,
                                compose.toString(),
                                "-p",
                                "app",
                                "-f",
                                file.toString(),
                                "config",
                                "-q")
                        .status()
                == 0;
    }

    /** Adds the options that the errors suggest, as a user would. */
    private static Outcome tryOptions(StackApi api, Path file) throws IOException {
        Set<String> ignored = new HashSet<>();
        List<Diagnostic> errors = List.of();
        for (Outcome outcome : List.of(Outcome.DEPLOYS, Outcome.DEPLOYS_WITH_IGNORE)) {
            if (outcome == Outcome.DEPLOYS_WITH_IGNORE) {
                errors.forEach(error -> System.out.println("compose-corpus:   " + error));
                errors.stream()
                        .filter(error -> error.severity() == Diagnostic.Severity.UNSUPPORTED)
                        .forEach(error -> ignored.add(error.key()));
            }
            try {
                return deploysAndThenIsUpToDate(api, convert(file, ignored)) ? outcome : Outcome.FAILS;
            } catch (ComposeException e) {
                errors = e.diagnostics().stream()
                        .filter(found -> found.severity() != Diagnostic.Severity.NOTE)
                        .toList();
            }
        }
        // An error about a whole service names no key.
        return errors.stream().allMatch(error -> error.key().matches("[^.]+\\.[^.]+\\..+"))
                ? Outcome.NAMES_THE_KEY
                : Outcome.FAILS;
    }

    private static StackModel convert(Path file, Set<String> ignored) throws IOException {
        ComposeInput input = new ComposeInput(
                "app",
                List.of(new ComposeSource(file.getFileName().toString(), Files.readAllBytes(file))),
                new LocalProjectFiles(file.resolveSibling(".")),
                List.of(),
                Map.of("HOME", HOME),
                Set.of(),
                ignored);
        Diagnostics diagnostics = new Diagnostics();
        return StackConverter.convert(ComposeLoader.load(input, diagnostics), RelativeBinds.SHIP, diagnostics);
    }

    private static boolean deploysAndThenIsUpToDate(StackApi api, StackModel stack) throws IOException {
        try {
            // Compose needs external networks to exist, too.
            for (StackModel.Network network : stack.networks()) {
                if (network.external()) {
                    api.post("/networks/create", Map.of("Name", network.name(), "Driver", "overlay"));
                }
            }
            new StackDeployer(api, _ -> {}).apply(plan(api, stack));
            return plan(api, stack).changes().stream()
                    .allMatch(change -> change.action() == StackChange.Action.UNCHANGED);
        } finally {
            for (String kind : List.of("/services", "/secrets", "/configs", "/networks")) {
                for (JsonView object : api.get(kind).list()) {
                    if (!object.flag("Ingress") && !object.text("Scope").equals("local")) {
                        api.delete(kind + "/" + object.text("ID") + object.text("Id"));
                    }
                }
            }
        }
    }

    private static StackPlan plan(StackApi api, StackModel stack) throws IOException {
        return new StackPlanner(api, stack, OPTIONS, new Diagnostics()).planBeforeBuilds();
    }
}

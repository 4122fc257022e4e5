package io.skep.e2e.stack;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/**
 * Starts each project below a directory with {@code docker compose up} on a Docker Engine, and with {@code skep stack
 * deploy} and no flags on two nodes. Compares what the containers and their clients see; see {@code bin/trial
 * compose-corpus}.
 */
@Tag("privileged")
@EnabledIfSystemProperty(
        named = "skep.compose.apps",
        matches = ".+",
        disabledReason = "needs the Compose projects of real applications; see bin/trial compose-corpus")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ComposeUpComparisonTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(20);
    private static final int DIFFERENCES_SHOWN_MAX = 30;
    private static final String OVERRIDE = "stand-in.yaml";
    private static final String SKEP = System.getProperty("skep.home") + "/bin/skep";
    private static final String COMPOSE = Path.of(System.getProperty("skep.newer.docker", ""))
            .resolveSibling("docker-compose/bin/docker-compose")
            .toString();

    /** Leaves a file in each writable directory, to show which services share it. */
    private static final String MARK =
            "name=$1; shift; for t; do [ ! -d \"$t\" ] || touch \"$t/.from-$name\"; done 2>/dev/null; true";

    /** Takes the names to try as one argument, and then the targets of the mounts. */
    private static final String OBSERVE = """
            for n in $1; do
              timeout 20 nc "${n%:*}" "${n##*:}" </dev/null 2>/dev/null && echo "reaches $n" &
            done
            wait
            shift
            for t; do
              echo "mount $t $(awk -v t="$(readlink -f "$t")" '$2 == t {m = substr($4, 1, 2)} END {print m}' /proc/mounts)"
              find "$t" -name .git -prune -o -name '.from-*' -print -o -exec stat -c 'entry %N %F %a' {} +
              find "$t" -name .git -prune -o -type f ! -name '.from-*' -exec md5sum {} +
            done
            true
            """;

    private Lab lab;
    private LabHost manager;
    private LabHost docker;

    /** A copy of a project, with its override file, for the engine of one host. */
    private record Copy(String name, Path directory, String file, LabHost host) {
        Shell.Result run(String... command) {
            List<String> all = new ArrayList<>(List.of("env", "--chdir", directory.toString()));
            all.addAll(List.of(command));
            return Shell.run(TIMEOUT, Map.of("DOCKER_HOST", host.socket(), "HOME", "/home/user"), all);
        }

        Shell.Result stack(String subcommand) {
            return run(SKEP, "stack", subcommand, name, "-c", file, "-c", OVERRIDE);
        }

        Shell.Result compose(String... arguments) {
            return run(Stream.concat(Stream.of(COMPOSE, "-p", name, "-f", file, "-f", OVERRIDE), Stream.of(arguments))
                    .toArray(String[]::new));
        }
    }

    @BeforeAll
    void start() {
        lab = new Lab("upcmp");
        manager = lab.add(1);
        LabHost worker = lab.add(2);
        docker = lab.addNewerDocker(3);
        Path image = lab.image();
        lab.hosts().parallelStream().forEach(host -> {
            // Both directories are private to the host. Docker needs shared mounts for a bind of the root directory.
            host.exec(
                            "sh",
                            "-ec",
                            "mount -t tmpfs tmpfs $0; touch /run/docker.sock; mount --make-rshared /",
                            StandInProject.PRIVATE_DIRECTORY)
                    .expect();
            if (host.equals(docker)) {
                host.start(EngineKind.DOCKER);
            } else {
                host.startWithContainers(List.of("env", "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=1"));
            }
            host.load(image);
        });
        LabSwarm swarm = new LabSwarm(lab);
        swarm.init(manager, "--dispatcher-heartbeat", "30s");
        swarm.join(worker, "worker");
    }

    @AfterAll
    void close() {
        lab.close();
    }

    @Test
    void projectsGiveWhatComposeGives() throws IOException {
        List<Path> projects;
        try (Stream<Path> all = Files.list(Path.of(System.getProperty("skep.compose.apps")))) {
            projects = all.filter(Files::isDirectory).sorted().toList();
        }
        int same = 0;
        for (Path project : projects) {
            List<String> differences = compare(project);
            same += differences.isEmpty() ? 1 : 0;
            differences.stream().limit(DIFFERENCES_SHOWN_MAX).forEach(line -> report("  " + line));
        }
        report(same + " of " + projects.size() + " projects need no flag and are the same");
        assertThat(projects).isNotEmpty();
        assertThat(same * 10).isGreaterThanOrEqualTo(projects.size() * 9);
    }

    private static void report(String line) {
        System.out.println("compose-corpus: " + line);
    }

    private List<String> compare(Path source) throws IOException {
        // Compose's containers write to the project directory, so each engine gets its own.
        Copy forDocker = copy(source, docker);
        Copy forSkep = copy(source, manager);
        StandInProject project = new StandInProject(JsonView.read(forDocker
                .run(COMPOSE, "-p", forDocker.name(), "-f", forDocker.file(), "config", "--format", "json")
                .expect()
                .getBytes(UTF_8)));
        for (String path : project.systemPaths()) {
            lab.hosts()
                    .forEach(host -> host.exec("mkdir", "-p", StandInProject.PRIVATE_DIRECTORY + path)
                            .expect());
        }
        String override = project.override(
                forDocker.directory(),
                path -> lab.hosts().stream()
                        .allMatch(host -> host.exec("test", "-e", path).status() == 0));
        for (Copy copy : List.of(forDocker, forSkep)) {
            Files.writeString(copy.directory().resolve(OVERRIDE), override);
        }
        CompletableFuture<Set<String>> up =
                CompletableFuture.supplyAsync(() -> withCompose(forDocker, project), Thread::startVirtualThread);
        Set<String> actual = withSkep(forSkep, project);
        Set<String> expected = up.join();
        List<String> differences = new ArrayList<>();
        actual.stream().filter(fact -> !expected.contains(fact)).forEach(fact -> differences.add("only Skep: " + fact));
        expected.stream()
                .filter(fact -> !actual.contains(fact))
                .forEach(fact -> differences.add("only Compose: " + fact));
        report("%s: %s (%d services, %d observations)"
                .formatted(
                        forSkep.name(),
                        differences.isEmpty() ? "same" : "differs",
                        project.runningServices().size(),
                        expected.size()));
        return differences;
    }

    private static Copy copy(Path source, LabHost host) throws IOException {
        String name = String.valueOf(source.getFileName());
        Path directory =
                Files.createDirectories(host.directory().resolve("projects")).resolve(name);
        Shell.run("cp", "-a", source + "/.", directory.toString()).expect();
        assertThat(Shell.run("find", directory.toString(), "-type", "l", "-exec", "realpath", "-m", "{}", "+")
                        .lines())
                .as("the symbolic links of " + source + " must stay in the project, or containers could write outside")
                .allMatch(target -> Path.of(target).startsWith(directory));
        String file = Stream.of("compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml")
                .filter(each -> Files.exists(directory.resolve(each)))
                .findFirst()
                .orElseThrow(() -> new IOException(source + " has no Compose file"));
        return new Copy(name, directory, file, host);
    }

    private Set<String> withSkep(Copy copy, StandInProject project) {
        try {
            // The keys that the override file removes must be accepted, too.
            copy.run(SKEP, "stack", "config", copy.name(), "-c", copy.file()).expect();
            project.external("networks").forEach(name -> manager.docker("network", "create", "-d", "overlay", name));
            copy.stack("deploy").expect();
            assertThat(copy.stack("diff").expect()).endsWith("is up to date.");
            List<String> tasks = manager.docker(
                            "stack",
                            "ps",
                            "--filter",
                            "desired-state=running",
                            "--no-trunc",
                            "--format",
                            "{{.Name}}.{{.ID}}",
                            copy.name())
                    .lines();
            return observe(project, manager, key -> first(tasks, copy.name() + "_" + key.replace('.', '-') + "."));
        } catch (AssertionError e) {
            return Set.of("skep failed: " + e.getMessage());
        } finally {
            Shell.Result removed = copy.run(SKEP, "stack", "rm", copy.name());
            if (!removed.err().contains("not found")) {
                removed.expect();
            }
        }
    }

    private Set<String> withCompose(Copy copy, StandInProject project) {
        try {
            project.external("networks").forEach(name -> docker.docker("network", "create", name));
            project.external("volumes").forEach(name -> docker.docker("volume", "create", name));
            copy.compose("--progress", "quiet", "up", "--detach").expect();
            List<String> containers = docker.docker(
                            "ps", "--format", "{{.Label \"com.docker.compose.service\"}} {{.ID}}")
                    .lines();
            return observe(project, docker, key -> first(containers, key + " ").substring(key.length() + 1));
        } catch (AssertionError e) {
            return Set.of("docker compose failed: " + e.getMessage());
        } finally {
            copy.compose("down", "--volumes", "--timeout", "0").expect();
        }
    }

    private static String first(List<String> lines, String prefix) {
        return lines.stream()
                .filter(line -> line.startsWith(prefix))
                .findFirst()
                .orElseThrow(() -> new AssertionError("no running container of " + prefix));
    }

    private static Set<String> observe(StandInProject project, LabHost host, UnaryOperator<String> containerOf) {
        List<String> services = project.runningServices();
        for (String key : services) {
            if (!project.targets(key).isEmpty()) {
                exec(host, containerOf.apply(key), MARK, key, project.targets(key));
            }
        }
        String names = String.join(" ", project.names());
        Set<String> facts = new TreeSet<>();
        for (String key : services) {
            exec(host, containerOf.apply(key), OBSERVE, names, project.targets(key))
                    .forEach(fact -> facts.add(key + ": " + fact));
        }
        for (String port : project.ports()) {
            if (host.exec(curl("127.0.0.1", port)).status() == 0) {
                facts.add("port " + port + " answers on loopback");
            }
            if (Shell.run(curl(host.address(), port)).status() == 0) {
                facts.add("port " + port + " answers on the LAN");
            }
        }
        return facts;
    }

    private static String[] curl(String address, String port) {
        return new String[] {"curl", "--silent", "--noproxy", "*", "--max-time", "5", "http://" + address + ":" + port};
    }

    private static List<String> exec(LabHost host, String container, String script, String first, List<String> others) {
        List<String> command = new ArrayList<>(
                List.of("exec", "--user", "0", "--workdir", "/", container, "/bin/sh", "-c", script, "sh", first));
        command.addAll(others);
        return host.docker(command.toArray(String[]::new)).lines();
    }
}

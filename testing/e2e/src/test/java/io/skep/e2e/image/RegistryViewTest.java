package io.skep.e2e.image;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.image.RegistryScenario.Case;
import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Compares what mocks of Docker Hub, ghcr.io and quay.io see of dockerd and of Skep, and what the two tell their
 * clients. The stated differences are in {@code src/test/data/registry/differences}.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class RegistryViewTest {
    private static final Path DIFFERENCES =
            Path.of(System.getProperty("skep.home"), "testing/e2e/src/test/data/registry/differences");

    private final Lab lab = new Lab("rview");
    private final LabHost docker = lab.addNewerDocker(1);
    private final LabHost skep = lab.add(2);
    private Map<String, Case> ofDocker;
    private Map<String, Case> ofSkep;

    @BeforeAll
    void record() throws Exception {
        try (PublicRegistries registries = new PublicRegistries(lab);
                ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor()) {
            Future<Map<String, Case>> expected = executor.submit(() -> {
                docker.start(registries.attach(docker), EngineKind.DOCKER);
                return record(registries, docker);
            });
            skep.startWithContainers(registries.attach(skep));
            ofSkep = record(registries, skep);
            ofDocker = expected.get();
        }
    }

    private static Map<String, Case> record(PublicRegistries registries, LabHost host) throws IOException {
        Map<String, Case> cases = new LinkedHashMap<>();
        for (RegistryProfile profile : RegistryProfile.values()) {
            cases.putAll(new RegistryScenario(registries, host, profile).run());
        }
        return cases;
    }

    @AfterAll
    void close() {
        lab.close();
    }

    @Test
    void eachDifferenceHasAReason() throws IOException {
        List<String> differences = new ArrayList<>();
        ofDocker.forEach((name, each) -> {
            RegistryRecording expected = each.recording();
            RegistryRecording actual = ofSkep.getOrDefault(name, each).recording();
            expected.without(actual).forEach(fact -> differences.add(name + " docker " + fact));
            actual.without(expected).forEach(fact -> differences.add(name + " skep " + fact));
        });
        List<String> stated = Files.readAllLines(DIFFERENCES).stream()
                .filter(line -> !line.isBlank() && !line.startsWith("#"))
                .toList();

        assertThat(ofSkep).containsOnlyKeys(ofDocker.keySet());
        assertThat(String.join(
                        "\n",
                        differences.stream()
                                .filter(line -> stated.stream().noneMatch(line::matches))
                                .toList()))
                .as("differences without a reason in %s", DIFFERENCES)
                .isEmpty();
        assertThat(stated.stream().filter(each -> differences.stream().noneMatch(line -> line.matches(each))))
                .as("entries of %s that no longer apply", DIFFERENCES)
                .isEmpty();
    }

    @Test
    void succeedsOrShowsTheRegistrysReason() {
        ofSkep.forEach((name, each) -> {
            String outcome = each.recording().outcome();
            if (each.reason().isEmpty()) {
                assertThat(outcome).as(name).isEqualTo("200");
            } else {
                assertThat(outcome).as(name).contains(each.reason());
            }
        });
    }

    @Test
    void suggestsLogoutOnlyWhereItCanHelp() {
        ofSkep.forEach((name, each) -> assertThat(each.recording().outcome().contains("docker logout"))
                .as("%s: %s", name, each.recording().outcome())
                .isEqualTo(name.matches(".* (pull|resolve)-(wrong-.*|expired)")));
    }

    /** From a pipe, zstd cannot shrink the window to the size of the input. */
    @ParameterizedTest
    @ValueSource(strings = {"zstd --long=27", "zstd --long=29", "pzstd", "zstd --long=30"})
    void loadsZstdArchivesAsDockerDoes(String compressor) {
        Path archive = lab.state().resolve("image.tar.zst");
        Shell.run(
                        "sh",
                        "-c",
                        "cat \"$0\" | " + compressor + " -q >\"$1\"",
                        lab.image().toString(),
                        archive.toString())
                .expect();

        Shell.Result expected = docker.docker("load", "-q", "-i", archive.toString());
        Shell.Result actual = skep.docker("load", "-q", "-i", archive.toString());

        if (compressor.endsWith("=30")) {
            assertThat(expected.expectFailure()).contains("window size exceeded");
            assertThat(actual.expectFailure()).contains("the window is larger than 512 MiB");
        } else {
            assertThat(actual.lines()).containsExactlyInAnyOrderElementsOf(expected.lines());
            assertThat(skep.docker("run", "--rm", "--network=none", "bb:1", "echo", "loaded")
                            .expect())
                    .isEqualTo("loaded");
            skep.docker("rmi", "bb:1", "bb:2", "bb:latest").expect();
        }
    }
}

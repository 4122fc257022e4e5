package io.skep.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.NodeConditions;
import io.skep.common.image.RegistrySettings;
import io.skep.common.network.NetworkSettings;
import io.skep.containerd.Tar;
import io.skep.engine.container.Container;
import io.skep.engine.container.TestEngine;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.PortBindings;
import io.skep.linux.AtomicFiles;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The engine lifecycle with a managed and with an external containerd. */
@Timeout(120)
@Tag("privileged")
final class EngineTest {
    private Path directory;

    @BeforeEach
    void createDirectory() throws IOException {
        directory = Files.createTempDirectory(Path.of("/var/tmp"), "skep-engine-test");
    }

    @AfterEach
    void deleteDirectory() throws IOException {
        AtomicFiles.deleteTree(directory);
    }

    private EngineSettings settings(String name, String containerd) {
        return settings(name, containerd, "runc");
    }

    private EngineSettings settings(String name, String containerd, String runtime) {
        return new EngineSettings(
                directory.resolve(name).resolve("data"),
                directory.resolve(name).resolve("run"),
                containerd,
                Map.of("runc", runtime),
                "runc",
                "",
                RegistrySettings.DEFAULT,
                NetworkSettings.DEFAULT,
                HostConfig.getDefaultInstance(),
                EngineSettings.BUILD_CACHE_BYTES,
                Optional.empty(),
                List.of());
    }

    @Test
    void usesManagedOrExternalContainerd() throws Exception {
        try (Engine own = new Engine(settings("own", ""), new NodeConditions(InstantSource.system()))) {
            assertThat(own.containers().all()).isEmpty();
            String socket =
                    directory.resolve("own/run/containerd/containerd.sock").toString();
            try (Engine guest =
                    new Engine(settings("guest", "unix://" + socket), new NodeConditions(InstantSource.system()))) {
                assertThat(guest.containers().all()).isEmpty();
            }
            assertThat(own.containers().all()).isEmpty();
        }
    }

    @Test
    void startsAlthoughRuntimeVersionHangs() throws Exception {
        Path runtime = Files.writeString(directory.resolve("hanging-runtime"), "#!/bin/sh\nexec sleep 300\n");
        Files.setAttribute(runtime, "unix:mode", 0700);
        try (Engine engine =
                new Engine(settings("hanging", "", runtime.toString()), new NodeConditions(InstantSource.system()))) {
            assertThat(engine.containers().all()).isEmpty();
        }
    }

    @Test
    void leavesHostUnchanged() throws Exception {
        String group = "/" + directory.getFileName();
        HostSnapshot before = HostSnapshot.of(group);
        EngineSettings usual = settings("passing", "");
        try (Engine engine = new Engine(
                new EngineSettings(
                        usual.dataRoot(),
                        usual.execRoot(),
                        "",
                        usual.runtimes(),
                        usual.defaultRuntime(),
                        group,
                        usual.registries(),
                        usual.networks(),
                        usual.containers(),
                        usual.buildCacheBytes(),
                        usual.sharedVolumeRoot(),
                        usual.cdiSpecDirectories()),
                new NodeConditions(InstantSource.system()))) {
            byte[] root = new Tar()
                    .directory("bin")
                    .executable("bin/busybox", Files.readAllBytes(Path.of("/bin/busybox")))
                    .bytes();
            engine.images().importFiles(new ByteArrayInputStream(root), "bb", "latest", "", List.of(), "");
            Container container = engine.containers()
                    .create(
                            "passing",
                            TestEngine.createRequest(
                                    HostConfig.newBuilder()
                                            .putPortBindings("80/tcp", PortBindings.getDefaultInstance())
                                            .build(),
                                    "/bin/busybox",
                                    "sleep",
                                    "1000"),
                            "");
            container.start();
            assertThat(HostSnapshot.of(group).addedSince(before).keySet())
                    .contains("mounts", "shims", "links", "addresses", "routes", "packet filter", "control groups");
            engine.containers().remove(container, true, true);
        }
        assertThat(HostSnapshot.of(group).addedSince(before)).isEmpty();
    }

    @Test
    void missingContainerdErrorSuggestsFix() {
        String socket = directory.resolve("none.sock").toString();
        assertThatThrownBy(
                        () -> new Engine(settings("lost", socket), new NodeConditions(InstantSource.system())).close())
                .hasMessage(
                        "containerd socket " + socket + " not found: start containerd, or remove \"containerd\" from"
                                + " daemon.json so that skepd starts its own");
    }
}

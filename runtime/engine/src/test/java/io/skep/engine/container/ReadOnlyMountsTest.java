package io.skep.engine.container;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.engine.file.HostMounts;
import io.skep.engine.record.BindOptions;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.Mount;
import io.skep.engine.record.VolumeOptions;
import io.skep.engine.runtime.Runtimes;
import io.skep.linux.LinuxFiles;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Read-only mounts with each runtime. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(120)
@Tag("privileged")
final class ReadOnlyMountsTest {
    /** Ignores rro, as crun did before 1.4. */
    private static final String OLD = """
            #!/bin/sh
            [ "$1" != --version ] || exec echo crun version 0.17
            case " $* " in *" create "*) sed -i 's/"rro",//g' config.json ;; esac
            exec crun "$@"
            """;

    /** Has a name of its own and passes the commands on, as NVIDIA's runtime does. */
    private static final String WRAPPER = """
            #!/bin/sh
            [ "$1" != --version ] || exec echo wrapper version 1.0
            exec runc "$@"
            """;

    private TestEngine engine;

    @BeforeAll
    void start() throws Exception {
        engine = new TestEngine();
        engine.runtimes = new Runtimes(
                Map.of(
                        "runc",
                        "runc",
                        "crun",
                        "crun",
                        "old",
                        script("old", OLD),
                        "wrapper",
                        script("wrapper", WRAPPER)),
                "crun",
                Runtimes.CALL_TIMEOUT);
        engine.restart();
    }

    private String script(String name, String text) throws IOException {
        Path file = Files.writeString(engine.fixture.directory.resolve(name), text);
        return Files.setAttribute(file, "unix:mode", 0700).toString();
    }

    @AfterAll
    void stop() throws IOException {
        engine.close();
    }

    private List<String> run(HostConfig.Builder host, String script) throws Exception {
        return engine.run(TestEngine.createRequest(host.build(), "sh", "-c", script));
    }

    private static String write(String paths) {
        return "for path in " + paths + "; do (: >>$path) 2>/dev/null && echo written || echo refused; done";
    }

    @ParameterizedTest
    @ValueSource(strings = {"crun", "runc", "old", "wrapper"})
    void mountsFilesAndSockets(String runtime) throws Exception {
        Path directory = Files.createTempDirectory(engine.fixture.directory, "");
        Path file = Files.writeString(directory.resolve("f"), "bound\n");
        try (ServerSocketChannel socket = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
            socket.bind(UnixDomainSocketAddress.of(directory.resolve("s")));
        }
        run(HostConfig.newBuilder().addBinds("seeded:/data"), "true");
        HostConfig.Builder host = HostConfig.newBuilder()
                .setRuntime(runtime)
                .addBinds(file + ":/file:ro")
                .addBinds(directory.resolve("s") + ":/socket:ro")
                .addBinds("seeded:/volume:ro")
                .addMounts(Mount.newBuilder()
                        .setType("volume")
                        .setSource("seeded")
                        .setTarget("/part")
                        .setReadOnly(true)
                        .setVolumeOptions(VolumeOptions.newBuilder().setSubpath("seed")));

        assertThat(run(host, "test -S /socket && cat /file /part; " + write("/file /part /volume/seed /tmp/free")))
                .containsExactly("bound", "from the image", "refused", "refused", "refused", "written");
    }

    @ParameterizedTest
    @CsvSource({"crun, refused", "runc, refused", "wrapper, refused", "old, written"})
    void protectsSubmountsWhereTheRuntimeCan(String runtime, String submount) throws Exception {
        Path directory = Files.createTempDirectory(engine.fixture.directory, "");
        Path below = Files.createDirectory(directory.resolve("below"));
        LinuxFiles.mount("below", below, "tmpfs", 0, "");
        try {
            HostConfig.Builder host =
                    HostConfig.newBuilder().setRuntime(runtime).addBinds(directory + ":/p:ro");
            assertThat(run(host, write("/p/new /p/below/new"))).containsExactly("refused", submount);
        } finally {
            LinuxFiles.unmount(below, LinuxFiles.MNT_DETACH);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"crun", "runc"})
    void keepsTheRestrictionsOfTheSource(String runtime) throws Exception {
        Path directory = Files.createTempDirectory(engine.fixture.directory, "");
        HostMounts.mount("tmpfs", directory, "tmpfs", List.of("nosuid", "nodev", "noexec"));
        try {
            Path file = Files.createFile(directory.resolve("file"));
            HostConfig.Builder host = HostConfig.newBuilder()
                    .setRuntime(runtime)
                    .addAllBinds(List.of(directory + ":/m1", directory + ":/m2:ro", file + ":/m3:ro"));
            String options = "grep -o ' /m. tmpfs r[ow],[a-z,]*relatime' /proc/mounts";
            assertThat(run(host, options))
                    .containsExactly(
                            "/m1 tmpfs rw,nosuid,nodev,noexec,relatime",
                            "/m2 tmpfs ro,nosuid,nodev,noexec,relatime",
                            "/m3 tmpfs ro,nosuid,nodev,noexec,relatime");

            HostMounts.mount("", directory, "", List.of("remount", "bind", "ro"));
            assertThat(run(host, write("/m1/new"))).containsExactly("refused");
        } finally {
            LinuxFiles.unmount(directory, LinuxFiles.MNT_DETACH);
        }
    }

    @Test
    void forcedRecursionNeedsARuntimeThatHasIt() throws Exception {
        HostConfig.Builder host = HostConfig.newBuilder()
                .addMounts(Mount.newBuilder()
                        .setType("bind")
                        .setSource(Files.createTempDirectory(engine.fixture.directory, "")
                                .toString())
                        .setTarget("/p")
                        .setReadOnly(true)
                        .setBindOptions(BindOptions.newBuilder().setReadOnlyForceRecursive(true)));

        assertThat(run(host.setRuntime("crun"), write("/p/new"))).containsExactly("refused");
        assertThatThrownBy(() -> run(host.setRuntime("old"), "true"))
                .hasMessageStartingWith("ReadOnlyForceRecursive is not supported by runtime old: use runc 1.1");
    }
}

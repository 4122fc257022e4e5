package io.skep.engine.container;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.EngineException;
import io.skep.containerd.Tar;
import io.skep.engine.container.ContainerFiles.PathStat;
import io.skep.engine.record.Config;
import io.skep.engine.record.ContainerStats;
import io.skep.engine.record.FileChange;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.ProcessList;
import io.skep.linux.FileNames;
import io.skep.linux.LinuxFiles;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Files, processes and statistics of real containers. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(120)
@Tag("privileged")
final class ContainerFilesTest {
    private TestEngine engine;

    @BeforeAll
    void startContainerd() throws Exception {
        engine = new TestEngine();
    }

    @AfterAll
    void stopContainerd() throws IOException {
        engine.close();
    }

    @AfterEach
    void removeContainers() throws Exception {
        engine.clear();
        assertThat(engine.fixture.directory.resolve("mounts/roots"))
                .satisfiesAnyOf(
                        directory -> assertThat(directory).doesNotExist(),
                        directory -> assertThat(directory).isEmptyDirectory());
    }

    /** Maps each archive entry to its content, or to a description of its type. */
    private static Map<String, String> entries(byte[] archive) throws IOException {
        Map<String, String> all = new TreeMap<>();
        try (TarArchiveInputStream tar = new TarArchiveInputStream(new ByteArrayInputStream(archive))) {
            TarArchiveEntry entry;
            while ((entry = tar.getNextEntry()) != null) {
                all.put(
                        entry.getName(),
                        entry.isDirectory()
                                ? "folder"
                                : entry.isSymbolicLink()
                                        ? "-> " + entry.getLinkName()
                                        : entry.isLink()
                                                ? "= " + entry.getLinkName()
                                                : new String(tar.readAllBytes(), StandardCharsets.UTF_8));
            }
        }
        return all;
    }

    private static byte[] program(Path directory, byte[] input, String... command) throws Exception {
        Path given = Files.write(Files.createTempFile("given", ""), input);
        Process process = new ProcessBuilder(command)
                .directory(directory.toFile())
                .redirectInput(given.toFile())
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        byte[] said = process.getInputStream().readAllBytes();
        assertThat(process.waitFor()).isZero();
        Files.delete(given);
        return said;
    }

    /** Lists a directory, decoding names losslessly. */
    private static List<String> names(Path directory) throws IOException {
        try (var files = Files.list(directory)) {
            return files.map(file -> FileNames.decode(file.getFileName()))
                    .sorted()
                    .toList();
        }
    }

    @Test
    void preservesNamesAndCapabilitiesExactly(@TempDir Path directory) throws Exception {
        String latin = FileNames.decode(new byte[] {'g', 'r', (byte) 0xfc, 'n'});
        List<String> names = Stream.of(latin, latin.repeat(50), "grün", "蜂".repeat(60), "a?b", "plain")
                .sorted()
                .toList();
        byte[] capability = {1, 0, 0, 2, (byte) 0xff, (byte) 0x80, 0, 0, (byte) 0xc3, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0};
        Path from = Files.createDirectory(directory.resolve("from"));
        for (String name : names) {
            Path file = Files.writeString(from.resolve(FileNames.path(name)), name.equals("a?b") ? "" : "text");
            LinuxFiles.setExtendedAttribute(file, "security.capability", capability);
        }
        Files.createSymbolicLink(from.resolve("zlink"), FileNames.path(latin));
        List<String> all = names(from);
        Map<String, String> packers = Map.of("gnu", "zstd", "pax", "xz", "posix", "bzip2", "oldgnu", "gzip");
        for (Map.Entry<String, String> each : packers.entrySet()) {
            Container container = engine.containers().create("", TestEngine.createRequest("sleep", "1000"), "");
            boolean keepsCapabilities = each.getKey().endsWith("x");
            byte[] tar = program(
                    from,
                    new byte[0],
                    "tar",
                    "-c",
                    keepsCapabilities ? "--xattrs-include=*" : "--no-xattrs",
                    "--format=" + each.getKey(),
                    ".");
            byte[] packed = program(from, tar, each.getValue(), "-c");
            container.files().write("/home", new ByteArrayInputStream(packed), false, false);
            if (each.getKey().equals("pax")) {
                container.start();
            }
            Path to = Files.createDirectory(directory.resolve(each.getKey()));
            program(to, read(container, "/home/"), "tar", "-x", "--xattrs", "--xattrs-include=*");
            assertThat(names(to.resolve("home"))).isEqualTo(all);
            assertThat(FileNames.decode(Files.readSymbolicLink(to.resolve("home/zlink"))))
                    .isEqualTo(latin);
            if (keepsCapabilities) {
                Path file = to.resolve("home").resolve(FileNames.path(latin));
                assertThat(LinuxFiles.extendedAttribute(file, "security.capability"))
                        .isEqualTo(capability);
            }
            assertThat(entries(read(container, "/home/" + latin)).values()).containsExactly("text");
            ByteArrayOutputStream exported = new ByteArrayOutputStream();
            container.files().export(exported);
            program(to, exported.toByteArray(), "tar", "-x", "--wildcards", "home/*");
            assertThat(names(to.resolve("home"))).isEqualTo(all);
            assertThat(container.files().changes())
                    .extracting(FileChange::getPath)
                    .contains("/home/" + latin);
        }
    }

    @Test
    void rejectsInvalidArchivesAndKernelFiles() throws Exception {
        Container container = engine.startSleeper(HostConfig.getDefaultInstance());
        byte[] text = "this is no archive\n".repeat(100).getBytes(StandardCharsets.UTF_8);
        assertThatThrownBy(() -> container.files().write("/tmp", new ByteArrayInputStream(text), false, false))
                .isInstanceOf(EngineException.class);
        assertThatThrownBy(() -> container.files().write("/tmp", new ByteArrayInputStream(text, 0, 40), false, false))
                .isInstanceOf(EngineException.class);
        container.files().write("/tmp", InputStream.nullInputStream(), false, false);
        for (String file : List.of("/proc/version", "/sys/kernel/mm/transparent_hugepage/enabled")) {
            assertThatThrownBy(() -> read(container, file))
                    .hasMessage("Could not find the file " + file + " in container " + container.id());
        }
    }

    private static byte[] read(Container container, String path) throws Exception {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        container.files().read(path, (stat, source) -> source.writeTo(out));
        return out.toByteArray();
    }

    private static void write(Container container, String path, byte[] archive) {
        container.files().write(path, new ByteArrayInputStream(archive), true, false);
    }

    private Container started(HostConfig host, String script) throws Exception {
        Container container = engine.containers()
                .create("", TestEngine.createRequest(host, "sh", "-c", script + "; echo done; sleep 100000"), "");
        container.start();
        TestEngine.awaitLine(container, "done");
        return container;
    }

    private static void kill(Container container) throws Exception {
        container.kill("KILL");
        container.waitFor("not-running").get(60, TimeUnit.SECONDS);
    }

    @Test
    void copiesInAsContainerUserOnRequest() throws Exception {
        Config config = Config.newBuilder()
                .setUser("bee")
                .addAllCmd(List.of("stat", "-c", "%u:%g", "/home/asked", "/home/plain"))
                .build();
        Container container =
                engine.containers().create("", TestEngine.createRequest(HostConfig.getDefaultInstance(), config), "");
        byte[] asked = new Tar().file("asked", "").bytes();
        container.files().write("/home", new ByteArrayInputStream(asked), true, true);
        write(container, "/home", new Tar().file("plain", "").bytes());
        container.start();
        container.waitFor("not-running").get(60, TimeUnit.SECONDS);
        assertThat(TestEngine.log(container)).containsExactly("1234:2345", "0:0");
    }

    @Test
    void copiesFilesOfRunningAndStoppedContainers() throws Exception {
        Container container = started(
                HostConfig.newBuilder().addBinds("kept:/vol").build(),
                "mkdir -p /a/b; echo one > /a/f; ln -s ../f /a/b/l; ln /a/f /a/h; chmod 4750 /a/f; echo two > /vol/v;"
                        + " mkdir /a/empty");
        Map<String, String> wanted = Map.of(
                "a/",
                "folder",
                "a/b/",
                "folder",
                "a/b/l",
                "-> ../f",
                "a/f",
                "one\n",
                "a/h",
                "= a/f",
                "a/empty/",
                "folder");
        assertThat(entries(read(container, "/a"))).isEqualTo(wanted);
        PathStat stat = container.files().stat("/a/f");
        assertThat(stat.name()).isEqualTo("f");
        assertThat(stat.sizeBytes()).isEqualTo(4);
        assertThat(stat.mode()).isEqualTo(1L << 23 | 0750);
        assertThat(container.files().stat("/a/b/l").linkTarget()).isEqualTo("/a/f");
        write(
                container,
                "/a/b",
                new Tar().directory("in").file("in/new", "three\n").bytes());
        kill(container);
        assertThat(entries(read(container, "/a/b/in"))).containsEntry("in/new", "three\n");
        assertThat(entries(read(container, "/vol/v"))).containsEntry("v", "two\n");
        write(container, "/vol", new Tar().file("w", "four\n").bytes());
        assertThat(Path.of(engine.instance.volumes.require("kept").getMountpoint())
                        .resolve("w"))
                .hasContent("four\n");
        assertThatThrownBy(() -> container.files().stat("/no/where"))
                .hasMessage("Could not find the file /no/where in container " + container.id());
        assertThatThrownBy(
                        () -> write(container, "/a/f", new Tar().file("x", "").bytes()))
                .hasMessage("extraction point is not a directory");
        assertThatThrownBy(() -> write(container, "/a", new Tar().file("b", "").bytes()))
                .hasMessage("cannot overwrite directory \"b\" with non-directory \"b\"");
    }

    @Test
    void symlinksCannotEscapeContainer() throws Exception {
        Path outside = Files.createDirectories(engine.fixture.directory.resolve("outside"));
        Files.writeString(outside.resolve("secret"), "of the host\n");
        Container container = started(
                HostConfig.getDefaultInstance(),
                "ln -s " + outside + " /absolute; ln -s ../../../../../../../.." + outside
                        + " /up; ln -s /proc/1/root/.. /root-link");
        for (boolean running : new boolean[] {true, false}) {
            for (String link : List.of("/absolute", "/up", "/root-link" + outside)) {
                assertThatThrownBy(() -> read(container, link + "/secret"))
                        .hasMessageContaining("Could not find the file");
                assertThatThrownBy(() ->
                                write(container, link, new Tar().file("x", "y").bytes()))
                        .hasMessageContaining("Could not find the file");
            }
            assertThatThrownBy(() -> write(
                            container, "/tmp", new Tar().file("../../x", "y").bytes()))
                    .hasMessageContaining("entry name contains \"..\"");
            // The archive creates a symlink and then writes a file through it.
            byte[] sly =
                    new Tar().link("in", outside.toString()).file("in/x", "y").bytes();
            assertThatThrownBy(() -> write(container, "/tmp", sly)).hasMessageContaining("a dangling symbolic link");
            write(
                    container,
                    "/tmp",
                    new Tar().link("data", "/data").file("data/through", "z").bytes());
            assertThat(entries(read(container, "/data/through"))).containsEntry("through", "z");
            assertThat(outside).isDirectoryNotContaining("glob:**x");
            if (running) {
                kill(container);
            }
        }
    }

    @Test
    void diffAndExportShowChanges() throws Exception {
        Container container = started(
                HostConfig.newBuilder().addBinds("kept:/vol").build(),
                "echo new > /data/new; rm /data/seed; chmod 700 /data/deep; mkdir /fresh; echo v > /vol/v");
        List<String> changes = new ArrayList<>();
        container.files().changes().forEach(each -> changes.add("CAD".charAt(each.getKind()) + " " + each.getPath()));
        assertThat(changes)
                .containsExactlyInAnyOrder(
                        "C /data", "A /data/new", "D /data/seed", "C /data/deep", "A /fresh", "A /vol");
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        container.files().export(out);
        assertThat(entries(out.toByteArray()))
                .containsEntry("data/new", "new\n")
                .containsEntry("bin/sh", "-> busybox")
                .containsKey("proc/")
                .doesNotContainKeys("vol/v", "proc/1/", "data/seed");
        kill(container);
        out.reset();
        container.files().export(out);
        assertThat(entries(out.toByteArray()))
                .containsEntry("data/new", "new\n")
                .doesNotContainKeys("vol/v");
    }

    @Test
    void rejectsWritesToReadOnlyPaths() throws Exception {
        Container container =
                started(HostConfig.newBuilder().setReadonlyRootfs(true).build(), "true");
        assertThatThrownBy(
                        () -> write(container, "/tmp", new Tar().file("x", "y").bytes()))
                .isInstanceOfSatisfying(
                        EngineException.class, e -> assertThat(e.kind()).isEqualTo(EngineException.Kind.FORBIDDEN))
                .hasMessage("container rootfs is marked read-only");
    }

    @Test
    void reportsProcessesAndStats() throws Exception {
        Container container =
                started(HostConfig.getDefaultInstance(), "yes > /dev/null & head -c 3000000 /dev/zero > /f");
        ProcessList list = container.processes("");
        assertThat(list.getTitlesList()).contains("PID", "CMD");
        assertThat(list.getProcessesList()).hasSizeGreaterThanOrEqualTo(2);
        assertThat(list.getProcessesList())
                .anyMatch(row -> row.getValuesList().getLast().contains("sleep 100000"));
        assertThat(list.getProcessesList())
                .noneMatch(row -> row.getValuesList().getLast().contains("java"));
        assertThatThrownBy(() -> container.processes("-o comm")).hasMessageStartingWith("Couldn't find PID field");
        ContainerStats first = container.statistics(null);
        ContainerStats second = container.statistics(first);
        while (second.getCpuStats().getCpuUsage().getTotalUsage()
                == first.getCpuStats().getCpuUsage().getTotalUsage()) {
            second = container.statistics(first);
        }
        assertThat(second.getPreread()).isEqualTo(first.getRead());
        assertThat(second.getPrecpuStats()).isEqualTo(first.getCpuStats());
        assertThat(second.getMemoryStats().getUsage()).isPositive();
        assertThat(second.getMemoryStats().getLimit()).isPositive();
        assertThat(second.getPidsStats().getCurrent()).isGreaterThanOrEqualTo(2);
        assertThat(second.getCpuStats().getSystemCpuUsage()).isPositive();
        kill(container);
        assertThat(container.statistics(null).getMemoryStats().getUsage()).isZero();
        assertThatThrownBy(() -> container.processes("")).hasMessage("container " + container.id() + " is not running");
        assertThat(ProcessTable.parse("PID CMD\n 7 a b  c\n8 d\n", Set.of(7))
                        .getProcesses(0)
                        .getValuesList())
                .containsExactly("7", "a b  c");
    }
}

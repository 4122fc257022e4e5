package io.skep.engine.container;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.EngineException;
import io.skep.common.EngineException.Kind;
import io.skep.containerd.Tar;
import io.skep.engine.file.HostMounts;
import io.skep.engine.record.BindOptions;
import io.skep.engine.record.Config;
import io.skep.engine.record.CreateVolume;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.Mount;
import io.skep.engine.record.MountPoint;
import io.skep.engine.record.TmpfsOptions;
import io.skep.engine.record.Volume;
import io.skep.engine.record.VolumeOptions;
import io.skep.engine.runtime.RecursiveReadOnly;
import io.skep.engine.volume.Volumes;
import io.skep.linux.LinuxFiles;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;

/** Volumes, binds and tmpfs in real containers. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(120)
@Tag("privileged")
final class VolumesTest {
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
    void removeAll() throws Exception {
        engine.clear();
        for (Volume volume : engine.instance.volumes.all()) {
            engine.instance.volumes.remove(volume.getName(), true);
        }
        assertThat(mountsHere()).isEmpty();
    }

    /** Returns the mounts under the engine's directory, except containerd's own. */
    private List<String> mountsHere() throws IOException {
        List<String> all = new ArrayList<>();
        for (HostMounts.MountInfo each : HostMounts.all()) {
            String target = each.target().toString();
            if (target.startsWith(engine.fixture.directory.toString()) && !target.contains("containerd")) {
                all.add(target);
            }
        }
        return all;
    }

    private static HostConfig.Builder binds(String... binds) {
        return HostConfig.newBuilder().addAllBinds(List.of(binds));
    }

    private static HostConfig mount(Mount.Builder mount) {
        return HostConfig.newBuilder().addMounts(mount).build();
    }

    private List<String> run(HostConfig host, String script) throws Exception {
        return engine.run(TestEngine.createRequest(host, "sh", "-c", script));
    }

    private static CreateVolume named(String name) {
        return CreateVolume.newBuilder().setName(name).build();
    }

    @Test
    void redirectsBindOfMissingDockerVolumes() throws Exception {
        Path docker = engine.fixture.directory.resolve("docker/volumes");
        Mount.Builder all =
                Mount.newBuilder().setType("bind").setSource(docker.toString()).setTarget("/all");
        run(binds("seen:/s").build(), "echo ours > /s/file");
        assertThat(run(mount(all), "cat /all/seen/_data/file")).containsExactly("ours");
        assertThat(run(binds(docker + "/seen/_data:/one:ro").build(), "cat /one/file"))
                .containsExactly("ours");
        assertThat(docker).doesNotExist();
        assertThatThrownBy(() -> run(mount(all.clone().setSource(docker + "/../pipes")), "true"))
                .hasMessageContaining("bind source path does not exist");

        Files.createDirectories(docker.resolve("theirs"));
        assertThat(run(mount(all), "ls /all")).containsExactly("theirs");
    }

    @Test
    void writesBehindReadOnlyViewOfVolumes() throws Exception {
        Path view = Files.createDirectories(engine.fixture.directory.resolve("other-root/volumes"));
        Path device = Files.createDirectories(engine.fixture.directory.resolve("device"));
        Path link = Files.createSymbolicLink(engine.fixture.directory.resolve("link"), view.resolve("seen/_data"));
        run(binds("seen:/s").build(), "true");
        HostMounts.mount(engine.fixture.directory.resolve("volumes").toString(), view, "", List.of("bind", "ro"));
        try {
            LinuxFiles.mount("none", view, "", LinuxFiles.MS_PRIVATE, "");
            run(binds(view + "/seen/_data/new:/a", link + ":/b").build(), "echo 1 >/a/one && echo 2 >/b/two");
            assertThat(view.resolve("seen/_data/new/one")).hasContent("1");
            assertThat(view.resolve("seen/_data/two")).hasContent("2");

            Files.writeString(device.resolve("kept"), "3");
            engine.instance.volumes.create(named("bound").toBuilder()
                    .putAllDriverOpts(Map.of("type", "none", "o", "bind", "device", device.toString()))
                    .build());
            Container user = engine.startSleeper(binds("bound:/d").build());
            assertThat(view.resolve("bound/_data/kept")).hasContent("3");
            assertThatThrownBy(() -> Files.delete(view.resolve("bound/_data/kept")))
                    .hasMessageContaining("Read-only file system");
            engine.instance.containers.remove(user, true, false);
            assertThat(HostMounts.isMounted(view.resolve("bound/_data"))).isFalse();
        } finally {
            LinuxFiles.unmount(view, LinuxFiles.MNT_DETACH);
        }
    }

    @Test
    void namedVolumeOutlivesContainers() throws Exception {
        assertThat(run(binds("store:/s").build(), "echo kept > /s/file; touch /s/other"))
                .isEmpty();
        assertThat(run(binds("store:/s:ro").build(), "cat /s/file")).containsExactly("kept");
        assertThat(run(binds("store:/s:ro").build(), "touch /s/new 2>/dev/null || echo refused"))
                .containsExactly("refused");
        Volume volume = engine.instance.volumes.require("store");
        assertThat(Path.of(volume.getMountpoint())).isDirectoryContaining("glob:**file");
        assertThat(engine.instance.volumes.usage("store").getSize()).isEqualTo(5);
        engine.restart();
        assertThat(engine.instance.volumes.require("store")).isEqualTo(volume);
        engine.instance.volumes.remove("store", false);
        assertThatThrownBy(() -> engine.instance.volumes.require("store"))
                .isInstanceOfSatisfying(
                        EngineException.class, e -> assertThat(e.kind()).isEqualTo(Kind.NOT_FOUND))
                .hasMessage("get store: no such volume");
    }

    @Test
    void rebuildsDamagedRecordsOfVolumesWithData() throws Exception {
        List<Path> data = new ArrayList<>();
        for (String name : List.of("empty-record", "garbled-record", "no-record", "no-data")) {
            data.add(Path.of(engine.volumes()
                    .create(CreateVolume.newBuilder().setName(name).build())
                    .getMountpoint()));
        }
        for (Path each : data.subList(0, 3)) {
            Files.writeString(each.resolve("rows"), "kept");
        }
        Files.writeString(data.get(0).resolveSibling("volume.pb"), "");
        Files.write(data.get(1).resolveSibling("volume.pb"), new byte[64]);
        Files.delete(data.get(2).resolveSibling("volume.pb"));
        Files.writeString(data.get(3).resolveSibling("volume.pb"), "");

        engine.restart();

        assertThat(engine.volumes().all().stream().map(volume -> volume.getName()))
                .containsExactly("empty-record", "garbled-record", "no-record");
        assertThat(engine.volumes().all())
                .allSatisfy(volume ->
                        assertThat(Path.of(volume.getMountpoint(), "rows")).hasContent("kept"));
    }

    @Test
    void populatesVolumeUnlessNoCopy() throws Exception {
        assertThat(run(binds("filled:/data").build(), "cat /data/seed /data/deep/er"))
                .containsExactly("from the image", "deeper");
        assertThat(run(binds("bare:/data:nocopy").build(), "ls -A /data")).isEmpty();
        assertThat(run(binds("bare:/data").build(), "ls -A /data")).containsExactly("deep", "seed");
        Path filled = Path.of(engine.instance.volumes.require("filled").getMountpoint());
        Files.writeString(filled.resolve("seed"), "changed\n");
        assertThat(run(binds("filled:/data").build(), "cat /data/seed")).containsExactly("changed");
    }

    @Test
    void copiesIntoVolumesOfCreatedContainer() throws Exception {
        Path file = Files.writeString(engine.fixture.directory.resolve("single"), "");
        Container container = engine.containers()
                .create(
                        "filled-early",
                        TestEngine.createRequest(
                                binds("early:/not/in/image", file + ":/also/not")
                                        .build(),
                                "cat",
                                "/not/in/image/deep/file",
                                "/also/not"),
                        "");
        byte[] archive =
                new Tar().file("deep/file", "early\n").file("not", "host\n").bytes();
        assertThat(container.files().stat("/not/in/image").name()).isEqualTo("image");
        container.files().write("/not/in/image", new ByteArrayInputStream(archive), false, false);
        assertThat(Path.of(engine.instance.volumes.require("early").getMountpoint())
                        .resolve("deep/file"))
                .hasContent("early\n");
        CompletableFuture<Integer> exit = container.waitFor("next-exit");
        container.start();
        assertThat(exit.get(60, TimeUnit.SECONDS)).isZero();
        assertThat(TestEngine.log(container)).containsExactly("early");
    }

    @Test
    void removesAnonymousVolumeWithContainer() throws Exception {
        Config config = Config.newBuilder()
                .addAllCmd(List.of("sleep", "100000"))
                .addVolumes("/data")
                .build();
        Container container = engine.containers()
                .create("first", TestEngine.createRequest(HostConfig.getDefaultInstance(), config), "");
        container.start();
        MountPoint point = container.record().getMounts(0);
        assertThat(point.getName()).hasSize(64);
        assertThat(engine.instance.volumes.require(point.getName()).getLabelsMap())
                .containsKey(Volumes.ANONYMOUS);
        assertThatThrownBy(() -> engine.instance.volumes.remove(point.getName(), true))
                .isInstanceOfSatisfying(
                        EngineException.class, e -> assertThat(e.kind()).isEqualTo(Kind.CONFLICT))
                .hasMessage("remove " + point.getName() + ": volume is in use - [" + container.id() + "]");
        assertThat(run(
                        HostConfig.newBuilder().addVolumesFrom("first:ro").build(),
                        "exec 2>&1; cat /data/seed; touch /data/x"))
                .first()
                .isEqualTo("from the image");
        engine.restart();
        Container again = engine.containers().require("first");
        assertThat(engine.instance.volumes.isUsed(point.getName())).isTrue();
        engine.containers().remove(again, true, true);
        assertThat(engine.instance.volumes.all()).isEmpty();
    }

    @Test
    void mountsDeviceVolumeWhileContainerRuns() throws Exception {
        engine.instance.volumes.create(named("memory").toBuilder()
                .putDriverOpts("type", "tmpfs")
                .putDriverOpts("device", "tmpfs")
                .putDriverOpts("o", "size=1m,noexec,mode=700")
                .build());
        assertThat(run(binds("memory:/m").build(), "grep ' /m ' /proc/mounts"))
                .singleElement()
                .satisfies(line -> assertThat(line).startsWith("tmpfs /m tmpfs").contains("noexec", "size=1024k"));
        assertThat(mountsHere()).isEmpty();
        Container container = engine.startSleeper(binds("memory:/m").build());
        assertThat(mountsHere()).hasSize(1);
        engine.restart();
        engine.containers().require(container.id()).kill("KILL");
        engine.containers().require(container.id()).waitFor("not-running").get();
        assertThat(mountsHere()).isEmpty();
        engine.instance.volumes.create(named("broken").toBuilder()
                .putDriverOpts("type", "nosuchfs")
                .putDriverOpts("device", "/nowhere")
                .build());
        assertThatThrownBy(() -> engine.startSleeper(binds("broken:/b").build()))
                .hasMessageContaining("failed to mount local volume: mount /nowhere:");
    }

    @Test
    void subpathCannotEscapeVolume() throws Exception {
        run(
                binds("tree:/t").build(),
                "mkdir -p /t/a/b; echo deep > /t/a/b/f; cp -r /t/a/b /t/..data; ln -s /etc /t/out; ln -s ../../../etc /t/up");
        Mount.Builder wanted =
                Mount.newBuilder().setType("volume").setSource("tree").setTarget("/m");
        for (String path : List.of("a/b", "..data", "a/../a/b")) {
            assertThat(run(
                            mount(wanted.clone()
                                    .setVolumeOptions(VolumeOptions.newBuilder().setSubpath(path))),
                            "cat /m/f"))
                    .containsExactly("deep");
        }
        for (String path : List.of("nowhere", "out", "up")) {
            assertThatThrownBy(() -> run(
                            mount(wanted.clone()
                                    .setVolumeOptions(VolumeOptions.newBuilder().setSubpath(path))),
                            "true"))
                    .hasMessageContaining(path + " not found in volume tree");
        }
        for (String path : List.of("../x", "..", "a/../..", "/a")) {
            assertThatThrownBy(() -> run(
                            mount(wanted.clone()
                                    .setVolumeOptions(VolumeOptions.newBuilder().setSubpath(path))),
                            "true"))
                    .hasMessageContaining("subpath must be a relative path within the volume");
        }
    }

    @Test
    void appliesBindMountOptions() throws Exception {
        Path directory = Files.createDirectories(engine.fixture.directory.resolve("host/folder"));
        Files.writeString(directory.resolve("f"), "of the host\n");
        assertThat(run(
                        binds(directory + ":/h", directory.resolve("f") + ":/one:ro")
                                .build(),
                        "cat /h/f /one; echo new > /h/n"))
                .containsExactly("of the host", "of the host");
        assertThat(directory.resolve("n")).hasContent("new\n");
        Path made = engine.fixture.directory.resolve("host/made");
        run(binds(made + ":/m").build(), "true");
        assertThat(made).isDirectory();
        Mount.Builder missing =
                Mount.newBuilder().setType("bind").setSource("/no/such").setTarget("/x");
        assertThatThrownBy(() -> run(mount(missing), "true"))
                .isInstanceOfSatisfying(
                        EngineException.class, e -> assertThat(e.kind()).isEqualTo(Kind.INVALID))
                .hasMessage("invalid mount config for type \"bind\": bind source path does not exist: /no/such");
        assertThatThrownBy(() -> run(
                        mount(Mount.newBuilder()
                                .setType("bind")
                                .setSource(directory.toString())
                                .setTarget("/x")
                                .setBindOptions(BindOptions.newBuilder().setPropagation("sideways"))),
                        "true"))
                .hasMessageContaining("invalid propagation mode: sideways");
    }

    @Test
    void propagatesHostMounts() throws Exception {
        Path shared = Files.createDirectories(engine.fixture.directory.resolve("shared"));
        LinuxFiles.mount("shared", shared, "tmpfs", 0, "");
        try {
            LinuxFiles.mount("none", shared, "", 1 << 20, ""); // MS_SHARED
            Path within = Files.createDirectory(shared.resolve("within"));
            Container container = engine.containers()
                    .create(
                            "",
                            TestEngine.createRequest(
                                    binds(shared + ":/s:rslave").build(),
                                    "sh",
                                    "-c",
                                    "echo up; while [ ! -e /s/within/seen ]; do sleep 0.02; done; echo seen"),
                            "");
            container.start();
            TestEngine.awaitLine(container, "up");
            LinuxFiles.mount("within", within, "tmpfs", 0, "");
            Files.createFile(within.resolve("seen"));
            TestEngine.awaitLine(container, "seen");
            LinuxFiles.unmount(within, LinuxFiles.MNT_DETACH);
            LinuxFiles.mount("none", shared, "", LinuxFiles.MS_PRIVATE, "");
            assertThatThrownBy(() ->
                            engine.startSleeper(binds(shared + ":/s:rshared").build()))
                    .hasMessage("path " + shared + " is mounted on " + shared + " but it is not a shared mount");
        } finally {
            LinuxFiles.unmount(shared, LinuxFiles.MNT_DETACH);
        }
    }

    @Test
    void readOnlyBindIsRecursive() throws Exception {
        assertThat(RecursiveReadOnly.isInKernel("5.10.0-8-amd64")).isFalse();
        assertThat(RecursiveReadOnly.isInKernel("5.12.0")).isTrue();
        assertThat(RecursiveReadOnly.isInKernel("6.1.0-40-arm64")).isTrue();
        Path directory = Files.createDirectories(engine.fixture.directory.resolve("protected"));
        Path below = Files.createDirectory(directory.resolve("below"));
        LinuxFiles.mount("below", below, "tmpfs", 0, "");
        try {
            String write = "touch /p/below/new 2>/dev/null && echo written || echo refused";
            assertThat(run(binds(directory + ":/p:ro").build(), write)).containsExactly("refused");
            Mount.Builder readOnly = Mount.newBuilder()
                    .setType("bind")
                    .setSource(directory.toString())
                    .setTarget("/p")
                    .setReadOnly(true);
            assertThat(run(mount(readOnly.clone()), write)).containsExactly("refused");
            assertThat(run(
                            mount(readOnly.clone()
                                    .setBindOptions(BindOptions.newBuilder().setReadOnlyNonRecursive(true))),
                            write))
                    .containsExactly("written");
        } finally {
            LinuxFiles.unmount(below, LinuxFiles.MNT_DETACH);
        }
    }

    @Test
    void appliesTmpfsOptions() throws Exception {
        HostConfig host = HostConfig.newBuilder()
                .putTmpfs("/a", "size=2m,exec")
                .addMounts(Mount.newBuilder()
                        .setType("tmpfs")
                        .setTarget("/b")
                        .setTmpfsOptions(
                                TmpfsOptions.newBuilder().setSizeBytes(1 << 20).setMode(0700)))
                .build();
        List<String> lines = run(host, "grep ' /a ' /proc/mounts; grep ' /b ' /proc/mounts; stat -c %a /b");
        assertThat(lines.get(0)).contains("size=2048k").doesNotContain("noexec").contains("nosuid");
        assertThat(lines.get(1)).contains("size=1024k", "noexec");
        assertThat(lines.get(2)).isEqualTo("700");
        assertThatThrownBy(() ->
                        run(HostConfig.newBuilder().putTmpfs("/a", "colour=red").build(), "true"))
                .hasMessage("invalid tmpfs option [\"colour=red\"]");
    }

    @Test
    void rejectsInvalidMountsWithDockerMessages() {
        for (String[] each : List.of(
                new String[] {"a:b:c:d", "invalid volume specification: 'a:b:c:d'"},
                new String[] {
                    "/x:data",
                    "invalid volume specification: '/x:data': invalid mount config for type \"bind\": invalid mount"
                            + " path: 'data' mount path must be absolute"
                },
                new String[] {"/x:/y:often", "invalid mode: often"},
                new String[] {"/x:/y:nocopy", "invalid mode: nocopy"},
                new String[] {"a:/y:shared", "invalid mode: shared"},
                new String[] {
                    "a:/",
                    "invalid volume specification: 'a:/': invalid mount config for type \"volume\": invalid"
                            + " specification: destination can't be '/'"
                })) {
            assertThatThrownBy(() -> run(binds(each[0]).build(), "true")).hasMessage(each[1]);
        }
        assertThatThrownBy(() -> run(binds("one:/x", "two:/x/").build(), "true"))
                .hasMessage("Duplicate mount point: /x");
        assertThatThrownBy(() -> engine.instance.volumes.create(named("a/b")))
                .hasMessageContaining("includes invalid characters");
        assertThatThrownBy(() -> engine.instance.volumes.create(named("a"))).hasMessageContaining("too short");
        assertThatThrownBy(() -> engine.instance.volumes.create(
                        named("ab").toBuilder().putDriverOpts("colour", "red").build()))
                .hasMessage("create ab: invalid option: \"colour\"");
        assertThatThrownBy(() -> engine.instance.volumes.create(
                        named("ab").toBuilder().putDriverOpts("type", "nfs").build()))
                .hasMessage("create ab: missing required option: \"device\"");
        assertThatThrownBy(() -> engine.instance.volumes.create(
                        named("ab").toBuilder().setDriver("rexray").build()))
                .hasMessageStartingWith(
                        "error looking up volume plugin rexray: plugin \"rexray\" not found: Skep does not support managed plugins");
        // Volumes created for a rejected container are removed again.
        assertThatThrownBy(() -> run(
                        HostConfig.newBuilder()
                                .addMounts(Mount.newBuilder().setType("volume").setTarget("/v"))
                                .addMounts(Mount.newBuilder()
                                        .setType("volume")
                                        .setSource("bad name")
                                        .setTarget("/w"))
                                .build(),
                        "true"))
                .hasMessageContaining("includes invalid characters");
        assertThat(engine.instance.volumes.all()).isEmpty();
        assertThat(engine.containers().all()).isEmpty();
    }

    @Test
    void prunesUnusedVolumes() throws Exception {
        engine.instance.volumes.create(named("left"));
        engine.instance.volumes.create(named("used"));
        Container container = engine.containers()
                .create("", TestEngine.createRequest(binds("used:/u").build(), "true"), "");
        Files.writeString(
                Path.of(engine.instance.volumes.require("left").getMountpoint()).resolve("f"),
                "12345",
                StandardCharsets.UTF_8);
        Volumes.PruneReport pruned = engine.instance.volumes.prune(volume -> true);
        assertThat(pruned.names()).containsExactly("left");
        assertThat(pruned.bytes()).isEqualTo(5);
        assertThat(container.record().getMounts(0).getMode()).isEqualTo("z");
    }
}

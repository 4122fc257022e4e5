package io.skep.engine.container;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.Any;
import io.skep.common.Digests;
import io.skep.containerd.ContainerdFixture;
import io.skep.containerd.ContentStore;
import io.skep.containerd.LayerStore;
import io.skep.containerd.Lease;
import io.skep.containerd.Tar;
import io.skep.containerd.containers.Container;
import io.skep.containerd.containers.CreateContainerRequest;
import io.skep.containerd.containers.DeleteContainerRequest;
import io.skep.containerd.tasks.CreateTaskRequest;
import io.skep.containerd.tasks.DeleteTaskRequest;
import io.skep.containerd.tasks.StartRequest;
import io.skep.containerd.tasks.WaitRequest;
import io.skep.containerd.tasks.WaitResponse;
import io.skep.containerd.types.Descriptor;
import io.skep.containerd.types.Mount;
import io.skep.engine.device.CdiEdits;
import io.skep.engine.record.Config;
import io.skep.engine.record.HostConfig;
import io.skep.engine.runtime.OciSpecification;
import io.skep.engine.runtime.OciSpecification.RuntimeEnvironment;
import io.skep.linux.LinuxFiles;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;

/** Runs a container from a layer, against a real containerd and a real runtime. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(120)
@Tag("privileged")
final class ContainerdRunTest {
    private final ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();
    private ContainerdFixture fixture;
    private ContentStore contents;
    private LayerStore layers;
    private Lease lease;

    @BeforeAll
    void start() throws IOException {
        fixture = new ContainerdFixture();
        contents = new ContentStore(fixture.containerd);
        layers = new LayerStore(fixture.containerd, "overlayfs");
        lease = Lease.permanent(fixture.containerd, "test", Map.of());
    }

    @AfterAll
    void stop() throws IOException {
        fixture.close();
        executor.close();
    }

    private static Descriptor descriptor(byte[] layer) {
        return Descriptor.newBuilder()
                .setMediaType("application/vnd.oci.image.layer.v1.tar")
                .setDigest(Digests.of(layer))
                .setSize(layer.length)
                .build();
    }

    private Descriptor store(byte[] layer) throws Exception {
        Descriptor descriptor = descriptor(layer);
        contents.write(
                "layer-" + descriptor.getDigest(),
                descriptor.getDigest(),
                0,
                layer.length,
                new ByteArrayInputStream(layer),
                Map.of(),
                lease.interceptor());
        return descriptor;
    }

    @Test
    void runsContainerFromLayersAndCapturesOutput() throws Exception {
        byte[] lower = new BusyboxLayer().bytes();
        byte[] upper = new Tar().file("hello", "from the second layer\n").bytes();
        String chain = layers.unpack(
                List.of(store(lower), store(upper)), List.of(Digests.of(lower), Digests.of(upper)), lease);
        assertThat(layers.has(chain)).isTrue();

        List<Mount> mounts = layers.prepare("one", chain, lease.interceptor());
        Config config = Config.newBuilder()
                .addCmd("/bin/sh")
                .addCmd("-c")
                .addCmd("cat /hello; echo $HOSTNAME; echo told >&2; grep CapEff /proc/self/status; exit 7")
                .build();
        Any specification = OciSpecification.of(
                config,
                HostConfig.newBuilder().addCapDrop("ALL").addCapAdd("net_admin").build(),
                new RuntimeEnvironment(
                        "0123456789abcdef",
                        0,
                        0,
                        List.of(),
                        "",
                        "/skep-engine-test/one",
                        false,
                        List.of(),
                        -1,
                        Map.of(),
                        List.of(),
                        CdiEdits.NONE,
                        ""));
        fixture.containerd
                .containers()
                .create(CreateContainerRequest.newBuilder()
                        .setContainer(Container.newBuilder()
                                .setId("one")
                                .setRuntime(Container.Runtime.newBuilder().setName("io.containerd.runc.v2"))
                                .setSnapshotter("overlayfs")
                                .setSnapshotKey("one")
                                .setSpec(specification))
                        .build());
        Path out = fixture.directory.resolve("out");
        Path err = fixture.directory.resolve("err");
        LinuxFiles.makeFifo(out);
        LinuxFiles.makeFifo(err);
        try (Pipes pipes = new Pipes(executor)) {
            CapturedOutput heard = new CapturedOutput();
            CapturedOutput complaints = new CapturedOutput();
            pipes.read(out, heard);
            pipes.read(err, complaints);
            fixture.containerd
                    .tasks()
                    .create(CreateTaskRequest.newBuilder()
                            .setContainerId("one")
                            .addAllRootfs(mounts)
                            .setStdout(out.toString())
                            .setStderr(err.toString())
                            .build());
            CompletableFuture<WaitResponse> exit = CompletableFuture.supplyAsync(
                    () -> fixture.containerd
                            .tasks()
                            .wait(WaitRequest.newBuilder().setContainerId("one").build()),
                    executor);
            fixture.containerd
                    .tasks()
                    .start(StartRequest.newBuilder().setContainerId("one").build());
            assertThat(exit.get(60, TimeUnit.SECONDS).getExitStatus()).isEqualTo(7);
            fixture.containerd
                    .tasks()
                    .delete(DeleteTaskRequest.newBuilder().setContainerId("one").build());
            assertThat(heard.text.get(60, TimeUnit.SECONDS))
                    .isEqualTo("from the second layer\n0123456789ab\nCapEff:\t0000000000001000\n");
            assertThat(complaints.text.get(60, TimeUnit.SECONDS)).isEqualTo("told\n");
        }
        fixture.containerd
                .containers()
                .delete(DeleteContainerRequest.newBuilder().setId("one").build());
        layers.remove("one");
        layers.remove("one");
    }

    @Test
    void sharedLayerOutlivesFirstLease() throws Exception {
        Descriptor stored = store(new Tar().file("shared", "b").bytes());
        List<String> diffIds = List.of(stored.getDigest());
        Lease earlier = Lease.permanent(fixture.containerd, "earlier", Map.of());
        String chain = layers.unpack(List.of(stored), diffIds, earlier);

        layers.unpack(List.of(stored), diffIds, lease);
        earlier.release(true);

        assertThat(layers.has(chain)).isTrue();
    }

    @Test
    void rejectsDiffIdMismatchAndCleansUp() throws Exception {
        byte[] layer = new Tar().file("a", "b").bytes();
        Descriptor stored = store(layer);
        String other = Digests.of(new byte[] {1});
        assertThatThrownBy(() -> layers.unpack(List.of(stored), List.of(other), lease))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("but the image config expects " + other);
        assertThat(layers.has(other)).isFalse();

        byte[] noise =
                "no tar at all, but long enough to be read as one".repeat(40).getBytes(StandardCharsets.UTF_8);
        Descriptor damaged = store(noise);
        assertThatThrownBy(() -> layers.unpack(List.of(damaged), List.of(Digests.of(noise)), lease))
                .isInstanceOf(IOException.class)
                .hasMessageContaining(damaged.getDigest());
    }

    @Test
    void rejectsDigestMismatch() throws Exception {
        byte[] right = "right".getBytes(StandardCharsets.UTF_8);
        byte[] wrong = "wrong".getBytes(StandardCharsets.UTF_8);
        String digest = Digests.of(right);
        assertThatThrownBy(() -> contents.write(
                        "try", digest, 0, right.length, new ByteArrayInputStream(wrong), Map.of(), lease.interceptor()))
                .isInstanceOf(IOException.class)
                .hasMessageContaining(digest);
        assertThat(contents.has(digest)).isFalse();

        contents.write("try", digest, 0, right.length, new ByteArrayInputStream(right), Map.of(), lease.interceptor());
        assertThat(contents.read(digest, 100)).isEqualTo(right);
        assertThatThrownBy(() -> contents.read(digest, 4)).hasMessageContaining("larger than 4 bytes");
    }

    private static final class CapturedOutput implements Pipes.Sink {
        final CompletableFuture<String> text = new CompletableFuture<>();
        private final ByteArrayOutputStream bytes = new ByteArrayOutputStream();

        @Override
        public void accept(byte[] taken, int length) {
            bytes.write(taken, 0, length);
        }

        @Override
        public void end() {
            text.complete(bytes.toString(StandardCharsets.UTF_8));
        }
    }

    /** A layer with a busybox shell. */
    private static final class BusyboxLayer {
        byte[] bytes() throws IOException {
            byte[] busybox = Files.readAllBytes(Path.of("/bin/busybox"));
            Tar tar = new Tar().directory("bin").executable("bin/busybox", busybox);
            for (String name : List.of("sh", "cat", "grep", "echo")) {
                tar.link("bin/" + name, "busybox");
            }
            return tar.bytes();
        }
    }
}

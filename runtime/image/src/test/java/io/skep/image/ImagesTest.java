package io.skep.image;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.Empty;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.skep.common.Digests;
import io.skep.common.EngineEvent;
import io.skep.common.EngineException;
import io.skep.common.Timings;
import io.skep.common.image.RegistrySettings;
import io.skep.containerd.Containerd;
import io.skep.containerd.ContainerdFixture;
import io.skep.containerd.LayerStore;
import io.skep.containerd.Lease;
import io.skep.containerd.Tar;
import io.skep.containerd.leases.DeleteRequest;
import io.skep.containerd.leases.ListRequest;
import io.skep.engine.record.ImageDeletion;
import io.skep.engine.record.ImageInspect;
import io.skep.engine.record.ImageSummary;
import io.skep.image.ImageUsers.User;
import io.skep.image.distribution.DistributionClient;
import io.skep.image.distribution.RegistryCredentials;
import io.skep.image.distribution.Repository;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.Reference;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;

/** Tests image operations against a real containerd and a real registry. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(120)
@Tag("privileged")
final class ImagesTest {
    private static final int LARGE_BYTES = 3 << 20;

    /** A bcrypt hash, the only kind that the registry accepts. */
    private static final String HASH_OF_HONEY = "$2b$04$mglV7GJCBct.ds.4URQLhO3YZQHQWhS.evhtKoXq4dtXMY/KgC8T.";

    private ContainerdFixture fixture;
    private RegistryFixture registry;
    private final List<User> users = new CopyOnWriteArrayList<>();
    private final BlockingQueue<EngineEvent> events = new LinkedBlockingQueue<>();
    private Images images;
    private ImageStore store;

    @BeforeAll
    void start() throws Exception {
        fixture = new ContainerdFixture();
        registry = new RegistryFixture();
    }

    @AfterAll
    void stop() throws IOException {
        registry.close();
        fixture.close();
    }

    @BeforeEach
    void setUp() {
        store = new ImageStore(
                fixture.containerd, new LayerStore(fixture.containerd, "overlayfs"), InstantSource.system());
        images = images(store, List.of());
    }

    private Images images(ImageStore from, List<String> mirrors) {
        return images(from, mirrors, ImagePeers.NONE);
    }

    private Images images(ImageStore from, List<String> mirrors, ImagePeers peers) {
        RegistrySettings settings = new RegistrySettings(
                mirrors,
                List.of(),
                Path.of("/nowhere"),
                Map.of(),
                3,
                5,
                3,
                Duration.ofMillis(10),
                Duration.ofSeconds(20));
        return new Images(
                from,
                () -> users,
                new DistributionClient(settings, Map.of()),
                peers,
                InstantSource.system(),
                new Timings(),
                events::add);
    }

    @AfterEach
    void tearDown() {
        users.clear();
        registry.fault = (exchange, body) -> false;
        registry.requests.clear();
        for (ImageSummary each : images.queries().list(ImageFilter.NONE, false, false)) {
            images.removal().remove(each.getId(), true);
        }
        // Releasing the last lease triggers garbage collection immediately.
        store.lease("end").releaseAll("end", true);
        fixture.containerd
                .leases()
                .list(ListRequest.getDefaultInstance())
                .getLeasesList()
                .forEach(each -> fixture.containerd
                        .leases()
                        .delete(DeleteRequest.newBuilder()
                                .setId(each.getId())
                                .setSync(true)
                                .build()));
        assertThat(store.contents().sizes()).as("left over").isEmpty();
        events.clear();
    }

    private List<String> load(byte[] archive) throws InterruptedException {
        List<String> told = new ArrayList<>();
        images.load(new ByteArrayInputStream(archive), List.of(), each -> told.add(text(each)));
        return told;
    }

    private static String text(ImageProgress progress) {
        return switch (progress) {
            case ImageProgress.Status status -> (status.id().isEmpty() ? "" : status.id() + ": ") + status.text();
            case ImageProgress.Transfer transfer -> transfer.id() + ": " + transfer.text();
            case ImageProgress.Output output -> output.text();
            case ImageProgress.Built built -> built.id();
            case ImageProgress.PushedInsteadOfIndex partial ->
                "instead of " + partial.index().digest();
            case ImageProgress.Pushed pushed -> pushed.tag() + " " + pushed.digest();
        };
    }

    private List<String> pull(String name) throws InterruptedException {
        return pull(name, "");
    }

    private List<String> pull(String name, String platform) throws InterruptedException {
        List<String> told = new CopyOnWriteArrayList<>();
        images.distribution().pull(name, platform, "", each -> told.add(text(each)));
        return told;
    }

    private List<String> push(String repository, String tag) throws InterruptedException {
        List<String> told = new CopyOnWriteArrayList<>();
        images.distribution().push(repository, tag, "", "", each -> told.add(text(each)));
        return told;
    }

    /** Pushes an image to the registry and removes it locally. */
    private String published(String name, TestImages.TestImage image) throws InterruptedException {
        load(TestImages.legacyArchive(image, name));
        push(name, "");
        String digest = images.queries().inspect(name, "", false).getRepoDigests(0);
        images.removal().remove(name, true);
        return digest.substring(digest.indexOf('@') + 1);
    }

    private List<String> names() {
        return images.queries().list(ImageFilter.NONE, false, false).stream()
                .flatMap(each -> each.getRepoTagsList().stream())
                .sorted()
                .toList();
    }

    private String target(String name) {
        return images.queries().inspect(name, "", false).getTarget().getDigest();
    }

    private List<String> available(String name) {
        return images.queries().inspect(name, "", true).getManifestsList().stream()
                .map(each -> each.getKind() + " " + each.getAvailable())
                .toList();
    }

    private byte[] save(String name) throws IOException {
        ByteArrayOutputStream saved = new ByteArrayOutputStream();
        images.save(List.of(name), List.of(), saved);
        return saved.toByteArray();
    }

    private List<String> actions() {
        return events.stream().map(EngineEvent::action).toList();
    }

    private int leases() {
        return fixture.containerd
                .leases()
                .list(ListRequest.getDefaultInstance())
                .getLeasesCount();
    }

    @Test
    void pullsLargeLayersInParallelAndLeavesNoStagedFiles() throws Exception {
        String name = registry.address + "/parallel:1";
        published(
                name,
                TestImages.image(
                        TestImages.layer("bin/first", LARGE_BYTES),
                        TestImages.layer("bin/second", LARGE_BYTES),
                        TestImages.layer("bin/third", LARGE_BYTES)));

        assertThat(pull(name))
                .filteredOn(line -> line.endsWith(": Pull complete"))
                .hasSize(3);

        Lease lease = store.lease("view");
        List<Path> layers = LayerStore.lowerDirectories(store.layers()
                .view("view", store.require(name, "").chainId(), lease.interceptor())
                .getFirst());
        assertThat(layers.get(0).resolve("bin/third")).hasSize(LARGE_BYTES);
        assertThat(layers.get(1).resolve("bin/second")).hasSize(LARGE_BYTES);
        assertThat(layers.get(2).resolve("bin/first")).hasSize(LARGE_BYTES);
        store.lease("end").releaseAll("end", true);
        try (Stream<Path> snapshots = Files.list(layers.getFirst().resolve("../.."))) {
            assertThat(snapshots).as("the layers and the view").hasSize(4);
        }
    }

    @Test
    void loadsPushesRemovesAndPullsImage() throws Exception {
        byte[] base = TestImages.layer("bin/base", 5000);
        TestImages.TestImage image = TestImages.image(base, TestImages.layer("bin/top", 700));
        String name = registry.address + "/hive/bee:one";
        assertThat(load(TestImages.legacyArchive(image, name))).containsExactly("Loaded image: " + name + "\n");
        assertThat(images.queries().inspect(name, "", false).getId()).isEqualTo(image.id());
        assertThat(push(name, ""))
                .contains("The push refers to repository [" + registry.address + "/hive/bee]")
                .anyMatch(each -> each.endsWith(": Pushed"))
                .anyMatch(each -> each.startsWith("one: digest: sha256:"));
        assertThat(push(name, "")).anyMatch(each -> each.endsWith(": Layer already exists"));
        String digest = images.queries().inspect(name, "", false).getRepoDigests(0);

        List<ImageDeletion> deletions = images.removal().remove(name, false);
        assertThat(deletions).extracting(ImageDeletion::getUntagged).contains(name, digest);
        assertThat(deletions).extracting(ImageDeletion::getDeleted).contains(image.id());
        assertThat(names()).isEmpty();
        assertThat(store.contents().sizes()).isEmpty();

        assertThat(pull(name))
                .contains("one: Pulling from hive/bee", "Status: Downloaded newer image for " + name)
                .anyMatch(each -> each.endsWith(": Pull complete"));
        assertThat(pull(name)).contains("Status: Image is up to date for " + name);
        ImageInspect inspect = images.queries().inspect(name, "", true);
        assertThat(inspect.getId()).isEqualTo(image.id());
        assertThat(inspect.getRepoDigestsList()).containsExactly(digest);
        assertThat(inspect.getRootFs().getLayersCount()).isEqualTo(2);
        assertThat(inspect.getConfig().getLabelsMap()).containsEntry("bee", "hive");
        assertThat(inspect.getSize()).isGreaterThan(5700);
        assertThat(inspect.getManifests(0).getAvailable()).isTrue();
        assertThat(images.queries().history(name, "")).hasSize(3);
        assertThat(images.queries().history(name, "").getFirst().getTagsList()).containsExactly(name);
        assertThat(images.queries().inspect(digest, "", false).getId()).isEqualTo(image.id());
        assertThat(images.queries()
                        .inspect(image.id().substring(7, 19), "", false)
                        .getId())
                .isEqualTo(image.id());
        assertThat(store.require(name, "").chainId())
                .isEqualTo(LayerStore.chainId(inspect.getRootFs().getLayersList()));
        assertThat(leases()).isZero();
        assertThat(actions()).containsExactly("load", "push", "push", "untag", "untag", "delete", "pull", "pull");
    }

    @Test
    void preservesAttestationsInEveryOperation() throws Exception {
        TestImages.TestImage image = TestImages.image(TestImages.layer("attested", 10));
        String name = registry.address + "/attested:1";
        load(TestImages.layout(name, Map.of("amd64", image), true));
        String digest = target(name);
        assertThat(images.queries()
                        .inspect(name, "", true)
                        .getManifests(1)
                        .getAttestationData()
                        .getSubject())
                .isEqualTo(Digests.of(TestImages.manifest(image)));

        assertThat(push(name, "")).contains("1 " + digest);
        images.removal().remove(name, true);
        pull(name);
        byte[] saved = save(name);
        images.removal().remove(name, true);
        load(saved);
        store.lease("collect").release(true);
        assertThat(available(name)).containsExactly("image true", "attestation true");
        images.tag(name, registry.address + "/copy", "1");
        assertThat(push(registry.address + "/copy", "1"))
                .contains("1 " + digest)
                .noneMatch(each -> each.startsWith("instead"));

        String unpushed = registry.address + "/unpushed:1";
        images.tag(name, unpushed, "");
        FakeImagePeers others = new FakeImagePeers();
        others.copyFrom(images.peerBlobs(), unpushed, "");
        for (String part : store.contents().sizes().keySet()) {
            others.copyFrom(images.peerBlobs(), unpushed, part);
        }
        images.removal().remove(image.id(), true);
        images = images(store, List.of(), others);
        pull(unpushed);
        assertThat(target(unpushed)).isEqualTo(digest);
        assertThat(available(unpushed)).containsExactly("image true", "attestation true");
    }

    @Test
    void pushesIncompleteIndexWithNotice() throws Exception {
        Map<String, TestImages.TestImage> both = new LinkedHashMap<>();
        both.put("arm64", TestImages.image("arm64", "2026-01-02T03:04:05Z", Map.of(), TestImages.layer("arm", 10)));
        both.put("amd64", TestImages.image(TestImages.layer("amd", 10)));
        String name = registry.address + "/partial:1";
        byte[] archive = TestImages.layout(name, both, true);
        List<String> onlyAmd = List.of("image false", "attestation false", "image true", "attestation true");
        load(archive);
        String digest = target(name);

        assertThatThrownBy(() -> images.removal().removePlatforms(name, List.of("linux/arm64"), false))
                .hasMessageContaining("must be forced");
        images.removal().removePlatforms(name, List.of("linux/arm64"), true);
        assertThat(available(name)).isEqualTo(onlyAmd);
        byte[] saved = save(name);
        images.removal().remove(name, true);
        load(saved);
        assertThat(target(name)).isEqualTo(digest);
        assertThat(push(name, "")).contains("instead of " + digest);

        images.removal().remove(name, true);
        images.load(new ByteArrayInputStream(archive), List.of("linux/amd64"), _ -> {});
        store.lease("collect").release(true);
        assertThat(available(name)).isEqualTo(onlyAmd);
    }

    @Test
    void doesNotRefetchStoredManifest() throws Exception {
        String name = registry.faulty + "/counted:1";
        load(TestImages.layout(name, Map.of("amd64", TestImages.image(TestImages.layer("counted", 10))), true));
        push(name, "");
        String pinned = registry.faulty + "/counted@" + target(name);
        images.removal().remove(name, true);
        pull(name);
        images = images(store, List.of());
        registry.requests.clear();

        assertThat(pull(name)).contains("Status: Image is up to date for " + name);
        pull(pinned);
        assertThat(images.distribution().describe(name, "").platforms()).hasSize(1);
        assertThat(registry.requests)
                .filteredOn(each -> !each.equals("GET /v2/"))
                .hasSize(3)
                .allMatch(each -> each.startsWith("HEAD"));

        RegistryStore cache = images.registry();
        Repository upstream = cache.upstream(Reference.parse(name));
        cache.cacheUpstream("cache/counted", upstream, cache.resolve("cache/counted", upstream, "1"));
        registry.requests.clear();
        assertThat(cache.resolve("cache/counted", upstream, "1").descriptor().digest())
                .isEqualTo(target(name));
        assertThat(registry.requests).containsExactly("HEAD /v2/counted/manifests/1");
    }

    @Test
    void prefersBlobsFromPeers() throws Exception {
        TestImages.TestImage image = TestImages.image(
                TestImages.layer("one", 100), TestImages.layer("two", LARGE_BYTES), TestImages.layer("three", 100));
        String name = registry.faulty + "/hive/shared:1";
        load(TestImages.legacyArchive(image, name));
        push(name, "");
        List<String> layers = images.builds().components(name, "").layers().stream()
                .map(ContentDescriptor::digest)
                .toList();
        FakeImagePeers others = new FakeImagePeers();
        for (String digest : List.of(target(name), image.id(), layers.get(0), layers.get(1))) {
            others.copyFrom(images.peerBlobs(), name, digest);
        }
        assertThat(images.peerBlobs().hasRepository(registry.faulty + "/hive/shared:2"))
                .isTrue();
        assertThat(images.peerBlobs().find(registry.faulty + "/hive/other:1", layers.get(0)))
                .isEmpty();
        images.removal().remove(name, true);
        registry.requests.clear();

        others.corrupt(layers.get(0));
        images = images(store, List.of(), others);
        pull(name);
        assertThat(images.queries().inspect(name, "", false).getId()).isEqualTo(image.id());
        assertThat(registry.requests)
                .filteredOn(each -> !each.equals("GET /v2/"))
                .containsExactlyInAnyOrder(
                        "HEAD /v2/hive/shared/manifests/1",
                        "GET /v2/hive/shared/blobs/" + layers.get(0),
                        "GET /v2/hive/shared/blobs/" + layers.get(2));
        assertThat(others.turns).containsExactly("+" + layers.get(2), "-" + layers.get(2));
    }

    @Test
    void pullsUnpublishedImageFromPeer() throws Exception {
        TestImages.TestImage old = TestImages.image(TestImages.layer("old", 100));
        TestImages.TestImage built = TestImages.image(TestImages.layer("built", 100));
        String name = registry.address + "/hive/built:1";
        load(TestImages.legacyArchive(built, name));
        FakeImagePeers others = new FakeImagePeers();
        for (String digest : List.of(
                "",
                built.id(),
                images.builds().components(name, "").layers().getFirst().digest())) {
            others.copyFrom(images.peerBlobs(), name, digest);
        }
        images.removal().remove(name, true);
        images = images(store, List.of(), others);

        pull(name);
        assertThat(images.queries().inspect(name, "", false).getId()).isEqualTo(built.id());
        load(TestImages.legacyArchive(old, name));
        assertThatThrownBy(() -> pull(name)).hasMessageContaining("not found");
        assertThat(images.queries().inspect(name, "", false).getId())
                .as("what was named here last")
                .isEqualTo(old.id());
    }

    @Test
    void loadsSavedArchiveInEveryCompression() throws Exception {
        Map<String, TestImages.TestImage> both = new LinkedHashMap<>();
        both.put("arm64", TestImages.image("arm64", "2026-01-02T03:04:05Z", Map.of(), TestImages.layer("arm", 10)));
        both.put("amd64", TestImages.image(TestImages.layer("amd", 10)));
        load(TestImages.layout("docker.io/library/both:1", both));
        ByteArrayOutputStream saved = new ByteArrayOutputStream();
        images.save(List.of("both:1"), List.of(), saved);
        String digest = images.queries()
                .list(ImageFilter.NONE, false, false)
                .getFirst()
                .getTarget()
                .getDigest();
        images.removal().remove("both:1", false);

        assertThat(load(TestImages.gzip(saved.toByteArray()))).containsExactly("Loaded image: both:1\n");
        assertThat(images.queries()
                        .list(ImageFilter.NONE, false, false)
                        .getFirst()
                        .getTarget()
                        .getDigest())
                .isEqualTo(digest);
        assertThat(images.queries().inspect("both:1", "linux/arm64", false).getId())
                .isEqualTo(both.get("arm64").id());
        assertThat(images.queries().inspect("both:1", "", false).getId())
                .isEqualTo(both.get("amd64").id());
        images.removal().remove("both:1", false);

        Path plain = Files.createTempFile("skep", "tar");
        Path packed = Files.createTempFile("skep", "packed");
        try {
            Files.write(plain, saved.toByteArray());
            for (String program : List.of("zstd", "xz", "bzip2")) {
                assertThat(new ProcessBuilder(program, "-c", plain.toString())
                                .redirectError(ProcessBuilder.Redirect.INHERIT)
                                .redirectOutput(packed.toFile())
                                .start()
                                .waitFor())
                        .isZero();
                assertThat(load(Files.readAllBytes(packed))).containsExactly("Loaded image: both:1\n");
                images.removal().remove("both:1", false);
            }
        } finally {
            Files.deleteIfExists(plain);
            Files.deleteIfExists(packed);
        }
    }

    @Test
    void pullsRequestedPlatformFromIndex() throws Exception {
        Map<String, TestImages.TestImage> both = new LinkedHashMap<>();
        both.put("arm64", TestImages.image("arm64", "2026-01-02T03:04:05Z", Map.of(), TestImages.layer("arm", 10)));
        both.put("amd64", TestImages.image(TestImages.layer("amd", 10)));
        String name = registry.address + "/both:1";
        load(TestImages.layout(name, both));
        push(name, "");
        images.removal().remove(name, false);

        pull(name);
        assertThat(images.queries().inspect(name, "", false).getId())
                .isEqualTo(both.get("amd64").id());
        assertThatThrownBy(() -> store.require(name, "linux/arm64"))
                .hasMessageContaining("does not match the specified platform (linux/arm64)");
        pull(name, "linux/arm64/v8");
        assertThat(store.require(name, "linux/arm64").id())
                .isEqualTo(both.get("arm64").id());
        assertThat(store.require(name, "").id()).isEqualTo(both.get("amd64").id());
        assertThatThrownBy(() -> pull(name, "linux/s390x"))
                .hasMessage("no matching manifest for linux/s390x in the manifest list entries")
                .isInstanceOf(EngineException.class);
        assertThat(images.distribution().describe(name, "").platforms()).hasSize(2);
        assertThat(images.queries()
                        .list(ImageFilter.NONE, false, true)
                        .getFirst()
                        .getManifestsList())
                .hasSize(2)
                .allMatch(each -> each.getAvailable());
    }

    @Test
    void retaggingLeavesDanglingImage() throws Exception {
        TestImages.TestImage one = TestImages.image(TestImages.layer("one", 10));
        TestImages.TestImage two = TestImages.image(TestImages.layer("two", 10));
        load(TestImages.legacyArchive(one, "bee:1"));
        images.tag("bee:1", "hive/other", "2");
        load(TestImages.legacyArchive(two, "bee:1"));
        assertThat(names()).containsExactly("bee:1", "hive/other:2");
        load(TestImages.legacyArchive(two, "hive/other:2"));
        ImageFilter dangling =
                new ImageFilter(List.of(), List.of(), Optional.of(true), List.of(), List.of(), List.of(), List.of());
        assertThat(images.queries().list(dangling, false, false))
                .extracting(ImageSummary::getId)
                .containsExactly(one.id());
        assertThat(images.removal().prune(ImageFilter.NONE, _ -> false).getImagesDeletedList())
                .extracting(ImageDeletion::getDeleted)
                .contains(one.id());
        assertThat(images.queries().list(dangling, false, false)).isEmpty();
        assertThat(names()).containsExactly("bee:1", "hive/other:2");
    }

    @Test
    void doesNotRemoveImageInUse() throws Exception {
        TestImages.TestImage image = TestImages.image(TestImages.layer("one", 10));
        load(TestImages.legacyArchive(image, "bee:1", "wasp:1"));
        String id = image.id().substring(7, 19);
        assertThatThrownBy(() -> images.removal().remove(id, false))
                .hasMessage("conflict: unable to delete " + id
                        + " (must be forced) - image is referenced in multiple repositories");
        assertThat(images.removal().remove("wasp:1", false)).hasSize(1);
        users.add(new User("0123456789abcdef", image.id(), false));
        assertThatThrownBy(() -> images.removal().remove("bee:1", false))
                .hasMessage("conflict: unable to remove repository reference \"bee:1\" (must force) - container"
                        + " 0123456789ab is using its referenced image " + id);
        assertThatThrownBy(() -> images.removal().remove(id, false))
                .hasMessage("conflict: unable to delete " + id
                        + " (must be forced) - image is being used by stopped container 0123456789ab");
        users.set(0, new User("0123456789abcdef", image.id(), true));
        assertThatThrownBy(() -> images.removal().remove(id, true))
                .hasMessage("conflict: unable to delete " + id
                        + " (cannot be forced) - image is being used by running container 0123456789ab");
        assertThat(images.removal().remove("bee:1", true)).hasSize(1);
        assertThat(images.queries().list(ImageFilter.NONE, false, false))
                .extracting(ImageSummary::getId)
                .containsExactly(image.id());
        assertThatThrownBy(() -> images.removal().remove("bee:1", true)).hasMessage("No such image: bee:1");
    }

    @Test
    void importsFileSystemArchive() throws Exception {
        byte[] files = new Tar().file("etc/hello", "hello").bytes();
        String id = images.importFiles(
                new ByteArrayInputStream(TestImages.gzip(files)),
                "imported",
                "1",
                "linux/arm/v7",
                List.of("CMD [\"cat\",\"/etc/hello\"]", "ENV a=\"b c\" d=e", "EXPOSE 80 81/udp", "LABEL x=y"),
                "by hand");
        ImageInspect inspect = images.queries().inspect("imported:1", "", false);
        assertThat(inspect.getId()).isEqualTo(id);
        assertThat(inspect.getConfig().getCmdList()).containsExactly("cat", "/etc/hello");
        assertThat(inspect.getConfig().getEnvList()).containsExactly("a=b c", "d=e");
        assertThat(inspect.getConfig().getExposedPortsList()).containsExactly("80/tcp", "81/udp");
        assertThat(inspect.getVariant()).isEqualTo("v7");
        assertThat(inspect.getRootFs().getLayersList()).containsExactly(Digests.of(files));
        assertThat(images.queries().history("imported:1", "").getFirst().getComment())
                .isEqualTo("by hand");
        assertThatThrownBy(() -> images.importFiles(new ByteArrayInputStream(files), "", "", "", List.of("RUN sh"), ""))
                .hasMessage("run is not a valid change command");
    }

    @Test
    void resumesInterruptedDownload() throws Exception {
        String name = registry.faulty + "/broken:1";
        published(name, TestImages.image(TestImages.layer("large", LARGE_BYTES)));
        registry.requests.clear();
        List<Integer> left = new CopyOnWriteArrayList<>(List.of(1));
        registry.fault = (exchange, body) -> {
            if (body.length < LARGE_BYTES || left.isEmpty()) {
                return false;
            }
            left.removeFirst();
            exchange.sendResponseHeaders(200, body.length);
            exchange.getResponseBody().write(body, 0, 2 << 20);
            return true;
        };
        pull(name);
        assertThat(registry.requests).anyMatch(each -> each.contains("bytes=2097152-"));
        assertThat(names()).containsExactly(name);
        assertThat(leases()).isZero();
    }

    @Test
    void rejectsDigestMismatch() throws Exception {
        String name = registry.faulty + "/wrong:1";
        published(name, TestImages.image(TestImages.layer("large", LARGE_BYTES)));
        registry.fault = (exchange, body) -> {
            if (body.length < LARGE_BYTES) {
                return false;
            }
            body[1000] ^= 1;
            exchange.sendResponseHeaders(200, body.length);
            exchange.getResponseBody().write(body);
            return true;
        };
        assertThatThrownBy(() -> pull(name)).hasMessageContaining("filesystem layer verification failed for digest");
        assertThat(names()).isEmpty();
        // Use a new instance, because the old one has the manifest cached.
        images = images(store, List.of());
        registry.fault = (exchange, body) -> {
            if (!exchange.getRequestURI().getPath().contains("/manifests/")) {
                return false;
            }
            byte[] other = new String(body, StandardCharsets.UTF_8)
                    .replace("layers", "layer ")
                    .getBytes(StandardCharsets.UTF_8);
            exchange.sendResponseHeaders(200, other.length);
            exchange.getResponseBody().write(other);
            return true;
        };
        assertThatThrownBy(() -> pull(name)).hasMessageContaining("manifest verification failed for digest");
        registry.fault = (exchange, body) -> false;
        pull(name);
        assertThat(names()).containsExactly(name);
    }

    @Test
    void retriesFailingRegistryUpToLimit() throws Exception {
        String name = registry.faulty + "/failing:1";
        published(name, TestImages.image(TestImages.layer("small", 100)));
        List<Integer> left = new CopyOnWriteArrayList<>(List.of(1, 2));
        registry.fault = (exchange, body) -> {
            if (left.isEmpty() || exchange.getRequestURI().getPath().equals("/v2/")) {
                return false;
            }
            left.removeFirst();
            exchange.sendResponseHeaders(503, -1);
            return true;
        };
        pull(name);
        images.removal().remove(name, false);
        registry.fault = (exchange, body) -> {
            if (!exchange.getRequestURI().getPath().contains("/blobs/")) {
                return false;
            }
            exchange.sendResponseHeaders(200, body.length);
            exchange.getResponseBody().write(body, 0, body.length / 2);
            exchange.getResponseBody().flush();
            return true;
        };
        assertThatThrownBy(() -> pull(name)).hasMessageContaining("download interrupted after ");
        assertThatThrownBy(() -> pull(registry.address + "/nothing:1"))
                .hasMessageStartingWith("manifest for " + registry.address + "/nothing:1 not found: manifest unknown");
        assertThatThrownBy(() -> pull("localhost:1/nothing:1")).hasMessageContaining("Connection refused");
    }

    @Test
    void resumesPullAfterEngineCrashWithoutLeaks() throws Exception {
        String name = registry.faulty + "/died:1";
        byte[] layer = TestImages.layer("large", LARGE_BYTES);
        String large = Digests.of(layer);
        published(name, TestImages.image(TestImages.layer("first", 100), layer));
        CountDownLatch stalled = new CountDownLatch(1);
        CountDownLatch go = new CountDownLatch(1);
        registry.fault = (exchange, body) -> {
            if (body.length < LARGE_BYTES || stalled.getCount() == 0) {
                return false;
            }
            exchange.sendResponseHeaders(200, body.length);
            exchange.getResponseBody().write(body, 0, (2 << 20) + 1);
            exchange.getResponseBody().flush();
            stalled.countDown();
            try {
                return go.await(60, TimeUnit.SECONDS);
            } catch (InterruptedException e) {
                throw new IOException(e);
            }
        };
        // The containerd connection drops abruptly, as if the engine were killed.
        Containerd dying = new Containerd(fixture.process.socket(), "skep-test", fixture.loops);
        ImageStore dyingStore = new ImageStore(dying, new LayerStore(dying, "overlayfs"), InstantSource.system());
        Images dyingImages = images(dyingStore, List.of());
        CompletableFuture<Void> pull = CompletableFuture.runAsync(() -> {
            try {
                dyingImages.distribution().pull(name, "", "", each -> {});
            } catch (InterruptedException e) {
                throw new IllegalStateException(e);
            }
        });
        assertThat(stalled.await(60, TimeUnit.SECONDS)).isTrue();
        while (store.contents().uploadedBytes("skep-" + large) < (2 << 20)) {
            Thread.onSpinWait();
        }
        dying.close();
        go.countDown();
        assertThatThrownBy(pull::join).isNotNull();
        assertThat(leases()).isPositive();
        registry.requests.clear();

        pull(name);
        assertThat(registry.requests).anyMatch(each -> each.contains(large) && each.contains("bytes=2097152-"));
        assertThat(registry.requests)
                .filteredOn(each -> each.contains("/blobs/"))
                .hasSize(1);
        assertThat(leases()).isZero();
        assertThat(names()).containsExactly(name);
    }

    /** Waits for containerd to be ready; returns false if it died during the request. */
    private boolean containerdAnswers() {
        try {
            var _ = fixture.containerd
                    .version()
                    .withWaitForReady()
                    .withDeadlineAfter(Duration.ofSeconds(60))
                    .version(Empty.getDefaultInstance());
            return true;
        } catch (StatusRuntimeException e) {
            assertThat(e.getStatus().getCode()).isEqualTo(Status.Code.UNAVAILABLE);
            return false;
        }
    }

    @Test
    void recoversFromContainerdKillDuringPull() throws Exception {
        String name = registry.faulty + "/killed:1";
        published(name, TestImages.image(TestImages.layer("large", LARGE_BYTES)));
        List<Integer> left = new CopyOnWriteArrayList<>(List.of(1));
        registry.fault = (exchange, body) -> {
            if (body.length < LARGE_BYTES || left.isEmpty()) {
                return false;
            }
            left.removeFirst();
            exchange.sendResponseHeaders(200, body.length);
            exchange.getResponseBody().write(body, 0, 2 << 20);
            exchange.getResponseBody().flush();
            ProcessHandle.of(Long.parseLong(Files.readString(fixture.directory.resolve("run/containerd/containerd.pid"))
                            .strip()))
                    .orElseThrow()
                    .destroyForcibly();
            exchange.getResponseBody().write(body, 2 << 20, body.length - (2 << 20));
            return true;
        };
        assertThatThrownBy(() -> pull(name)).isNotNull();
        while (!containerdAnswers()) {
            Thread.onSpinWait();
        }
        assertThat(names()).isEmpty();
        pull(name);
        assertThat(names()).containsExactly(name);
        assertThat(store.require(name, "").chainId()).isNotEmpty();
    }

    @Test
    void rejectsInconsistentArchivesWithoutLeaks() throws Exception {
        TestImages.TestImage image = TestImages.image(TestImages.layer("one", 1000));
        byte[] archive = TestImages.legacyArchive(image, "bad:1");
        byte[] cut = Arrays.copyOf(archive, 1500);
        assertThatThrownBy(() -> load(cut)).isInstanceOf(EngineException.class);
        byte[] changed = archive.clone();
        changed[1800] ^= 1;
        assertThatThrownBy(() -> load(changed)).hasMessageContaining("but the image config expects");
        assertThatThrownBy(() -> load("no archive at all".getBytes(StandardCharsets.UTF_8)))
                .isInstanceOf(EngineException.class);
        byte[] layout = TestImages.layout("docker.io/library/bad:1", Map.of("amd64", image));
        byte[] wrong = layout.clone();
        wrong[1600] ^= 1;
        assertThatThrownBy(() -> load(wrong)).hasMessageContaining("digest mismatch for file");
        assertThatThrownBy(() -> load(new Tar()
                        .file("manifest.json", "[{\"Config\":\"../../etc/passwd\"}]")
                        .bytes()))
                .hasMessageContaining("references missing file ../../etc/passwd");
        assertThatThrownBy(() -> load(new byte[0])).isInstanceOf(EngineException.class);
        assertThat(names()).isEmpty();
    }

    @Test
    void aLayerCannotWriteOutsideItsImage() throws Exception {
        Path outside = fixture.directory.resolve("escaped");
        byte[] layer = new Tar()
                .link("out", fixture.directory.toString())
                .file("out/escaped", "x")
                .file("../../../../../../../../../.." + outside, "x")
                .bytes();
        load(TestImages.legacyArchive(TestImages.image(layer), "escape:1"));
        assertThat(outside).doesNotExist();
    }

    @Test
    void freesSpaceWhenPullFillsDisk() throws Exception {
        String name = registry.address + "/full:1";
        published(name, TestImages.image(TestImages.layer("large", LARGE_BYTES)));
        Path directory = ContainerdFixture.createTempDirectory();
        run("mount", "-t", "tmpfs", "-o", "size=2m", "skep-test", directory.toString());
        try (ContainerdFixture small = new ContainerdFixture(directory.resolve("in"))) {
            ImageStore full = new ImageStore(
                    small.containerd, new LayerStore(small.containerd, "overlayfs"), InstantSource.system());
            assertThatThrownBy(() -> images(full, List.of()).distribution().pull(name, "", "", each -> {}))
                    .hasMessageContaining("no space left on device");
            assertThat(full.contents().sizes()).isEmpty();
            assertThat(full.names()).isEmpty();
        } finally {
            run("umount", "-l", directory.toString());
            Files.delete(directory);
        }
    }

    private static void run(String... command) throws Exception {
        assertThat(new ProcessBuilder(command).inheritIO().start().waitFor()).isZero();
    }

    @Test
    void triesMirrorFirstAndFallsBack() throws Exception {
        published(registry.address + "/library/mirrored:1", TestImages.image(TestImages.layer("m", 10)));
        images = images(store, List.of("http://" + registry.faulty));
        pull("mirrored:1");
        assertThat(names()).containsExactly("mirrored:1");
        assertThat(registry.requests).anyMatch(each -> each.startsWith("GET /v2/library/mirrored/manifests/"));
    }

    @Test
    void authenticatesWithPassword() throws Exception {
        try (RegistryFixture closed = new RegistryFixture("""
                auth:
                  htpasswd:
                    realm: hive
                    path: FOLDER/passwords
                """, directory -> {
            try {
                Files.writeString(directory.resolve("passwords"), "bee:" + HASH_OF_HONEY + "\n");
                return directory;
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        })) {
            String name = closed.address + "/secret:1";
            load(TestImages.legacyArchive(TestImages.image(TestImages.layer("s", 10)), name));
            assertThatThrownBy(() -> images.distribution().push(name, "", "", "", each -> {}))
                    .hasMessageContaining("no basic auth credentials");
            String header = Base64.getUrlEncoder()
                    .encodeToString("{\"username\":\"bee\",\"password\":\"honey\"}".getBytes(StandardCharsets.UTF_8));
            images.distribution().push(name, "", "", header, each -> {});
            images.removal().remove(name, false);
            assertThatThrownBy(() -> pull(name)).hasMessageContaining("no basic auth credentials");
            images.distribution().pull(name, "", header, each -> {});
            assertThat(names()).containsExactly(name);

            // Peers learn that each blob requires these credentials, and the registry's denial also applies to a pull
            // by digest.
            String pinned = closed.address + "/secret@" + target(name);
            FakeImagePeers others = new FakeImagePeers();
            for (String part : store.contents().sizes().keySet()) {
                others.copyFrom(images(store, List.of()).peerBlobs(), name, part);
            }
            assertThat(others.parts.values())
                    .extracting(PeerBlobProvider.Blob::fingerprint)
                    .hasSize(3)
                    .containsOnly(RegistryCredentials.parse(header).fingerprint(closed.address + "/secret"));
            images.removal().remove(name, false);
            images = images(store, List.of(), others);
            assertThatThrownBy(() -> pull(pinned)).hasMessageContaining("no basic auth credentials");

            // Being logged in does not make a public image private.
            String open = registry.address + "/open:1";
            published(open, TestImages.image(TestImages.layer("o", 10)));
            images.distribution().pull(open, "", header, each -> {});
            assertThat(images.peerBlobs().find(open, "").orElseThrow().fingerprint())
                    .isEmpty();
        }
    }
}

package io.skep.registry;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.Digests;
import io.skep.common.image.MediaTypes;
import io.skep.image.RegistryStore.StoredManifest;
import io.skep.image.oci.ArtifactManifest;
import io.skep.image.oci.ContentDescriptor;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.Cluster;
import io.skep.wire.Registry;
import io.skep.wire.RegistryImage;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class RegistryTableTest {
    private static final String ONE = Digests.of("one".getBytes(UTF_8));
    private static final String TWO = Digests.of("two".getBytes(UTF_8));

    private final InMemoryCluster cluster = new InMemoryCluster();

    RegistryTableTest() {
        configure(Registry.newBuilder().setEnabled(true));
    }

    private void configure(Registry.Builder settings) {
        cluster.put(
                Kind.CLUSTER,
                Cluster.newBuilder().setId("cluster").setRegistry(settings).build());
    }

    private RegistryImage push(String repository, String reference, String digest) {
        return push(repository, reference, digest, "", Map.of());
    }

    private RegistryImage push(
            String repository, String reference, String digest, String subject, Map<String, String> annotations) {
        StoredManifest stored = new StoredManifest(
                new ContentDescriptor(MediaTypes.OCI_MANIFEST, digest, 10, Map.of(), Optional.empty()),
                new ArtifactManifest(MediaTypes.OCI_MANIFEST, List.of(), List.of(), subject, "", annotations),
                500);
        return RegistryTable.put(cluster, repository, reference, stored, false);
    }

    private RegistryImage entry(String id) {
        return Objects.requireNonNull(cluster.read().registryImages().get(id), id);
    }

    private List<String> ids() {
        return cluster.read().registryImages().values().stream()
                .map(RegistryImage::getId)
                .toList();
    }

    @Test
    void aMovedTagLeavesItsEarlierManifestAvailableByDigest() {
        push("app/web", ONE, ONE);
        assertThat(ids()).containsExactly("app/web@" + ONE);

        push("app/web", "latest", ONE);
        push("app/web", "latest", TWO);

        assertThat(ids()).containsExactlyInAnyOrder("app/web:latest", "app/web@" + ONE, "app/web@" + TWO);
        assertThat(entry("app/web:latest"))
                .extracting(RegistryImage::getDigest, RegistryImage::getSize, RegistryImage::getTotalSize)
                .containsExactly(TWO, 10L, 500L);
    }

    @Test
    void removingAManifestRemovesItsTagsInItsRepositoryOnly() {
        List.of("a", "b", "c").forEach(tag -> push("web", tag, ONE));
        push("web", "other", TWO);
        push("web2", "a", ONE);

        RegistryTable.remove(cluster, cluster.read(), entry("web:a"));
        assertThat(ids()).contains("web:b", "web@" + ONE).doesNotContain("web:a");

        RegistryTable.remove(cluster, cluster.read(), entry("web@" + ONE));
        assertThat(ids()).containsExactlyInAnyOrder("web:other", "web@" + TWO, "web2:a", "web2@" + ONE);
    }

    @Test
    void keepsOnlyTheSmallAnnotationsOfReferrers() {
        Map<String, String> largest = Map.of("k", "v".repeat(2046));

        assertThat(push("web", ONE, ONE, TWO, largest).getAnnotationsMap()).isEqualTo(largest);
        assertThat(push("web", ONE, ONE, TWO, Map.of("k", "v".repeat(2047))).getAnnotationsMap())
                .isEmpty();
        assertThat(push("web", ONE, ONE, "", largest).getAnnotationsMap()).isEmpty();
    }

    @Test
    void aRejectedPushRecordsNothing() {
        assertThatThrownBy(() -> push("web", "not a tag", ONE)).hasMessageContaining("invalid image name");
        assertThatThrownBy(() -> push("web", TWO, ONE)).hasMessageContaining("does not match its manifest digest");
        configure(Registry.newBuilder());
        assertThatThrownBy(() -> push("web", "latest", ONE)).hasMessageContaining("not enabled");

        assertThat(ids()).isEmpty();
    }

    @Test
    void onlyRepositoriesUnderAConfiguredHostArePulledThrough() {
        configure(Registry.newBuilder().addPullThrough("docker.io").addPullThrough("nas.home:5000"));
        ClusterState state = cluster.read();

        assertThat(PullThroughCache.origin(state, "docker.io/library/nginx")).contains("docker.io");
        assertThat(PullThroughCache.origin(state, "nas.home_5000/web")).contains("nas.home:5000");
        assertThat(PullThroughCache.origin(state, "nas.home/web")).isEmpty();
        assertThat(PullThroughCache.origin(state, "docker.io.example/web")).isEmpty();
        assertThat(PullThroughCache.origin(ClusterState.empty(), "docker.io/library/nginx"))
                .isEmpty();
    }
}

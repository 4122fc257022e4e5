package io.skep.control.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.control.ControlFixtures;
import io.skep.control.ControlLoop;
import io.skep.control.command.RegistryCommands;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.ContainerSpec;
import io.skep.wire.Registry;
import io.skep.wire.RegistryImage;
import io.skep.wire.RegistryImages;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.TaskSpec;
import io.skep.wire.UpdateRegistry;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class RegistryExpiryTest {
    private static final Instant PUSHED = Instant.parse("2026-01-01T00:00:00Z");

    private static String digest(int number) {
        return "sha256:" + String.valueOf(number).repeat(64);
    }

    private static RegistryImage.Builder image(String id, int digest) {
        return RegistryImage.newBuilder().setId(id).setDigest(digest(digest));
    }

    private static ClusterState state(int keepDays) {
        Transaction transaction = new Transaction(ClusterState.empty(), PUSHED);
        transaction.put(
                Kind.CLUSTER,
                Cluster.newBuilder()
                        .setId("cluster")
                        .setRegistry(Registry.newBuilder()
                                .setEnabled(true)
                                .setPort(5000)
                                .setKeepDays(keepDays))
                        .build());
        // 1 lost its tag, 2 is an index that lists 3, 4 is a referrer of 3, and a service runs 5 by digest.
        transaction.put(Kind.REGISTRY_IMAGE, image("app@" + digest(1), 1).build());
        transaction.put(
                Kind.REGISTRY_IMAGE,
                image("app@" + digest(2), 2).addManifests(digest(3)).build());
        transaction.put(
                Kind.REGISTRY_IMAGE, image("app:1", 2).addManifests(digest(3)).build());
        transaction.put(Kind.REGISTRY_IMAGE, image("app@" + digest(3), 3).build());
        transaction.put(
                Kind.REGISTRY_IMAGE,
                image("app@" + digest(4), 4).setSubject(digest(3)).build());
        transaction.put(Kind.REGISTRY_IMAGE, image("app@" + digest(5), 5).build());
        transaction.put(
                Kind.SERVICE,
                Service.newBuilder()
                        .setId("service")
                        .setSpec(ServiceSpec.newBuilder()
                                .setTask(TaskSpec.newBuilder()
                                        .setContainer(ContainerSpec.newBuilder()
                                                .setImage("localhost:5000/app:0@" + digest(5)))))
                        .build());
        return transaction.commit();
    }

    @Test
    void untaggedManifestExpiresAfterAWeek() {
        assertThat(RegistryExpiry.expiredImages(state(0), PUSHED.plus(Duration.ofDays(6))))
                .isEmpty();
        assertThat(RegistryExpiry.expiredImages(state(0), PUSHED.plus(Duration.ofDays(8))))
                .containsExactly("app@" + digest(1));
    }

    @Test
    void expiryCountsFromUntagging() {
        Instant overwritten = PUSHED.plus(Duration.ofDays(30));
        Transaction transaction = new Transaction(state(0), overwritten);
        new RegistryCommands()
                .update(
                        transaction,
                        UpdateRegistry.newBuilder()
                                .setPut(RegistryImages.newBuilder()
                                        .addImages(image("app@" + digest(6), 6))
                                        .addImages(image("app:1", 6)))
                                .build());
        ClusterState state = transaction.commit();

        assertThat(RegistryExpiry.expiredImages(state, overwritten.plus(Duration.ofDays(6))))
                .containsExactly("app@" + digest(1));
        assertThat(RegistryExpiry.expiredImages(state, overwritten.plus(Duration.ofDays(8))))
                .containsExactly("app@" + digest(1), "app@" + digest(2), "app@" + digest(3), "app@" + digest(4));
    }

    @Test
    void theLeaderRemovesExpiredImagesAnHourAfterItsElection() {
        Instant elected = PUSHED.plus(Duration.ofDays(8));
        ControlLoop leader = new ControlLoop(state(0), elected, ControlFixtures.ids(1), List::of);
        Transaction first = new Transaction(state(0), elected);

        Instant wake = leader.step(first, elected, List.of()).nextWake();
        assertThat(wake).isEqualTo(elected.plus(RegistryExpiry.PERIOD));
        assertThat(first.state().registryImages().size()).isEqualTo(6);

        Instant later = elected.plus(RegistryExpiry.PERIOD);
        Transaction second = new Transaction(first.commit(), later);
        assertThat(leader.step(second, later, List.of()).nextWake()).isEqualTo(later.plus(RegistryExpiry.PERIOD));
        assertThat(second.state().registryImages().size()).isEqualTo(5);
        assertThat(second.state().registryImages().get("app@" + digest(1))).isNull();
    }

    @Test
    void aRemovalThatExceedsTheStepContinuesAlsoUnderANewLeader() {
        Instant now = PUSHED.plus(Duration.ofDays(31));
        RegistryExpiry loop = new RegistryExpiry(PUSHED);
        Transaction first = new Transaction(state(30), now);
        first.setChangeBudget(1);
        loop.act(first, now);
        ClusterState partial = first.commit();
        assertThat(partial.registryImages().size()).isEqualTo(5);
        assertThat(partial.registryImages().get("app:1")).isNull();

        for (RegistryExpiry next : List.of(loop, new RegistryExpiry(now.minus(RegistryExpiry.PERIOD)))) {
            Transaction second = new Transaction(partial, now);
            next.act(second, now);
            assertThat(second.state().registryImages().values())
                    .extracting(RegistryImage::getId)
                    .containsExactly("app@" + digest(5));
        }
    }

    @Test
    void anEmptyRegistrySetsNoTimer() {
        RegistryExpiry loop = new RegistryExpiry(PUSHED);
        loop.act(new Transaction(ClusterState.empty(), PUSHED), PUSHED);

        assertThat(loop.nextWake()).isNull();
    }

    @Test
    void tagsExpireAfterRetentionPeriod() {
        assertThat(RegistryExpiry.expiredImages(state(30), PUSHED.plus(Duration.ofDays(29))))
                .containsExactly("app@" + digest(1));
        assertThat(RegistryExpiry.expiredImages(state(30), PUSHED.plus(Duration.ofDays(31))))
                .containsExactly(
                        "app:1", "app@" + digest(1), "app@" + digest(2), "app@" + digest(3), "app@" + digest(4));
    }
}

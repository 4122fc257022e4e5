package io.skep.imageupdate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.Message;
import io.skep.apitypes.finding.Finding;
import io.skep.common.image.RegistrySettings;
import io.skep.common.image.UpdatedImages;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.text.DurationText;
import io.skep.control.cluster.NodeLiveness;
import io.skep.control.command.CommandHandler;
import io.skep.control.deployment.image.UpdateOutlook;
import io.skep.control.deployment.image.UpdateOutlook.State;
import io.skep.control.deployment.image.WatchedService;
import io.skep.control.model.IdSource;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.StackUpdates;
import io.skep.control.status.explain.ImageUpdateFindings;
import io.skep.image.distribution.DistributionClient;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.ApiCaller;
import io.skep.wire.Cluster;
import io.skep.wire.Command;
import io.skep.wire.Node;
import io.skep.wire.Platform;
import io.skep.wire.RemoveServiceRequest;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.StackUpdate;
import io.skep.wire.StackUpdate.Phase;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs the leader's commands against a real registry, in virtual time. The tests decide how each safe update ends. */
@Tag("privileged")
class ImageUpdateStepTest {
    private ClusterState state = ClusterState.empty();
    /** A Tuesday. */
    private Instant now = Instant.parse("2030-01-01T12:00:00Z");

    private PublishingRegistry registry;
    private @Nullable ApiCaller deployer;

    private final IdSource ids = new IdSource() {
        private int count;

        @Override
        public String nextId() {
            return "%025d".formatted(++count);
        }

        @Override
        public byte[] randomBytes(int length) {
            return new byte[length];
        }

        @Override
        public int nextInt(int bound) {
            return 0;
        }
    };

    @BeforeEach
    void start(@TempDir Path directory) throws IOException {
        registry = new PublishingRegistry(directory);
        put(Kind.CLUSTER, Cluster.newBuilder().setId("cluster").build());
        addNode("x86_64");
    }

    @AfterEach
    void stop() throws IOException {
        registry.close();
    }

    @ParameterizedTest
    @CsvSource({
        "patch, 1.2.3, 1.2.10",
        "Minor, 1.2.3, 1.10.0",
        "minor, 1.2.3-alpine, 1.2.4-alpine",
        "minor, 1.2, 1.11",
        "minor, v1.0.0, v1.20.0",
        "patch, 1.2, ''",
        "minor, 1, ''",
        "digest, 1.2.3, ''"
    })
    void staysWithinTheRange(String policy, String tag, String expected) throws Exception {
        for (String other : List.of(
                "1.2.2",
                "1.2.9",
                "1.2.10",
                "1.2.11-rc1",
                "1.2.4-alpine",
                "1.10.0",
                "1.11",
                "v1.20.0",
                "2",
                "2.0.0",
                "latest")) {
            publish(other);
        }
        deploy("web", publish(tag), policy);
        assertThat(advance("0").map(UpdatedImages::tag).orElse("")).isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource({
        "patch, 1.2.3-ls45, 1.2.3-ls46",
        "minor, 2026.12.1, 2027.1.0",
        "minor, 2026-08-10, 2027-01-05",
        "minor, 1.41.3.9314-a0bfb8370, 1.42.1.10060-4e8b05daf",
        "patch, 16.4, 16.6",
        "minor, version-1.2.3, version-1.3.0"
    })
    void installsTheNextReleaseOfCommonSchemes(String policy, String tag, String next) throws Exception {
        deploy("web", publish(tag), policy);
        String image = publish(next);
        assertThat(advance("0")).contains(image);
    }

    @Test
    void skipsStrayTagsAndFetchesTheirManifestsOnce() throws Exception {
        registry.created = "2021-03-01T10:00:00Z";
        registry.publish("app", "1.8.1259", "amd64", "arm64");
        publish("1.8.1258");
        publish("1.9.0");
        publish("2021.3.1");
        registry.created = "2029-12-01T10:00:00.123456789+01:00";
        deploy("web", registry.publish("app", "1.2.2", "amd64", "arm64"), "minor");
        assertThat(advance("0")).isEmpty();
        assertThat(outlook()).isEqualTo(new UpdateOutlook(State.CURRENT, "", "", null, null));
        assertThat(findings()).isEmpty();

        registry.requests.clear();
        assertThat(advance("1h")).isEmpty();
        assertThat(registry.requests).isNotEmpty().noneMatch(request -> request.matches("GET .*/(manifests|blobs)/.*"));
        String next = publish("1.3.0");
        assertThat(advance("1h")).contains(next);
    }

    @ParameterizedTest
    @CsvSource({
        // A reproducible build, a running image from the future, and one that was rebuilt after its successor.
        "2029-12-01T10:00:00Z, 1970-01-01T00:00:00Z",
        "2099-01-01T00:00:00Z, 2029-12-01T10:00:00Z",
        "2029-12-01T10:00:00Z, 2029-08-01T10:00:00Z"
    })
    void aDateThatProvesNothingSkipsNothing(String running, String newer) throws Exception {
        registry.created = running;
        deploy("web", publish("1.2.2"), "minor");
        registry.created = newer;
        String next = publish("1.3.0");
        assertThat(advance("0")).contains(next);
    }

    @Test
    void aStoppedServiceIsUpdatedOnlyAfterItsStart() throws Exception {
        deploy("web", publish("1.2.2"), "minor");
        Service web = state.services().values().iterator().next();
        put(Kind.SERVICE, web.toBuilder().setStopped(true).build());
        String next = publish("1.3.0");
        assertThat(advance("0")).isEmpty();
        assertThat(findings()).isEmpty();

        put(Kind.SERVICE, web);
        assertThat(advance("1h")).contains(next);
    }

    @ParameterizedTest
    @CsvSource({"/db/data, /db, true", "/db, /db/data, true", "/db, /db/, false", "'', /cache, false", "/db, '', false"
    })
    void anImageThatMovesItsVolumeWaitsForTheOwner(String before, String after, boolean waits) throws Exception {
        registry.volume = before;
        deploy("db", publish("latest"), "digest");
        registry.volume = after;
        registry.publish("app", "latest", "amd64", "arm64");

        assertThat(advance("0").isEmpty()).isEqualTo(waits);
        assertThat(findings().toString().contains("would leave data behind")).isEqualTo(waits);

        registry.requests.clear();
        assertThat(advance("1h").isEmpty()).isEqualTo(waits);
        assertThat(registry.requests).noneMatch(request -> request.matches("GET .*/(manifests|blobs)/.*"));
    }

    @Test
    void reportsTooManyStrayTags() throws Exception {
        registry.created = "2021-03-01T10:00:00Z";
        for (int patch = 0; patch <= 32; patch++) {
            publish("1.5." + patch);
        }
        registry.created = "2029-12-01T10:00:00Z";
        deploy("web", publish("1.2.2"), "minor");
        assertThat(advance("0")).isEmpty();
        assertThat(findings()).singleElement().asString().contains("more than 32 tags above 1.2.2");
    }

    @ParameterizedTest
    @CsvSource({"notify", "digest", "patch", "minor"})
    void namesEachMajorVersionOnce(String policy) throws Exception {
        deploy("db", publish("16.4"), policy);
        publish("17.0");
        assertThat(advance("0")).isEmpty();
        assertThat(outlook()).isEqualTo(new UpdateOutlook(State.CURRENT, "", "17.0 is outside the policy", null, null));
        assertThat(findings()).singleElement().asString().contains("NOTICE", "app:17.0 is available");
        String key = findings().getFirst().key();

        publish("17.1");
        assertThat(advance("6d")).isEmpty();
        registry.fault = "429 Too Many Requests\r\nRetry-After: 3600";
        assertThat(advance("1h")).isEmpty();
        assertThat(findings()).extracting(Finding::key).containsExactly(key);
        registry.fault = "";
        assertThat(advance("1d")).isEmpty();
        assertThat(findings()).isEmpty();
        assertThat(outlook().detail()).isEqualTo("17.1 is outside the policy");

        publish("18.0");
        assertThat(advance("1h")).isEmpty();
        assertThat(findings()).extracting(Finding::key).hasSize(1).doesNotContain(key);
        deploy("db", publish("18.0"), policy);
        assertThat(findings()).isEmpty();
        assertThat(advance("0")).isEmpty();
        assertThat(findings()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"digest, 1.2.3", "patch, 1.2", "minor, 1"})
    void followsATagWithoutTheTagList(String policy, String tag) throws Exception {
        registry.listFault = "404 Not Found";
        deploy("web", publish(tag), policy);
        String next = publish(tag);
        assertThat(advance("0")).contains(next);
    }

    @Test
    void servicesShareRequestsAndMoveTogether() throws Exception {
        String first = publish("stable");
        deploy("web", first, "digest", "min-age=3h");
        deploy("worker", first, "digest", "min-age=3h");
        String second = publish("stable");
        assertThat(advance("0")).isEmpty();
        registry.requests.clear();
        assertThat(advance("59m")).isEmpty();
        assertThat(advance("1m")).isEmpty();
        assertThat(registry.requests).containsExactly("GET /v2/", "HEAD /v2/app/manifests/stable");
        assertThat(advance("2h")).contains(second);
        assertThat(active().orElseThrow().getServicesList()).containsExactly("shop_web", "shop_worker");
    }

    @Test
    void frequentReleasesStillReachTheMinimumAge() throws Exception {
        deploy("web", publish("1.0.0"), "patch", "min-age=10d");
        for (int day = 1; day <= 10; day++) {
            publish("1.0." + day);
            assertThat(advance("1d")).isEmpty();
        }
        assertThat(advance("1d").map(UpdatedImages::tag)).contains("1.0.1");
    }

    @Test
    void waitsForTheWindowOfTheDefaults() throws Exception {
        Command.Builder defaults = Command.newBuilder();
        defaults.getUpdateImageWatchesBuilder()
                .getDefaultsBuilder()
                .putValues("window", "Wed 23:00-01:00")
                .putValues("timezone", "Asia/Tokyo");
        execute(defaults.build());
        deploy("web", publish("1.0.0"), "patch", "timezone=europe/berlin");
        String next = publish("1.0.1");
        assertThat(advance("0")).isEmpty();
        assertThat(outlook().at()).isEqualTo("2030-01-02T22:00:00Z");
        assertThat(advance("36h")).isEmpty();
        assertThat(advance("6d23h59m")).contains(next);
    }

    @Test
    void requiresThePlatformsInUse() throws Exception {
        addNode("aarch64");
        deploy("web", publish("1.0.0"), "patch");
        publish("1.0.2");
        assertThat(advance("0")).isEmpty();
        assertThat(outlook().detail()).isEqualTo("not published for linux/arm64");
        String both = registry.publish("app", "1.0.1", "amd64", "arm64");
        assertThat(advance("1h")).contains(both);
    }

    @Test
    void retriesAnAbortedUpdateButNeverAFailedDigest() throws Exception {
        deploy("web", publish("1.0.0"), "patch");
        publish("1.0.1");
        String broken = publish("1.0.2");
        assertThat(advance("0")).contains(broken);
        finish(Phase.ABORTED);
        assertThat(advance("2h")).isEmpty();
        assertThat(advance("1d")).contains(broken);
        finish(Phase.ROLLED_BACK);
        assertThat(advance("400d")).isEmpty();
        assertThat(findings()).singleElement().asString().contains("it failed before", "--retry");
        String fixed = publish("1.0.2");
        assertThat(advance("1h")).contains(fixed);
    }

    @Test
    void theWholeStackRespectsAManualRollback() throws Exception {
        String old = publish("1.0.0");
        deploy("web", publish("1.0.1"), "patch");
        deploy("web", old, "patch");
        deploy("worker", old, "patch");
        assertThat(advance("0")).isEmpty();
        assertThat(outlook().state()).isEqualTo(State.SKIPPED);
    }

    @Test
    void notifyInstallsNothing() throws Exception {
        deploy("web", publish("stable").split("@", 2)[0], "notify");
        assertThat(advance("0")).isEmpty();
        assertThat(findings()).isEmpty();
        publish("stable");
        assertThat(advance("1h")).isEmpty();
        assertThat(findings())
                .singleElement()
                .asString()
                .contains("NOTICE", "is available", "skep update run shop_web");
    }

    @Test
    void aPausedServiceIsCheckedButUpdatedOnlyAfterItIsResumed() throws Exception {
        deploy("web", publish("stable"), "digest");
        put(
                Kind.IMAGE_WATCH,
                WatchedService.all(state).getFirst().watch().toBuilder()
                        .setPaused(true)
                        .build());
        String newer = publish("stable");
        Command.Builder check = Command.newBuilder();
        check.getUpdateImageWatchesBuilder().getRequestCheckBuilder();
        execute(check.build());
        assertThat(advance("1h")).isEmpty();
        assertThat(outlook().image()).isEqualTo(newer);
        assertThat(findings()).singleElement().asString().contains("are paused", "skep update run shop_web");

        check.getUpdateImageWatchesBuilder().getRequestCheckBuilder().setResume(true);
        execute(check.build());
        assertThat(advance("0")).contains(newer);
        assertThat(findings()).isEmpty();
    }

    @Test
    void aRateLimitPausesTheWholeRegistryAndIsOneFinding() throws Exception {
        deploy("web", publish("stable"), "digest");
        deploy("db", registry.publish("db", "1", "amd64"), "digest");
        registry.fault = "429 Too Many Requests\r\nRetry-After: 10800";
        assertThat(advance("0")).isEmpty();
        Command.Builder check = Command.newBuilder();
        check.getUpdateImageWatchesBuilder().getRequestCheckBuilder();
        execute(check.build());
        assertThat(advance("2h59m")).isEmpty();
        assertThat(registry.requests).containsExactly("GET /v2/", "HEAD /v2/db/manifests/1");
        assertThat(findings()).isEmpty();
        for (int round = 0; round < 4; round++) {
            assertThat(advance("3h")).isEmpty();
        }
        assertThat(findings()).singleElement().asString().contains("failed to check 127.0.0.1");
        registry.fault = "";
        String next = publish("stable");
        assertThat(advance("3h")).contains(next);
        assertThat(findings()).isEmpty();
    }

    @Test
    void usesTheCurrentPermissionsOfWhoeverSetTheLabel() throws Exception {
        ApiCaller anna = ApiCaller.newBuilder().setName("anna").build();
        String image = publish("1.0.0");
        grantAnna(AccessRule.Role.OPERATOR);
        deployer = anna;
        deploy("web", image, "patch");
        deployer = null;
        deploy("web", image, "patch", "interval=1m");
        String next = publish("1.0.1");
        grantAnna(AccessRule.Role.VIEWER);
        assertThat(advance("0")).isEmpty();
        assertThat(registry.requests).isEmpty();
        assertThat(findings()).singleElement().asString().contains("access denied: anna");
        grantAnna(AccessRule.Role.OPERATOR);
        assertThat(advance("1m")).contains(next);
        assertThat(active().orElseThrow().getCaller()).isEqualTo(anna);
    }

    @Test
    void forgetsARemovedService() throws Exception {
        deploy("web", publish("1"), "digest");
        execute(Command.newBuilder()
                .setRemoveService(RemoveServiceRequest.newBuilder()
                        .setServiceId(WatchedService.all(state).getFirst().id()))
                .build());
        assertThat(advance("0")).isEmpty();
        assertThat(state.imageWatches().values()).isEmpty();
    }

    @Test
    void rejectsInvalidLabels() {
        assertThatThrownBy(() -> deploy("web", "app:1", "major"))
                .hasMessageContaining("expected notify, digest, patch or minor");
        assertThatThrownBy(() -> deploy("web", "app", "patch")).hasMessageContaining("the tag latest is not a version");
        assertThatThrownBy(() -> deploy("web", "app@sha256:" + "a".repeat(64), "digest"))
                .hasMessageContaining("no tag to follow");
        for (String setting : List.of(
                "window=0 3 * * *",
                "window=Caturday 1:00-2:00",
                "min-age=soon",
                "minage=1d",
                "interval=5s",
                "timezone=Mars")) {
            assertThatThrownBy(() -> deploy("web", "app:1", "digest", setting))
                    .hasMessageContaining("for label io.skep.update." + setting.split("=", 2)[0]);
        }
    }

    private String publish(String tag) throws IOException, InterruptedException {
        return registry.publish("app", tag, "amd64");
    }

    /** Lets a new leader do all that is due after some time, and returns the image that is being installed. */
    private Optional<String> advance(String time) throws InterruptedException {
        now = now.plus(DurationText.parse(time));
        ImageUpdateStep step =
                new ImageUpdateStep(new DistributionClient(RegistrySettings.DEFAULT, Map.of()), this::execute);
        for (int steps = 0; step.run(state, now); steps++) {
            assertThat(steps).isLessThan(10);
        }
        return active().map(update ->
                update.getRequest().getServices(0).getTask().getContainer().getImage());
    }

    private Optional<StackUpdate> active() {
        return Optional.ofNullable(StackUpdates.active(state, "shop"));
    }

    private void finish(Phase phase) {
        put(
                Kind.STACK_UPDATE,
                active().orElseThrow().toBuilder()
                        .setPhase(phase)
                        .setFinishedAt(ProtoTimes.timestamp(now))
                        .build());
    }

    private UpdateOutlook outlook() {
        return UpdateOutlook.of(WatchedService.all(state).getFirst(), now);
    }

    private List<Finding> findings() {
        return ImageUpdateFindings.of(state, state, now);
    }

    private void deploy(String name, String image, String policy, String... settings) {
        ServiceSpec.Builder spec = ServiceSpec.newBuilder();
        spec.getAnnotationsBuilder()
                .setName("shop_" + name)
                .putLabels(StackLabels.NAMESPACE, "shop")
                .putLabels(SkepLabel.UPDATE.key(), policy);
        for (String setting : settings) {
            String[] parts = setting.split("=", 2);
            spec.getAnnotationsBuilder().putLabels(SkepLabel.UPDATE.key() + "." + parts[0], parts[1]);
        }
        spec.getTaskBuilder().getContainerBuilder().setImage(image);
        spec.getTaskBuilder()
                .getPlacementBuilder()
                .addPlatforms(Platform.newBuilder().setOs("linux"));
        Command.Builder command =
                deployer == null ? Command.newBuilder() : Command.newBuilder().setCaller(deployer);
        Service current = state.services().byName("shop_" + name);
        if (current == null) {
            command.getCreateServiceBuilder().setSpec(spec);
        } else {
            command.getUpdateServiceBuilder()
                    .setServiceId(current.getId())
                    .setServiceVersion(current.getMeta().getVersion())
                    .setSpec(spec);
        }
        execute(command.build());
    }

    private void grantAnna(AccessRule.Role role) {
        put(
                Kind.CLUSTER,
                Objects.requireNonNull(state.cluster()).toBuilder()
                        .setAccess(Access.newBuilder()
                                .setEnabled(true)
                                .addRules(AccessRule.newBuilder()
                                        .setSubject("anna")
                                        .setRole(role)
                                        .addStacks("shop")))
                        .build());
    }

    private void addNode(String architecture) {
        Node.Builder node = Node.newBuilder().setId(architecture);
        node.getDescriptionBuilder().getPlatformBuilder().setOs("linux").setArchitecture(architecture);
        put(Kind.NODE, node.build());
    }

    private void execute(Command command) {
        Transaction transaction = new Transaction(state, now);
        var _ = new CommandHandler(ids, new NodeLiveness(state, now), List::of).handle(transaction, now, command);
        state = transaction.commit();
    }

    private <T extends Message> void put(Kind<T> kind, T object) {
        Transaction transaction = new Transaction(state, now);
        transaction.put(kind, object);
        state = transaction.commit();
    }
}

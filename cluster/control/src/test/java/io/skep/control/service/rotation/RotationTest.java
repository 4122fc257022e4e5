package io.skep.control.service.rotation;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.skep.common.label.StackLabels;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.store.Kind;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.Annotations;
import io.skep.wire.ApiCaller;
import io.skep.wire.Command;
import io.skep.wire.Config;
import io.skep.wire.ConfigSpec;
import io.skep.wire.ContainerSpec;
import io.skep.wire.CreateConfigRequest;
import io.skep.wire.CreateSecretRequest;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.Driver;
import io.skep.wire.FileTarget;
import io.skep.wire.JobStatus;
import io.skep.wire.Mount;
import io.skep.wire.RemoveSecretRequest;
import io.skep.wire.ReplicatedJob;
import io.skep.wire.RotateData;
import io.skep.wire.Rotation;
import io.skep.wire.RuntimeTarget;
import io.skep.wire.SecretReference;
import io.skep.wire.SecretSpec;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateConfig;
import io.skep.wire.UpdateSecretRequest;
import io.skep.wire.UpdateServiceRequest;
import io.skep.wire.Version;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The services web and api use the secret key. The leader changes after every rotation command. */
final class RotationTest {
    private static final String WEB = "web-id";
    private static final String API = "api-id";

    private final TestCluster cluster = new TestCluster(
            1, ControlFixtures.node("a").build(), ControlFixtures.node("b").build());
    private String first = "";

    @BeforeEach
    void deploy() {
        createSecret("key");
        first = current().id();
        cluster.create(user("web", 2));
        cluster.create(user("api", 1));
        settle();
    }

    private void createSecret(String name) {
        run(Command.newBuilder()
                .setCreateSecret(CreateSecretRequest.newBuilder()
                        .setSpec(SecretSpec.newBuilder()
                                .setAnnotations(inShop(name))
                                .setData(ByteString.copyFromUtf8("one")))));
    }

    private static Annotations.Builder inShop(String name) {
        return ControlFixtures.name(name).putLabels(StackLabels.NAMESPACE, "shop");
    }

    private Service.Builder user(String name, int replicas) {
        Service.Builder service = ControlFixtures.service(name, replicas);
        service.getSpecBuilder()
                .setAnnotations(inShop(name))
                .getTaskBuilder()
                .getContainerBuilder()
                .addSecrets(SecretReference.newBuilder()
                        .setSecretId(current().id())
                        .setSecretName("key")
                        .setFile(FileTarget.newBuilder()
                                .setName("/etc/key")
                                .setUid("7")
                                .setGid("7")
                                .setMode(0400)));
        return service;
    }

    private void run(Command.Builder command) {
        assertThat(cluster.rejection(command)).isNull();
    }

    private void settle() {
        cluster.advance(Duration.ofMinutes(1));
    }

    private DataVersion current() {
        return DataVersion.of(Objects.requireNonNull(cluster.state().secrets().byName("key")));
    }

    private Command.Builder rotation(String content) {
        return Command.newBuilder()
                .setRotateData(RotateData.newBuilder()
                        .setSecretId(current().id())
                        .setData(ByteString.copyFromUtf8(content))
                        .setUpdateServices(true));
    }

    private void rotate(String content) {
        run(rotation(content));
        cluster.changeLeader();
    }

    private List<String> contents() {
        return current().versions(cluster.state()).stream()
                .map(version -> version.data().toStringUtf8())
                .toList();
    }

    private List<String> served(String serviceId) {
        return cluster.running(serviceId).stream()
                .map(task -> Objects.requireNonNull(cluster.state()
                                .secrets()
                                .get(reference(task.getSpec()).getSecretId()))
                        .getSpec()
                        .getData()
                        .toStringUtf8())
                .toList();
    }

    private static SecretReference reference(TaskSpec spec) {
        return spec.getContainer().getSecrets(0);
    }

    private Rotation record() {
        return current().info().getRotation();
    }

    private Task newest(String serviceId) {
        return cluster.tasks(task ->
                        task.getServiceId().equals(serviceId) && current().isUsedBy(task.getSpec()))
                .getFirst();
    }

    @Test
    void rollsEveryServiceAndKeepsNameAndPath() {
        SecretReference before = reference(cluster.service(WEB).getSpec().getTask());
        rotate("two");
        assertThat(record().getState()).isEqualTo(Rotation.State.ROLLING);
        assertThat(cluster.rejection(rotation("three"))).startsWith("secret key is being rotated");
        run(rotation("two"));
        settle();

        assertThat(record().getState()).isEqualTo(Rotation.State.COMPLETED);
        assertThat(served(WEB)).containsExactly("two", "two");
        assertThat(served(API)).containsExactly("two");
        assertThat(reference(cluster.service(WEB).getSpec().getTask()))
                .isEqualTo(before.toBuilder().setSecretId(current().id()).build());
    }

    @Test
    void removesAnOldVersionOnceNothingCanRollBackToIt() {
        createSecret("unused");
        rotate("two");
        settle();
        cluster.setImage(WEB, "nginx:2");
        settle();
        assertThat(contents()).containsExactly("one", "two");

        cluster.remove(API);
        settle();
        assertThat(contents()).containsExactly("two");
        cluster.remove(WEB);
        settle();
        assertThat(cluster.state().secrets().values())
                .extracting(Kind.SECRET::name)
                .containsExactlyInAnyOrder("key", "unused");
    }

    @ParameterizedTest
    @EnumSource(names = {"PAUSE", "ROLLBACK"})
    void oneFailedTaskRollsAllServicesBack(UpdateConfig.FailureAction action) {
        cluster.update(API, spec -> spec.getUpdateBuilder().setFailureAction(action));
        rotate("two");
        cluster.create(user("late", 1));
        cluster.runUntilIdle();
        assertThat(served(WEB)).contains("two");
        cluster.report(newest(API).getId(), TaskState.FAILED);
        settle();

        assertThat(current().id()).isEqualTo(first);
        assertThat(record().getState()).isEqualTo(Rotation.State.ROLLED_BACK);
        assertThat(record().getError()).isEqualTo("failed in task api.1");
        assertThat(Stream.of(WEB, API, "late-id").flatMap(id -> served(id).stream()))
                .containsExactly("one", "one", "one", "one");
        assertThat(contents()).containsExactly("one");
        rotate("three");
        assertThat(current().number()).isEqualTo(3);
    }

    @Test
    void rollsBackWhenATaskDoesNotStartInTimeAndKeepsOtherChanges() {
        rotate("two");
        cluster.scale(WEB, 3);
        cluster.advanceWithoutAgents(Duration.ofMinutes(9));
        assertThat(record().getState()).isEqualTo(Rotation.State.ROLLING);
        cluster.advanceWithoutAgents(Duration.ofMinutes(1));
        assertThat(record().getError()).isEqualTo("did not start task api.1 within 10 minutes");
        settle();
        assertThat(served(WEB)).containsExactly("one", "one", "one");
    }

    @Test
    void repeatingARotationUpdatesAServiceThatWasRolledBackSince() {
        rotate("two");
        settle();
        run(Command.newBuilder()
                .setUpdateService(UpdateServiceRequest.newBuilder()
                        .setServiceId(API)
                        .setServiceVersion(cluster.service(API).getMeta().getVersion())
                        .setRollback(UpdateServiceRequest.Rollback.PREVIOUS)));
        settle();
        assertThat(served(API)).containsExactly("one");
        List<Task> web = cluster.running(WEB);

        rotate("two");
        settle();
        assertThat(served(API)).containsExactly("two");
        assertThat(cluster.running(WEB)).isEqualTo(web);
        assertThat(current().number()).isEqualTo(2);
    }

    @Test
    void doesNotRunAJobAgain() {
        Service.Builder job = user("migrate", 1);
        job.getSpecBuilder()
                .setReplicatedJob(ReplicatedJob.newBuilder().setMaxConcurrent(1).setTotalCompletions(1));
        cluster.create(job.setJobStatus(JobStatus.newBuilder().setJobIteration(Version.getDefaultInstance())));
        settle();
        rotate("two");
        settle();

        assertThat(cluster.tasksOf("migrate-id")).hasSize(1);
        assertThat(current().isUsedBy(cluster.service("migrate-id").getSpec().getTask()))
                .isTrue();
        assertThat(record().getState()).isEqualTo(Rotation.State.COMPLETED);
    }

    @Test
    void rejectsANewReferenceToAnOldVersionAndOldContentInAnUpdate() {
        ServiceSpec stale = user("late", 1).getSpec();
        rotate("two");
        settle();

        assertThat(cluster.rejection(Command.newBuilder()
                        .setCreateService(CreateServiceRequest.newBuilder().setSpec(stale))))
                .startsWith("secret key was rotated, and " + first + " is an old version");
        assertThat(cluster.rejection(update(inShop("key"), "one")))
                .startsWith("only updates to Labels are allowed: secret key was rotated");
        assertThat(cluster.rejection(update(inShop("key").putLabels("io.skep.rotate", "yes"), "two")))
                .isEqualTo("invalid value \"yes\" for label io.skep.rotate: expected true or false");
        run(update(ControlFixtures.name("key"), "two"));
        assertThat(current().versions(cluster.state()))
                .hasSize(2)
                .allMatch(version -> version.annotations().getLabelsCount() == 0);
    }

    private Command.Builder update(Annotations.Builder annotations, String content) {
        return Command.newBuilder()
                .setUpdateSecret(UpdateSecretRequest.newBuilder()
                        .setSecretId(current().id())
                        .setSecretVersion(current().meta().getVersion())
                        .setSpec(SecretSpec.newBuilder()
                                .setAnnotations(annotations)
                                .setData(ByteString.copyFromUtf8(content))));
    }

    @Test
    void aVersionWithoutServiceUpdatesKeepsTheNameInUse() {
        Command.Builder command = rotation("two");
        command.getRotateDataBuilder().setUpdateServices(false);
        run(command);
        settle();

        assertThat(served(API)).containsExactly("one");
        assertThat(cluster.rejection(Command.newBuilder()
                        .setRemoveSecret(RemoveSecretRequest.newBuilder()
                                .setSecretId(current().id()))))
                .isEqualTo("secret 'key' is in use by the following services: api, web");
    }

    @Test
    void rejectsARotationDuringAnUpdateAndChangesNothing() {
        cluster.setImage(WEB, "nginx:2");
        assertThat(cluster.rejection(rotation("two")))
                .startsWith("secret key cannot be rotated now: service web is being updated");
        assertThat(cluster.rejection(rotation("")))
                .isEqualTo("secret data must be larger than 0 and less than 512000 bytes");
        assertThat(contents()).containsExactly("one");
        assertThat(cluster.service(API).hasPreviousSpec()).isFalse();
    }

    @Test
    void neitherADryRunNorUnchangedContentWritesAnything() {
        long version = cluster.state().version();
        Command.Builder dryRun = rotation("two").setRequestId("dry");
        dryRun.getRotateDataBuilder().setDryRun(true);
        run(dryRun);
        run(rotation("one"));
        assertThat(cluster.state().version()).isEqualTo(version);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void onlyACallerWhoMayDeployAllItsServicesCanReplaceOrGuessASecret(boolean dryRun) {
        Access.Builder access = Access.newBuilder().setEnabled(true);
        access.addRulesBuilder()
                .setSubject("anna")
                .setRole(AccessRule.Role.OPERATOR)
                .addStacks("shop");
        access.addRulesBuilder()
                .setSubject("vera")
                .setRole(AccessRule.Role.VIEWER)
                .addStacks("shop");
        access.addRulesBuilder()
                .setSubject("bob")
                .setRole(AccessRule.Role.OPERATOR)
                .addStacks("blog")
                .addAllowed("secret:key");
        cluster.change(transaction -> transaction.put(
                Kind.CLUSTER, ControlFixtures.cluster().setAccess(access).build()));
        Command.Builder guess = rotation("one");
        guess.getRotateDataBuilder().setDryRun(dryRun);
        Function<String, @Nullable String> as =
                name -> cluster.rejection(guess.setCaller(ApiCaller.newBuilder().setName(name)));

        assertThat(as.apply("anna")).isNull();
        assertThat(as.apply("vera")).contains("read-only access to secret key");
        assertThat(as.apply("bob")).endsWith("not found");
        cluster.update(
                API,
                spec -> spec.getTaskBuilder()
                        .getContainerBuilder()
                        .addMounts(Mount.newBuilder().setSource("/").setTarget("/host")));
        assertThat(as.apply("anna")).contains("may not deploy service api");
        cluster.update(API, spec -> spec.getAnnotationsBuilder().clearLabels());
        assertThat(as.apply("anna"))
                .contains("a service outside your operator scope uses secret key")
                .doesNotContain("api");
    }

    @Test
    void rotatesAConfigWithItsTemplateDriverAndCredentialSpec() {
        Driver golang = Driver.newBuilder().setName("golang").build();
        run(Command.newBuilder()
                .setCreateConfig(CreateConfigRequest.newBuilder()
                        .setSpec(ConfigSpec.newBuilder()
                                .setAnnotations(inShop("gmsa"))
                                .setTemplating(golang)
                                .setData(ByteString.copyFromUtf8("one")))));
        String old =
                Objects.requireNonNull(cluster.state().configs().byName("gmsa")).getId();
        cluster.update(API, spec -> {
            ContainerSpec.Builder container = spec.getTaskBuilder().getContainerBuilder();
            container
                    .addConfigsBuilder()
                    .setConfigId(old)
                    .setConfigName("gmsa")
                    .setRuntime(RuntimeTarget.getDefaultInstance());
            container.getPrivilegesBuilder().getCredentialSpecBuilder().setConfig(old);
        });
        settle();
        run(Command.newBuilder()
                .setRotateData(RotateData.newBuilder()
                        .setConfigId(old)
                        .setData(ByteString.copyFromUtf8("two"))
                        .setUpdateServices(true)));
        settle();

        Config config = Objects.requireNonNull(cluster.state().configs().byName("gmsa"));
        assertThat(config.getSpec().getTemplating()).isEqualTo(golang);
        assertThat(DataKind.CONFIG.references(cluster.running(API).getFirst().getSpec()))
                .containsExactly(config.getId(), config.getId())
                .doesNotContain(old);
    }
}

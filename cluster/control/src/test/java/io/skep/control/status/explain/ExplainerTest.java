package io.skep.control.status.explain;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.finding.RejectionGroup;
import io.skep.apitypes.status.Explanation;
import io.skep.common.TaskErrors;
import io.skep.common.label.SkepLabel;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.model.ProtoTimes;
import io.skep.store.Kind;
import io.skep.wire.EndpointSpec;
import io.skep.wire.GlobalService;
import io.skep.wire.Mount;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.NodeStatus;
import io.skep.wire.Platform;
import io.skep.wire.PortConfig;
import io.skep.wire.ReplicatedJob;
import io.skep.wire.RestartPolicy;
import io.skep.wire.RestartPolicy.RestartCondition;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeRecord;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

class ExplainerTest {
    private final TestCluster cluster =
            new TestCluster(1, node("oak", "zone=attic"), node("elm", "zone=cellar"), node("ash"));

    private static Node node(String id, String... labels) {
        Node.Builder node = ControlFixtures.node(id);
        node.getDescriptionBuilder().setHostname(id);
        for (String label : labels) {
            int equals = label.indexOf('=');
            node.getSpecBuilder()
                    .getAnnotationsBuilder()
                    .putLabels(label.substring(0, equals), label.substring(equals + 1));
        }
        return node.build();
    }

    private void create(long replicas, Consumer<TaskSpec.Builder> edit) {
        Service.Builder service = ControlFixtures.service("web", replicas);
        edit.accept(service.getSpecBuilder().getTaskBuilder());
        cluster.create(service);
        cluster.runUntilIdle();
    }

    private Explanation why() {
        return new Explainer(cluster.state(), cluster.state(), cluster.world.now()).explain(cluster.service("web-id"));
    }

    private Explanation whyNode(String id) {
        return new Explainer(cluster.state(), cluster.state(), cluster.world.now()).explain(cluster.node(id));
    }

    private static String reasons(Explanation explanation, String node) {
        return explanation.findings().getFirst().rejections().stream()
                .filter(place -> place.names().contains(node))
                .map(place -> String.join("; ", place.reasons()))
                .findFirst()
                .orElse("none");
    }

    @Test
    void healthyServiceHasNoFindings() {
        create(3, spec -> {});

        assertThat(why()).isEqualTo(new Explanation("service", "web-id", "web", "3/3 tasks running", List.of()));
    }

    @Test
    void listsRejectionReasonsPerNode() {
        cluster.setAvailability("ash", Availability.DRAIN);
        create(2, spec -> {
            spec.getResourcesBuilder().getReservationsBuilder().setMemoryBytes(9L << 30);
            spec.getPlacementBuilder().addConstraints("node.labels.zone == attic");
        });

        Explanation why = why();
        assertThat(why.summary()).isEqualTo("0/2 tasks running");
        assertThat(why.findings()).hasSize(1);
        Explanation.Entry finding = why.findings().getFirst();
        assertThat(finding.subjects()).containsExactly("web.1", "web.2");
        assertThat(finding.text()).isEqualTo("pending: no suitable node");
        assertThat(reasons(why, "oak")).isEqualTo("insufficient memory: needs 9 GiB, node has 8 GiB");
        assertThat(reasons(why, "elm")).endsWith("; label zone is cellar, not attic");
        assertThat(reasons(why, "ash")).startsWith("node is drained; ").endsWith("; missing label zone");
        assertThat(finding.hints())
                .as("what helps with the node that lacks least")
                .containsExactly(
                        new Hint("lower the resource reservation", "skep service update --reserve-memory SIZE web"));
    }

    @Test
    void suggestsFixForLabelTypo() {
        create(1, spec -> spec.getPlacementBuilder().addConstraints("node.labels.zoen == attic"));

        assertThat(why().findings().getFirst().rejections())
                .containsExactly(new RejectionGroup(List.of("ash", "elm", "oak"), 0, List.of("missing label zoen")));
        assertThat(why().findings().getFirst().hints())
                .containsExactly(new Hint(
                        "no node has the label zoen; did you mean node.labels.zone==attic?",
                        "skep service update --constraint-rm 'node.labels.zoen == attic' --constraint-add"
                                + " node.labels.zone==attic web"));
    }

    @Test
    void suggestsFixForKeyOrValueTypo() {
        create(
                1,
                spec -> spec.getPlacementBuilder()
                        .addConstraints("node.label.zone==attic")
                        .addConstraints("node.hostname==oka")
                        .addConstraints("node.labels.disk==ssd"));

        assertThat(why().findings().getFirst().hints())
                .extracting(Hint::text)
                .containsExactly(
                        "unknown constraint key node.label.zone; did you mean node.labels.zone==attic?",
                        "no node satisfies node.hostname==oka; did you mean node.hostname==oak?",
                        "no node has the label disk (closest match: zone); add the label to a node");
    }

    @Test
    void portConflictNamesOwningTask() {
        Service.Builder service = ControlFixtures.service("web", 4);
        service.getSpecBuilder()
                .setEndpoint(EndpointSpec.newBuilder()
                        .addPorts(PortConfig.newBuilder()
                                .setTargetPort(80)
                                .setPublishedPort(8080)
                                .setPublishMode(PortConfig.PublishMode.HOST)));
        cluster.create(service);
        cluster.runUntilIdle();

        assertThat(why().summary()).isEqualTo("3/4 tasks running");
        assertThat(reasons(why(), "oak")).matches("port 8080 is already in use by web\\.[1-3]");
    }

    @Test
    void reportsPlatformPluginAndMaxReplicas() {
        create(4, spec -> {
            spec.getPlacementBuilder()
                    .setMaxReplicas(1)
                    .addPlatforms(Platform.newBuilder().setOs("linux").setArchitecture("arm64"));
            spec.getContainerBuilder()
                    .addMountsBuilder()
                    .setType(Mount.Type.VOLUME)
                    .getVolumeOptionsBuilder()
                    .getDriverConfigBuilder()
                    .setName("nfs");
        });
        assertThat(reasons(why(), "oak")).isEqualTo("missing volume plugin nfs; unsupported platform linux/x86_64");
        assertThat(why().findings().getFirst().hints())
                .extracting(Hint::text)
                .contains("use an image for linux/x86_64; this image supports linux/arm64")
                .anyMatch(hint -> hint.contains("/run/docker/plugins/nfs.sock"));

        cluster.update(
                "web-id", spec -> spec.setTask(ControlFixtures.spec("web", 1).getTask()));
        cluster.update(
                "web-id", spec -> spec.getTaskBuilder().getPlacementBuilder().setMaxReplicas(1));
        cluster.runUntilIdle();
        cluster.advance(Duration.ofMinutes(1));
        assertThat(why().summary()).isEqualTo("3/4 tasks running");
        assertThat(reasons(why(), "oak")).isEqualTo("max replicas per node reached (1 task)");
    }

    @Test
    void reportsFailureCountAndRestartDelay() {
        cluster.failingImages.add("nginx:1");
        create(
                1,
                spec -> spec.setRestart(RestartPolicy.newBuilder()
                        .setCondition(RestartCondition.ANY)
                        .setDelay(ProtoTimes.toProto(Duration.ofSeconds(30)))));
        cluster.advance(Duration.ofSeconds(31));
        cluster.advance(Duration.ofSeconds(10));

        Explanation.Entry finding = why().findings().getFirst();
        assertThat(finding.text())
                .startsWith("failed 2 times in 4")
                .contains(", most recently on ")
                .endsWith("in 19 seconds (restart delay)");
        assertThat(finding.hints()).extracting(Hint::text).containsExactly("check its logs");
    }

    @Test
    void reportsTaskThatWillNotRestart() {
        cluster.failingImages.add("nginx:1");
        create(1, spec -> spec.setRestart(RestartPolicy.newBuilder().setCondition(RestartCondition.NONE)));

        assertThat(why().findings().getFirst().text())
                .endsWith("; it will not be restarted: its restart condition is none");
    }

    @Test
    void reportsLostNodeAndItsLocalVolume() {
        create(
                1,
                spec -> spec.getContainerBuilder()
                        .addMountsBuilder()
                        .setType(Mount.Type.VOLUME)
                        .setSource("db"));
        Task first = cluster.running("web-id").getFirst();
        cluster.setNodeState(first.getNodeId(), NodeStatus.State.DOWN);
        cluster.runUntilIdle();
        cluster.advance(Duration.ofSeconds(10));

        Explanation why = why();
        assertThat(why.summary()).isEqualTo("1/1 tasks running");
        assertThat(why.findings()).hasSize(1);
        assertThat(why.findings().getFirst().text())
                .startsWith("rescheduled from " + first.getNodeId() + " to ")
                .endsWith("the previous task was lost: " + first.getNodeId() + " is down");
        assertThat(why.findings().getFirst().hints().getFirst().text())
                .startsWith("its local volume db is still on " + first.getNodeId());
        assertThat(new Explainer(cluster.state(), cluster.state(), cluster.world.now())
                        .explain(first)
                        .summary())
                .startsWith("was lost: ");
        assertThat(whyNode(first.getNodeId()).findings().getFirst().subjects()).containsExactly("web.1");
    }

    @Test
    void completedJobIsNotAFailure() {
        Service.Builder job = ControlFixtures.service("web", 1);
        job.getSpecBuilder()
                .setReplicatedJob(
                        ReplicatedJob.newBuilder().setTotalCompletions(2).setMaxConcurrent(2));
        cluster.create(job);
        cluster.runUntilIdle();

        assertThat(why().summary()).isEqualTo("job completed: 2/2 tasks completed");
        assertThat(why().findings()).isEmpty();
    }

    @Test
    void globalServiceListsSkippedNodes() {
        Service.Builder global = ControlFixtures.service("web", 1);
        global.getSpecBuilder().setGlobal(GlobalService.getDefaultInstance());
        global.getSpecBuilder().getTaskBuilder().getPlacementBuilder().addConstraints("node.hostname!=elm");
        cluster.create(global);
        cluster.runUntilIdle();

        assertThat(why().summary()).isEqualTo("running on all eligible nodes (2)");
        assertThat(reasons(why(), "elm")).isEqualTo("constraint node.hostname!=elm not satisfied");
        assertThat(whyNode("elm").findings().getFirst().rejections())
                .containsExactly(
                        new RejectionGroup(List.of("web"), 0, List.of("constraint node.hostname!=elm not satisfied")));
    }

    @Test
    void reasonsMatchScheduler() {
        create(
                2,
                spec -> spec.getPlacementBuilder()
                        .addConstraints("node.labels.zone==attic")
                        .setMaxReplicas(1));
        Task waiting = cluster.tasksOf("web-id").stream()
                .filter(task -> task.getStatus().getState() == TaskState.PENDING)
                .findFirst()
                .orElseThrow();

        // One node is full and two lack the label. docker service ps shows the same reasons in short form.
        assertThat(waiting.getStatus().getErr())
                .isEqualTo("no suitable node (scheduling constraints not satisfied on 2 nodes; max replicas per node"
                        + " limit exceed)");
        assertThat(why().findings().getFirst().rejections()).hasSize(3);
    }

    private List<String> hintsAfter(int exitCode, String error) {
        Task.Builder task = cluster.tasks(_ -> true).getFirst().toBuilder();
        task.getStatusBuilder().setErr(error).getContainerBuilder().setExitCode(exitCode);
        if (error.equals(TaskErrors.OUT_OF_MEMORY)) {
            task.getStatusBuilder()
                    .getReasonCodeBuilder()
                    .setReason("out_of_memory")
                    .setErrHash(error.hashCode());
        }
        cluster.change(transaction -> transaction.put(Kind.TASK, task.build()));
        return why().findings().getFirst().hints().stream().map(Hint::text).toList();
    }

    @Test
    void hintsFollowTheCauseOfAFailure() {
        cluster.failingImages.add("nginx:1");
        create(1, spec -> {
            spec.getRestartBuilder().setCondition(RestartCondition.NONE);
            spec.getResourcesBuilder().getLimitsBuilder().setMemoryBytes(64 << 20);
        });

        assertThat(hintsAfter(137, TaskErrors.UNHEALTHY + ": health check exited with 1: address already in use"))
                .anyMatch(hint -> hint.contains("health check failed"))
                .noneMatch(hint -> hint.contains("memory") || hint.contains("port"));
        assertThat(hintsAfter(137, TaskErrors.OUT_OF_MEMORY)).startsWith("raise its memory limit of 64 MiB");
        assertThat(hintsAfter(137, "").getFirst()).contains("possibly out of memory");
        assertThat(hintsAfter(1, "")).contains("redeploy the service");
        assertThat(hintsAfter(0, "unable to start container process: exec: \"nope\": executable file not found"))
                .anyMatch(hint -> hint.contains("its command could not be run"))
                .doesNotContain("redeploy the service");

        Node.Builder skep = cluster.node(cluster.tasks(_ -> true).getFirst().getNodeId()).toBuilder();
        skep.getDescriptionBuilder().getEngineBuilder().putLabels(SkepLabel.VERSION.key(), "0.7.0");
        cluster.change(transaction -> transaction.put(Kind.NODE, skep.build()));
        assertThat(hintsAfter(137, "").getFirst()).contains("saw no lack of memory");
    }

    @Test
    void offersTheCopyOfAnOwnerThatJoinedAgainFirst() {
        cluster.change(transaction -> transaction.put(
                Kind.VOLUME,
                VolumeRecord.newBuilder()
                        .setName("db")
                        .setNodeId("oak")
                        .setNodeName("oak")
                        .setGeneration(1)
                        .build()));
        cluster.setNodeState("oak", NodeStatus.State.DOWN);
        create(
                1,
                spec -> spec.getContainerBuilder()
                        .addMountsBuilder()
                        .setType(Mount.Type.VOLUME)
                        .setSource("db"));
        assertThat(why().findings().getFirst().hints())
                .noneMatch(hint -> hint.text().contains("joined again"));

        cluster.change(transaction ->
                transaction.put(Kind.NODE, node("oak").toBuilder().setId("oak2").build()));
        assertThat(why().findings().getFirst().hints().getFirst().command())
                .isEqualTo("skep volume adopt db --node oak2");

        cluster.change(transaction -> transaction.remove(Kind.NODE, "oak"));
        assertThat(why().findings().getFirst().hints())
                .extracting(Hint::command)
                .startsWith("skep volume adopt db --node oak2")
                .doesNotContain("skep volume adopt db --node NODE");
    }
}

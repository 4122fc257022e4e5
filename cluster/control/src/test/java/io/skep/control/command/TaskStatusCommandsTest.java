package io.skep.control.command;

import static io.skep.control.ControlFixtures.ids;
import static io.skep.control.ControlFixtures.node;
import static io.skep.control.ControlFixtures.service;
import static io.skep.control.ControlFixtures.status;
import static io.skep.control.ControlFixtures.task;
import static io.skep.control.ControlFixtures.world;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.control.ReplicatedTestState;
import io.skep.control.TestLeader;
import io.skep.control.model.ProtoTimes;
import io.skep.property.Length;
import io.skep.property.Property;
import io.skep.store.Kind;
import io.skep.wire.Command;
import io.skep.wire.ContainerStatus;
import io.skep.wire.ReportTaskStatus;
import io.skep.wire.ReportTaskStatus.NodeReport;
import io.skep.wire.ReportTaskStatus.TaskStatusUpdate;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class TaskStatusCommandsTest {
    private final ReplicatedTestState world =
            world(node("w1").build(), node("w2").build());
    private final TestLeader leader = new TestLeader(world, ids(1));

    TaskStatusCommandsTest() {
        var service = service("web", 2).build();
        leader.change(transaction -> {
            transaction.put(Kind.SERVICE, service);
            for (String id : List.of("w1", "w2")) {
                transaction.put(
                        Kind.TASK,
                        task("of-" + id, service, 1)
                                .setNodeId(id)
                                .setStatus(status(TaskState.ASSIGNED, world.now()))
                                .build());
            }
        });
    }

    private static TaskStatusUpdate.Builder update(String taskId, TaskStatus.Builder status) {
        return TaskStatusUpdate.newBuilder().setTaskId(taskId).setStatus(status);
    }

    private static Command.Builder report(String node, TaskStatusUpdate.Builder... updates) {
        return together(of(node, updates));
    }

    private static NodeReport of(String node, TaskStatusUpdate.Builder... updates) {
        NodeReport.Builder report = NodeReport.newBuilder().setNodeId(node);
        for (TaskStatusUpdate.Builder update : updates) {
            report.addUpdates(update);
        }
        return report.build();
    }

    private static Command.Builder together(NodeReport... reports) {
        return Command.newBuilder()
                .setReportTaskStatus(
                        ReportTaskStatus.newBuilder().setManagerId("m1").addAllNodes(List.of(reports)));
    }

    private Task stored(String id) {
        return requireNonNull(world.state().tasks().get(id));
    }

    @Test
    void appliesReportAndRecordsManager() {
        TaskStatus.Builder running = status(TaskState.RUNNING, world.now())
                .setContainer(ContainerStatus.newBuilder().setContainerId("c1"));
        leader.run(report("w1", update("of-w1", running)));
        assertThat(stored("of-w1").getStatus())
                .isEqualTo(running.setAppliedBy("m1")
                        .setAppliedAt(ProtoTimes.timestamp(world.now()))
                        .build());
    }

    @Test
    void theSameReportChangesNothing() {
        Command.Builder report = report("w1", update("of-w1", status(TaskState.RUNNING, world.now())));
        leader.run(report);
        Task before = stored("of-w1");
        world.advance(Duration.ofSeconds(1));
        leader.run(report);
        assertThat(stored("of-w1")).isEqualTo(before);
    }

    @Test
    void updatesDetailsWithinSameState() {
        leader.run(report("w1", update("of-w1", status(TaskState.RUNNING, world.now()))));
        leader.run(report(
                "w1",
                update(
                        "of-w1",
                        status(TaskState.RUNNING, world.now())
                                .setContainer(ContainerStatus.newBuilder().setPid(7)))));
        assertThat(stored("of-w1").getStatus().getContainer().getPid()).isEqualTo(7);
    }

    @Test
    void aTerminalStateIsFinal() {
        leader.run(report("w1", update("of-w1", status(TaskState.COMPLETE, world.now()))));
        leader.run(report("w1", update("of-w1", status(TaskState.FAILED, world.now()))));
        assertThat(stored("of-w1").getStatus().getState()).isEqualTo(TaskState.COMPLETE);
    }

    @Test
    void unknownTasksAndEmptyReportsAreSkipped() {
        leader.run(report(
                "w1",
                update("gone", status(TaskState.RUNNING, world.now())),
                TaskStatusUpdate.newBuilder().setTaskId("of-w1"),
                update("of-w1", status(TaskState.ACCEPTED, world.now()))));
        assertThat(stored("of-w1").getStatus().getState()).isEqualTo(TaskState.ACCEPTED);
    }

    @Test
    void aStateOfANewerEngineIsSkipped() {
        leader.run(report("w1", update("of-w1", TaskStatus.newBuilder().setStateValue(600))));
        assertThat(stored("of-w1").getStatus().getState()).isEqualTo(TaskState.ASSIGNED);
    }

    @Test
    void ignoresWholeReportWithTaskOfAnotherNode() {
        leader.run(report(
                "w1",
                update("of-w1", status(TaskState.RUNNING, world.now())),
                update("of-w2", status(TaskState.FAILED, world.now()))));
        assertThat(stored("of-w1").getStatus().getState()).isEqualTo(TaskState.ASSIGNED);
        assertThat(stored("of-w2").getStatus().getState()).isEqualTo(TaskState.ASSIGNED);
    }

    @Test
    void ignoredReportDoesNotAffectOthers() {
        leader.run(together(
                of("w1", update("of-w2", status(TaskState.FAILED, world.now()))),
                of("w2", update("of-w2", status(TaskState.RUNNING, world.now())))));
        assertThat(stored("of-w2").getStatus().getState()).isEqualTo(TaskState.RUNNING);
    }

    @Property(tries = 50)
    void statesNeverGoBack(@Length(max = 10) List<TaskState> states) {
        int highest = stored("of-w1").getStatus().getStateValue();
        for (TaskState state : states) {
            if (state != TaskState.UNRECOGNIZED) {
                leader.run(report("w1", update("of-w1", status(state, world.now()))));
                highest = highest > TaskState.RUNNING_VALUE ? highest : Math.max(highest, state.getNumber());
            }
            assertThat(stored("of-w1").getStatus().getStateValue()).isEqualTo(highest);
        }
    }
}

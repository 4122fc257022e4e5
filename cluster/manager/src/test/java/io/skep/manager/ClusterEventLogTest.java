package io.skep.manager;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.store.ClusterState;
import io.skep.store.Commit;
import io.skep.store.Consensus.Leadership;
import io.skep.store.Consensus.Member;
import io.skep.store.Event;
import io.skep.store.Kind;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import io.skep.wire.UpdateStatus.UpdateState;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class ClusterEventLogTest {
    private final List<String> lines = new ArrayList<>();
    private final ClusterEventLog log = new ClusterEventLog("m1", (level, line) -> lines.add(level + " " + line));

    @BeforeEach
    void becomeLeader() {
        log.leadershipChanged(new Leadership(1, "m1", true));
    }

    @Test
    void followerLogsOnlyEachNewLeader() {
        log.membersChanged(List.of(member("m1")));
        log.leadershipChanged(new Leadership(2, "m2", false));
        log.leadershipChanged(new Leadership(2, null, false));
        log.leadershipChanged(new Leadership(2, "m2", false));
        log.membersChanged(List.of(member("m1"), member("m2")));
        commit(List.of(new Event<>(Kind.NODE, null, node(NodeStatus.State.READY))));

        assertThat(lines).containsExactly("INFO raft: following the leader of term 2 node.id=m2");
    }

    @Test
    void logsAddedAndRemovedMembers() {
        log.membersChanged(List.of(member("m1"), member("m2")));
        log.membersChanged(List.of(member("m1"), member("m3")));

        assertThat(lines)
                .containsExactly(
                        "INFO raft: member at m3:2377 added node.id=m3",
                        "INFO raft: member at m2:2377 removed node.id=m2");
    }

    @Test
    void logsNodeChangesWithEscapedHostname() {
        Node ready = node(NodeStatus.State.READY);
        Node down = node(NodeStatus.State.DOWN);
        commit(List.of(
                new Event<>(Kind.NODE, null, ready),
                new Event<>(Kind.NODE, ready, ready),
                new Event<>(Kind.NODE, ready, down),
                new Event<>(Kind.NODE, down, null)));

        String fields = " node.id=n1 node.hostname=a\\u000ab";
        assertThat(lines)
                .containsExactly(
                        "INFO node: joined as worker" + fields,
                        "WARN node: state changed from ready to down" + fields,
                        "INFO node: removed" + fields);
    }

    @Test
    void logsEachUpdateStateOnce() {
        Service before = service(UpdateState.UNKNOWN);
        for (UpdateState state : List.of(
                UpdateState.UPDATING,
                UpdateState.UPDATING,
                UpdateState.ROLLBACK_STARTED,
                UpdateState.ROLLBACK_COMPLETED)) {
            commit(List.of(new Event<>(Kind.SERVICE, before, service(state))));
            before = service(state);
        }
        commit(List.of(new Event<>(Kind.SERVICE, before, null)));

        assertThat(lines)
                .containsExactly(
                        "INFO service: update started service.id=s1 service.name=web",
                        "WARN service: rollback started service.id=s1 service.name=web: reason",
                        "INFO service: rollback completed service.id=s1 service.name=web");
    }

    @Test
    void groupsNewSchedulingFailuresByServiceAndReason() {
        List<Event<?>> events = new ArrayList<>();
        for (int i = 0; i < 10_000; i++) {
            events.add(new Event<>(
                    Kind.TASK,
                    task("t" + i, TaskState.PENDING, ""),
                    task("t" + i, TaskState.PENDING, "no suitable node")));
        }
        Task unallocated = task("u", TaskState.NEW, "no free address");
        events.add(new Event<>(Kind.TASK, null, unallocated));
        commit(events);
        commit(List.of(
                new Event<>(Kind.TASK, unallocated, unallocated),
                new Event<>(Kind.TASK, unallocated, null),
                new Event<>(Kind.TASK, unallocated, task("u", TaskState.FAILED, "exit 1"))));

        assertThat(lines)
                .containsExactly(
                        "WARN scheduler: failed to schedule 10000 tasks service.id=s1 task.id=t0: no suitable node",
                        "WARN scheduler: failed to schedule 1 task service.id=s1 task.id=u: no free address");
    }

    private void commit(List<Event<?>> events) {
        log.committed(new Commit(ClusterState.empty(), ClusterState.empty(), events, false));
    }

    private static Member member(String id) {
        return new Member(id, id + ":2377", true, false, true);
    }

    private static Node node(NodeStatus.State state) {
        Node.Builder node = Node.newBuilder().setId("n1");
        node.getDescriptionBuilder().setHostname("a\nb");
        node.getStatusBuilder().setState(state);
        return node.build();
    }

    private static Service service(UpdateState state) {
        Service.Builder service = Service.newBuilder().setId("s1");
        service.getSpecBuilder().getAnnotationsBuilder().setName("web");
        service.getUpdateStatusBuilder().setState(state).setMessage("reason");
        return service.build();
    }

    private static Task task(String id, TaskState state, String error) {
        return Task.newBuilder()
                .setId(id)
                .setServiceId("s1")
                .setStatus(TaskStatus.newBuilder().setState(state).setErr(error))
                .build();
    }
}

package io.skep.agent.task;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.agent.VirtualTime;
import io.skep.property.From;
import io.skep.property.Generator;
import io.skep.property.Generators;
import io.skep.property.Property;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Checks task invariants under random assignments, container faults and agent restarts. */
class TaskManagerPropertiesTest {
    private static final FakeContainers.Faults BAD = new FakeContainers.Faults(20, 8, 15, 5, Duration.ofSeconds(5));
    private static final TaskState[] DESIRED = {
        TaskState.READY, TaskState.RUNNING, TaskState.COMPLETE, TaskState.SHUTDOWN, TaskState.REMOVE
    };

    enum EventKind {
        ASSIGN,
        REMOVE,
        EXIT,
        RESTART,
        DEPENDENCIES,
        PASS,
        LIST
    }

    /** One random event, with its task and amount. */
    record Event(EventKind what, int task, int amount) {}

    @Property(tries = 400)
    void statesAreMonotonicAndTasksTerminate(@From("events") List<Event> events, long seed) {
        TestNode node = new TestNode(seed);
        node.containers.faults(BAD);
        events.forEach(node::happen);
        node.containers.faults(FakeContainers.Faults.NONE);
        node.endsWhenThatIsWished();
        node.leavesNothing();
    }

    /** A restarted agent waits for a task that is stored as RUNNING, and never starts it again. */
    @Property(tries = 200)
    void aRunningTaskIsNotStartedAgain(@From("events") List<Event> events, long seed) {
        TestNode node = new TestNode(seed);
        for (Event event : events) {
            node.happen(event);
            if (event.what() == EventKind.RESTART) {
                assertThat(node.containers.containers().values()).allMatch(each -> each.starts() <= 1);
            }
        }
    }

    Generator<List<Event>> events() {
        List<EventKind> weighted = new ArrayList<>();
        for (EventKind kind : EventKind.values()) {
            int weight = switch (kind) {
                case ASSIGN, PASS -> 8;
                case REMOVE, EXIT, RESTART, DEPENDENCIES -> 2;
                case LIST -> 1;
            };
            weighted.addAll(Collections.nCopies(weight, kind));
        }
        Generator<Event> events =
                random -> new Event(Generators.of(weighted).next(random), random.nextInt(4), random.nextInt(21));
        return events.lists(0, 60);
    }

    /** A node with its assignments and reported statuses. */
    private static final class TestNode {
        private final VirtualTime time = new VirtualTime();
        private final FakeContainers containers;
        private final MemoryTaskStore store = new MemoryTaskStore();
        private final Map<String, Task> assigned = new LinkedHashMap<>();
        private final Map<String, TaskStatus> reported = new LinkedHashMap<>();
        private final Set<String> waitedFor = new LinkedHashSet<>();
        private VirtualTime.@Nullable ProcessExecutor life;
        private TaskManager manager;
        private int taskCount;
        private boolean secrets;
        private boolean configs;

        TestNode(long seed) {
            containers = new FakeContainers(time, seed);
            manager = restarted();
        }

        private TaskManager restarted() {
            if (life != null) {
                life.shutdown();
            }
            life = time.newExecutor();
            waitedFor.clear();
            for (Task kept : store.load()) {
                if (kept.getStatus().getState().getNumber() >= TaskState.RUNNING_VALUE) {
                    waitedFor.add(kept.getId());
                }
            }
            containers.calls().clear();
            TaskManager next = new TaskManager(containers.executor(), store, time);
            next.start(life);
            return next;
        }

        void happen(Event event) {
            switch (event.what()) {
                case ASSIGN -> assign(event.task(), DESIRED[event.amount() % DESIRED.length]);
                case REMOVE -> {
                    String id = existing(event.task());
                    assigned.remove(id);
                    reported.remove(id);
                    manager.remove(id);
                }
                case EXIT -> containers.exit(existing(event.task()), event.amount() % 2);
                case RESTART -> {
                    manager = restarted();
                    if (event.amount() % 2 == 0) {
                        list();
                    }
                }
                case DEPENDENCIES -> {
                    secrets = event.amount() % 4 != 1;
                    configs = event.amount() % 4 != 2;
                    provide();
                }
                case PASS -> time.advance(Duration.ofMillis(200L << (event.amount() % 10)));
                case LIST -> list();
            }
            time.settle();
            assertThat(containers.calls())
                    .as("started again")
                    .noneMatch(call -> call.startsWith("start ") && waitedFor.contains(call.substring(6)));
        }

        /** Sends a complete assignment as in a new session, which removes unlisted tasks. */
        private void list() {
            provide();
            assigned.values().forEach(this::send);
            manager.retain(new LinkedHashSet<>(assigned.keySet()));
        }

        private void provide() {
            manager.setDependencies(
                    secrets ? List.of(TaskManagerTest.secret("s")) : List.of(),
                    configs ? List.of(TaskManagerTest.config("c")) : List.of());
        }

        private void assign(int number, TaskState desired) {
            String id = "t" + number;
            if (!assigned.containsKey(id) && number < taskCount) {
                // Ids are never used twice.
                number = taskCount;
                id = "t" + number;
            }
            taskCount = Math.max(taskCount, number + 1);
            Task task = TaskManagerTest.task(id, desired);
            assigned.put(id, number % 2 == 0 ? task : TaskManagerTest.withDependencies(task));
            send(assigned.get(id));
        }

        private void send(@Nullable Task task) {
            if (task == null) {
                return;
            }
            TaskStatus known = reported.getOrDefault(task.getId(), task.getStatus());
            manager.assign(task.toBuilder().setStatus(known).build(), this::report);
        }

        private void report(String id, TaskStatus status) {
            assertThat(assigned).as("reported").containsKey(id);
            TaskStatus before = reported.put(id, status);
            if (before != null) {
                assertThat(status.getState().getNumber())
                        .as("%s after %s of %s", status, before, id)
                        .isGreaterThanOrEqualTo(before.getState().getNumber());
                assertThat(status.equals(before) || before.getState().getNumber() <= TaskState.RUNNING_VALUE)
                        .as("nothing follows on the end: %s after %s", status, before)
                        .isTrue();
            }
            assertThat(store.load())
                    .as("kept before it is reported")
                    .anyMatch(
                            kept -> kept.getId().equals(id) && kept.getStatus().equals(status));
        }

        private String existing(int number) {
            List<String> ids = new ArrayList<>(assigned.keySet());
            return ids.isEmpty() ? "none" : ids.get(number % ids.size());
        }

        void endsWhenThatIsWished() {
            list();
            for (Task task : List.copyOf(assigned.values())) {
                assigned.put(
                        task.getId(),
                        task.toBuilder().setDesiredState(TaskState.SHUTDOWN).build());
            }
            list();
            time.advance(Duration.ofMinutes(15));
            assertThat(reported.keySet()).containsAll(assigned.keySet());
            assertThat(reported.values()).allMatch(status -> status.getState().getNumber() > TaskState.RUNNING_VALUE);
            assertThat(containers.containers().values()).noneMatch(FakeContainers.Container::running);
        }

        void leavesNothing() {
            assigned.clear();
            list();
            time.advance(Duration.ofMinutes(15));
            assertThat(containers.containers()).isEmpty();
            assertThat(store.load()).isEmpty();
            assertThat(life == null ? 0 : life.waiting()).isZero();
        }
    }
}

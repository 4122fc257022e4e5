package io.skep.control.service.balance;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.control.ControlFixtures;
import io.skep.control.service.balance.RebalancePlan.PlannedMove;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Node;
import io.skep.wire.Resources;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.IntSummaryStatistics;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

final class RebalancePlannerTest {
    /** Returns a state in which service s has {@code counts[s][n]} running tasks on node n. */
    private static ClusterState state(int[][] counts) {
        Transaction transaction = new Transaction(ClusterState.empty(), ControlFixtures.START);
        for (int node = 0; node < counts[0].length; node++) {
            transaction.put(Kind.NODE, ControlFixtures.node("" + node).build());
        }
        for (int index = 0; index < counts.length; index++) {
            Service service = transaction.put(
                    Kind.SERVICE,
                    ControlFixtures.service(
                                    "" + index, IntStream.of(counts[index]).sum())
                            .build());
            int slot = 0;
            for (int node = 0; node < counts[index].length; node++) {
                for (int i = 0; i < counts[index][node]; i++) {
                    slot++;
                    transaction.put(
                            Kind.TASK,
                            ControlFixtures.task(index + "." + slot, service, slot)
                                    .setNodeId("" + node)
                                    .setStatus(ControlFixtures.status(TaskState.RUNNING, ControlFixtures.START))
                                    .build());
                }
            }
        }
        return transaction.commit();
    }

    /** Returns a state in which each task of service s reserves {@code sizes[s]} of the capacity of its node. */
    private static ClusterState state(int[][] counts, int[] sizes, int capacity) {
        ClusterState unlimited = state(counts);
        Transaction transaction = new Transaction(unlimited, ControlFixtures.START);
        for (Service each : unlimited.services().values()) {
            Service.Builder service = each.toBuilder();
            int size = sizes[Integer.parseInt(each.getSpec().getAnnotations().getName())];
            service.getSpecBuilder().getTaskBuilder().getResourcesBuilder().setReservations(mebibytes(size));
            transaction.put(Kind.SERVICE, service.build());
            for (Task task : unlimited.tasksOfService(each.getId())) {
                transaction.put(
                        Kind.TASK,
                        task.toBuilder().setSpec(service.getSpec().getTask()).build());
            }
        }
        for (Node node : unlimited.nodes().values()) {
            Node.Builder small = node.toBuilder();
            small.getDescriptionBuilder().setResources(mebibytes(capacity));
            transaction.put(Kind.NODE, small.build());
        }
        return transaction.commit();
    }

    private static Resources mebibytes(long count) {
        return Resources.newBuilder().setMemoryBytes(count << 20).build();
    }

    @Test
    void plansOnlyMovesThatCanRunOnFullNodes() {
        Random random = new Random(1);
        int stepwise = 0;
        for (int run = 0; run < Integer.getInteger("skep.rebalance.runs", 300); run++) {
            int capacity = 2 + random.nextInt(3);
            int[] sizes = random.ints(2 + random.nextInt(3), 0, 3).toArray();
            int[][] counts = new int[sizes.length][3 + random.nextInt(3)];
            for (int i = 0; i < 20; i++) {
                int service = random.nextInt(sizes.length);
                int node = random.nextInt(counts[0].length);
                counts[service][node] += used(counts, sizes, node) + sizes[service] <= capacity ? 1 : 0;
            }
            String name = Arrays.deepToString(counts) + " of sizes " + Arrays.toString(sizes) + " in " + capacity;
            RebalancePlan plan = RebalancePlanner.plan(state(counts, sizes, capacity), Set.of());
            stepwise += plan.truncated() ? 1 : 0;
            for (int plans = 0; !plan.moves().isEmpty(); plans++) {
                assertThat(plans).as(name).isLessThan(10);
                assertThat(runWhilePossible(plan, counts, sizes, capacity))
                        .as(name)
                        .isEmpty();
                plan = RebalancePlanner.plan(state(counts, sizes, capacity), Set.of());
            }
            assertThat(plan.truncated()).as(name).isFalse();
        }
        assertThat(stepwise).isPositive();
    }

    private static int used(int[][] counts, int[] sizes, int node) {
        return IntStream.range(0, sizes.length)
                .map(service -> counts[service][node] * sizes[service])
                .sum();
    }

    /** Applies the moves whose targets have the capacity, and returns those that are left. */
    private static List<PlannedMove> runWhilePossible(RebalancePlan plan, int[][] counts, int[] sizes, int capacity) {
        List<PlannedMove> left = new ArrayList<>(plan.moves());
        while (true) {
            Optional<PlannedMove> next = left.stream()
                    .filter(move ->
                            used(counts, sizes, Integer.parseInt(move.targetId())) + sizes[service(move)] <= capacity)
                    .findFirst();
            if (next.isEmpty()) {
                return left;
            }
            left.remove(next.get());
            apply(next.get(), counts);
        }
    }

    private static int service(PlannedMove move) {
        return Integer.parseInt(move.task().getServiceAnnotations().getName());
    }

    private static void apply(PlannedMove move, int[][] counts) {
        counts[service(move)][Integer.parseInt(move.task().getNodeId())]--;
        counts[service(move)][Integer.parseInt(move.targetId())]++;
    }

    @Test
    void leavesANodeTheResourcesOfATaskThatWaitsForIt() {
        ClusterState state = state(new int[][] {{2, 0, 0}}, new int[] {1}, 1);
        Transaction transaction = new Transaction(state, ControlFixtures.START);
        transaction.put(
                Kind.TASK,
                ControlFixtures.task(
                                "waiting", state.services().values().iterator().next(), 0)
                        .setServiceId("global")
                        .setNodeId("1")
                        .build());

        assertThat(RebalancePlanner.plan(transaction.commit(), Set.of()).moves())
                .extracting(PlannedMove::targetId)
                .containsExactly("2");
    }

    private static int[][] afterMoves(int[][] counts, RebalancePlan plan) {
        int[][] after = Stream.of(counts).map(int[]::clone).toArray(int[][]::new);
        plan.moves().forEach(move -> apply(move, after));
        return after;
    }

    private static boolean isEven(int[] counts) {
        IntSummaryStatistics range = IntStream.of(counts).summaryStatistics();
        return range.getMax() - range.getMin() <= 1;
    }

    private static int[] totals(int[][] counts) {
        return IntStream.range(0, counts[0].length)
                .map(node ->
                        Stream.of(counts).mapToInt(service -> service[node]).sum())
                .toArray();
    }

    /** Tries every even distribution of the services from {@code index} on. */
    private static int fewestMoves(int[][] counts, int index, int[] totals) {
        if (index == counts.length) {
            return isEven(totals) ? 0 : Integer.MAX_VALUE / 2;
        }
        int nodes = totals.length;
        int tasks = IntStream.of(counts[index]).sum();
        int fewest = Integer.MAX_VALUE / 2;
        for (int withExtra = 0; withExtra < 1 << nodes; withExtra++) {
            if (Integer.bitCount(withExtra) == tasks % nodes) {
                int[] next = totals.clone();
                int moves = 0;
                for (int node = 0; node < nodes; node++) {
                    int count = tasks / nodes + ((withExtra >> node) & 1);
                    next[node] += count;
                    moves += Math.max(0, count - counts[index][node]);
                }
                fewest = Math.min(fewest, moves + fewestMoves(counts, index + 1, next));
            }
        }
        return fewest;
    }

    @Test
    void reachesAnEvenClusterWithTheFewestMoves() {
        Random random = new Random(1);
        for (int run = 0; run < Integer.getInteger("skep.rebalance.runs", 300); run++) {
            int nodes = 2 + random.nextInt(4);
            int[][] counts = new int[1 + random.nextInt(5)][nodes];
            int occupied = 1 + random.nextInt(nodes);
            for (int[] service : counts) {
                random.ints(1 + random.nextInt(7), 0, occupied).forEach(node -> service[node]++);
            }
            RebalancePlan plan = RebalancePlanner.plan(state(counts), Set.of());
            int[][] after = afterMoves(counts, plan);

            String name = Arrays.deepToString(counts) + " -> " + Arrays.deepToString(after);
            assertThat(Stream.concat(Stream.of(after), Stream.<int[]>of(totals(after))))
                    .as(name)
                    .allMatch(RebalancePlannerTest::isEven);
            assertThat(plan.moves().size()).as(name).isEqualTo(fewestMoves(counts, 0, new int[nodes]));
            assertThat(RebalancePlanner.plan(state(after), Set.of()).moves())
                    .as(name)
                    .isEmpty();
        }
    }

    @Test
    void limitsThePlanOfALargeCluster() {
        int[][] counts = new int[150][];
        Random random = new Random(1);
        for (int i = 0; i < counts.length; i++) {
            int[] service = new int[counts.length];
            random.ints(10, 0, service.length / 2).forEach(node -> service[node]++);
            counts[i] = service;
        }
        ClusterState state = state(counts);
        RebalancePlan plan = RebalancePlanner.plan(state, Set.of());

        assertThat(plan.truncated()).isTrue();
        assertThat(plan.moves())
                .hasSize(RebalancePlanner.MOVES_MAX)
                .extracting(move -> move.task().getId())
                .doesNotHaveDuplicates();
    }
}

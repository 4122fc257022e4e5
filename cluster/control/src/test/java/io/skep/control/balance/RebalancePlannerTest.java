package io.skep.control.balance;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.control.ControlFixtures;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Node;
import io.skep.wire.Resources;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.util.Arrays;
import java.util.IntSummaryStatistics;
import java.util.List;
import java.util.Objects;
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

    @Test
    void leavesANodeTheResourcesOfATaskThatWaitsForIt() {
        Transaction transaction = new Transaction(state(new int[][] {{2, 0, 0}}), ControlFixtures.START);
        Resources memory = Resources.newBuilder().setMemoryBytes(1 << 20).build();
        Service.Builder service =
                Objects.requireNonNull(
                        transaction.state().services().values().iterator().next())
                        .toBuilder();
        service.getSpecBuilder().getTaskBuilder().getResourcesBuilder().setReservations(memory);
        transaction.put(Kind.SERVICE, service.build());
        for (Task task : List.copyOf(transaction.state().tasks().values())) {
            transaction.put(
                    Kind.TASK,
                    task.toBuilder().setSpec(service.getSpec().getTask()).build());
        }
        for (Node node : List.copyOf(transaction.state().nodes().values())) {
            Node.Builder small = node.toBuilder();
            small.getDescriptionBuilder().setResources(memory);
            transaction.put(Kind.NODE, small.build());
        }
        transaction.put(
                Kind.TASK,
                ControlFixtures.task("waiting", service.build(), 0)
                        .setServiceId("global")
                        .setNodeId("1")
                        .build());

        assertThat(RebalancePlanner.plan(transaction.commit(), Set.of()).moves())
                .extracting(RebalancePlan.PlannedMove::targetId)
                .containsExactly("2");
    }

    private static int[][] afterMoves(int[][] counts, RebalancePlan plan) {
        int[][] after = Stream.of(counts).map(int[]::clone).toArray(int[][]::new);
        for (RebalancePlan.PlannedMove move : plan.moves()) {
            int[] service =
                    after[Integer.parseInt(move.task().getServiceAnnotations().getName())];
            service[Integer.parseInt(move.task().getNodeId())]--;
            service[Integer.parseInt(move.targetId())]++;
        }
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

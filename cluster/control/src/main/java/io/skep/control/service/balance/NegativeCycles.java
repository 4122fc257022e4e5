package io.skep.control.service.balance;

import java.util.ArrayList;
import java.util.List;

/** Finds a cycle of negative weight in a small directed graph, with the Bellman-Ford algorithm. */
final class NegativeCycles {
    /** The weight of an edge that does not exist. */
    static final int NO_EDGE = Integer.MAX_VALUE;

    private NegativeCycles() {}

    /**
     * Returns the vertices of one such cycle in order, or none.
     *
     * @param weights by source, then by target
     */
    static List<Integer> find(int[][] weights) {
        int size = weights.length;
        int[] distance = new int[size];
        int[] previous = new int[size];
        int lastChanged = -1;
        for (int round = 0; round < size && (round == 0 || lastChanged >= 0); round++) {
            lastChanged = -1;
            for (int from = 0; from < size; from++) {
                for (int to = 0; to < size; to++) {
                    if (weights[from][to] != NO_EDGE && distance[from] + weights[from][to] < distance[to]) {
                        distance[to] = distance[from] + weights[from][to];
                        previous[to] = from;
                        lastChanged = to;
                    }
                }
            }
        }
        if (lastChanged < 0) {
            return List.of();
        }
        // That vertex may only be reachable from the cycle.
        for (int step = 0; step < size; step++) {
            lastChanged = previous[lastChanged];
        }
        List<Integer> cycle = new ArrayList<>(List.of(lastChanged));
        for (int vertex = previous[lastChanged]; vertex != lastChanged; vertex = previous[vertex]) {
            cycle.add(vertex);
        }
        return cycle.reversed();
    }
}

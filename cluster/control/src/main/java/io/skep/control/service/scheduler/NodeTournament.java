package io.skep.control.service.scheduler;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A tournament tree that finds the node with the fewest tasks.
 *
 * <p>Updating one node costs one comparison per level. If tasks reserve CPU or memory, each inner node also stores the
 * maximum free CPU and memory below it, so that a search skips subtrees of full nodes. Keys are copied from the loads
 * when a node is added or {@link #update}d. Ties go to the lower node ID.
 */
final class NodeTournament {
    private static final int CAPACITY_MIN = 4;
    private static final int NONE = -1;

    private final boolean tracksResources;
    private int capacity = CAPACITY_MIN;
    private int end;
    private int[] free = new int[CAPACITY_MIN];
    private int freeCount;
    private @Nullable NodeLoad[] loads = new NodeLoad[CAPACITY_MIN];
    private long[] orders = new long[CAPACITY_MIN];
    /**
     * The winner of each subtree, in heap layout: the root is 1, n has the children 2n and 2n + 1, and the leaves start
     * at {@code capacity}.
     */
    private int[] winners = new int[2 * CAPACITY_MIN];

    private long[] mostNanoCpus;
    private long[] mostMemoryBytes;

    NodeTournament(boolean tracksResources) {
        this.tracksResources = tracksResources;
        Arrays.fill(winners, NONE);
        mostNanoCpus = new long[tracksResources ? 2 * CAPACITY_MIN : 0];
        mostMemoryBytes = new long[tracksResources ? 2 * CAPACITY_MIN : 0];
        Arrays.fill(mostNanoCpus, Long.MIN_VALUE);
        Arrays.fill(mostMemoryBytes, Long.MIN_VALUE);
    }

    int size() {
        return end - freeCount;
    }

    NodeLoad at(int position) {
        NodeLoad load = loads[position];
        if (load == null) {
            throw new IllegalArgumentException("no node at position " + position);
        }
        return load;
    }

    /**
     * Adds a node and returns its position. Call {@link #update} afterwards, or {@link #recompute} after adding many.
     */
    int add(NodeLoad load) {
        if (freeCount == 0 && end == capacity) {
            grow();
        }
        int position = freeCount > 0 ? free[--freeCount] : end++;
        loads[position] = load;
        return position;
    }

    private void grow() {
        capacity *= 2;
        free = Arrays.copyOf(free, capacity);
        loads = Arrays.copyOf(loads, capacity);
        orders = Arrays.copyOf(orders, capacity);
        int[] oldWinners = winners;
        winners = new int[2 * capacity];
        Arrays.fill(winners, NONE);
        System.arraycopy(oldWinners, capacity / 2, winners, capacity, capacity / 2);
        if (tracksResources) {
            mostNanoCpus = grown(mostNanoCpus);
            mostMemoryBytes = grown(mostMemoryBytes);
        }
        for (int game = capacity - 1; game > 0; game--) {
            recompute(game);
        }
    }

    private long[] grown(long[] most) {
        long[] grown = new long[2 * capacity];
        Arrays.fill(grown, Long.MIN_VALUE);
        System.arraycopy(most, capacity / 2, grown, capacity, capacity / 2);
        return grown;
    }

    void remove(int position) {
        suspend(position);
        loads[position] = null;
        free[freeCount++] = position;
    }

    /** Copies the keys of all nodes and rebuilds the tree. */
    void recompute() {
        for (int position = 0; position < end; position++) {
            NodeLoad load = loads[position];
            if (load != null) {
                seat(position, load);
            }
        }
        for (int game = capacity - 1; game > 0; game--) {
            recompute(game);
        }
    }

    /** Copies the keys of a node and recomputes its ancestors. This also resumes a suspended node. */
    void update(int position) {
        seat(position, at(position));
        recomputeAncestors(position);
    }

    /** Excludes a node from searches until it is updated. */
    void suspend(int position) {
        winners[capacity + position] = NONE;
        if (tracksResources) {
            mostNanoCpus[capacity + position] = Long.MIN_VALUE;
            mostMemoryBytes[capacity + position] = Long.MIN_VALUE;
        }
        recomputeAncestors(position);
    }

    private void seat(int position, NodeLoad load) {
        winners[capacity + position] = position;
        orders[position] = load.order();
        if (tracksResources) {
            mostNanoCpus[capacity + position] = load.freeNanoCpus();
            mostMemoryBytes[capacity + position] = load.freeMemoryBytes();
        }
    }

    private void recomputeAncestors(int position) {
        for (int game = (capacity + position) / 2; game > 0; game /= 2) {
            recompute(game);
        }
    }

    private void recompute(int game) {
        int left = 2 * game;
        winners[game] = better(winners[left], winners[left + 1]);
        if (tracksResources) {
            mostNanoCpus[game] = Math.max(mostNanoCpus[left], mostNanoCpus[left + 1]);
            mostMemoryBytes[game] = Math.max(mostMemoryBytes[left], mostMemoryBytes[left + 1]);
        }
    }

    private int better(int a, int b) {
        if (a == NONE) {
            return b;
        }
        if (b == NONE) {
            return a;
        }
        if (orders[a] != orders[b]) {
            return orders[a] < orders[b] ? a : b;
        }
        return at(a).nodeId().compareTo(at(b).nodeId()) <= 0 ? a : b;
    }

    /**
     * Returns the position of the best node with this much free CPU and memory, or a negative number if there is none.
     */
    int best(long nanoCpus, long memoryBytes) {
        return tracksResources ? best(1, NONE, nanoCpus, memoryBytes) : winners[1];
    }

    private int best(int game, int bestSoFar, long nanoCpus, long memoryBytes) {
        int winner = winners[game];
        if (winner == NONE
                || mostNanoCpus[game] < nanoCpus
                || mostMemoryBytes[game] < memoryBytes
                || (bestSoFar != NONE && better(bestSoFar, winner) == bestSoFar)) {
            return bestSoFar;
        }
        if (mostNanoCpus[capacity + winner] >= nanoCpus && mostMemoryBytes[capacity + winner] >= memoryBytes) {
            return winner;
        }
        if (game >= capacity) {
            return bestSoFar;
        }
        boolean leftFirst = winners[2 * game] == winner;
        int first = best(leftFirst ? 2 * game : 2 * game + 1, bestSoFar, nanoCpus, memoryBytes);
        return best(leftFirst ? 2 * game + 1 : 2 * game, first, nanoCpus, memoryBytes);
    }
}

package io.skep.control.service.scheduler;

import io.skep.control.model.Constraint;
import io.skep.wire.Node;
import java.util.Arrays;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The nodes that meet a requirement, arranged in a tree by the labels of the spread preferences.
 *
 * <p>It is updated from the loads that changed since its last use. While a group of tasks is placed,
 * {@link GroupPlacement} suspends nodes in the tournament trees and restores them afterwards.
 */
final class NodePool {
    private static final int NO_SEAT = 0;

    /** The nodes that have the same values for a prefix of the spread labels. */
    static final class Branch {
        final @Nullable Branch parent;
        final String label;
        final TreeMap<String, Branch> branches = new TreeMap<>();
        final NodeTournament nodes;

        Branch(@Nullable Branch parent, String label, boolean tracksResources) {
            this.parent = parent;
            this.label = label;
            this.nodes = new NodeTournament(tracksResources);
        }
    }

    final NodeRequirement requirement;
    private final NodeLoads loads;
    private final NodeIndex index;
    private Branch root;
    private long upTo = -1;

    /** Maps each member's node slot to its seat, an index into the arrays below that starts at 1. */
    private SlotCounts seats = new SlotCounts();

    private @Nullable Branch[] branchOfSeat = new Branch[16];
    private int[] positionOfSeat = new int[16];
    private int[] freeSeats = new int[16];
    private int freeSeatsCount;
    private int seatsEnd = 1;

    NodePool(NodeRequirement requirement, NodeLoads loads, NodeIndex index) {
        this.requirement = requirement;
        this.loads = loads;
        this.index = index;
        this.root = newBranch(null, "");
    }

    private Branch newBranch(@Nullable Branch parent, String label) {
        return new Branch(parent, label, requirement.reserves());
    }

    Branch root() {
        return root;
    }

    int size() {
        return seats.size();
    }

    boolean contains(NodeLoad load) {
        return seats.get(load.slot()) != NO_SEAT;
    }

    /** Returns the leaf branch that contains a member. */
    Branch branchOf(NodeLoad load) {
        Branch branch = branchOfSeat[seats.get(load.slot())];
        if (branch == null) {
            throw new IllegalArgumentException("node " + load.nodeId() + " is not in the pool");
        }
        return branch;
    }

    int positionOf(NodeLoad load) {
        return positionOfSeat[seats.get(load.slot())];
    }

    /** Returns the child branch for a node's label at this level, or null if the pool has no such branch. */
    @Nullable
    Branch branchBelow(Branch branch, int level, Node node) {
        return branch.branches.get(labelOf(node, level));
    }

    private String labelOf(Node node, int level) {
        String value = Constraint.label(requirement.levels().get(level), node);
        return value == null ? "" : value;
    }

    void forEach(SlotCounts.Visitor visitor) {
        seats.forEach(visitor);
    }

    /** Applies the load changes since the last update. */
    void catchUp() {
        if (upTo < 0 || !loads.hasChangesSince(upTo)) {
            rebuild();
        } else if (upTo < loads.changeCount()) {
            long since = upTo;
            loads.forEachChange(since, slot -> catchUp(slot, since));
        }
        upTo = loads.changeCount();
    }

    /** Records that the caller has already applied all load changes to this pool. */
    void markUpToDate() {
        upTo = loads.changeCount();
    }

    private void rebuild() {
        root = newBranch(null, "");
        seats = new SlotCounts();
        Arrays.fill(branchOfSeat, null);
        freeSeatsCount = 0;
        seatsEnd = 1;
        index.forEachCandidate(requirement.constraints(), load -> {
            Node node = load.node();
            if (node != null && !contains(load) && requirement.isMetBy(load)) {
                add(load, node);
            }
        });
        playAll(root);
    }

    private static void playAll(Branch branch) {
        branch.nodes.recompute();
        branch.branches.values().forEach(NodePool::playAll);
    }

    private void catchUp(int slot, long since) {
        NodeLoad load = loads.at(slot);
        int seat = seats.get(slot);
        if (load != null && load.nodeChangedAt() < since) {
            if (seat != NO_SEAT) {
                update(seat);
            }
            return;
        }
        Node node = load == null ? null : load.node();
        if (seat != NO_SEAT) {
            remove(slot, seat);
        }
        if (load != null && node != null && requirement.isMetBy(load)) {
            update(add(load, node));
        }
    }

    private void update(int seat) {
        Branch branch = branchOfSeat[seat];
        if (branch != null) {
            branch.nodes.update(positionOfSeat[seat]);
        }
    }

    private int add(NodeLoad load, Node node) {
        Branch branch = root;
        for (int level = 0; level < requirement.levels().size(); level++) {
            Branch above = branch;
            branch = above.branches.computeIfAbsent(labelOf(node, level), label -> newBranch(above, label));
        }
        if (freeSeatsCount == 0 && seatsEnd == branchOfSeat.length) {
            int capacity = 2 * seatsEnd;
            branchOfSeat = Arrays.copyOf(branchOfSeat, capacity);
            positionOfSeat = Arrays.copyOf(positionOfSeat, capacity);
            freeSeats = Arrays.copyOf(freeSeats, capacity);
        }
        int seat = freeSeatsCount > 0 ? freeSeats[--freeSeatsCount] : seatsEnd++;
        seats.set(load.slot(), seat);
        branchOfSeat[seat] = branch;
        positionOfSeat[seat] = branch.nodes.add(load);
        return seat;
    }

    private void remove(int slot, int seat) {
        Branch branch = branchOfSeat[seat];
        if (branch == null) {
            return;
        }
        branch.nodes.remove(positionOfSeat[seat]);
        seats.set(slot, NO_SEAT);
        branchOfSeat[seat] = null;
        freeSeats[freeSeatsCount++] = seat;
        while (branch.parent != null && branch.nodes.size() == 0 && branch.branches.isEmpty()) {
            branch.parent.branches.remove(branch.label);
            branch = branch.parent;
        }
    }
}

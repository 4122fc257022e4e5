package io.skep.simulation.environment;

import io.skep.wire.VolumeMark;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The local volumes of all nodes, and the shared ones. A copy's data is represented by the number of the last write
 * that it contains.
 */
public final class SimulatedVolumes {
    /** The name prefix of shared volumes, which have one copy that all nodes see. */
    public static final String SHARED_PREFIX = "shared";

    public static final String FILE_SYSTEM_ID = "pool";

    /** One volume on one node. */
    public static final class Copy {
        /** 0 if the volume is empty. */
        public long lastWrite;

        /** The generation that the node has marked it with, or 0. */
        public long generation;

        /** The record that the generation belongs to. */
        public String uid = "";
    }

    /** By volume name, then by node ID. */
    private final Map<String, Map<String, Copy>> copies = new TreeMap<>();

    /** The preceding write on the same copy, indexed by write number. Write 0 represents an empty volume. */
    private final List<Long> predecessors = new ArrayList<>(List.of(0L));

    /** The data that the source of each attempt of a move has sent, by volume name. */
    public final Map<String, Map<String, Long>> transfers = new HashMap<>();

    /** The data that each restore has put in place, by job ID. */
    public final Map<String, Long> restores = new HashMap<>();

    /** The data that safe updates have copied, by the update's ID and the volume's name. */
    public final Map<String, Long> checkpoints = new HashMap<>();

    /** By shared volume, the IDs of the writer tasks that have not confirmed their exit. */
    private final Map<String, Set<String>> writerMarks = new HashMap<>();

    /** The ID of the restore that may replace the data, by shared volume. A new writer cancels it. */
    public final Map<String, String> swaps = new HashMap<>();

    public static boolean isShared(String name) {
        return name.startsWith(SHARED_PREFIX);
    }

    private static String location(String nodeId, String name) {
        return isShared(name) ? FILE_SYSTEM_ID : nodeId;
    }

    /** Marks a task as a writer of a shared volume, and returns the other tasks that are. */
    public List<String> markWriter(String name, String taskId) {
        Set<String> marks = writerMarks.computeIfAbsent(name, _ -> new TreeSet<>());
        if (marks.add(taskId)) {
            swaps.remove(name);
        }
        return marks.stream().filter(other -> !other.equals(taskId)).toList();
    }

    public void unmarkWriter(List<String> names, String taskId) {
        names.forEach(name -> writerMarks.getOrDefault(name, new TreeSet<>()).remove(taskId));
    }

    public @Nullable Copy find(String nodeId, String name) {
        return copies.getOrDefault(name, Map.of()).get(location(nodeId, name));
    }

    /** Returns a node's copy, which is created empty if it has none. */
    public Copy open(String nodeId, String name) {
        return copies.computeIfAbsent(name, _ -> new TreeMap<>())
                .computeIfAbsent(location(nodeId, name), _ -> new Copy());
    }

    /** Replaces a node's copy with an unmarked one that has other data. */
    public void install(String nodeId, String name, long lastWrite) {
        delete(nodeId, name);
        open(nodeId, name).lastWrite = lastWrite;
    }

    public void delete(String nodeId, String name) {
        copies.computeIfAbsent(name, _ -> new TreeMap<>()).remove(location(nodeId, name));
    }

    /** Writes to a copy, and returns the write's number. */
    public long write(Copy copy) {
        predecessors.add(copy.lastWrite);
        copy.lastWrite = predecessors.size() - 1L;
        return copy.lastWrite;
    }

    /** Returns whether {@code write} is {@code lastWrite} or one of its predecessors. */
    public boolean contains(long lastWrite, long write) {
        long current = lastWrite;
        while (current > write) {
            current = predecessors.get((int) current);
        }
        return current == write;
    }

    /** Returns the marks of a node's copies of pinned volumes. */
    public List<VolumeMark> marks(String nodeId) {
        List<VolumeMark> marks = new ArrayList<>();
        copies.forEach((name, byNode) -> {
            Copy copy = byNode.get(nodeId);
            if (copy != null && copy.generation != 0) {
                marks.add(VolumeMark.newBuilder()
                        .setName(name)
                        .setUid(copy.uid)
                        .setGeneration(copy.generation)
                        .build());
            }
        });
        return marks;
    }

    public List<String> names() {
        return List.copyOf(copies.keySet());
    }

    /** Returns the IDs of the nodes that have a volume. */
    public List<String> holders(String name) {
        return List.copyOf(copies.getOrDefault(name, Map.of()).keySet());
    }
}

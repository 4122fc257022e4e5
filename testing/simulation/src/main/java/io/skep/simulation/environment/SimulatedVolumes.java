package io.skep.simulation.environment;

import io.skep.wire.VolumeClaim;
import io.skep.wire.VolumeMark;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The local volumes of all nodes, and the shared ones. A copy's data is represented by the number of the last write
 * that it contains.
 */
public final class SimulatedVolumes {
    /** The name prefix of shared volumes, which have one copy that all nodes see. */
    public static final String SHARED_PREFIX = "shared";

    public static final String FILE_SYSTEM_ID = "pool";

    /**
     * What the directory of a volume contains.
     *
     * @param lastWrite 0 if the volume is empty
     * @param uid the record that the generation belongs to
     * @param generation what the node has marked it with, or 0
     * @param checkpoints the data that safe updates have copied, by their IDs
     */
    public record Content(long lastWrite, String uid, long generation, Map<String, Long> checkpoints) {
        public static final Content EMPTY = new Content(0, "", 0, Map.of());
    }

    /** One volume on one node, in a directory or in a replica. */
    public interface Copy {
        Content content();

        void store(Content content);

        /** Returns whether its reads and writes hang. */
        default boolean isBlocked() {
            return false;
        }

        default String replicaId() {
            return "";
        }

        default long lastWrite() {
            return content().lastWrite();
        }

        default void setLastWrite(long write) {
            store(new Content(
                    write, content().uid(), content().generation(), content().checkpoints()));
        }

        /** Returns its generation of a claim's record, or 0. As on a real node, the mark in a replica is not read. */
        default long generation(VolumeClaim claim) {
            boolean unused = claim.getData() == VolumeRecord.Data.NEW && lastWrite() == 0;
            return replicaId().isEmpty() && !unused && content().uid().equals(claim.getUid())
                    ? content().generation()
                    : 0;
        }

        default void mark(VolumeClaim claim) {
            store(new Content(
                    lastWrite(),
                    claim.getUid(),
                    claim.getGeneration(),
                    content().checkpoints()));
        }

        default void changeCheckpoints(Consumer<Map<String, Long>> change) {
            Map<String, Long> checkpoints = new TreeMap<>(content().checkpoints());
            change.accept(checkpoints);
            store(new Content(lastWrite(), content().uid(), content().generation(), checkpoints));
        }
    }

    private static final class Directory implements Copy {
        private Content content = Content.EMPTY;

        @Override
        public Content content() {
            return content;
        }

        @Override
        public void store(Content next) {
            content = next;
        }
    }

    /** By volume name, then by node ID. */
    private final Map<String, Map<String, Copy>> copies = new TreeMap<>();

    /** The preceding write on the same copy, indexed by write number. Write 0 represents an empty volume. */
    private final List<Long> predecessors = new ArrayList<>(List.of(0L));

    /** The data that the source of each attempt of a move has sent, by volume name. */
    public final Map<String, Map<String, Long>> transfers = new HashMap<>();

    /** The data that each restore has put in place, by job ID. */
    public final Map<String, Long> restores = new HashMap<>();

    /** By shared volume, the IDs of the writer tasks that have not confirmed their exit. */
    private final Map<String, Set<String>> writerMarks = new HashMap<>();

    /** The ID of the restore that may replace the data, by shared volume. A new writer cancels it. */
    public final Map<String, String> swaps = new HashMap<>();

    public static boolean isShared(String name) {
        return name.startsWith(SHARED_PREFIX);
    }

    /** Returns the name of a claim's copies, which is the source of their mounts. */
    public static String source(VolumeClaim claim) {
        return claim.getHostPath().isEmpty() ? claim.getName() : claim.getHostPath();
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
                .computeIfAbsent(location(nodeId, name), _ -> new Directory());
    }

    /** Replaces a node's copy with an unmarked one that has other data. */
    public void install(String nodeId, String name, long lastWrite) {
        delete(nodeId, name);
        open(nodeId, name).setLastWrite(lastWrite);
    }

    public void put(String nodeId, String name, Copy copy) {
        copies.computeIfAbsent(name, _ -> new TreeMap<>()).put(nodeId, copy);
    }

    public void delete(String nodeId, String name) {
        copies.computeIfAbsent(name, _ -> new TreeMap<>()).remove(location(nodeId, name));
    }

    /** Writes to a copy, and returns the write's number. */
    public long write(Copy copy) {
        predecessors.add(copy.lastWrite());
        copy.setLastWrite(predecessors.size() - 1L);
        return copy.lastWrite();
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
            if (copy != null && copy.content().generation() != 0) {
                marks.add(VolumeMark.newBuilder()
                        .setName(name)
                        .setUid(copy.content().uid())
                        .setGeneration(copy.content().generation())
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

package io.skep.simulation.environment;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The local volumes of all nodes. A copy's data is represented by the number of the last write that it contains. */
public final class SimulatedVolumes {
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

    /** For each write, by its number, the one that the copy contained before. Write 0 stands for an empty volume. */
    private final List<Long> predecessors = new ArrayList<>(List.of(0L));

    /** The data that the source of each attempt of a move has sent, by volume name. */
    public final Map<String, Map<String, Long>> transfers = new HashMap<>();

    public @Nullable Copy find(String nodeId, String name) {
        return copies.getOrDefault(name, Map.of()).get(nodeId);
    }

    /** Returns a node's copy, which is created empty if it has none. */
    public Copy open(String nodeId, String name) {
        return copies.computeIfAbsent(name, _ -> new TreeMap<>()).computeIfAbsent(nodeId, _ -> new Copy());
    }

    /** Replaces a node's copy with an unmarked one that has other data. */
    public void install(String nodeId, String name, long lastWrite) {
        delete(nodeId, name);
        open(nodeId, name).lastWrite = lastWrite;
    }

    public void delete(String nodeId, String name) {
        copies.computeIfAbsent(name, _ -> new TreeMap<>()).remove(nodeId);
    }

    /** Writes to a node's copy, and returns the write's number. */
    public long write(String nodeId, String name) {
        Copy copy = open(nodeId, name);
        predecessors.add(copy.lastWrite);
        copy.lastWrite = predecessors.size() - 1L;
        return copy.lastWrite;
    }

    /** Returns whether the data that ends with one write contains another. */
    public boolean contains(long lastWrite, long write) {
        long current = lastWrite;
        while (current > write) {
            current = predecessors.get((int) current);
        }
        return current == write;
    }

    public List<String> names() {
        return List.copyOf(copies.keySet());
    }

    /** Returns the IDs of the nodes that have a volume. */
    public List<String> holders(String name) {
        return List.copyOf(copies.getOrDefault(name, Map.of()).keySet());
    }
}

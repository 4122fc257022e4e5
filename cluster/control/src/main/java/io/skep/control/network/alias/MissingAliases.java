package io.skep.control.network.alias;

import io.skep.wire.NetworkAttachment;
import io.skep.wire.Task;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Tracks the aliases that running tasks lack because their nodes cannot add them. A node's attachment has no aliases of
 * its own, so that field carries those of its network, each as {@code SERVICE_ID=ALIAS}.
 */
final class MissingAliases {
    private record Entry(String networkId, String text) {}

    private final Map<String, List<Entry>> byTask = new HashMap<>();

    /** By network id: the number of tasks that lack each alias. */
    private final Map<String, Map<String, Integer>> byNetwork = new HashMap<>();

    boolean hasTask(String taskId) {
        return byTask.containsKey(taskId);
    }

    /**
     * Records what a task lacks, and returns whether that has changed.
     *
     * @param wanted the same task with its service's current aliases
     */
    boolean put(Task task, Task wanted) {
        List<Entry> entries = new ArrayList<>();
        for (int i = 0; i < task.getNetworksCount(); i++) {
            NetworkAttachment attachment = task.getNetworks(i);
            for (String alias : wanted.getNetworks(i).getAliasesList()) {
                if (!attachment.getAliasesList().contains(alias)) {
                    entries.add(new Entry(attachment.getNetwork().getId(), task.getServiceId() + "=" + alias));
                }
            }
        }
        if (entries.equals(byTask.getOrDefault(task.getId(), List.of()))) {
            return false;
        }
        remove(task.getId());
        if (!entries.isEmpty()) {
            byTask.put(task.getId(), entries);
            entries.forEach(entry -> count(entry, 1));
        }
        return true;
    }

    /** Forgets a task, and returns whether it lacked an alias. */
    boolean remove(String taskId) {
        List<Entry> entries = byTask.remove(taskId);
        if (entries == null) {
            return false;
        }
        entries.forEach(entry -> count(entry, -1));
        return true;
    }

    private void count(Entry entry, int change) {
        Map<String, Integer> counts = byNetwork.computeIfAbsent(entry.networkId(), _ -> new TreeMap<>());
        counts.merge(entry.text(), change, (before, added) -> before + added == 0 ? null : before + added);
        if (counts.isEmpty()) {
            byNetwork.remove(entry.networkId());
        }
    }

    /** Returns a node's attachment with the missing aliases of its network. */
    NetworkAttachment applyTo(NetworkAttachment attachment) {
        List<String> texts = List.copyOf(byNetwork
                .getOrDefault(attachment.getNetwork().getId(), Map.of())
                .keySet());
        return texts.equals(attachment.getAliasesList())
                ? attachment
                : attachment.toBuilder().clearAliases().addAllAliases(texts).build();
    }
}

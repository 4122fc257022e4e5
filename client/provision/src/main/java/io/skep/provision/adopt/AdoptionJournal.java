package io.skep.provision.adopt;

import io.skep.common.json.JsonView;
import io.skep.http.JsonText;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The swarm as it was before the adoption, and the direction of the last run. It is stored on the first manager, whose
 * Raft log Skep takes over, so that a run from any computer can finish or undo the adoption.
 */
final class AdoptionJournal {
    enum Phase {
        ADOPTING,
        ADOPTED,
        UNDOING
    }

    /**
     * A node before the adoption.
     *
     * @param tasks the number of its running tasks, by service ID
     */
    record FormerNode(
            String id, String name, boolean manager, boolean ready, String availability, Map<String, Long> tasks) {}

    private static final String RECORD = "swarm.json";

    private final AdoptionHost first;
    private final JsonView stored;

    private AdoptionJournal(AdoptionHost first, JsonView stored) {
        this.first = first;
        this.stored = stored;
    }

    /** Records the swarm of a manager that still runs Docker. */
    static void begin(AdoptionHost first) throws IOException {
        List<JsonView> tasks = new AdoptedSwarm(first.api()).desiredTasks();
        Map<String, Object> nodes = new LinkedHashMap<>();
        for (JsonView node : first.api().get("/nodes").list()) {
            Map<String, Long> running = new TreeMap<>();
            tasks.stream()
                    .filter(task -> task.text("NodeID").equals(node.text("ID"))
                            && task.text("Status", "State").equals("running"))
                    .forEach(task -> running.merge(task.text("ServiceID"), 1L, Long::sum));
            nodes.put(
                    node.text("ID"),
                    Map.of(
                            "Name", node.text("Description", "Hostname"),
                            "Manager", node.text("Spec", "Role").equals("manager"),
                            "Ready", node.text("Status", "State").equals("ready"),
                            "Availability", node.text("Spec", "Availability"),
                            "Tasks", running));
        }
        new AdoptionJournal(first, new JsonView(Map.of("Nodes", nodes))).enter(Phase.ADOPTING);
    }

    /** Returns the journal that a host has, if any. */
    static @Nullable AdoptionJournal read(AdoptionHost host) throws IOException {
        JsonView stored = host.readJson(RECORD);
        return stored.value() == null ? null : new AdoptionJournal(host, stored);
    }

    AdoptionHost first() {
        return first;
    }

    /** Returns whether the journal was in a phase when it was read. */
    boolean wasIn(Phase phase) {
        return stored.text("Phase").equals(phase.name());
    }

    void enter(Phase phase) throws IOException {
        Map<String, @Nullable Object> next = stored.fields();
        next.put("Phase", phase.name());
        first.write(RECORD, JsonText.indented(next));
    }

    void delete() throws IOException {
        first.delete(RECORD);
    }

    List<FormerNode> nodes() {
        return stored.fields("Nodes").keySet().stream().map(this::node).toList();
    }

    FormerNode node(String id) {
        JsonView node = stored.at("Nodes", id);
        Map<String, Long> tasks = new TreeMap<>();
        node.fields("Tasks").keySet().forEach(service -> tasks.put(service, node.number("Tasks", service)));
        return new FormerNode(
                id, node.text("Name"), node.flag("Manager"), node.flag("Ready"), node.text("Availability"), tasks);
    }
}

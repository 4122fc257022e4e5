package io.skep.provision.apply;

import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.http.JsonText;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The progress of a {@link RollingReboot}. It is a label of the swarm, so that any computer can finish the run.
 *
 * @param hosts the names of all hosts of the run; empty if there is no run
 * @param pending those whose turn has not come
 */
record RebootJournal(
        Set<String> hosts,
        Set<String> pending,
        boolean upgrade,
        @Nullable Turn turn) {
    static final RebootJournal NONE = new RebootJournal(Set.of(), Set.of(), false, null);

    /**
     * The host that is being rebooted.
     *
     * @param bootId from before the reboot
     * @param wasActive whether the run pauses the node, and so must activate it again
     * @param knownProblems the keys of {@link RebootImpact#problems} from before the reboot
     */
    record Turn(String host, String nodeId, String bootId, boolean wasActive, Set<String> knownProblems) {}

    static RebootJournal read(ManagerApi manager) throws IOException {
        String label = manager.api().get("/swarm").text("Spec", "Labels", SkepLabel.CLUSTER_REBOOT.key());
        JsonView json = label.isEmpty() ? JsonView.EMPTY : JsonView.read(label.getBytes(StandardCharsets.UTF_8));
        return new RebootJournal(
                Set.copyOf(json.strings("Hosts")),
                Set.copyOf(json.strings("Pending")),
                json.flag("Upgrade"),
                json.has("Host")
                        ? new Turn(
                                json.text("Host"),
                                json.text("NodeID"),
                                json.text("BootID"),
                                json.flag("WasActive"),
                                Set.copyOf(json.strings("KnownProblems")))
                        : null);
    }

    /** Stores the journal, or removes it if it is {@link #NONE}. */
    void write(ManagerApi manager) throws IOException {
        Map<String, Object> json =
                new TreeMap<>(Map.of("Hosts", List.copyOf(hosts), "Pending", List.copyOf(pending), "Upgrade", upgrade));
        if (turn != null) {
            json.putAll(Map.of(
                    "Host",
                    turn.host(),
                    "NodeID",
                    turn.nodeId(),
                    "BootID",
                    turn.bootId(),
                    "WasActive",
                    turn.wasActive(),
                    "KnownProblems",
                    List.copyOf(turn.knownProblems())));
        }
        manager.update("/swarm", spec -> {
            Map<String, String> labels = new JsonView(spec).texts("Labels");
            labels.remove(SkepLabel.CLUSTER_REBOOT.key());
            if (!hosts.isEmpty()) {
                labels.put(SkepLabel.CLUSTER_REBOOT.key(), JsonText.compact(json));
            }
            spec.put("Labels", labels);
        });
    }

    /** Returns the run for a command: this one if the command asks for nothing else, and otherwise a new one. */
    RebootJournal forCommand(Set<String> named, Set<String> all, boolean withUpgrade) {
        if (!hosts.isEmpty() && (named.isEmpty() || named.equals(hosts)) && (upgrade || !withUpgrade)) {
            return new RebootJournal(
                    hosts,
                    pending.stream().filter(all::contains).collect(Collectors.toSet()),
                    named.isEmpty() ? upgrade : withUpgrade,
                    turn);
        }
        Set<String> chosen = named.isEmpty() ? all : named;
        return new RebootJournal(chosen, chosen, withUpgrade, turn);
    }

    RebootJournal starting(Turn next) {
        Set<String> left = new HashSet<>(pending);
        left.remove(next.host());
        return new RebootJournal(hosts, left, upgrade, next);
    }

    RebootJournal withoutTurn() {
        return new RebootJournal(hosts, pending, upgrade, null);
    }
}

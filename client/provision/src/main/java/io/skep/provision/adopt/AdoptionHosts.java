package io.skep.provision.adopt;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.FindingCode;
import io.skep.provision.adopt.AdoptionJournal.FormerNode;
import io.skep.provision.apply.HostTasks;
import io.skep.provision.apply.ProvisionProgress;
import io.skep.provision.host.HostConnector;
import io.skep.provision.ssh.SshTarget;
import java.io.IOException;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** The connections to all managers of a swarm that is being adopted, and the output about them. */
public final class AdoptionHosts implements AutoCloseable {
    /** Asks the user for confirmation, and throws if it is declined. */
    @FunctionalInterface
    public interface Confirmation {
        void require() throws IOException;
    }

    private final List<AdoptionHost> all;
    private final ProvisionProgress progress;

    /** Connects to the hosts. The unlock key is empty unless the swarm is autolocked. */
    public AdoptionHosts(List<SshTarget> targets, HostConnector connector, String unlockKey, ProvisionProgress progress)
            throws IOException {
        Map<SshTarget, AdoptionHost> connected = new ConcurrentHashMap<>();
        requireNone(
                HostTasks.parallel(
                        targets, target -> connected.put(target, new AdoptionHost(target, connector, unlockKey))),
                SshTarget::address);
        this.all = targets.stream()
                .distinct()
                .map(target -> Objects.requireNonNull(connected.get(target)))
                .toList();
        this.progress = progress;
    }

    List<AdoptionHost> all() {
        return all;
    }

    /** Returns the hosts other than the first manager, in the same order in every run. */
    List<AdoptionHost> others(AdoptionJournal journal) {
        return all.stream()
                .filter(host -> host != journal.first())
                .sorted(Comparator.comparing(host -> journal.node(host.nodeId()).name() + " " + host.nodeId()))
                .toList();
    }

    /** Returns the journal of an adoption that has begun, and fails unless the hosts are exactly its managers. */
    @Nullable
    AdoptionJournal journal() throws IOException {
        for (AdoptionHost host : all) {
            AdoptionJournal journal = AdoptionJournal.read(host);
            if (journal != null) {
                requireManagers(journal.nodes().stream()
                        .filter(FormerNode::manager)
                        .collect(Collectors.toMap(FormerNode::id, FormerNode::name)));
                return journal;
            }
        }
        if (all.stream().anyMatch(AdoptionHost::isPastDocker)) {
            throw new IOException("the manager that has the adoption's journal is missing; name all managers");
        }
        return null;
    }

    /** Fails unless each manager has exactly one host. {@code managers} maps node IDs to names. */
    void requireManagers(Map<String, String> managers) throws IOException {
        Map<String, String> missing = new LinkedHashMap<>(managers);
        for (AdoptionHost host : all) {
            if (missing.remove(host.nodeId()) == null) {
                throw new IOException(host.name()
                        + (managers.containsKey(host.nodeId())
                                ? " is named twice"
                                : " is not one of the swarm's managers; name only those"));
            }
        }
        if (!missing.isEmpty()) {
            throw new IOException("all managers of the swarm must be named; add "
                    + missing.values().stream().sorted().collect(Collectors.joining(", ")));
        }
    }

    /** Runs work on hosts in parallel, and reports all failures in one exception. */
    void forEach(List<AdoptionHost> hosts, HostTasks.Work<AdoptionHost> work) throws IOException {
        requireNone(HostTasks.parallel(hosts, work), AdoptionHost::name);
    }

    /** Runs a step of {@code skepd adopt} on hosts, and prints what it reports. */
    void step(List<AdoptionHost> hosts, String step, String activity) throws IOException {
        forEach(hosts, host -> {
            status(host, activity);
            print(Map.of(host, host.run(step)));
        });
    }

    void status(AdoptionHost host, String text) {
        progress.status(host.name(), text);
    }

    void note(String text) {
        progress.note(text);
    }

    void warn(FindingCode code, String text) {
        progress.finding(AdoptionFindings.warning(code, text));
    }

    /**
     * Prints findings, with blockers last, and fails if there is a blocker. A finding common to all hosts is printed
     * once.
     */
    void print(Map<AdoptionHost, List<Finding>> findings) throws IOException {
        List<Finding> merged = all.stream()
                .flatMap(host -> findings.getOrDefault(host, List.of()).stream()
                        .map(finding -> all.stream()
                                        .allMatch(other -> findings.getOrDefault(other, List.of())
                                                .contains(finding))
                                ? finding
                                : new Finding(
                                        finding.code(),
                                        finding.severity(),
                                        finding.subject(),
                                        host.name() + ": " + finding.message())))
                .distinct()
                .sorted(Comparator.comparing(Finding::severity).reversed())
                .toList();
        merged.forEach(progress::finding);
        if (merged.stream().anyMatch(finding -> finding.severity() == Severity.CRITICAL)) {
            throw new IOException("stopped because of the blockers above; the swarm is unchanged");
        }
    }

    private static <T> void requireNone(Map<T, String> failures, Function<T, String> name) throws IOException {
        if (!failures.isEmpty()) {
            throw new IOException(failures.entrySet().stream()
                    .map(failure -> name.apply(failure.getKey()) + ": " + failure.getValue())
                    .collect(Collectors.joining("; ")));
        }
    }

    @Override
    public void close() {
        all.forEach(host -> host.api().close());
    }
}

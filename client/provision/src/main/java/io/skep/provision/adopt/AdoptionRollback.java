package io.skep.provision.adopt;

import io.skep.common.json.JsonView;
import io.skep.common.label.StackLabels;
import io.skep.http.ApiClient;
import io.skep.provision.adopt.ComposeJournal.Phase;
import io.skep.provision.apply.HostTasks;
import io.skep.provision.apply.ManagerApi;
import io.skep.provision.apply.NodeAdmission;
import io.skep.provision.apply.ProvisionProgress;
import io.skep.provision.plan.ClusterNode;
import io.skep.provision.ssh.RootShell;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/** Undoes the unfinished adoption of a Compose host. Docker's own containers continue with the current data. */
final class AdoptionRollback {

    private final NodeAdmission admission;

    private final ProvisionProgress progress;
    private final Duration timeout;

    AdoptionRollback(NodeAdmission admission, ProvisionProgress progress, Duration timeout) {
        this.admission = admission;

        this.progress = progress;
        this.timeout = timeout;
    }

    /**
     * Returns how the cluster was used after an interruption, or an empty string. After such a use, an undo could start
     * an app on old data.
     */
    String laterUse(ComposeHost host) throws IOException {
        ComposeJournal journal = host.journal();
        NodeAdmission.Ticket ticket = journal.ticket();
        if (!ticket.joins() && admission.cluster() == null) {
            // A skepd that does not work must not prevent the undo.
            return "";
        }
        ManagerApi manager = ticket.joins()
                ? admission.managerFor(ticket)
                : new ManagerApi(host.skep().api());
        Set<String> projects = journal.docker().projects().keySet();
        List<JsonView> services = manager.api().list("/services");
        Set<String> adopted = services.stream()
                .filter(service -> projects.contains(service.text("Spec", "Labels", StackLabels.NAMESPACE)))
                .map(service -> service.text("ID"))
                .collect(Collectors.toSet());
        List<String> others = manager.nodes().stream()
                .filter(node -> !ticket.isFor(node.id(), node.hostname()))
                .map(ClusterNode::id)
                .toList();
        if (!ticket.joins() && (!others.isEmpty() || services.size() > adopted.size())) {
            return "the cluster has got other nodes or services";
        }

        boolean moved = manager.api().list("/tasks").stream()
                .anyMatch(task -> adopted.contains(task.text("ServiceID"))
                        && others.contains(task.text("NodeID"))
                        && task.list("Spec", "ContainerSpec", "Mounts").stream()
                                .anyMatch(mount -> !mount.flag("ReadOnly")
                                        && !mount.text("Type").equals("tmpfs")));
        return moved ? "an app has run with its data on another node" : "";
    }

    /** Returns why the host itself refuses an undo, as after an update of an image, or an empty string. */
    String refusal(ComposeHost host) throws IOException {
        try {
            if (host.wasConverted()) {
                host.step("compose-check-undo", Map.of()).forEach(progress::finding);
            }
            return "";
        } catch (RootShell.ConnectionLostException | InterruptedIOException e) {
            throw e;
        } catch (IOException e) {
            return String.valueOf(e.getMessage());
        }
    }

    void run(ComposeHost host) throws IOException {
        ComposeJournal journal = host.journal();
        if (journal.phase() == Phase.NONE || journal.phase() == Phase.INSTALLING) {
            host.forget();
            return;
        }
        boolean restarts = host.hasLeftDocker();
        NodeAdmission.Ticket ticket = journal.ticket();
        progress.status(host.name(), "returning to Docker");
        host.step("compose-check-undo", Map.of()).forEach(progress::finding);
        host.store(journal.in(Phase.UNDOING));
        if (ticket.joins()) {
            try {
                // Otherwise the managers would replace the tasks on other nodes while Docker starts its containers.
                removeStacks(journal);
            } catch (IOException _) {
                // The apps must return even without a manager. The second attempt reports the failure.
            }
        }
        host.step("compose-undo", Map.of()).forEach(progress::finding);
        if (ticket.joins()) {
            progress.status(host.name(), "removing its node from the cluster");
            admission.removeNode(ticket);
            HostTasks.await(timeout, () -> {
                removeStacks(journal);
                return "";
            });
        }
        host.forget();
        if (restarts) {
            progress.status(host.name(), "waiting for the apps under Docker");
            try {
                new AppCheck(host, journal, host.docker().api(), AdoptionRollback::withSameName).await(timeout);
            } catch (IOException e) {
                progress.note("warning: Docker is running again, but " + e.getMessage());
            }
        }
    }

    private void removeStacks(ComposeJournal journal) throws IOException {
        ConvertedStacks stacks = journal.stacks();
        if (stacks != null) {
            ApiClient manager = admission.managerFor(journal.ticket()).api();
            stacks.remove(manager);
            ConvertedNetworks.remove(manager, journal.docker());
        }
    }

    static JsonView withSameName(JsonView container, List<JsonView> running) {
        return running.stream()
                .filter(each -> each.strings("Names").contains(container.text("Name")))
                .findFirst()
                .orElse(JsonView.EMPTY);
    }
}
